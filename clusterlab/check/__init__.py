"""The model checker, and the properties that it shares with the fuzzer.

Write a property with `always`, `always_step`, `sometimes`, `eventually` or `served`, or import a
built-in property from `clusterlab.check.invariants`. Then list the property in a `Model`, along
with its `Faults` and `Bounds`. `clusterlab.explore` tries every interleaving within the bounds,
and returns a `Report`.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
