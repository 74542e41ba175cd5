"""Personal bug hunts: a small protocol with one planted bug, in a different form for everyone."""
