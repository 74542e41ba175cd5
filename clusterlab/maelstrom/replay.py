"""`replay.html`: the verdict on a test, and a replay of the events that explain it."""

from bisect import bisect_left
from collections.abc import Sequence
from pathlib import Path

from clusterlab.core.files.text import save_text
from clusterlab.core.trace import FAULT_KINDS, Trace
from clusterlab.maelstrom.clues import Evidence
from clusterlab.maelstrom.report import Report
from clusterlab.views.chapters import Chapter
from clusterlab.views.page import replay_page

REPLAY_EVENTS = 12_000
"""Longer traces are cut down to about this many events."""


def save_replay(folder: Path, trace: Trace, clues: Sequence[Evidence], report: Report) -> None:
    """Write `replay.html`, with one chapter for each clue."""
    short, marks = excerpt(trace, clues)
    paragraphs = [" ".join([_reason(report), *(text for seq, text in clues if seq is None)])]
    if len(short) < len(trace):
        part = "the faults, and the events that lead up to each step"
        if not marks:
            part = f"those of the first {short[len(short) - 1].at_ms / 1000:.1f} s"
        paragraphs.append(
            f"This replay has {len(short):,} of the test's {len(trace):,} events: {part}."
        )
    chapters = [Chapter(seq or 0, text) for seq, text in marks]
    page = replay_page(short, _heading(report), chapters=chapters or None, paragraphs=paragraphs)
    save_text("the replay", folder / "replay.html", [page])


def _heading(report: Report) -> str:
    if report.failure:
        verdict = f"stopped, because {report.failure.node} failed"
    elif problems := report.shown_problems():
        verdict = "invalid" if report.violation else "invalid by the strict verdict"
        verdict += f" ({problems[0][0].kind})"
    else:
        verdict = "valid" if report.strict.ok else "unknown"
    return f"The {report.options.workload} test: {verdict}"


def _reason(report: Report) -> str:
    if report.failure:
        return str(report.failure).partition("\n")[0]
    if problems := report.shown_problems():
        return problems[0][0].message
    findings = report.findings
    return findings.unknown or findings.strict_unknown or findings.summary


def excerpt(trace: Trace, clues: Sequence[Evidence]) -> tuple[Trace, list[Evidence]]:
    """Cut a long trace down to its faults and the events before each clue, or else to its start.

    Returns:
        The new trace, and the clues that describe one event, with their new sequence numbers.
    """
    events = trace.events
    marks = [clue.seq for clue in clues if clue.seq is not None]
    kept = set(range(len(events) if len(events) <= REPLAY_EVENTS else 0))
    share = REPLAY_EVENTS // max(1, len(marks))
    for mark in marks or [min(REPLAY_EVENTS, len(events) - 1)]:
        kept.update(range(max(0, mark - share), mark + 1))
    invoked: dict[str | None, int] = {}
    for event in events:
        if marks and (event.kind in FAULT_KINDS or event.kind in ("start", "state", "error")):
            kept.add(event.seq)
        elif event.kind == "invoke":
            invoked[event.node] = event.seq
        elif event.kind == "return" and (event.seq in kept or invoked[event.node] in kept):
            kept.update((event.seq, invoked[event.node]))
        elif event.cause in kept:  # so that no message stays in flight forever
            kept.add(event.seq)
    for event in reversed(events):
        if event.cause is not None and event.seq in kept:
            kept.add(event.cause)
    order = sorted(kept)
    short = Trace(**trace.meta)
    for seq in order:
        event = events[seq]
        cause = None if event.cause is None else bisect_left(order, event.cause)
        short.append(event.at_ms, event.node, event.kind, event.data, cause)
    return short, [
        Evidence(bisect_left(order, seq), text) for seq, text in clues if seq is not None
    ]
