"""Lookups by name with suggestions, and lazy exports."""
