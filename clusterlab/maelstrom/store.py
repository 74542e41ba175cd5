"""The files of a test, in Maelstrom's layout: `store/WORKLOAD/TIME/`."""

from collections import Counter
from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import datetime
from itertools import count
from pathlib import Path
from typing import Any

from clusterlab.core.texts import save_text, writing
from clusterlab.core.trace import Trace, TraceEvent
from clusterlab.histories.recorded.edn import Keyword
from clusterlab.maelstrom.explain import Clue, excerpt
from clusterlab.maelstrom.history import Op, history_lines, keywords, to_edn
from clusterlab.maelstrom.report import Report
from clusterlab.views import save_html


def create_folder(store: Path, workload: str) -> Path:
    """Create a new directory for a test, and point the `latest` links to it."""
    name = datetime.now().astimezone().strftime("%Y%m%dT%H%M%S.%f")[:-3]
    with writing("the results", store, better="a --store folder"):
        (store / workload).mkdir(parents=True, exist_ok=True)
        for number in count():
            folder = store / workload / (f"{name}-{number}" if number else name)
            with suppress(FileExistsError):
                folder.mkdir()
                break
    for link in (store / "latest", store / "current", store / workload / "latest"):
        with suppress(OSError):  # never replace a real file, and some file systems have no links
            if link.is_symlink():
                link.unlink()
            link.symlink_to(folder.relative_to(link.parent))
    return folder


def save_results(folder: Path, report: Report) -> None:
    """Write `report.txt` and `results.edn`."""
    save_text("the report", folder / "report.txt", [f"{report}\n"])
    entries = [f":{key} {to_edn(value)}" for key, value in _results(report).items()]
    save_text("the results", folder / "results.edn", ["{", ",\n ".join(entries), "}\n"])


def save_history(folder: Path, ops: Sequence[Op]) -> None:
    """Write `history.edn`."""
    save_text("the history", folder / "history.edn", history_lines(ops))


def save_replay(folder: Path, trace: Trace, clues: Sequence[Clue]) -> None:
    """Write `replay.html`, with one chapter for each clue."""

    def at(seq: int) -> Callable[[TraceEvent], bool]:
        return lambda event: event.seq >= seq

    short, marks = excerpt(trace, clues)
    chapters = [(at(seq or 0), text) for seq, text in marks]
    save_html(short, folder / "replay.html", chapters=chapters or None)


def _results(report: Report) -> dict[str, Any]:
    """Return the most commonly used keys of Maelstrom's results, and the strict verdict."""

    def verdict(valid: bool | None) -> Any:
        return Keyword("unknown") if valid is None else valid

    def traffic(total: int) -> Any:
        return keywords({"msg-count": total, "msgs-per-op": total / max(1, len(report.ops))})

    outcomes, findings = Counter(op.outcome for op in report.ops), report.findings
    counts = {f"{outcome}-count": outcomes[outcome] for outcome in ("ok", "fail", "info")}
    net = {name: traffic(report.messages.get(name, 0)) for name in ("clients", "servers")}
    workload: dict[str, Any] = {"errors": sorted({one.kind for one in findings.problems})}
    if findings.stable_latencies_ms:
        workload["stable-latencies"] = findings.stable_latencies_ms
    strict = {"valid?": verdict(report.strictly_valid)}
    return {
        "stats": keywords({"count": len(report.ops), **counts}),
        "availability": keywords({"ok-fraction": outcomes["ok"] / max(1, len(report.ops))}),
        "net": keywords({"all": traffic(sum(report.messages.values())), **net}),
        "workload": keywords(workload),
        "strict": keywords({**strict, "errors": sorted({one.kind for one in findings.strict})}),
        "valid?": verdict(report.valid),
    }
