"""The suites of automatic checks, and the program that runs their steps."""
