"""Checks "What can still happen?" on random positions of three-node clusters.

Every possible outcome must replay. Every impossible one is attacked by the model checker, by the
fuzzer's fault schedules and by a random network. They all start from the world that produced the
trace, so they don't depend on how the answer reads that trace.

`python -m tests.check.random_positions PROTOCOL COUNT [FIRST_SEED]` tries more than the tests do.
"""

import sys
from collections import Counter
from random import Random
from unittest.mock import patch

from clusterlab import Bounds, Client, Kill, Model, Paxos, Propose, Put, Raft, Restart, always
from clusterlab.check.explore import explore_from
from clusterlab.check.global_state import GlobalState, node_of
from clusterlab.check.outcomes import answers, situation_of, what_can_happen
from clusterlab.check.outcomes.declarations import goals_of
from clusterlab.check.search.node_steps import LocalState
from clusterlab.check.search.prepared import PreparedState
from clusterlab.core.node import restart
from clusterlab.fuzz.nemesis import SwarmConfig
from clusterlab.protocols import paxos, two_phase_commit
from clusterlab.protocols.paxos_outcomes import Vote
from clusterlab.replay.replay import replay
from clusterlab.replay.snapshots import snapshot_after
from clusterlab.sim.observer import Observer
from clusterlab.sim.snapshots import world_from
from clusterlab.sim.world import World

PROTOCOLS = ("paxos", "raft", "two-phase-commit")
STATES_MAX = 1_000
FUZZED_MS = 1_000


class RefutedError(AssertionError):
    """An outcome occurred although it was called impossible."""


def new_world(protocol, random):
    """Return a world, and the operations that are yet to be submitted."""
    if protocol == "paxos":
        values = {"n1": "Ada", "n2": "Bob", "n3": "Cy"}
        return World(Paxos.group(3)), [(node, Propose(value)) for node, value in values.items()]
    if protocol == "raft":
        world = World(Raft.group(3, entries_max=random.choice((1, 256))))
        for name in world.servers:
            world.add_client(Client(f"to {name}", servers=(name,)))
        return world, [(name, Put(name[-2:], n)) for n in range(3) for name in world.clients]
    nodes = two_phase_commit.Participant.group(random.choice((2, 3)), capacity=1)
    trips = ("ada", "bob")[: random.choice((1, 2))]
    return World(nodes), [("desk", two_phase_commit.Book(trip)) for trip in trips]


def wander(world, random, moves, operations=()):
    """Play a network that reorders, loses and duplicates messages, and crashes servers."""
    operations = random.sample(operations, len(operations))
    loss, timeouts, crashes = random.random() * 0.3, random.random() * 0.2, random.random() * 0.06
    slow = None
    for _ in range(moves):
        world.now_ms += 1
        if random.random() < 0.1:
            slow = random.choice(world.servers)
        pending = world.pending()
        messages = [e for e in pending if e.src and slow not in (e.src, e.host.id)]
        timers = [e for e in pending if not e.src and e.host.id in world.servers]
        if random.random() < crashes + 0.1 * any(map(world.is_down, world.servers)):
            down = [*filter(world.is_down, world.servers)]
            world.apply(Restart(down[0]) if down else Kill(random.choice(world.servers)))
        elif operations and random.random() < (0.1 if messages else 0.5):
            world.submit(*operations.pop())
            world.take(next(entry for entry in world.pending() if entry not in pending))
        elif timers and (not messages or random.random() < timeouts):
            world.take(random.choice(timers))
        elif messages:
            entry = random.choice(messages)
            if random.random() < 0.05:
                world.duplicate(entry.src, entry.host.id, entry.payload, entry.cause)
            (world.lose if random.random() < loss else world.take)(entry)


def random_position(protocol, seed):
    random = Random(seed)
    world, operations = new_world(protocol, random)
    moves_max = {"paxos": 70, "raft": 120}.get(protocol, 25)
    wander(world, random, random.randrange(2, moves_max), operations)
    world.trace.meta["by_hand"] = True
    return world


def votes_among(messages):
    """Read Paxos's votes from its messages, and not from `facts_to_remember`."""
    accepted = ((src, m) for src, m in messages if isinstance(m, paxos.Accepted))
    return frozenset(Vote(src, m.ballot, str(m.value)) for src, m in accepted)


