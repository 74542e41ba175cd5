"""Solve each kind of problem from its figure and stated facts, without the generator's method.

A solver returns the set of all correct answers for each part.
"""

import math
from bisect import bisect
from fractions import Fraction
from itertools import combinations, count, permutations, product

import networkx as nx

from clusterlab.core.history import Operation
from clusterlab.core.spec import Get, KeyValue, Put
from clusterlab.histories import check_isolation, check_linearizability, check_sequential
from clusterlab.protocols.client import Reply, Request
from clusterlab.protocols.paxos import Ballot, Proposal, Proposer
from clusterlab.protocols.primary_backup import PrimaryBackup, Witness, Witnessed
from clusterlab.protocols.raft import Entry, Raft, RequestVote
from clusterlab.protocols.records import PRIMARY, Record
from clusterlab.protocols.shared_storage import Fenced, FencedStorage, ReadAll, Storage, WriteBlock
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of
from tests.problems.replays import verdict_of


def only(*tokens):
    return {tuple(map(str, tokens))}


def yes_if(condition):
    return only("yes" if condition else "no")


# --- Clocks: reachability in the graph of events ---


def causality(figure):
    graph = nx.DiGraph((event.sent_by, event.name) for event in figure.events if event.sent_by)
    for process in figure.processes:
        nx.add_path(graph, [event.name for event in figure.events if event.process == process])
    return graph


def past_of(graph, name):
    return nx.ancestors(graph, name) | {name}


def lamport_clocks(figure, asked):
    graph = causality(figure)
    return [only(*(len(nx.dag_longest_path(graph.subgraph(past_of(graph, e)))) for e in asked))]


def vector_clocks(figure, first, last):
    past = past_of(causality(figure), last)
    counts = (
        sum(e.name in past for e in figure.events if e.process == p) for p in figure.processes
    )
    return [only(*counts), yes_if(first in past)]


def consistent_cut(figure):
    graph = causality(figure)
    lines = figure.text().splitlines()[:3]
    before = {name for line in lines for name in line.partition("|cut|")[0].split()[1:]}
    crossing = (e for e in figure.events if e.sent_by in before and e.name not in before)
    return [
        yes_if(all(past_of(graph, name) <= before for name in before)),
        only(*sorted(event.sent_by + event.name for event in crossing)),
    ]


# --- Configurations: enumerate every case ---


def availability(figure):
    machines = [tier for tier in figure.tiers for _ in range(tier.machines)]
    total = 0.0
    for ups in product((True, False), repeat=len(machines)):
        running = [tier for tier, is_up in zip(machines, ups, strict=True) if is_up]
        if all(running.count(tier) >= tier.needed for tier in figure.tiers):
            pairs = zip(machines, ups, strict=True)
            total += math.prod((t.percent if up else 100 - t.percent) / 100 for t, up in pairs)
    return [only(100 * total)]


def quorums(figure, r, w):
    values = figure.rows[0][1:]
    survivable = [
        down
        for down in range(len(values))
        if [*combinations(values[down:], r)] and [*combinations(values[down:], w)]
    ]
    return [
        yes_if(any("new" not in read for read in combinations(values, r))),
        only(max(survivable)),
    ]


def hash_ring(figure, server):
    def owner(position, absent):
        present = {at: name for name, at in figure.servers if name != absent}
        while position not in present:
            position = (position + 1) % 100
        return present[position]

    return [only(*(key for key, at in figure.keys if owner(at, None) != owner(at, server)))]


# --- Histories: the kit's checkers ---


def history_of(intervals):
    return [
        Operation(
            op.client,
            Put("x", op.value) if op.is_write else Get("x"),
            op.start,
            op.end,
            "ok",
            None if op.is_write else op.value or None,
            op.start,
            op.end,
        )
        for op in intervals
    ]


def valid_orders(operations, *, in_real_time):
    """Extend an order one operation at a time, with a register that executes it."""

    def extend(order, value, rest):
        if not rest:
            yield tuple(op.name for op in order)
        for op in rest:
            rivals = (other for other in rest if in_real_time or other.client == op.client)
            if all(other.end > op.start for other in rivals) and (op.is_write or op.value == value):
                yield from extend([*order, op], op.value, [other for other in rest if other != op])

    return set(extend([], 0, list(operations)))


def is_linearizable(intervals):
    return check_linearizability(history_of(intervals), KeyValue()).ok


