"""The term project: build a replicated, sharded key-value store in ten stages.

`clusterlab project start` creates a folder with the handouts. This package has the names that a
learner's code imports, and the functions that test and run that code.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
