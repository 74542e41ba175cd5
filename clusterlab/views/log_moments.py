"""The moments in the life of a log entry: how it is committed, and how it is overwritten."""

from collections import deque
from collections.abc import Iterator
from typing import Any, NamedTuple

from clusterlab.core.display.draw import Evidence, Quorum
from clusterlab.core.display.words import pluralize
from clusterlab.core.node import WORLD, NodeId
from clusterlab.core.quorum import majority
from clusterlab.core.trace_events import AnyEvent, SendEvent
from clusterlab.replay.divergence import known_cells, last_index
from clusterlab.replay.drawings import Change, Drawings
from clusterlab.replay.explaining.step_history import StepHistory
from clusterlab.replay.figures import FigureJson, label_of
from clusterlab.views.chapters import Chapter, end_of_step
from clusterlab.views.damage import damage_in, lost_nouns
from clusterlab.views.evidence import copies_of, send_of

NO_OP = label_of(None)
HOPS_MAX = 40
"""How far back to look for the operation that led to an entry."""
REQUESTS_KEPT = 20


class Moment(NamedTuple):
    """A caption for one step of something that deserves slow motion."""

    kind: str
    chapter: Chapter
    ends: bool = False
    """Whether the story is over with this step."""
    is_minor: bool = False
    """Whether the step is no reason to slow down, such as one more copy of an entry."""
    entry: str = ""
    """The label of the log entry whose commit this step is part of, if any."""


class _Entry(NamedTuple):
    """An uncommitted entry that the captions follow."""

    position: int
    cell: list[Any]
    holders: list[NodeId]

    def is_in(self, log: FigureJson | None) -> bool:
        """Whether a log has this entry."""
        return bool(log and (known_cells(log).get(self.position) or [])[:2] == self.cell[:2])


