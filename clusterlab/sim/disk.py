"""A simulated node's disk, which survives a crash unless it lies or gets corrupted."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from clusterlab.core.faults import corrupt_field
from clusterlab.core.node import Node
from clusterlab.core.values import Patch, Splice, apply_patch, copy_value


class Damage(NamedTuple):
    """A corrupted place on a disk. The node notices it only when it next reads the disk."""

    field: str
    item: int
    """The position in a field that holds a tuple, and 0 in any other field."""

    def survives(self, changes: Mapping[str, Any]) -> bool:
        """Whether a write leaves this place as it is. `changes` are those of a `Save` effect."""
        if self.field not in changes:
            return True
        match changes[self.field]:
            case Patch():
                return True
            case Splice(keep=untouched_items):
                return self.item < untouched_items
        return False


class Disk:
    """The saved values of a node's durable fields."""

    def __init__(self, fields: dict[str, Any]) -> None:
        self.fields = fields
        """What the node has written, without the damage."""
        self.damage: tuple[Damage, ...] = ()
        self._flushed: Disk | None = None
        """What a crash would leave, while the disk acknowledges writes without flushing them."""

    def read(self) -> dict[str, Any]:
        """Return a copy of the fields, with `Damaged()` in place of corrupted values."""
        fields: dict[str, Any] = copy_value(self.fields)
        for field, item in self.damage:
            corrupt_field(fields, field, item)
        return fields

    def write(self, node: Node, changes: Mapping[str, Any]) -> None:
        """Perform a node's `Save` effect, which has these changes.

        Only a `Patch` is applied. For any other change, the node has the field's whole new value.
        """
        for name, change in changes.items():
            if type(change) is Patch:
                apply_patch(self.fields[name], change)
            else:
                self.fields[name] = copy_value(vars(node)[name])
        if self.damage:
            self.damage = tuple(place for place in self.damage if place.survives(changes))

    def lose_cache(self) -> None:
        """Discard the writes that haven't been flushed, as a crash does."""
        if self._flushed is not None:
            self.fields = self._flushed.fields
            self.damage = self._flushed.damage
            self._flushed = None

    # --- What a `DiskFault` can do. Each method returns whether it had an effect. ---

    def cache_writes(self, enabled: bool) -> bool:
        """Start to acknowledge writes without flushing them, or flush them and stop doing so."""
        is_caching = self._flushed is not None
        if enabled == is_caching:
            return False
        self._flushed = None
        if enabled:
            self._flushed = Disk(copy_value(self.fields))
            self._flushed.damage = self.damage
        return True

    def corrupt(self, field: str, item: int) -> bool:
        """Corrupt a field, or one item of a tuple. A disk that caches writes isn't affected."""
        if self._flushed is not None or not corrupt_field(dict(self.fields), field, item):
            return False
        stored = self.fields[field]
        position = item % len(stored) if type(stored) is tuple else 0
        self.damage += (Damage(field, position),)
        return True
