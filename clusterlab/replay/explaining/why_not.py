"""Find out why something that a node is waiting for hasn't happened.

An answer has two halves. The first is the condition that stopped the node's latest step, which is
found by rerunning its steps with one branch forced the other way, or else two. The second is what
became of the messages that the node has exchanged since it began to wait. A missing message or a
fault counts as a cause only if a rehearsal with that message ends the wait, or if the fault leaves
too few servers for a quorum.
"""

from collections import defaultdict
from collections.abc import Iterator
from itertools import islice
from typing import Any, NamedTuple

from clusterlab.core.display.sentences import answer_of
from clusterlab.core.history import Returned
from clusterlab.core.node import WORLD, Node, NodeId
from clusterlab.core.roles import LEADER_ROLES
from clusterlab.core.trace_events import AnyEvent, SendEvent
from clusterlab.core.values import equal
from clusterlab.replay.changes import glimpse
from clusterlab.replay.explaining import aspects, circumstances, forcing
from clusterlab.replay.explaining.causes import Cause, cause
from clusterlab.replay.explaining.circumstances import absence, merged, obstacle, outage, trigger
from clusterlab.replay.explaining.deciding import Decision
from clusterlab.replay.explaining.forcing import (
    Goal,
    best_round,
    fields_set_by,
    find_blocker,
    reaches,
    sends_of,
)
from clusterlab.replay.explaining.probe import Aspect, Probe, read
from clusterlab.replay.explaining.reasons import REASONS_MAX, conditions
from clusterlab.replay.explaining.step_history import WINDOW, StepHistory
from clusterlab.replay.explaining.why import ignored, origins, rerun, sent
from clusterlab.replay.explaining.why_replicas import (
    entry_facts,
    forgotten_commit,
    holders_of,
    leaders_at,
    peers_of,
    role,
)
from clusterlab.replay.figures import term_of

STEPS_MAX = 16
"""How many of a node's latest different steps are examined, besides the first few of its wait."""
FATES_MAX, REHEARSED_MAX = 4, 10
ENDS = ("deliver", "drop")
MISSING = ("never arrived", "on its way")