class LogMoments:
    """Follows the run's first entry, and the entries that the learner's own requests create."""

    def __init__(self, drawings: Drawings) -> None:
        self._drawings, self._trace = drawings, drawings.trace
        self._history = StepHistory(self._trace)
        self._logs: dict[NodeId, FigureJson] = {}
        self._followed: dict[NodeId, _Entry] = {}
        """For each node that has appended such an entry, the newest one, until it is committed."""
        self._has_followed = False
        self._requests: deque[object] = deque(maxlen=REQUESTS_KEPT)
        """The latest operations from outside."""

    def note_request(self, operation: object) -> None:
        """Follow this operation's entry, even if a leader appends it later, as part of a batch."""
        self._requests.append(operation)

    def read(self, change: Change) -> Iterator[Moment]:
        """Return the captions for a change of a node's figures."""
        log = next((figure for figure in change.figures if figure["kind"] == "log"), None)
        if log is None:
            return
        before, step = self._logs.get(change.node), self._trace[change.seq]
        self._logs[change.node] = log
        if before is None or step.node != change.node or step.kind not in ("deliver", "fire"):
            return
        if log["lost"] and (sent := send_of(self._trace, step)):
            yield from self._overwrite(change, before, log, sent)
        for author, entry in list(self._followed.items()):
            yield from self._progress(change, log, author, entry)
        if log["cells"] and log["cells"][-1]:
            yield from self._append(step, log, before)

    def describe_heir(self, leader: NodeId) -> str:
        """Say whether a new leader has the entry that the captions follow, if there is one."""
        for entry in self._followed.values():
            if leader != entry.holders[0]:
                has = entry.is_in(self._logs.get(leader))
                return f" {leader}'s log {'has' if has else 'lacks'} {entry.cell[1]}."
        return ""

    def compare(self, voter: NodeId, contender: NodeId) -> str:
        """If a voter has the entry that the captions follow and a contender doesn't, say so."""
        for entry in self._followed.values():
            if entry.is_in(self._logs.get(voter)) and not entry.is_in(self._logs.get(contender)):
                return f" {voter}'s log has {entry.cell[1]}, and {contender}'s doesn't."
        return ""

    def _append(self, step: AnyEvent, log: FigureJson, before: FigureJson) -> Iterator[Moment]:
        node = step.node or ""
        new = [(i, cell) for i, cell in enumerate(log["cells"], log["first"]) if cell]
        new = [(i, cell) for i, cell in new if i > last_index(before)]
        labels = [*map(label_of, self._requests)] if new else []
        requested = [(i, cell) for i, cell in new if cell[1] in labels]
        entry = _Entry(*(requested or [(last_index(log), log["cells"][-1])])[-1], [node])
        others = (one for name, one in self._logs.items() if name != node)
        if entry.cell[1] == NO_OP or entry.is_in(before) or any(map(entry.is_in, others)):
            return
        if self._has_followed and not (requested or self._is_requested(step)):
            return
        self._has_followed = True
        label = entry.cell[1]
        text = f"{node} appends {label} to its log"
        claim = f"{node}: entry {entry.position} is {label}"
        # If the request had to wait, the message that ended the wait is beside the point.
        outputs = self._trace.events[step.seq : end_of_step(self._trace, step.seq)]
        sends = [event.seq for event in outputs if event.kind == "send"]
        has_waited = step.data.get("src") in self._trace.meta.get("servers", ())
        evidence = Evidence(sends if has_waited else None, entry=entry.position)
        if original := dict(log.get("retries", ())).get(entry.position):
            text = (
                f"The client retries, so {node} appends {label} again. The two copies count as one."
            )
            # The captions stay with the first copy, which is the one that takes effect.
            ends = not any(one.position == original for one in self._followed.values())
            yield Moment("commit", Chapter(step.seq, text, claim, evidence), ends, entry=label)
        elif log["committed"] is not None and log["committed"] >= entry.position:
            text += ", and commits it before any other node has it."
            yield Moment("commit", Chapter(step.seq, text, claim, evidence), ends=True, entry=label)
        elif log["committed"] is not None:
            self._followed[node] = entry
            yield Moment("commit", Chapter(step.seq, f"{text}.", claim, evidence), entry=label)

    def _is_requested(self, event: AnyEvent) -> bool:
        """Whether a step serves an operation from outside, as opposed to a client's workload."""
        for _ in range(HOPS_MAX):
            if event.kind == "deliver" and event.data["src"] == WORLD:
                return True
            is_step = event.kind in ("deliver", "fire")
            if event.cause is None or (
                is_step and any(e.kind == "invoke" for e in self._history.outputs(event))
            ):
                break
            event = self._trace[event.cause]
        return False

    def _progress(
        self, change: Change, log: FigureJson, author: NodeId, entry: _Entry
    ) -> Iterator[Moment]:
        node, label = change.node, entry.cell[1]
        is_committed = (log["committed"] or 0) >= entry.position
        claim = f"{node}: entry {entry.position} is {label}"
        if not entry.is_in(log):
            if node == author or (is_committed and node in entry.holders):
                del self._followed[author]  # it has been overwritten
        elif is_committed:
            del self._followed[author]
            text = f"{node} now counts {label} as committed."
            claim += f"; {node}: entry {entry.position} committed"
            # The acks may have been for a later entry, which commits this one too.
            is_later = log["committed"] > entry.position
            evidence = Evidence(entry=log["committed"], value=label if is_later else None)
            chapter = Chapter(change.seq, text, claim, evidence)
            yield Moment("commit", chapter, ends=True, entry=label)
        elif node not in entry.holders:
            entry.holders.append(node)
            have = [name for name, own in self._logs.items() if entry.is_in(own)]
            count, total = len(have), len(self._drawings.peers)
            text = f"{node} stores {label} too: {count} of {total} nodes have it."
            if count == majority(total) < total:
                text = f"{node} stores {label} too. A majority has it now: {count} of {total}."
            sent = send_of(self._trace, self._trace[change.seq])
            logs = Quorum(f"logs with entry {entry.position}", have, total, entry=entry.position)
            evidence = Evidence(
                copies_of(self._history, sent) if sent else None, logs.entry, counts={author: logs}
            )
            chapter = Chapter(change.seq, text, claim, evidence)
            yield Moment("commit", chapter, is_minor=count > majority(total), entry=label)

    def _most_committed(self, node: NodeId, end: int) -> int:
        """Return a node's highest commit index before an event, even if a crash has erased it."""
        own = (one for one in self._drawings.changes if one.node == node and one.seq < end)
        return max(f["committed"] or 0 for one in own for f in one.figures if f["kind"] == "log")

    def _overwrite(
        self, change: Change, before: FigureJson, log: FigureJson, sent: SendEvent
    ) -> Iterator[Moment]:
        node, had, has = change.node, known_cells(before), known_cells(log)
        gone = [(i, cell[1]) for i, *cell in log["lost"] if had.get(i) not in (None, has.get(i))]
        if not gone:
            return
        (first, label), end = min(gone), end_of_step(self._trace, change.seq)
        marks = [m for m in damage_in(self._trace) if m.kind == "lost" and m.seq < end]
        harm = [m for m in marks if m.seq >= change.seq or any(g in m.labels for _, g in gone)]
        kept = sum(index > first and cell in (None, has.get(index)) for index, cell in had.items())
        count = last_index(before) - first + 1 - kept
        what = label if count == 1 else pluralize(count, "entry", "entries")
        text = f"{node}'s log conflicts with {sent.node}'s, so it discards {what}"
        if any(mark.amount > 0 for mark in harm):
            lost = pluralize(sum(mark.amount for mark in marks), *lost_nouns(self._trace))
            text += f": {lost} in all"
        elif before["committed"] is not None and self._most_committed(node, change.seq) < first:
            text += ", which it hadn't committed"
        harmed = [(i, g) for i, g in gone if any(g in mark.labels for mark in harm)]
        entry, label = min(harmed or gone)
        evidence = Evidence([sent.seq], entry=entry)
        chapter = Chapter(change.seq, f"{text}.", f"{node}: lost {label}", evidence)
        yield Moment("overwrite", chapter, ends=True)
