"""The API for writing exercises, and the checker that grades answers to them.

An `Exercise` names a base class and the methods that the learner writes. An answer first runs
through unit tests (`UnitTest`, `in_every_case`, `in_every_order`), and then through the model
checker (`ModelCheck`) or the fuzzer (`FuzzCheck`). Checks run in a separate process with time and
memory limits.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
