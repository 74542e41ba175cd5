"""Find the moments that a live view plays slowly, and write their captions.

Moments follow from roles, messages and figures, so they work for any protocol. Each caption is a
chapter with a claim about its frame. `js/slow_motion.js` plays them.
"""

import re
from bisect import bisect_right
from collections.abc import Collection, Iterable, Iterator
from operator import attrgetter
from typing import Any, Literal, NamedTuple, TypeAlias, get_args

from clusterlab.core.display.sentences import answer_of, declared_sentence
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import NodeId
from clusterlab.core.quorum import majority
from clusterlab.core.trace import Trace, epoch_of
from clusterlab.core.trace_events import AnyEvent, SendEvent, StateEvent
from clusterlab.replay.divergence import known_cells, last_index
from clusterlab.replay.drawings import Change, Drawings
from clusterlab.replay.figures import FigureJson, label_of
from clusterlab.views.chapters import Chapter
from clusterlab.views.damage import lost_labels
from clusterlab.views.palette import LEADER_ROLES
from clusterlab.views.records import role_of, type_of
from clusterlab.views.state import State

MomentKind: TypeAlias = Literal["election", "takeover", "commit", "overwrite"]

LEAD_MS = 40
"""How long before its decisive step a takeover begins."""
NO_OP = label_of(None)


class Moment(NamedTuple):
    """Something that deserves slow motion, as up to three captions."""

    kind: MomentKind
    chapters: list[Chapter]

    def to_json(self) -> dict[str, Any]:
        """Return the moment as the browser gets it, without the claims."""
        chapters = [{"seq": seq, "text": text} for seq, text, _ in self.chapters]
        return {"kind": self.kind, "chapters": chapters}


def checked_kinds(slow: object) -> frozenset[str]:
    """Return one kind of moment or several as a set. Raises ScenarioError for an unknown kind."""
    listed = list(slow) if isinstance(slow, Iterable) and not isinstance(slow, str) else [slow]
    for kind in listed:
        if kind not in get_args(MomentKind):
            raise ScenarioError(
                f"A view can't play {kind!r} slowly. Choose from "
                f'{", ".join(get_args(MomentKind))}, as in slow=["election"].'
            )
    return frozenset(map(str, listed))