def votes_in(trace):
    return votes_among((event.node, event.data["msg"]) for event in trace.of("send"))


class Judge(Observer):
    """Raises RefutedError as soon as one of some outcomes occurs in a world."""

    def __init__(self, world, goals, votes):
        self.world, self.goals, self.votes = world, goals, votes
        world.observers = (self,)

    def after_step(self, host, src, m, effects):
        self.votes |= votes_among((host.id, effect[-1]) for effect in effects)
        self.after_fault(None)

    def after_fault(self, fault):
        state = situation_of(self.world, self.votes)
        for text, goal in self.goals.items():
            if goal(state):
                raise RefutedError(f"A random run refutes that this is impossible: {text}")


def attack_at_random(world, goals, seed):
    random, votes = Random(seed), votes_in(world.trace)
    requests = [*dict.fromkeys(request for goal in goals.values() for request in goal.requests)]
    for _ in range(2):
        wander(Judge(world.copy(), goals, votes).world, random, 60, requests)
    future = Judge(world.copy(), goals, votes).world
    for request in requests:
        future.submit(*request)
    swarm = SwarmConfig.draw(random)
    for at_ms, fault in swarm.schedule(random, future.servers, until_ms=FUZZED_MS):
        future.advance_to(world.now_ms + at_ms)
        future.apply(fault)
    future.advance_to(world.now_ms + FUZZED_MS)


def model_check(world, goals):
    """Search from a world for any of some outcomes, and return the number of states."""
    votes = votes_in(world.trace)

    def none_occurs(state):
        sent = votes_among((src, m) for src, _, m in state.messages) if has_votes else frozenset()
        later = GlobalState(dict(state), state.up, tuple, votes | sent)
        return next((text for text, goal in goals.items() if goal(later)), True)

    has_votes = isinstance(world.node(world.servers[0]), Paxos)
    nodes = {
        name: LocalState(
            host.node.copy() if host.alive else restart(host.node, host.disk.read()),
            frozenset(host.timers if name in world.servers else ()),
            host.alive,
            0,
        )
        for name, host in world.hosts.items()
    }
    model = Model(
        world.initial_nodes(),
        properties=always("NoneOccurs", none_occurs),
        bounds=Bounds(network="set", timers=2, crashes=1, states_max=STATES_MAX),
    )
    requests = [request for goal in goals.values() for request in goal.requests][:1]
    start = PreparedState(nodes, situation_of(world, votes).messages, {})
    report = explore_from(start, model, requests)
    if report.violation is not None:
        raise RefutedError(f"The model checker refutes this: {report.violation.explanation}")
    return report.states


def check_future(world, prospect, goal):
    trace = prospect.trace
    assert [e[:4] for e in trace.events[: prospect.start]] == [e[:4] for e in world.trace]
    replayed = replay(trace, trace.nodes)
    assert replayed.ok, replayed
    end = world_from(snapshot_after(trace, len(trace), trace.nodes, 0))
    assert goal(situation_of(end, votes_in(trace))), prospect


def check_positions(protocol, seeds):
    """Return how often each verdict was given, and how many states the model checker visited."""
    counts = Counter()
    for seed in seeds:
        world = random_position(protocol, seed)
        with patch.object(answers, "CROSS_CHECK_WORK", 0):  # each argument must hold by itself
            outlook = what_can_happen(world.trace)
        now = situation_of(world, votes_in(world.trace))
        goals = goals_of(map(node_of, now.nodes), now)
        counts["positions"] += bool(outlook)
        counts.update(prospect.verdict for prospect in outlook.values())
        try:
            for text in outlook.possible:
                check_future(world, outlook[text], goals[text])
            ruled_out = {t: goals[t] for t in outlook if outlook[t].verdict == "impossible"}
            if ruled_out:
                counts["states"] += model_check(world, ruled_out)
                attack_at_random(world, ruled_out, seed)
        except AssertionError as error:
            error.add_note(f"This is position {seed} of {protocol}:\n{outlook}")
            raise
    return counts


if __name__ == "__main__":
    name, count, first = [*sys.argv[1:], "0"][:3]
    found = check_positions(name, range(int(first), int(first) + int(count)))
    sys.stdout.write(f"{dict(found)}\n")
