"""Keeps what a learner has entered into a widget in the metadata of the widget's cell.

Such input is part of the notebook, like the cell's code. It may be somebody else's, so restoring it
must neither add to the learner's progress nor run code.

Running a cell or clearing its outputs leaves the metadata alone. The input gets there with the
widget's static fallback, from which `js/saved_output.js` copies it. It comes back with the request
that runs the cell, in which JupyterLab, JupyterLite and Notebook 7 include the cell's metadata.
Other editors do neither, so there the input lasts only as long as the kernel.
"""

from collections.abc import Mapping
from hashlib import sha256
from typing import Any

from clusterlab.core.files.cell_input import INPUT_KEY, input_in

_entered: dict[tuple[str, str], dict[str, str]] = {}
"""This kernel's latest input by cell and name. It may be newer than a queued request's metadata."""


class SavedInput:
    """The input of one widget in the running cell. Pass it to the widget's `StaticFallback`.

    Attributes:
        fields: The input as named strings, or None if there is none. It may come from any file.
    """

    def __init__(self, name: str) -> None:
        request = _request_metadata()
        self._name, self._cell = name, request.get("cellId", "")
        self.fields = _entered.get((self._cell, name), input_in(request).get(name))

    @classmethod
    def of_edits(cls, kind: str, original: str) -> SavedInput:
        """Return the edits of a text, which apply only as long as the cell gives the same text."""
        return cls(f"{kind} {sha256(original.encode()).hexdigest()[:12]}")

    def keep(self, fields: Mapping[str, str]) -> None:
        """Replace the input. It reaches the notebook with the fallback's next update."""
        self.fields = dict(fields)
        if self._cell:
            _entered[self._cell, self._name] = self.fields

    def update(self, fields: Mapping[str, str]) -> None:
        """Replace some of the fields."""
        self.keep({**(self.fields or {}), **fields})

    def metadata(self) -> dict[str, Any]:
        """Return the input as the metadata of an output."""
        return {} if self.fields is None else {INPUT_KEY: {self._name: self.fields}}


def _request_metadata() -> Mapping[str, Any]:
    """Return the metadata of the request that the kernel is handling, if there is a kernel."""
    from IPython.core.getipython import get_ipython  # noqa: PLC0415 - only notebooks get here

    kernel = getattr(get_ipython(), "kernel", None)
    request = kernel.get_parent() if kernel else None
    return (request or {}).get("metadata") or {}