def minimal_conflicts(operations, *, in_real_time):
    subsets = (s for size in range(len(operations)) for s in combinations(operations, size + 1))
    conflicts = [
        {op.name for op in subset}
        for subset in subsets
        if {op.value for op in subset} <= {0, *(op.value for op in subset if op.is_write)}
        and not valid_orders(subset, in_real_time=in_real_time)
    ]
    minimal = [names for names in conflicts if not any(other < names for other in conflicts)]
    return {order for names in minimal for order in permutations(names)}


def linearizability(figure):
    if is_linearizable(figure.operations):
        return [only("yes"), valid_orders(figure.operations, in_real_time=True)]
    return [only("no"), minimal_conflicts(figure.operations, in_real_time=True)]


def sequential_consistency(figure):
    operations = figure.operations
    if is_linearizable(operations):
        return [only("linearizable"), valid_orders(operations, in_real_time=True)]
    if check_sequential(history_of(operations), KeyValue()).ok:
        verdict = only("sequentially consistent but not linearizable")
        return [verdict, valid_orders(operations, in_real_time=False)]
    return [only("neither"), minimal_conflicts(operations, in_real_time=False)]


def isolation_anomaly(figure):
    history = []
    for column in (1, 2):
        statements = [row[column].split() for row in figure.rows if "=" in row[column]]
        ops = [(action[0], key, int(value)) for action, key, _, value in statements]
        history.append({"type": "ok", "value": ops})
    violation = check_isolation(history, initial=0).violation
    names = {"lost-update": "lost update", "G-single-item": "read skew", "G2-item": "write skew"}
    return [only(names[violation.name] if violation else "none: it is serializable")]


# --- CRDTs: their specifications ---


def crdt_counter(figure):
    """Each replica knows all of its own updates, so the true total is on the diagonal."""
    own = [
        [int(vector.strip("[]").split(",")[place]) for vector in row[1:]]
        for place, row in enumerate(figure.rows)
    ]
    return [only(sum(ups - sum(downs) for ups, *downs in own))]


def crdt_set(figure):
    """An item is present if some add of it didn't happen before a remove of it."""
    known, adds, removed = {}, {}, set()
    for step, event in figure.rows:
        replica, action, *_, target = event.split()
        past = known.setdefault(replica, set())
        if action == "adds":
            adds[step] = target
            past.add(step)
        elif action == "removes":
            removed |= {add for add in past if adds[add] == target}
        else:
            known.setdefault(target, set()).update(past)
    return [only(*sorted({item for step, item in adds.items() if step not in removed}))]


# --- Paxos and Raft: the protocols' own methods, and a search ---


def proposed_value(rows, own):
    class OwnValue(Proposer):
        def requested_value(self):
            return own

    proposer = OwnValue("p", acceptors=())
    proposer.promises = {
        name: None if value == "-" else Proposal(Ballot(int(ballot), "q"), value)
        for name, _, ballot, value in rows
    }
    return proposer.pick_value()


def paxos_value(figure, own, quorum):
    return [only(proposed_value([row for row in figure.rows if row[0] in quorum], own))]


