"""Reads class lists, matches students to them, and writes gradebooks."""
