"""Measured values, comparisons with a peer, and the tables that show them."""

import math
from collections.abc import Iterable, Sequence
from dataclasses import asdict, dataclass, field
from statistics import median
from typing import Any

from rich.table import Table
from rich.text import Text

from tools.bench.machine import is_installed
from tools.browser import MISSING, find_browser


@dataclass(frozen=True)
class Comparison:
    """A quantity that was measured once in each round, with the peer's values."""

    what: str
    unit: str
    ours: tuple[float, ...]
    peer_name: str = ""
    peer: tuple[float, ...] = ()
    target: str = ""
    """The target for our own figure (`≥ 60`), or for its ratio to the peer's (`≤ 10x`)."""

    @property
    def ratio(self) -> float | None:
        """Our value divided by the peer's, as the median over rounds. Adjacent runs share noise."""
        if not self.peer or not all(self.peer):
            return None
        if len(self.ours) != len(self.peer):
            return median(self.ours) / median(self.peer)
        return median(ours / peer for ours, peer in zip(self.ours, self.peer, strict=True))

    @property
    def met(self) -> bool | None:
        """Whether the target is met; None if there is no target or no peer."""
        value = self.ratio if self.target.endswith("x") else median(self.ours)
        if not self.target or value is None:
            return None
        sign, bound = self.target.removesuffix("x").replace(",", "").split()
        return value >= float(bound) if sign == "≥" else value <= float(bound)

    def as_json(self) -> dict[str, Any]:
        """All values as JSON."""
        medians = {"ours_median": median(self.ours)}
        if self.peer:
            medians["peer_median"] = median(self.peer)
        return {**asdict(self), **medians, "ratio": self.ratio, "met": self.met}


@dataclass
class Section:
    """The results of one part of the benchmark."""

    title: str
    lines: list[Comparison] = field(default_factory=list)
    notes: list[str] = field(default_factory=list)
    """Remarks on how it was measured."""
    skipped: list[str] = field(default_factory=list)
    """The parts that were left out, and why."""
    load: tuple[float, float] | None = None
    """The load average of one minute, before and after."""

    def add(
        self,
        label: str,
        unit: str,
        ours: float | Iterable[float],
        peer_name: str = "",
        peer: Iterable[float] = (),
        target: str = "",
    ) -> None:
        """Add a line with the values of all rounds, or with a single value."""
        values = (ours,) if isinstance(ours, int | float) else tuple(ours)
        peer_results = tuple(peer)
        name = peer_name if peer_results else ""
        self.lines.append(Comparison(label, unit, values, name, peer_results, target))

    def skip_if_missing(self, *modules: str, label: str = "everything") -> bool:
        """Whether one of these modules is missing. If so, report that `label` was skipped."""
        missing = next((module for module in modules if not is_installed(module)), None)
        if missing is not None:
            self.skipped.append(f"{label}: {missing} is not installed: run `make setup`.")
        elif "playwright" in modules and find_browser() is None:
            self.skipped.append(f"{label}: {MISSING}")
        else:
            return False
        return True

    def as_json(self) -> dict[str, Any]:
        """The section as JSON."""
        return {**vars(self), "lines": [line.as_json() for line in self.lines]}


def table(section: Section) -> Table:
    """The table of a section, for printing."""
    load = f", load {section.load[0]:.1f} to {section.load[1]:.1f}" if section.load else ""
    shown = Table(
        title=f"{section.title}{load}",
        title_justify="left",
        caption="\n".join(section.notes + [f"Left out: {text}" for text in section.skipped]),
        caption_justify="left",
    )
    for heading in ("", "unit", "ours", "peer", "peer's", "ratio", "target"):
        shown.add_column(heading, justify="left" if heading in ("", "unit", "peer") else "right")
    before = ""
    for line in section.lines:
        again = line.what == before  # the same measurement, with another peer
        before = line.what
        shown.add_row(
            *(("", "", "") if again else (line.what, line.unit, _range(line.ours))),
            line.peer_name,
            _range(line.peer),
            "" if line.ratio is None else f"{format_number(line.ratio)}x",
            _verdict(line),
        )
    return shown


def _range(values: Sequence[float]) -> str:
    """The median of the rounds, with the least and the greatest value."""
    if len(values) < 2:
        return "".join(map(format_number, values))
    return (
        f"{format_number(median(values))} "
        f"({format_number(min(values))}-{format_number(max(values))})"
    )


def _verdict(line: Comparison) -> Text:
    if not line.target:
        return Text("")
    verdicts = {True: ("met", "green"), False: ("MISSED", "bold red")}
    word, style = verdicts.get(line.met, ("not compared", "yellow"))
    return Text(f"{line.target} {word}", style=style)


def format_number(value: float) -> str:
    """A number with three significant digits.

    >>> format_number(173449.2), format_number(8.3041), format_number(0.0213), format_number(20)
    ('173,000', '8.3', '0.0213', '20')
    """
    if not value or not math.isfinite(value):
        return f"{value:g}"
    places = 2 - math.floor(math.log10(abs(value)))
    text = f"{round(value, places):,.{max(places, 0)}f}"
    return text.rstrip("0").rstrip(".") if "." in text else text
