"""Checkers for histories, the records of clients' requests and the responses to them.

Each checker tests one consistency model and returns a `Verdict`. A history can come from any
engine (`cluster.history`) or from a file that another tool recorded (`check_file`).
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