class Moments:
    """Follows a run, and finds each moment as soon as it is complete.

    The run's first leader is no moment, and of the commits only the first one is.
    """

    def __init__(self, drawings: Drawings, kinds: Collection[str]) -> None:
        self.latest: list[Moment] = []
        """The newest moment, if there is one."""
        self._drawings, self._trace, self._kinds = drawings, drawings.trace, kinds
        self._state = State(self._trace.meta.get("servers", ()))
        self._role_changes: dict[NodeId | None, StateEvent] = {}
        """The event with which each node took its current role and epoch."""
        self._leader: NodeId | None = None
        self._last_fault = 0
        self._has_committed = False

    def follow(self, end: int) -> list[Moment]:
        """Read the events before `end` whose figures are known, and return the new moments."""
        if not self._kinds:
            return []
        start, end = self._state.count, min(end, self._drawings.reached or end)
        changes = self._drawings.between(start, end)["changes"]
        found = [moment for change in changes for moment in self._in_logs(change)]
        for event in self._trace.events[start:end]:
            if event.kind == "state":
                found += self._in_roles(event)
            elif event.kind == "error" or event.fault is not None:
                self._last_fault = event.seq
            self._state.add(event)
        found = [moment for moment in found if moment.kind in self._kinds]
        found.sort(key=lambda moment: moment.chapters[-1].seq)
        self.latest = found[-1:] or self.latest
        return found

    def _figure_at(self, node: NodeId | None, seq: int, kind: str) -> FigureJson | None:
        """Return a node's first figure of this kind, as it is after an event."""
        changes = self._drawings.changes
        earlier = reversed(range(bisect_right(changes, seq, key=attrgetter("seq"))))
        figures = next((changes[i].figures for i in earlier if changes[i].node == node), ())
        return next((figure for figure in figures if figure["kind"] == kind), None)

    # --- elections and takeovers ---

    def _in_roles(self, event: StateEvent) -> Iterator[Moment]:
        before = self._role_changes.get(event.node)
        role, old_role = role_of(event.data), before and role_of(before.data)
        if before and (old_role, epoch_of(before.data)) == (role, epoch_of(event.data)):
            return
        self._role_changes[event.node] = event
        if role not in LEADER_ROLES or event.node not in self._state.servers:
            return
        old_leader, self._leader = self._leader, event.node
        if old_leader is None or before is None or event.cause is None:
            return
        if support := _first_support(self._trace, before, event.cause):
            yield self._election(before, support, event)
        elif old_role not in LEADER_ROLES and old_leader != event.node:
            yield self._takeover(old_leader, self._trace[event.cause], event)

    def _election(self, candidacy: StateEvent, support: SendEvent, win: StateEvent) -> Moment:
        node, role = win.node, role_of(win.data)
        wanted, result, claim = "support", "wins", f"{node}: {role}"
        tally = self._figure_at(node, win.seq, "quorum")
        if tally and re.fullmatch("[a-z]+s", tally["name"]):  # a plural says what the node counts
            wanted, result = tally["name"], f"has {tally['count']} of {tally['of']} {tally['name']}"
            claim += f"; {node}: {wanted} {tally['count']}"
        is_timeout = self._trace[candidacy.cause or 0].kind == "fire"
        asks = f"{node} {'times out, and asks' if is_timeout else 'asks'} the others for {wanted}."
        runs, supporter = f"{node}: {role_of(candidacy.data)}", support.node
        chapters = [
            Chapter(candidacy.seq, asks, f"{runs}; {node}: sends * to {supporter}"),
            Chapter(
                support.seq, f"{supporter} says yes to {node}.", f"{runs}; {_claim_of(support)}"
            ),
            Chapter(win.seq, f"{node} {result}, and becomes the {role}.", claim),
        ]
        return Moment("election", chapters)

    def _takeover(self, old: NodeId, step: AnyEvent, win: StateEvent) -> Moment:
        node, role = win.node or "", role_of(win.data)
        if sent := _send_of(self._trace, step):
            text = f"{sent.node} sends {type_of(sent.data['msg'])} to {node}."
            chapters = [Chapter(sent.seq, text, _claim_of(sent))]
        elif step.kind == "fire":
            action = (declared_sentence(step.data["timer"]) or "").split(",")[0]
            text = f"{node} is about to {action[:1].lower() + action[1:] or 'act on a timer'}."
            chapters = [Chapter(step.seq - 1, text, f"{node}: not {role}")]
        else:
            chapters = []
        if chapters and self._last_fault <= chapters[0].seq and (fault := self._trouble(old, node)):
            seq, from_ms = chapters[0].seq, self._trace[chapters[0].seq].at_ms - LEAD_MS
            while seq > self._last_fault and self._trace[seq].at_ms > from_ms:
                seq -= 1
            chapters.insert(0, Chapter(seq, f"The {role}, {old}, {fault[0]}.", fault[1]))
        text, claim = f"{node} takes over as the {role}.", f"{node}: {role}"
        if self._state.nodes[old].role == role:
            text, claim = f"{node} takes over, but {old} is still {role} too.", f"{old} {claim}"
        return Moment("takeover", [*chapters, Chapter(win.seq, text, claim)])

    def _trouble(self, old: NodeId, new: NodeId) -> tuple[str, str] | None:
        """Say what is wrong with the old leader, as a phrase and a claim."""
        node, sides = self._state.nodes[old], self._state.groups
        if node.dead:
            return "has crashed", f"{old}: crashed"
        if node.paused or node.isolated:
            state = "paused" if node.paused else "isolated"
            return f"is {state}", f"{old}: {state}"
        if sum(old in side or new in side for side in sides) == 2:
            return f"is cut off from {new}", f"{old}: cut off from {new}"
        return None

    # --- commits and overwritten entries ---

    def _in_logs(self, change: Change) -> Iterator[Moment]:
        log = next((figure for figure in change.figures if figure["kind"] == "log"), None)
        if log is None:
            return
        if not self._has_committed and log["committed"]:
            entries = known_cells(log).items()
            orders = (index for index, cell in entries if cell and cell[1] != NO_OP)
            if (index := min(orders, default=None)) and index <= log["committed"]:
                self._has_committed = True
                yield self._commit(change, index, known_cells(log)[index])
        step = self._trace[change.seq]
        if log["lost"] and step.node == change.node and (sent := _send_of(self._trace, step)):
            yield from self._overwrite(change, log, sent)

    def _commit(self, commit: Change, index: int, cell: list[Any]) -> Moment:
        stored: dict[NodeId, int] = {}  # when each node first had the entry
        for seq, name, figures in self._drawings.between(0, commit.seq + 1)["changes"]:
            if any(f["kind"] == "log" and known_cells(f).get(index) == cell for f in figures):
                stored.setdefault(name, seq)
        (first, appended), *copies = stored.items()
        has, total = f"entry {index} is {cell[1]}", len(self._drawings.peers)
        chapters = [Chapter(appended, f"{first} appends {cell[1]} to its log.", f"{first}: {has}")]
        if copies := copies[: majority(total) - 1]:
            (node, seq), count = copies[-1], len(copies) + 1
            text = f"{node} stores it too."
            if count == majority(total) < total:  # more may follow while the caption is shown
                text = f"A majority has now stored it: at least {count} of {total}."
            chapters.append(Chapter(seq, text, f"{node}: {has}; {count} nodes: {has}"))
        text = f"{commit.node} now counts {cell[1]} as committed."
        claim = f"{commit.node}: {has}; {commit.node}: entry {index} committed"
        return Moment("commit", [*chapters, Chapter(commit.seq, text, claim)])

    def _overwrite(self, change: Change, log: FigureJson, sent: SendEvent) -> Iterator[Moment]:
        node = change.node
        before = self._figure_at(node, change.seq - 1, "log")
        at_first = self._figure_at(node, sent.seq, "log")
        theirs = self._figure_at(sent.node, sent.seq, "log")
        if not (before and at_first and theirs):
            return
        had = [known_cells(before), known_cells(at_first)]
        gone = [
            (i, label) for i, _, label in log["lost"] if {_label_in(c, i) for c in had} == {label}
        ]
        harmed = lost_labels(self._trace) if gone else {}
        # Views scroll to the first lost write, so a caption is about that entry if there is one.
        for index, label in sorted(gone, key=lambda entry: entry[1] not in harmed):
            new, other = (_label_in(known_cells(each), index) for each in (log, theirs))
            if label in (new, other) or (other is None and index <= last_index(theirs)):
                continue
            has = f"{node}: entry {index} is {label}"
            differs = f"{node} has {label} as entry {index}, but {sent.node} doesn't."
            named = f"a {new}" if new == NO_OP else new
            text = f"{node} replaces {label} with {named}." if new else f"{node} deletes {label}."
            claim = f"{node}: lost {label}" + (f"; {node}: entry {index} is {new}" if new else "")
            chapters = [
                Chapter(sent.seq, differs, f"{has}; {sent.node}: not entry {index} is {label}"),
                Chapter(change.seq, text, claim),
            ]
            yield Moment("overwrite", chapters)
            return


