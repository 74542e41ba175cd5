"""Runs the node class that the argument names, as in `main.py broadcast.Mesh`."""

import importlib
import sys

if __name__ == "__main__":
    module, _, name = sys.argv[1].rpartition(".")
    getattr(importlib.import_module(module), name)().run()
