"""Problems about the shape of a cluster: where its majority is, and what fan-out costs."""

import math
from random import Random

from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.problems.figures import Table
from clusterlab.problems.problem import Kind, Misconception, Part, Problem, choice, integers

SITES = ("West", "East", "North")
BOTH_SIDES, NEITHER_SIDE = "on both sides", "on neither side"
LEADER_IS_ENOUGH = Misconception(
    "A leader can commit as long as it is running",
    "It may still believe that it leads, but every write needs a majority of the servers.",
)
MAJORITY_OF_RUNNING = Misconception(
    "The side with more running servers wins",
    "A majority is counted among all servers, because no side can tell a crash from a partition.",
)
CRASHED_SERVERS_COUNT = Misconception(
    "The side with most of the servers wins",
    "A crashed server raises the size of a majority, but it can't vote or store a write.",
)
HALF_IS_ENOUGH = Misconception(
    "Half of the servers are a quorum",
    "Two halves could then commit different writes. A quorum needs more than half.",
)
ONLY_SPLITTING_COUNTS = Misconception(
    "Only splitting a request limits the throughput",
    "Combining the results also runs on the leader, so its two times add up.",
)
AS_SLOW_AS_ONE = Misconception(
    "A request is slow as often as one worker is",
    "It waits for every worker, so a single slow response makes the whole request slow.",
)
PROBABILITIES_ADD = Misconception(
    "The workers' probabilities add up",
    "That counts a request with several slow responses several times. Use the complement.",
)
HEDGING_IGNORED = Misconception(
    "A second copy of a part doesn't shorten the tail",
    "The leader uses the first response, so a part is slow only if both of its workers are.",
)