class Wait:
    """The causes of something that hasn't happened by event `seq`."""

    def __init__(self, history: StepHistory, seq: int) -> None:
        self.history, self.trace, self.seq = history, history.trace, seq

    def uncommitted(self, node: NodeId, index: int, log: str | None = None) -> list[Cause]:
        """Explain why a node doesn't consider an entry committed."""
        history, seq, is_committed = self.history, self.seq, aspects.commit_aspect(index, log)
        holders = holders_of(history, node, index, seq, log)
        facts: dict[str, Any] = {"entry": entry_facts(holders[node], index, log)}
        facts["holders"], leaders = list(holders), list(leaders_at(history, seq))
        if restart := forgotten_commit(history, node, index, seq, log):
            return [cause("forgot commit", node=node, **facts), trigger(restart)]
        if knowing := [name for name in holders if is_committed(holders[name])]:
            src = max(knowing, key=lambda name: name in leaders)
            fault = obstacle(history, src, node, seq)
            return [cause("unaware", node=node, src=src, **facts), *filter(None, [fault])]
        leading = [name for name in leaders if name in holders]
        if leading and node not in leading:
            node = leading[-1]
        if down := outage(history, node, seq):
            return [cause("stranded", node=node, why=down, **facts), down]
        if not leading and self._has_leaders():
            return [cause("misled" if self._traitors() else "leaderless", node=node, **facts)]
        return self._short_of_commit(holders, node, index, log, facts)

    def _short_of_commit(
        self,
        holders: dict[NodeId, Node],
        node: NodeId,
        index: int,
        name: str | None,
        facts: dict[str, Any],
    ) -> list[Cause]:
        """Explain what a running node that may commit an entry still lacks."""
        history, seq, state = self.history, self.seq, holders[node]
        is_committed = aspects.commit_aspect(index, name)
        fields = aspects.commit_fields(state, name)
        changes = (aspects.entry_aspect(index, name), aspects.role_of)
        steps = filter(None, (history.last_change(node, aspect, seq) for aspect in changes))
        since = max((step.event.seq for step in steps), default=0)
        facts["node"] = node

        def commits(probe: Probe) -> bool:
            return is_committed(probe.node) or not fields.isdisjoint(fields_set_by(probe))

        def commits_no_more(probe: Probe) -> bool:
            return aspects.log_of(probe.node, name).committed == index

        stopped = self._stopped(node, since, commits, commits_no_more)
        log, quorum = aspects.log_of(state, name), aspects.quorum_of(state)
        leaders = list(leaders_at(history, seq))
        later = leaders[leaders.index(node) + 1 :] if node in leaders else []
        peers = peers_of(history, state)
        facts["rivals"] = [name for name in later if name in peers][-1:]
        if quorum is None:
            if needed := self._needed(node, since, reaches(node, is_committed)):
                return [cause("unconfirmed by", **facts, why=needed[0]), *needed, *stopped]
            others = [name for name in self.trace.meta.get("servers", ()) if name != node]
            if others and all(blocked := [self._barrier(node, other) for other in others]):
                return [cause("marooned", **facts, why=merged(blocked)), *merged(blocked), *stopped]
            why = [] if facts["rivals"] else stopped[:1]
            return [cause("held back", **facts, why=why), *stopped]
        unconfirmed = [peer for peer in peers if peer not in holders]
        if log.match_index is not None:
            unconfirmed = [peer for peer, at in log.match_index.items() if at < index]
        blocked = [self._barrier(node, peer) for peer in unconfirmed]
        is_stuck = quorum[1] - sum(map(bool, blocked)) < quorum[0]
        facts |= {"need": quorum[0], "total": quorum[1], "confirmed": quorum[1] - len(unconfirmed)}
        facts["faults"] = merged(blocked) if is_stuck else []
        status, term = history.status(node, seq), term_of(aspects.entry_at(log, index))
        is_old = term is not None and status.get("epoch", term) != term
        age = [cause("older entry", node=node, term=term, status=status)] if is_old else []
        coming = (one for one in self._coming(node, since) if one.facts["nodes"] == [node])
        is_near = facts["confirmed"] < quorum[0] and not is_old
        if len(holders) < quorum[0]:
            kind = "blocked short" if is_stuck else "short"
        elif is_near or forcing.rehearse(history, seq, coming, reaches(node, is_committed)):
            kind = "blocked unconfirmed" if is_stuck else "unconfirmed"
        else:
            return [cause("not enough", **facts, why=next(iter((*age, *stopped)), None)), *stopped]
        return [cause(kind, **facts), *age, *facts["faults"], *stopped]

    def _barrier(self, node: NodeId, peer: NodeId) -> Cause | None:
        """Return the fault that stops a request or its reply."""
        routes = ((node, peer), (peer, node))
        return next(filter(None, (obstacle(self.history, *one, self.seq) for one in routes)), None)

    def _coming(self, node: NodeId, since: int) -> list[Cause]:
        """Return the messages between a node and the servers that are in flight, oldest first."""
        absent = circumstances.missing(self.history, node, since, self.seq)
        return [one for one in absent if one.kind == "on its way"][::-1]

    def _needed(self, node: NodeId, since: int, goal: Goal) -> list[Cause]:
        """Return a node's missing messages that are enough for a goal, none of which is spare."""
        history, seq, state = self.history, self.seq, self.history.node_at(node, self.seq)
        if last := forcing.rehearse(history, seq, self._coming(node, since), goal):
            return [cause("awaits", node=node, src=last.step.src)]
        newest = list(islice(circumstances.missing(history, node, since, seq), REHEARSED_MAX))
        if not forcing.rehearse(history, seq, absent := newest[::-1], goal, state):
            return []
        # What remains is the oldest message of which no copy has arrived, if one will do.
        for spare in sorted(newest, key=lambda one: not one.facts.get("has_copy", True)):
            rest = [one for one in absent if one is not spare]
            absent = rest if forcing.rehearse(history, seq, rest, goal, state) else absent
        faults = (self._barrier(one.facts["src"], *one.facts["nodes"]) for one in absent)
        return self._report([one for one in absent if "why" in one.facts]) or merged(faults)

    def lacking(self, node: NodeId, src: NodeId, index: int, log: str | None) -> list[Cause]:
        """Explain why a node doesn't have an entry that another one has."""
        history, entry = self.history, aspects.entry_aspect(index, log)
        theirs = history.node_at(src, self.seq)
        facts = {"node": node, "src": src, "entry": entry_facts(theirs, index, log)}
        if fault := obstacle(history, src, node, self.seq):
            return [cause("out of reach", **facts, why=fault), fault]
        needed = self._needed(node, 0, reaches(node, lambda state: entry(state) == entry(theirs)))
        return [cause("lacks", **facts, why=needed[:1]), *needed]

    def not_leader(self, node: NodeId) -> list[Cause]:
        """Explain why a node's latest attempt to become leader hasn't succeeded."""
        history, seq = self.history, self.seq
        state = history.node_at(node, seq)
        if read(aspects.role_of, state) != "candidate" or outage(history, node, seq):
            return role(history, node, seq)
        status = history.status(node, seq)
        states = (e for e in history.between(-1, seq) if e.node == node and e.kind == "state")
        same = [e for e in states if e.data.get("epoch") == status.get("epoch")]
        began = history.last_change(node, aspects.role_of, seq)
        since = max(same[-1].cause or 0 if same else 0, began.event.seq if began else 0)
        clients, fates = {*self.trace.meta.get("clients", ())}, self._fates_since(node, since)
        fates = [f for f in fates if clients.isdisjoint((f.facts.get("src"), *f.facts["nodes"]))]
        stopped = self._stopped(node, since, lambda probe: aspects.leads(probe.node))
        refusals = [
            sent(history, fate.event)
            for fate in fates
            if fate.kind == "replied" and fate.event and answer_of(fate.facts["message"]) is False
        ]
        reasons = [causes[0] for causes in refusals[:REASONS_MAX]]
        code = [causes[-1] for causes in refusals[:1]]
        votes, quorum = aspects.votes_of(state), aspects.quorum_of(state)
        have = votes.have if isinstance(votes.have, int) else len(votes.have)
        if quorum is None or have >= quorum[0]:
            wins = reaches(node, aspects.leads)
            whys = [*self._needed(node, since, wins), *self._timers(node, since, wins), *reasons]
            whys = [*whys, *stopped][:1]
            answers = self._report([fate for fate in fates if fate.kind == "replied"])
            lead = cause("not won" if whys else "not won yet", node=node, why=whys)
            return [lead, *whys, *answers, *code, *stopped]
        silent = [f.facts for f in fates if f.kind != "replied"]
        faults = [self._barrier(one.get("src", node), one["nodes"][0]) for one in silent]
        is_stuck = quorum[1] - len(refusals) - sum(map(bool, faults)) < quorum[0]
        if self._coming(node, since) and not is_stuck:
            reasons, faults = [cause("votes in flight")], []
        reasons = [*reasons, *merged(faults)] or self._report(fates)[:1]
        lead = cause("too few votes", node=node, reasons=reasons, have=have, need=quorum[0])
        return [lead, *self._report(fates), *code, *stopped]

    def _timers(self, node: NodeId, since: int, goal: Goal) -> Iterator[Cause]:
        """Yield the timers that would end a wait: pending ones, and those canceled during it."""
        history, state = self.history, self.history.node_at(node, self.seq)
        for event in circumstances.timers_of(history, node, self.seq):
            if event.kind == "set_timer" or (event.kind == "cancel_timer" and event.seq > since):
                timer = event.data.get("timer")
                probe = forcing.imagined(history, state, self.seq, timer=timer)
                sends = sends_of(probe) if probe.node.frozen_key() == state.frozen_key() else []
                asked = (cause("on its way", src=node, nodes=[s.dst], message=s.msg) for s in sends)
                if goal(probe) or forcing.rehearse(history, self.seq, asked, goal):
                    kind = "timer pending" if event.kind == "set_timer" else "timer canceled"
                    why = trigger(self.trace[event.cause or 0])
                    yield cause(kind, event, node=node, timer=timer, why=why)

    def unanswered(self, invoked: AnyEvent) -> list[Cause]:
        """Explain why an operation has no result."""
        history, node, since = self.history, invoked.node or "", invoked.cause or invoked.seq
        if down := outage(history, node, self.seq):
            return [down]
        if restart := history.restart(node, self.seq, since):
            return [trigger(restart)]
        if history.node_at(node, self.seq).is_waiting_for_player():
            return [cause("your move", node=node)]
        sends = [e for e in self._events(since) if e.kind == "send" and e.node == node]
        last = next(reversed(self._requests(sends)), None)
        if last is None:
            return [cause("unsent", node=node), *ignored(history, history.step_of(invoked))]

        def returns(probe: Probe) -> bool:
            return any(isinstance(send.msg, Returned) for send in sends_of(probe))

        def moves_on(probe: Probe) -> bool:
            kinds = (type(effect.msg) for effect in sends_of(probe))
            return probe.step.src is not None and bool({*kinds} - {type(last.data["msg"])})

        fates = self._fates_since(node, since)
        is_broadcast = sum(event.cause == last.cause for event in sends) > 1
        for fate in (one for one in self._coming(node, since) if one.facts["nodes"] == [node]):
            if forcing.rehearse(history, self.seq, [fate], returns):
                return [cause("waits", node=node, reasons=[fate], why=[], leaders=[])]
        stopped = self._stopped(node, last.seq, moves_on) if is_broadcast else []
        if not is_broadcast and (absent := self._missing_leader(node)):
            return [*absent, *self._report(fates)]
        silent = [fate for fate in fates if fate.kind == "no reply"]
        if silent and not stopped:  # redirects and retries only led up to this request
            request = max((fate.event for fate in silent if fate.event), key=lambda e: e.seq)
            lead, *rest = self._no_reply(request, invoked)
            return [lead, trigger(request), *rest, *self._report(fates)]
        report = self._report(fates)
        reasons = report[:2] if is_broadcast else self._fates_since(node, last.seq)[:1]
        leaders = list(leaders_at(history, self.seq))[-1:] if not is_broadcast else []
        peers = {name: peers_of(history, history.node_at(name, self.seq)) for name in leaders}
        leaders = [n for n in peers if last.data["dst"] in peers[n] and not self._barrier(node, n)]
        lead = cause("waits", node=node, reasons=reasons, why=stopped[:1], leaders=leaders)
        return [lead, *report, *stopped]

    def _missing_leader(self, client: NodeId) -> list[Cause]:
        """If every leader is down or out of a client's reach, return why."""
        if self._traitors():  # a traitor may answer even if there is no leader
            return []
        leaders = list(leaders_at(self.history, self.seq))
        faults = [obstacle(self.history, client, leader, self.seq) for leader in leaders]
        if not leaders and self._has_leaders():
            return [cause("nobody leads", node=client)]
        if not leaders or not all(faults) or faults[-1] is None:
            return []
        if (down := outage(self.history, leaders[-1], self.seq)) is None:
            return [cause("cut off", node=client, leader=leaders[-1], why=faults[-1]), faults[-1]]
        servers = self.history.servers_at(self.seq)
        running = [name for name in servers if not outage(self.history, name, self.seq)]
        candidates = [n for n in running if read(aspects.role_of, servers[n]) == "candidate"]
        reasons = self.not_leader(candidates[0])[:1] if candidates else []
        for name in () if reasons else running:
            reasons += [one.facts["why"] for one in self.no_takeover(name)[:1]]
        return [cause("no leader", node=client, why=down, reasons=reasons[:1]), down]

    def no_takeover(self, node: NodeId) -> list[Cause]:
        """If a server has lost its leader, explain why it hasn't taken over."""
        history, seq = self.history, self.seq
        leaders, peers = leaders_at(history, seq), peers_of(history, history.node_at(node, seq))
        faults = {name: obstacle(history, name, node, seq) for name in leaders if name in peers}
        for leader, fault in list(faults.items())[-1:] if all(faults.values()) else ():
            since = fault.event.seq if fault and fault.event else 0
            for why in self._hindrances(node, peers, leaders[leader], since):
                facts = {"node": node, "status": history.status(node, seq), "leader": leader}
                lead = cause("still waits", **facts, why=why)
                return [lead, *filter(None, [fault, why.event and why, why.facts.get("fault")])]
        return []

    def _hindrances(
        self, node: NodeId, peers: list[NodeId], promotion: AnyEvent, since: int
    ) -> Iterator[Cause]:
        """Yield the timer, the lost request or the third party that a takeover is waiting for."""
        history, seq, state = self.history, self.seq, self.history.node_at(node, self.seq)
        moves = reaches(
            node, lambda new: read(aspects.role_of, new) != read(aspects.role_of, state)
        )
        has_arbiter = len(self.trace.meta.get("servers", ())) > len(peers) + 1
        for absent in self._needed(node, since, moves) if has_arbiter else ():
            if {absent.facts.get("src"), *absent.facts.get("nodes", ())}.isdisjoint(peers):
                yield absent
        yield from self._timers(node, seq, moves)
        for step in circumstances.steps_behind(history, self.trace[promotion.cause or 0]):
            if (arbiter := step.node or "") not in (node, *peers):
                timers = self._timers(
                    arbiter, seq, lambda p: p.node.status() != p.step.before.status()
                )
                own = (one for one in timers if one.facts["why"].facts.get("src") == promotion.node)
                why = self._barrier(arbiter, node) or next(own, None)
                heard = (e for e in history.between(since, seq) if e.kind == "deliver")
                asked = next((e for e in heard if (e.node, e.data["src"]) == (arbiter, node)), None)
                if not why and asked and not (request := history.step_of(asked)).sends:
                    refusal = ignored(history, request)[0]
                    why = refusal.facts["why"] if refusal.kind == "sent nothing" else None
                yield cause("not promoted", arbiter=arbiter, node=node, fault=why)

    def still(self, node: NodeId, aspect: Aspect, causes: list[Cause]) -> list[Cause]:
        """Add to the causes of a value what has kept it from changing since."""
        history, seq, (first, *rest) = self.history, self.seq, causes
        since = first.event.seq if first.event else -1
        if fault := forcing.hindrance(history, node, aspect, since, seq):
            return [cause("kept", fault.event, node=node, why=fault), first, *rest]
        return causes

    def _no_reply(self, request: AnyEvent, invoked: AnyEvent) -> list[Cause]:
        """Explain why a server hasn't replied to a request that it received."""
        history, server, client = self.history, request.node or "", invoked.node
        if (down := outage(history, server, self.seq)) is not None:
            return [cause("went down", node=server, why=down), down]
        state = history.node_at(server, self.seq)
        if read(aspects.role_of, state) == "traitor":
            return [cause("withheld", node=server, client=client)]
        if aspects.leads(history.step_of(request).after) and not aspects.leads(state):
            return [cause("deposed", node=server), role(history, server, self.seq)[0]]
        log = aspects.log_of(state)
        own = aspects.indexes_of(log, lambda other: equal(other, invoked.data.get("operation")))
        if own and log.committed is not None and own[-1] > log.committed:
            lead, *rest = self.uncommitted(server, own[-1])
            return [cause("pending", node=server, why=lead), *rest]
        first = next(
            e
            for e in self.trace.events[invoked.seq : self.seq + 1]
            if e.kind == "deliver"
            and (e.node, e.data["src"]) == (server, client)
            and equal(e.data["msg"], request.data.get("msg"))
        )
        if restart := history.restart(server, self.seq, first.seq):
            return [cause("went down", node=server, why=trigger(restart)), trigger(restart)]

        def replies(probe: Probe) -> bool:
            return probe.step.src != client and any(m.dst == client for m in sends_of(probe))

        step = history.verified(history.step_of(first))
        needed = self._needed(server, first.seq, replies)
        causes = [*needed, *self._stopped(server, first.seq + 1, replies)]
        if not step.sends and not (causes and step.changed):
            lead, *causes = ignored(history, step)
            causes = [lead.facts["why"], *causes[:-1]] if lead.kind == "sent nothing" else []
        clients = self.trace.meta.get("clients", ())
        down_too = merged(outage(history, one, self.seq) for one in clients)
        return [cause("unanswered", node=server, client=client, why=causes[:1]), *causes, *down_too]

    def _traitors(self) -> set[NodeId | None]:
        """Return the faulty nodes, whose roles don't show whether they lead."""
        states = self.history.role_changes(self.seq)
        return {state.node for state in states if state.data.get("role") in ("traitor", "twins")}

    def _has_leaders(self) -> bool:
        states = self.history.role_changes(self.seq)
        return any(state.data.get("role") in LEADER_ROLES for state in states)

    def _events(self, since: int) -> list[AnyEvent]:
        """Return the events of a wait. The middle of a long wait is left out."""
        middle, events = min(self.seq + 1, since + WINDOW), self.trace.events
        return events[since:middle] + events[max(middle, self.seq + 1 - WINDOW) : self.seq + 1]

    # --- The condition that stopped it ---

    def _stopped(
        self, node: NodeId, since: int, goal: Goal, is_exact: Goal | None = None
    ) -> list[Cause]:
        """Return the condition that kept the latest possible step from reaching a goal."""
        probes = [probe for probe in self._different_steps(node, since) if not goal(probe)]
        if (blocker := find_blocker(probes, goal)) is None:
            return []
        blocker = best_round(blocker, is_exact) if is_exact else blocker
        probe = rerun(self.history, blocker.frame.probe.step)
        reasons = conditions(probe.lines[blocker.number])[-REASONS_MAX:]
        decision = Decision(probe, reasons, reasons)
        faults = (one for one in origins(self.history, decision) if one.kind != "field set")
        return [cause("decision", probe.step.event, decision=decision, is_blocker=True), *faults]

    def _different_steps(self, node: NodeId, since: int) -> Iterator[Probe]:
        """Rerun a node's steps, newest first, and skip those that repeat a later one's branches."""
        inputs: dict[str, list[AnyEvent]] = defaultdict(list)
        for event in self._events(since):
            if event.node == node and event.kind in ("deliver", "fire"):
                inputs[glimpse(event.data)].append(event)
        seqs = sorted({e.seq for same in inputs.values() for e in (same[0], same[-1])})
        paths = set()
        for at in sorted({*seqs[-STEPS_MAX:], *seqs[: STEPS_MAX // 2]}, reverse=True):
            step = self.history.verified(self.history.step_of(self.trace[at]))
            probe = Probe(step, has_texts=False)
            path = frozenset((line.syntax, line.truth) for line in probe.lines)
            if path not in paths:
                paths.add(path)
                yield probe

    # --- The messages ---

    def _report(self, fates: list[Cause]) -> list[Cause]:
        """Combine the fates that differ only in their node, and put the missing messages first."""
        alike: dict[Any, Cause] = {}
        for fate in sorted(fates, key=lambda f: (f.kind != MISSING[0], f.kind != MISSING[1])):
            why, message = fate.facts.get("why"), fate.facts["message"]
            content = type(message) if fate.kind in MISSING else glimpse(message)
            key = fate.kind, fate.facts.get("src"), content, why and why.kind
            first = alike.setdefault(key, fate)
            facts = {**first.facts, "nodes": sorted({*first.facts["nodes"], *fate.facts["nodes"]})}
            if why and "nodes" in why.facts:
                facts["why"] = merged([first.facts["why"], why])[0]
            alike[key] = first._replace(facts=facts)
        return list(islice(alike.values(), FATES_MAX))

    def _fates_since(self, node: NodeId, since: int) -> list[Cause]:
        """Describe a node's latest exchange with each other node."""
        sends: dict[tuple[NodeId, NodeId], list[SendEvent]] = defaultdict(list)
        ends: dict[int | None, AnyEvent] = {}
        for event in self.trace.events[since : self.seq + 1]:
            if event.kind == "send" and node in (event.node, event.data["dst"]):
                sends[event.node or "", event.data["dst"]].append(event)
            sent = circumstances.sender_of(self.history, event) if event.kind in ENDS else None
            if sent and (sent.seq not in ends or ends[sent.seq].kind == "drop"):
                ends[sent.seq] = event
        peers = sorted({name for route in sends for name in route} - {WORLD})
        requests = self._requests([event for peer in peers for event in sends[node, peer]])
        exchanges = (_Exchange(self.history, peer, sends[peer, node], ends) for peer in peers)
        return [fate for exchange in exchanges for fate in exchange.fates(requests)]

    def _requests(self, sends: list[SendEvent]) -> list[SendEvent]:
        """Leave out the kinds of messages that a server only ever sent as replies."""
        kinds = {
            type(event.data["msg"])
            for event in sends
            if self.trace[event.cause or 0].data.get("src") != event.data["dst"]
            or event.node in self.trace.meta.get("clients", ())
        }
        return [event for event in sends if type(event.data["msg"]) in kinds]


class _Exchange(NamedTuple):
    """The messages between a waiting node and one peer."""

    history: StepHistory
    peer: NodeId
    from_peer: list[SendEvent]
    ends: dict[int | None, AnyEvent]
    """The delivery or loss of each message, by the event that sent it."""

    def fates(self, sends: list[SendEvent]) -> list[Cause]:
        """Describe the latest request that is no longer in flight."""
        to_peer = [event for event in sends if event.data["dst"] == self.peer]
        kind = type(to_peer[-1].data["msg"]) if to_peer else None
        requests = [event for event in to_peer if type(event.data["msg"]) is kind]
        ended = [event for event in requests if event.seq in self.ends]
        return [self._fate(request) for request in (ended or requests)[-1:]]

    def _fate(self, request: SendEvent) -> Cause:
        if absent := absence(self.history, request, self.ends.get(request.seq)):
            return absent
        arrived = self.ends[request.seq]
        reply = next((event for event in self.from_peer if event.seq > arrived.seq), None)
        if reply is None:
            return cause("no reply", arrived, nodes=[self.peer], message=request.data["msg"])
        replied = cause("replied", reply, nodes=[self.peer], message=reply.data["msg"])
        return absence(self.history, reply, self.ends.get(reply.seq)) or replied
