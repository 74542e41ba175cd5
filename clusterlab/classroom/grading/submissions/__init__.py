"""Finds each student's files and answers in a download from a learning platform."""