def _majority(random: Random, difficulty: int, outcome: int) -> Problem | None:
    servers = {site: random.randint(1, 5 + difficulty) for site in SITES}
    crashed = dict.fromkeys(SITES, 0)
    for site in random.choices(SITES, k=difficulty):
        crashed[site] += 1
    total, largest = sum(servers.values()), max(servers, key=lambda site: servers[site])
    majority, smallest = total // 2 + 1, min(servers, key=lambda site: servers[site])
    added = 2 * servers[largest] + 1 - total
    alone, leader = random.choice(SITES), random.choice(SITES)
    sides = ([alone], [site for site in SITES if site != alone])
    members = [sum(servers[site] for site in side) for side in sides]
    running = [sum(servers[site] - crashed[site] for site in side) for side in sides]

    def winner(counts: list[int], needed: int) -> int:
        return next((side for side, count in enumerate(counts) if count >= needed), 2)

    if winner(running, majority) != outcome or added < random.randint(1, 4):
        return None  # small answers would otherwise be easy to guess
    if any(crashed[site] >= servers[site] for site in SITES):
        return None
    options = [*(f"only in {join_with_and(side)}" for side in sides), NEITHER_SIDE, BOTH_SIDES]
    old_side = int(leader != alone)
    if old_side == outcome and random.random() < 0.7:
        return None  # following the leader would be a good guess
    where = choice(
        "Where can new writes be committed, after any elections?", options, options[outcome]
    )
    where = where.mistaken_as(
        ([options[old_side] if outcome in (old_side, 2) else BOTH_SIDES], LEADER_IS_ENOUGH),
        ([options[winner(running, sum(running) // 2 + 1)]], MAJORITY_OF_RUNNING),
        ([options[winner(members, majority)]], CRASHED_SERVERS_COUNT),
    )
    repair = integers(
        "Later, the partition heals and all servers are running. The cluster should now keep "
        "committing writes if any one site burns down. What is the smallest number of servers to "
        f"add in {smallest}?",
        added,
    ).mistaken_as(([added - 1], HALF_IS_ENOUGH))
    verdict = (
        "Neither side has a majority, so nothing is committed."
        if outcome == 2
        else f"So writes are committed {options[outcome]}."
    )
    return Problem(
        f"A cluster of {total} servers in three sites commits a write once a majority has stored "
        f"it. Its leader is running in {leader}. Now a network partition separates {alone} from "
        "the other two sites, which can still reach each other.",
        Table(
            ("site", "running servers", "crashed servers"),
            tuple((s, str(servers[s] - crashed[s]), str(crashed[s])) for s in SITES),
        ),
        (where, repair),
        (
            (
                f"A majority of {total} is {majority}, however many servers have crashed. {alone} "
                f"has {pluralize(running[0], 'running server')}, and the other side has "
                f"{running[1]}. {verdict} It doesn't matter where the old leader is."
            ),
            (
                f"The worst loss is {largest}, with {servers[largest]} servers. The other sites "
                f"must then have more than that, and they have {total - servers[largest]}. So "
                f"{smallest} needs {added} more."
            ),
        ),
        {"alone": alone, "growing": smallest},
    )


def _fan_out(random: Random, difficulty: int, _: None) -> Problem | None:
    split_ms, combine_ms = random.randint(2, 9), random.randint(1, 6)
    leader_ms, workers = split_ms + combine_ms, random.choice((10, 20, 25, 30, 40, 50))
    work_ms = random.randrange(60, 400, 20)
    if (work_ms % leader_ms == 0) != (difficulty == 0):
        return None
    percent = random.choice((4, 5, 8, 10) if difficulty == 2 else (1, 2, 3, 4))
    slow = (percent / 100) ** (2 if difficulty == 2 else 1)
    useful = math.ceil(work_ms / leader_ms)

    def tail(probability: float) -> str:
        return f"{100 * (1 - (1 - probability) ** workers):.2f}"

    bottleneck = integers(
        "What is the smallest number of workers with which the cluster reaches its highest "
        "possible throughput?",
        useful,
    ).mistaken_as(([math.ceil(work_ms / split_ms)], ONLY_SPLITTING_COUNTS))
    hedging = (
        " The leader now sends each part to two of them, and uses the first response."
        if difficulty == 2
        else ""
    )
    latency = Part(
        f"The cluster has {workers} workers, so a request has {workers} parts.{hedging} What "
        "percentage of the requests is held up by a delay? Round to two decimal places.",
        "number",
        ((tail(slow),),),
    ).mistaken_as(
        ([tail(percent / 100)], HEDGING_IGNORED),
        ([f"{percent:.2f}"], AS_SLOW_AS_ONE),
        ([f"{100 * slow * workers:.2f}"] if slow * workers < 1 else (), PROBABILITIES_ADD),
    )
    return Problem(
        "A leader, which is not a worker itself, splits each request evenly among all workers, "
        "and combines their responses once it has every part. Each machine has one CPU, and many "
        "requests can be in progress at once. Some responses are delayed in the network, "
        "independently of each other.",
        Table(
            ("quantity", "measured"),
            (
                ("leader's CPU time to split a request", f"{split_ms} ms"),
                ("workers' CPU time for a request, all together", f"{work_ms} ms"),
                ("leader's CPU time to combine its responses", f"{combine_ms} ms"),
                ("chance of a delay, for each response", f"{percent}%"),
            ),
        ),
        (bottleneck, latency),
        (
            (
                f"Every request takes {leader_ms} ms of the leader's time, and {work_ms}/n ms of "
                f"each of n workers. From n = {useful} on, that is at most {leader_ms} ms, so the "
                "leader is the bottleneck and more workers don't help."
            ),
            (
                f"A part is late with probability {slow:g}"
                f"{', because both of its responses must be delayed' if hedging else ''}. A "
                f"request is on time only if all {workers} parts are, so 1 - "
                f"{1 - slow:g}^{workers} = {tail(slow)}% of the requests are held up."
            ),
        ),
        {"workers": workers, "copies": 2 if hedging else 1},
    )


KINDS = (
    Kind(
        "majority",
        "Partitions and majorities",
        "clusters",
        "00",
        3,
        "Counts the majority among all servers, and says that two sides could otherwise both "
        "commit, because neither can tell a crash from a partition.",
        _majority,
        (0, 1, 2),
        edition=2,
        explain=(
            "Show your work. Why must a majority be counted among all servers, even those that "
            "don't respond?"
        ),
    ),
    Kind(
        "fan-out",
        "Bottlenecks and tail latency",
        "clusters",
        "01",
        4,
        "Compares the leader's time per request with each worker's, and multiplies the "
        "probabilities that the parts are on time.",
        _fan_out,
        edition=2,
    ),
)
