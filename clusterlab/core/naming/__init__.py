"""Old names, lookups by name with suggestions, and lazy exports."""
