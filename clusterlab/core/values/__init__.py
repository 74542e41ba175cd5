"""The one definition of the values that a field, a message, a timer or a note can hold.

Every engine copies, compares, sends and saves values with this package, so a node behaves the same
in all of them.

| module | subject |
|---|---|
| `shapes` | which values exist, what they contain, and which of them can change |
| `copying` | copies for the disk, the network and the model checker |
| `comparing` | equality, and hashable keys |
| `frozen` | the read-only contents of messages |
| `saving` | the changes that a step makes to durable fields |
| `tracking`, `tracked` | finding those changes quickly in a running node |
| `encoding`, `classes` | the JSON form of values, and the classes that it names |
"""

from clusterlab.core.values.comparing import equal, equal_fields, freeze, show, sort_key
from clusterlab.core.values.copying import copy_value
from clusterlab.core.values.encoding import JSON, Vocabulary, decode, encode, stand_in
from clusterlab.core.values.saving import (
    LOG_ITEMS,
    Edit,
    Patch,
    Splice,
    apply_change,
    apply_patch,
    change,
    changes,
    remember,
)
from clusterlab.core.values.shapes import (
    FIXED,
    MUTABLE,
    PLAIN,
    is_immutable,
    is_named,
    is_record,
    like,
    parts,
    rebuild,
)

__all__ = [
    "FIXED", "JSON", "LOG_ITEMS", "MUTABLE", "PLAIN", "Edit", "Patch", "Splice", "Vocabulary",
    "apply_change", "apply_patch", "change", "changes", "copy_value", "decode", "encode", "equal",
    "equal_fields", "freeze", "is_immutable", "is_named", "is_record", "like", "parts", "rebuild",
    "remember", "show", "sort_key", "stand_in",
]  # fmt: skip
