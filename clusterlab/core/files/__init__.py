"""Reading and writing text files and course content."""