def _label_in(cells: dict[int, Any], index: int) -> str | None:
    return str(cells[index][1]) if cells.get(index) else None


def _claim_of(sent: SendEvent) -> str:
    return f"{sent.node}: sends {type_of(sent.data['msg'])} to {sent.data['dst']}"


def _send_of(trace: Trace, step: AnyEvent) -> SendEvent | None:
    """Return the event that sent a message, if `step` delivers one."""
    sent = trace[step.cause] if step.kind == "deliver" and step.cause is not None else None
    return sent if sent is not None and sent.kind in ("send", "duplicate") else None


def _first_support(trace: Trace, candidacy: StateEvent, win: int) -> SendEvent | None:
    """Return the first reply that supports an election's winner, or None if there was no election.

    In an election, a node sends requests as it takes a new role or epoch, and a reply makes it the
    leader in the step `win`. Any reply like that last one counts as support.
    """

    def reply_in(step: AnyEvent) -> SendEvent | None:
        reply = _send_of(trace, step) if step.node == candidacy.node else None
        request = reply and reply.cause is not None and _send_of(trace, trace[reply.cause])
        return reply if request and request.cause == candidacy.cause else None

    def meaning(reply: SendEvent) -> tuple[str, bool | None]:
        return type_of(reply.data["msg"]), answer_of(reply.data["msg"])

    if (last := reply_in(trace[win])) is None or meaning(last)[1] is False:
        return None
    replies = filter(None, map(reply_in, trace.events[candidacy.seq : win + 1]))
    return min((r for r in replies if meaning(r) == meaning(last)), key=attrgetter("seq"))
