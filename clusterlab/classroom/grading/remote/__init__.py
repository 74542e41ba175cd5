"""Proxies for a student's classes, and the sandboxed hosts that run the real ones."""
