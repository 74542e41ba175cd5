"""The model checker, and the properties that it shares with the fuzzer.

Write a property with `always`, `always_step`, `sometimes` or `eventually`, or import a built-in
property from `clusterlab.check.invariants`. Then pass the property to `clusterlab.explore`, which
tries every interleaving of a bounded model and returns a `Report`.
"""

from typing import TYPE_CHECKING

from clusterlab.core.naming.lazy import lazy_exports

if TYPE_CHECKING:
    from clusterlab.check.hygiene import check_hygiene
    from clusterlab.check.properties import (
        Ghost,
        Property,
        always,
        always_step,
        eventually,
        sometimes,
    )
    from clusterlab.check.search.report import Report
    from clusterlab.check.world import Envelope, NodeView, World
else:
    __getattr__ = lazy_exports(__name__, "properties", "world", "search.report", "hygiene")

__all__ = [
    "Envelope",
    "Ghost",
    "NodeView",
    "Property",
    "Report",
    "World",
    "always",
    "always_step",
    "check_hygiene",
    "eventually",
    "sometimes",
]
