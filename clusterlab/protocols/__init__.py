"""Distributed protocols. Each file covers one paper or idea and can be read on its own."""
