"""Lookups by name, with suggestions."""
