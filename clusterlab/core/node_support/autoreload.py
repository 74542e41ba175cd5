"""Support for IPython's `%autoreload` when the fields of a node or message class change.

Autoreload updates an old class by copying the new code into its existing methods. That fails for
the methods that `dataclasses` generates, because their closures depend on the fields, and it leaves
the class half updated. These methods have to be replaced instead.
"""

import sys
from functools import cache
from types import ModuleType

from clusterlab.core.values.shapes import SHAPES

GENERATED_METHODS = ("__init__", "__eq__", "__hash__", "_field_values")


def support_autoreload(base: type) -> None:
    """Make `%autoreload` update the subclasses of `base` correctly, if the extension is loaded."""
    extension = sys.modules.get("IPython.extensions.autoreload")
    if extension is not None and hasattr(extension, "UPDATE_RULES"):
        _add_rule(extension, base)


@cache
def _add_rule(extension: ModuleType, base: type) -> None:
    def applies(*classes: object) -> bool:
        return all(isinstance(cls, type) and issubclass(cls, base) for cls in classes)

    def update(old: type, new: type) -> None:
        for name in GENERATED_METHODS:
            if name in vars(new):
                setattr(old, name, vars(new)[name])
        extension.update_class(old, new)
        SHAPES.pop(old, None)  # a message's shape depends on its fields

    extension.UPDATE_RULES.insert(0, (applies, update))
