"""Starts, limits, talks to and stops the processes that run a learner's code."""
