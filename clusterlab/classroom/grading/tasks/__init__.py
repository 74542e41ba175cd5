"""Assignment files, and the kinds of task that they can list."""
