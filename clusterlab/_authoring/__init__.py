"""Private: the tools behind `make labs`, `make answers` and `make planted-bugs`."""
