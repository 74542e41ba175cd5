"""Measure whether the checks find the bugs that we plant."""