def paxos_possible(figure, own):
    majorities = combinations(figure.rows, len(figure.rows) // 2 + 1)
    return [only(*sorted({proposed_value(rows, own) for rows in majorities}))]


def logs_of(figure):
    return {name: tuple(int(term) for term in terms if term) for name, *terms in figure.rows}


def raft_election(figure, down):
    logs = logs_of(figure)
    voters = [Raft(name, members=tuple(logs)) for name in logs if name != down]
    for voter in voters:
        voter.log = tuple(map(Entry, logs[voter.id]))

    def wins(log):
        request = RequestVote(term=99, last_log_index=len(log), last_log_term=log[-1])
        return sum(voter.is_up_to_date(request) for voter in voters) >= voters[0].quorum

    return [only(*(voter.id for voter in voters if wins(logs[voter.id])))]


def raft_survival(figure, server):
    """Search all states in which leaders have replicated any prefixes of their logs."""
    logs = logs_of(figure)
    target, safe = logs[server], len(logs[server])
    frontier = [tuple(sorted(logs.values()))]
    seen = set(frontier)
    while frontier:
        state = frontier.pop()
        for leader in set(state):
            if sum((leader[-1], len(leader)) >= (log[-1], len(log)) for log in state) * 2 < len(
                state
            ):
                continue
            while leader[:safe] != target[:safe]:
                safe -= 1
            for place, length in product(range(len(state)), range(1, len(leader) + 1)):
                if state[place][:length] != leader[:length]:
                    following = tuple(
                        sorted((*state[:place], leader[:length], *state[place + 1 :]))
                    )
                    if following not in seen:
                        seen.add(following)
                        frontier.append(following)
    # A new term's entries only ever extend a leader's log, so they can't endanger an older entry.
    return [only(safe)]


def raft_append(figure, index, term, entries):
    """Follow Figure 2 of the paper, one entry at a time."""
    log = list(logs_of(figure)["follower"])
    if log[index - 1 : index] != [term]:
        return [only("reject"), only(*log)]
    for place, entry in enumerate(entries, index):
        if log[place : place + 1] != [entry]:
            log[place:] = [entry]
    return [only("accept"), only(*log)]


# --- Clusters, split brain and fencing: the labs' protocols in the simulator ---


def majority(figure, alone, growing):
    sites = {site: (int(running), int(crashed)) for site, running, crashed in figure.rows}
    names = tuple(f"{site}{n}" for site, counts in sites.items() for n in range(sum(counts)))
    sim = Simulation([Raft(name, members=names) for name in names], record=False)
    for site, (_, crashed) in sites.items():
        for number in range(crashed):
            sim.kill(f"{site}{number}")
    sim.partition(*([n for n in names if n.startswith(alone) == side] for side in (True, False)))
    sim.run(900)
    sides = {n.startswith(alone) for n, role in sim.roles().items() if role == "leader"}
    others = " and ".join(site for site in sites if site != alone)
    where = [f"only in {alone if side else others}" for side in sides] or ["on neither side"]

    def survives(added):
        sizes = [sum(counts) + added * (site == growing) for site, counts in sites.items()]
        return all(sum(sizes) - lost > sum(sizes) / 2 for lost in sizes)

    return [only(*where), only(next(filter(survives, count())))]


def fan_out(figure, workers, copies):
    split, work, combine, percent = (int(row[1].strip("% ms")) for row in figure.rows)
    rates = [min(Fraction(1, split + combine), Fraction(n, work)) for n in range(1, 500)]
    late = (percent / 100) ** copies
    terms = (
        math.comb(workers, n) * late**n * (1 - late) ** (workers - n) for n in range(1, workers + 1)
    )
    return [only(rates.index(max(rates)) + 1), only(100 * sum(terms))]


def run_pair(events, servers, reach):
    """Return the writes that were acknowledged before the last event, and S1's log at the end."""
    sim, blocked = Simulation([*servers, Storage("client")]), []

    def settle():
        while flying := [m for m in sim.pending()[0] if m.dst != "client"]:
            src, dst = flying[0].src, flying[0].dst
            (sim.drop if {src, dst} in blocked else sim.deliver)(src, dst)

    sim.fire("S1", "PartnerSilent")
    for event in events[:-1]:
        settle()
        if "fails" in event:
            blocked += [{"S1", "S2"}, *({s, "w"} for s in ("S1", "S2") if s not in reach)]
            sim.fire("S1", "PartnerSilent")
        elif "times out" in event:
            sim.fire("S2", "PartnerSilent")
        else:
            _, _, _, write, _, server = event.rstrip(".").split()
            world_of(sim).force_deliver(
                "client", server, Request(int(write[1]), Put(write, 1)), None
            )
    settle()
    replies = (event.data["msg"] for event in sim.trace.of("send"))
    acknowledged = {f"w{m.serial}" for m in replies if isinstance(m, Reply)}
    blocked.clear()
    if sim.state("S2")["role"] == PRIMARY:
        sim.fire("S2", "ReplicateDue")
    settle()
    return acknowledged, {f"w{record.serial}" for record in sim.state("S1")["log"]}


def split_brain(figure, reach):
    events, pairs = [event for _, event in figure.rows], (("S1", "S2"), ("S2", "S1"))
    acknowledged, kept = run_pair(events, [PrimaryBackup(a, partner=b) for a, b in pairs], ())
    witnessed, _ = run_pair(
        events, [*(Witnessed(a, partner=b) for a, b in pairs), Witness("w")], reach
    )
    return [only(*sorted(acknowledged - kept)), only(*sorted(witnessed))]


def fencing(figure):
    sim = Simulation([FencedStorage("disk"), *map(Storage, ("Ann", "Bob", "Kim"))])
    tokens, rejected = {}, []
    for words in (event.rstrip(".").split() for _, event in figure.rows):
        if "gets" in words:
            tokens[words[words.index("gets") - 1]] = int(words[-1])
            continue
        _, name, _, client, action, *_, value = words
        token = tokens[client]
        request = ReadAll(token) if action == "reads" else WriteBlock(0, Record(int(value)), token)
        world_of(sim).force_deliver(client, "disk", request, None)
        rejected += [name] * isinstance(sim.trace.of("send")[-1].data["msg"], Fenced)
    return [only(*rejected), only(sim.state("disk")["blocks"][0].epoch)]


def lease_drift(figure, lease, rates, start, extremes):
    """Let the clocks tick, one real millisecond at a time."""

    def expiry(begin, rate):
        return next(now for now in count(begin) if (now - begin) * rate >= 1000 * lease)

    granted = int(figure.rows[1][0].split()[0])
    overlap = len(range(expiry(granted, rates[1]), expiry(start, rates[0])))
    cases = list(product(*extremes, (0, 500)))

    def is_safe(ms):
        return all(
            Fraction(ms, own) <= Fraction(delay, 1000) + Fraction(lease, other)
            for own, other, delay in cases
        )

    return [only(overlap), only(bisect(range(1, 2 * lease), False, key=lambda ms: not is_safe(ms)))]


# --- CAP and two-phase commit: the kit's checker, and enumeration ---


def cap_history(figure, down):
    history, first, silent = [], None, []
    for step, (name, server, operation, response) in enumerate(figure.rows):
        call = Get("x") if operation == "read" else Put("x", int(operation.split()[1]))
        begin, end = 2 * step, 2 * step + 1
        if response == "never responds":
            history.append(Operation(name, call, begin, invoke_seq=begin))
            silent += [name] * (server != down)
            continue
        value = int(response.split()[1][:-1]) or None if operation == "read" else None
        history.append(Operation(name, call, begin, end, "ok", value, begin, end))
        if not first and not check_linearizability(history, KeyValue()).ok:
            first = name
    return [only(first or "none"), only(*silent or ["none"])]


def cap_quorums(figure, total, running, served):
    def choices(reads, writes, stale):
        for r, w in product(range(1, total + 1), repeat=2):
            overlap = set(range(r)) & set(range(total - w, total))
            fit = (
                size <= running[s]
                for size, text in ((r, reads), (w, writes))
                for s in running
                if s in text
            )
            if all(fit) and (overlap or stale == "allowed"):
                yield r, w

    both = ("West East", "") if served == "reads" else ("", "West East")
    return [
        only(*(name for name, *needs in figure.rows if any(choices(*needs)))),
        only(min(pair[served == "reads"] for pair in choices(*both, "forbidden"))),
    ]


def two_phase_commit(figure):
    """List every state of the protocol, and keep those that fit what an observer sees."""
    table = [(vote, decision) for _, vote, decision, _ in figure.rows]
    running = [place for place, row in enumerate(figure.rows) if row[3] == "running"]
    states = [
        (disk, list(zip(votes, heard, strict=True)))
        for votes in product(("-", "yes", "no"), repeat=len(table))
        for disk in ("commit", "abort", "-")
        if disk != "commit" or set(votes) == {"yes"}
        for heard in product({"-", disk}, repeat=len(table))
    ]
    possible = {disk for disk, rows in states if all(rows[p] == table[p] for p in running)}
    outcome = "neither: they must wait" if {"commit", "abort"} <= possible else None
    outcome = outcome or ("commit" if "commit" in possible else "abort")
    disks = (disk for disk, rows in states if rows == table)
    order = ("commit", "abort", "no decision")
    return [
        only(outcome),
        only(*sorted({d.replace("-", order[2]) for d in disks}, key=order.index)),
    ]


def solve(kind, problem):
    """Return the correct answers for each part of a problem."""
    if kind.name.endswith("-counterexample"):
        runs = problem.parts[0].accepted
        return [{run for run in runs if verdict_of(run=run, **problem.facts) == "goes wrong"}]
    return globals()[kind.name.replace("-", "_")](problem.figure, **problem.facts)
