"""Each "what happened" in the core course is true of the run that it describes."""

from collections import Counter
from itertools import pairwise

import pytest

from clusterlab import Acceptor, Buy, Cluster, Get, Raft, check_exercise
from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.core.history import History
from clusterlab.course import puzzles
from clusterlab.course.shop import count_tickets
from clusterlab.experiments.services import failovers
from clusterlab.protocols.paxos import Accept, Ballot, Promise
from clusterlab.protocols.raft import AppendEntries, AppendReply, VoteReply
from clusterlab.protocols.replication import SemiSynchronous
from clusterlab.views.damage import damage_in
from clusterlab.workspace import progress
from tools.labs.reader import Reader
from tools.labs.timed_attacks import SimulatedControls


def leaders(cluster):
    return [node for node, role in cluster.roles().items() if role in ("leader", "primary")]


def messages(run, kind, event="send", since_ms=0):
    """The node, the data and the message of each event with a message of this class."""
    events = (one for one in run.trace.of(event) if one.at_ms >= since_ms)
    return [(e.node, e.data, e.data["msg"]) for e in events if isinstance(e.data["msg"], kind)]


def sellers(cluster, since_ms, until_ms=float("inf")):
    """Count the tickets that each server issued for the orders of a period."""
    events, invoked_ms, counts = cluster.trace.events, {}, Counter()
    for event in cluster.trace.of("invoke", "return"):
        if event.kind == "invoke":
            invoked_ms[event.node] = event.at_ms
        elif event.data.get("value") is True and since_ms < invoked_ms[event.node]:
            counts[events[event.cause].data["src"]] += event.at_ms < until_ms
    return +counts


def buyers(cluster, since_ms, until_ms=float("inf")):
    """The clients that got a ticket for an order of a period."""
    done = (op for op in cluster.history.ok() if op.value is True)
    return {op.client for op in done if since_ms < op.invoked_ms and op.returned_ms < until_ms}


def last_ms(cluster, kind):
    return cluster.trace.of(kind)[-1].at_ms


def orders_in(run, node):
    log = run.state(node)["log"]
    commands = (getattr(entry, "command", entry) for entry in log)
    return [command.operation for command in commands if command and command.operation]


def is_undamaged(cluster):
    tickets = count_tickets(cluster)
    return tickets.sold and not tickets.lost and not tickets.sold_twice


def damage_of(run):
    return {mark.kind for mark in damage_in(run.trace)}


def lab_00(lab):
    printed = lab.run_through("for customer in").printed
    cluster = lab.cluster
    orders = orders_in(cluster, cluster.leader())
    lab.says("it comes after Ada's, so it was refused", printed == "Ada True\nBob False\n")
    lab.says("Bob's order is in the log too", orders == [Buy(1, "Ada"), Buy(1, "Bob")])
    lab.run_through('check_prediction("00/leader-dies"')
    is_down = cluster.health(lab.crash.node) == "dead"
    lab.says(
        "Sales resumed while the old leader was still down",
        is_down,
        buyers(cluster, lab.crash.at_ms),
    )
    lab.says("and no ticket was lost", is_undamaged(cluster))
    timers = {
        type(e.data["timer"]).__name__
        for e in cluster.trace.of("fire")
        if e.at_ms > lab.crash.at_ms
    }
    lab.says("waiting for timeouts", {"ElectionTimeout", "AnswerOverdue"} <= timers)
    printed = lab.run_through("show_process(cluster, crash.node)").printed
    lab.says("The node's log has survived", "entries, ending with #" in printed)
    lab.run_through("cluster.partition(")
    old, new = lab.leader, cluster.leader()
    lab.says("Two nodes now claim to be the leader", sorted(leaders(cluster)) == sorted([old, new]))
    lab.says(
        "only the new leader sells tickets",
        {*sellers(cluster, last_ms(cluster, "partition"))} == {new},
    )
    cluster.heal()
    cluster.run(1000)
    lab.says("saw the higher term and became a follower", cluster.roles()[old] == "follower")
    leader = cluster.run_until_leader()
    others = [node for node in cluster.servers if node != leader]
    term = cluster.state(leader)["current_term"]
    cluster.partition([leader, *others[:2]], others[2:])
    cluster.run(1000)
    has_kept_its_term = cluster.state(leader)["current_term"] == term
    cluster.heal()
    cluster.run(1000)
    new_term = cluster.state(cluster.run_until_leader())["current_term"]
    lab.says(
        "the leader steps down and there is a new election", has_kept_its_term, new_term > term
    )
    lab.run_through("single.finish")
    before = [
        op.call for op in lab.single.history.ok() if op.returned_ms < last_ms(lab.single, "kill")
    ]
    lab.says(
        "came back without any of its earlier sales",
        before,
        count_tickets(lab.single).lost == before,
    )


def lab_01(lab):
    lab.run_through("start_search()")
    lab.cluster.kill("n2")
    lab.cluster.run(3000)
    lab.says("and yet no search is answered", not lab.cluster.history.ok())
    lab.run_through("sell_the_seat_once")
    lab.says("a second server needs a replica of the sales", lab.game.reached)


def lab_05(lab):
    printed = lab.run_through("describe_failover(pair").printed
    pair = lab.pair
    downtime_ms = int(printed.splitlines()[4].split()[0].replace(",", ""))
    lost = count_tickets(pair).lost
    lab.says("came back by itself, after about a second", 800 < downtime_ms < 1400)
    lab.says("tickets that the new primary has never heard of", lost)
    lab.says("still exist, on the disk of n1", {*lost} <= {*orders_in(pair, "n1")})
    tickets = lab.run_through('05/comes-back", pair').value
    lab.says("Without the orders that only n1 had", {*lost}.isdisjoint(orders_in(pair, "n1")))
    is_resold = tickets.sold_twice == {lost[0].seat: [lost[0].customer, "you"]}
    lab.says("sold you one that somebody else had paid for", is_resold, pair.leader() == "n2")
    lab.run_through("def crash_primary")
    counts = [len(lab.crash_primary(lag_ms).dots["Lost"]) for lag_ms in (500, 1000)]
    lab.says(
        "A small lag makes the loss small",
        7 <= counts[0] <= 13,
        16 <= counts[1] <= 24,
    )
    fast = lab.run_through("size=3").value
    source = lab.source_with("size=3")
    slow = lab.run(source.replace("Asynchronous", SemiSynchronous.__name__)).value
    lab.says(
        "this run loses no tickets. But every sale is slower",
        fast.lost,
        not slow.lost,
        len(slow.sold) < len(fast.sold),
    )
    lab.run_through("def healthy_pair")
    jumpy = lab.healthy_pair(60)
    lab.says("which looks like a crash", failovers(jumpy) > 5, not jumpy.trace.of("kill"))
    lab.says("Each failover then loses the writes", count_tickets(jumpy).lost)
    lab.run_through("split.partition")
    lab.says(
        "there are two primaries, and they are selling the same seats",
        len(leaders(lab.split)) == 2,
        count_tickets(lab.split).sold_twice,
    )
    lab.run_through("SwitchOver(")
    lab.says(
        "A switchover causes a short pause but loses no data",
        lab.planned.leader() == "n2",
        is_undamaged(lab.planned),
    )


def lab_09(lab):
    lab.run_through("pair.ensure")
    pair = lab.pair
    seats = Counter(order.seat for order in orders_in(pair, pair.leader()))
    lab.says("each seat appears twice in the log", seats[1] == seats[2] == 2)
    lab.says(
        "kept both of its rules, and the old primary has rejoined",
        is_undamaged(pair),
        pair.roles()["n1"] == "backup",
    )
    pair.partition(["n1"], ["n2"])
    pair.run(2000)
    since_ms, twice = last_ms(pair, "partition"), count_tickets(pair).sold_twice
    lab.says("Both acknowledge writes", len(leaders(pair)) == 2, len(sellers(pair, since_ms)) == 2)
    lab.says("which is split brain", len(twice) > 5, "oversold" in damage_of(pair))
    older = min(leaders(pair), key=lambda node: pair.state(node)["epoch"])
    sold = sellers(pair, since_ms + 500)[older]
    tickets = lab.run_through("attack for you").value
    lab.says("older epoch therefore adopts the other's log", pair.roles()[older] == "backup")
    lab.says("The holders of the lost tickets", len(tickets.lost) >= sold > 5)
    lab.run_through("with_witness()")
    witnessed = lab.witnessed
    witnessed.run(500)
    witnessed.partition(["n1"], ["n2", "w"])
    witnessed.run(2000)
    lab.says("There are two crowns again", len(leaders(witnessed)) == 2)
    lab.says(
        "so it doesn't acknowledge any",
        {*sellers(witnessed, last_ms(witnessed, "partition"))} == {"n2"},
    )
    lab.run_through("09/witness-crashes")
    lab.says("no customer was relying on it", is_undamaged(witnessed))
    lab.run_through("cut.partition")
    since_ms = last_ms(lab.cut, "partition")
    lab.says(
        "the west office can't sell anything",
        buyers(lab.cut, since_ms) == {"east"},
        is_undamaged(lab.cut),
    )
    lab.run_through("late_write(")
    stored = {block.operation for block in lab.game.state("disk")["blocks"] if block}
    tickets = [op.call for op in History.of(lab.game.trace).ok() if op.value is True]
    lab.says("still destroyed Bob's sale", Buy(2, "Bob") in tickets, Buy(2, "Bob") not in stored)
    late = lab.paused_holder(1000).dots["Write by a former holder"]
    lab.says("before the pause, and the write happens after it", late)
    lab.run_through("class LateFence")
    tokens = [note.data["data"] for note in lab.counterexample.trace.notes("applied")]
    lab.says("the tokens never decreased", tokens, tokens == sorted(tokens))


def lab_12(lab):
    lab.run_through("available_store")
    lab.says(
        "One delayed message was enough",
        {move.action for move in lab.game.moves} == {"deliver"},
    )
    lab.run_through("consistent_store")
    (read,) = (op for op in History.of(lab.game.trace) if isinstance(op.call, Get))
    has_old = lab.game.state("n3")["machine"] == {"seat 7": "free"}
    lab.says("even a read has to wait for confirmation", has_old, read.outcome != "ok")
    lab.run_through("partition(strict)")
    since_ms = last_ms(lab.strict, "partition")
    lab.says("but gets no response at all", buyers(lab.strict, since_ms) == {"east"})
    lab.says("No seat is sold twice. Press Heal", is_undamaged(lab.strict))
    lab.run_through("relaxed = ")
    lab.relaxed.run(1000)
    assert not count_tickets(lab.relaxed).sold_twice  # which would give the prediction away
    summary = lab.run_through("partition(relaxed").value.summary
    lab.says("Neither office had an outage", summary.count("no outage") == 2)
    lab.says("the two sides sold the same seats", len(count_tickets(lab.relaxed).sold_twice) > 5)
    before = lab.run_through("stored_values(relaxed, seat)").value
    after = lab.run_through('12/after-healing", relaxed').value
    (both,) = {tuple(owners) for owners in after.values()}
    lab.says(
        "The servers agree again",
        len(both) == 2,
        {*map(len, before.values())} == {1},
    )
    reads = {name: max(ms for _, ms in line) for name, line in lab.read_latency(40).lines.items()}
    trips = {name: round(ms / 80) for name, ms in reads.items()}
    lab.says(
        "A raft read takes one round trip", trips == {"raft": 1, "quorum": 2, "lease": 0, "crdt": 0}
    )
    lab.run_through("split_vote")
    votes = [lab.game.state(voter)["vote"] for voter in ("n1", "n2", "n3")]
    lab.says("the seat can't be sold until n3 comes back", votes == ["Ada", "Bob", None])
    lab.run_through("cap-comparison")
    rows = lab.comparison.rows
    served = {name for name, row in rows.items() if row["minority availability (%)"]}
    losing = {name for name, row in rows.items() if row["lost updates"]}
    lab.says("were unavailable on the minority side", served == {"sloppy", "async", "crdt"})
    lab.says("kept only one side's writes", losing == {"sloppy", "async"})
    lab.skip_to("class OneWinner")
    lab.run_through("class OneWinner")
    feedback = check_exercise("12/merge", lab.OneWinner)
    lab.says(
        "means only that the replicas agree",
        not feedback.ok,
        feedback.property != "ReplicasConverge",
    )


def lab_14(lab):
    def votes(run, acceptor):
        return [m.value for node, _, m in messages(run, Accept, "deliver") if node == acceptor]

    lab.run_through("vote_again")
    lab.says("a later ballot can overturn a decision", lab.game.reached)
    lab.run_through("choose_two_values(ReportingAcceptor")
    reports = [
        m.accepted
        for node, data, m in messages(lab.game, Promise)
        if (node, data["dst"]) == ("a2", "p2")
    ]
    lab.says(
        "asked before anything had been accepted",
        reports == [None],
        votes(lab.game, "a2") == ["Ada", "Bob"],
    )
    lab.run_through('14/second-proposal", cluster')
    proposals = {m for node, _, m in messages(lab.cluster, Accept) if node == "p2"}
    is_higher = all(m.ballot > Ballot(1, "p1") and m.value == "Ada" for m in proposals)
    lab.says("every higher ballot proposes that customer", proposals, is_higher)
    lab.run_through("choose_bob")
    lab.says("a1 still holds a vote for Ada", lab.game.state("a1")["accepted"].value == "Ada")
    lab.run_through("choose_two_values(VolatileAcceptor")
    lab.says(
        "Once the promise is forgotten",
        lab.game.reached,
        votes(lab.game, "a2")[0] == "Ada",
    )
    moves, game = lab.game.moves, puzzles.choose_two_values(Acceptor, "Ada", "Bob")
    for move in moves:
        game.play(move)
    lab.says("and the same moves fail", not game.reached)
    lab.run_through("flp_adversary()")
    accepted = [lab.game.state(name)["accepted"] for name in ("a1", "a2", "a3")]
    lab.says(
        "then retries with a higher ballot",
        accepted == [None] * 3,
        lab.game.state("p1")["round"] > 1,
    )
    lab.run_through("flp_adversary(round_trip_max_ms")
    chosen_ms = lab.game.trace.of("deliver")[-1].at_ms
    lab.says("so one longer wait ends the duel", "is chosen" in lab.game.outcome, chosen_ms <= 100)
    lab.run_through("class ForgetfulProposer")
    proposals = {m for _, _, m in messages(lab.search, Accept)}
    lab.says(
        "uses ballot 1.p1 a second time",
        proposals == {Accept(Ballot(1, "p1"), name) for name in ("Ada", "Bob")},
    )


def lab_15(lab):
    lab.run_through("fixed.finish")
    granted = [m.granted for _, _, m in messages(lab.fixed, VoteReply)]
    lab.says("at the same time and vote for themselves", granted, not any(granted))
    lab.run_through("erase_a_write")
    lab.says(
        "so n2 deleted the order",
        orders_in(lab.game, "n1") == [lab.ADA],
        orders_in(lab.game, "n2") == [],
    )
    lab.run_through("sim.partition(")
    logs = Counter(orders_in(lab.sim, node)[0].customer for node in lab.sim.servers)
    lab.says("One log says that seat 7 is Ada's, and two say", logs == {"Ada": 1, "Bob": 2})
    lab.skip_to("stale_candidate")
    lab.run_through("stale_candidate")
    lab.says(
        "A server always adopts a higher term",
        [m for _, _, m in messages(lab.game, VoteReply)][-1] == VoteReply(2, False),
    )
    lab.play(
        "Fire “Time out and start an election” at n2.",
        "Deliver `RequestVote` from n2 to n3.",
        "Deliver `VoteReply` from n3 to n2.",
    )
    lab.says("fire the timeout of n2, it can win", lab.game.state("n2")["role"] == "leader")
    lab.run_through("erase_with_a_longer_log")
    first = puzzles.erase_a_write(lab.LongerLogWins)
    first.fire("n3", "ElectionTimeout")
    first.deliver("n3", "n2")
    first.deliver("n2", "n3")
    lab.says("would have rejected n3", first.state("n3")["role"] == "candidate")
    lab.says(
        "sold Ada her ticket", [op.call for op in History.of(lab.game.trace).ok()] == [lab.ADA]
    )
    lab.says(
        "n3 had the longer log, but not Ada's order",
        len(lab.game.state("n3")["log"]) - 1 > len(lab.game.state("n1")["log"]),
        lab.ADA not in orders_in(lab.game, "n2") + orders_in(lab.game, "n3"),
    )
    lab.skip_to("def isolate_a_follower")
    lab.run_through("def isolate_a_follower")
    lab.says("forces a healthy leader to step down", lab.terms[1] > lab.terms[0])
    _, terms = lab.isolate_a_follower(lab.PreVote)
    lab.says("the isolated server's term didn't increase", terms[0] == terms[1])


def lab_16(lab):
    tickets = lab.run_through("cluster.partition").value
    cluster, minority = lab.cluster, (lab.old_leader, lab.follower)
    lab.says(
        "has appended west's three orders",
        orders_in(cluster, lab.old_leader) == [*lab.west],
    )
    lab.says("issued the only ticket", tickets.sold == [Buy(7, "Bob")])
    lab.run_through("cluster.heal()")
    since_ms = last_ms(cluster, "heal")
    sent = [
        m
        for node, _, m in messages(cluster, AppendEntries, "deliver", since_ms)
        if node in minority and m.term > 1
    ]
    lab.says(
        "sent its entries from index 2 onward", {m.prev_log_index for m in sent if m.entries} == {1}
    )
    replies = [
        m.success
        for node, _, m in messages(cluster, AppendReply, since_ms=since_ms)
        if node in minority
    ]
    truncated = {(note.node, note.data["data"]) for note in cluster.trace.notes("truncate")}
    lab.says(
        "they deleted it and everything after it",
        truncated == {(node, 1) for node in minority},
        any(replies),
    )
    lab.says(
        "these writes were never committed",
        all(orders_in(cluster, node) == tickets.sold for node in cluster.servers),
    )
    view = SimulatedControls(cluster)
    view.do("request")
    holder = view.step_until("2 of 5")
    order, log = orders_in(cluster, holder)[-1], cluster.state(holder)["log"]
    view.do("isolate", view.leader)
    view.do("fire", holder)
    cluster.run(1000)
    lab.says(
        "the new leader kept the order and committed it",
        cluster.leader() == holder,
        cluster.state(holder)["log"][: len(log)] == log,
        order in count_tickets(cluster).sold,
    )
    lab.run_through("figure_8")
    lab.says(
        "that ticket would now be lost",
        lab.game.state("n2")["voted_for"] == "n3",
        not History.of(lab.game.trace).ok(),
    )
    lab.game.reset()
    lab.play(
        *["Deliver `AppendEntries` from n1 to n2.", "Deliver `AppendReply` from n2 to n1."] * 3
    )
    lab.play("Fire “Time out and start an election” at n3.", "Deliver `RequestVote` from n3 to n2.")
    lab.says("a point after which n3 can't win", lab.game.state("n2")["voted_for"] is None)
    lab.skip_to("class WithoutNoOp")
    lab.run_through("class WithoutNoOp")
    running = [lab.sim.state(node) for node in lab.sim.servers if lab.sim.health(node) == "up"]
    is_stored = all(orders_in(lab.sim, node) for node in lab.sim.servers)
    lab.says(
        "The next write would commit the entry too",
        is_stored,
        not any(s["machine"] for s in running),
    )


def lab_33(lab):
    lab.run_through('33/all-five", shop')
    shop = lab.shop
    restarted_ms = last_ms(shop, "restart")
    commit = next(note for note in shop.trace.notes("commit") if note.at_ms > restarted_ms)
    entry = shop.state(commit.node)["log"][commit.data["data"] - 1]
    lab.says(
        "your commit rule committed it, and every earlier order",
        entry.command is None,
        is_undamaged(shop),
    )
    lab.run_through("shop.partition")
    during = last_ms(shop, "partition"), last_ms(shop, "heal")
    lab.says("never issues a ticket", lab.leader not in sellers(shop, *during))
    lab.says(
        "found the new leader, and kept selling",
        buyers(shop, *during) == {"west", "east"},
        is_undamaged(shop),
    )
    truncated = {note.node for note in shop.trace.notes("truncate") if note.at_ms > during[1]}
    lab.says("replaced its uncommitted orders", lab.leader in truncated)
    lab.run(lab.source_with("def attack").partition("shop.stop()")[0])
    lab.run(lab.source_with("class CarelessVoter").partition("check_prediction")[0])
    lab.says(
        "could easily have missed this bug", 0 < len(lab.report.failed_seeds) < lab.report.seeds
    )

    class LongestLogWins(lab.MyRaft):
        def is_up_to_date(self, m):
            return m.last_log_index >= self.last_log_index

    lab.says("these runs miss it", lab.attack(LongestLogWins).ok)
    *earlier, last = lab.run(lab.source_with("compare_shops(MyRaft)")).value.rows
    lab.says("Six earlier shops", len(earlier) == 6)
    lab.says("breaks a rule or stays closed", not any(row.has_survived for row in earlier))
    early = [row for row in earlier if any(bad and ms < 500 for ms, bad in row.runs[0].sales)]
    lab.says("Two of them oversell even before the attack", len(early) == 2)
    lab.says("A correct Raft on five machines can lose any two", last.has_survived)


STORIES = {
    story.__name__[-2:]: story
    for story in (lab_00, lab_01, lab_05, lab_09, lab_12, lab_14, lab_15, lab_16, lab_33)
}


@pytest.mark.long
@pytest.mark.parametrize(
    "take",
    [0, *(pytest.param(n, marks=pytest.mark.extra(release_only=True)) for n in range(1, 10))],
)
@pytest.mark.parametrize(
    "number",
    [pytest.param(one, marks=pytest.mark.extra if one == "33" else ()) for one in STORIES],
)
def test_every_explanation_agrees_with_its_run(number, take, monkeypatch, tmp_path):
    def start(nodes, seed=0, **options):
        return Cluster(nodes, seed=seed + take, **options)

    monkeypatch.setattr("clusterlab.Cluster", start)
    monkeypatch.setenv(ENGINE_VARIABLE, "sim")
    monkeypatch.setenv(progress.VARIABLE, str(tmp_path / "progress.jsonl"))
    monkeypatch.chdir(tmp_path)
    lab = Reader(number)
    STORIES[number](lab)
    assert lab.unchecked() == []


@pytest.mark.parametrize("number", ["12", "33"])
def test_the_offices_carry_on_even_if_the_first_server_of_east_was_the_leader(number, monkeypatch):
    def start(nodes, **options):
        eager = Raft.group(5, election_timeout_ms=(100, 100))
        nodes = [b if a.id == "n5" else a for a, b in zip(nodes, eager, strict=True)]
        return Cluster(nodes, engine="sim", **options)

    monkeypatch.setattr("clusterlab.Cluster", start)
    lab = Reader(number)
    lab.run_imports()
    lab.run("from unittest.mock import Mock; charts = Mock()")
    if number == "12":
        lab.run(lab.source_with("def partition") + "\nshop = strict\npartition(shop)")
    else:
        lab.run("from clusterlab import Raft as MyRaft")
        lab.run(lab.source_with("shop = Cluster") + "\n" + lab.source_with("shop.partition("))
    cut = lab.shop.trace.of("partition")[0]
    assert "n5" in cut.data["groups"][0]
    for office in ["east"] if number == "12" else ["west", "east"]:
        times = [op.returned_ms for op in lab.shop.history.ok() if op.client == office]
        gaps = [b - a for a, b in pairwise(times) if b > cut.at_ms]
        assert len(gaps) > 2
        assert sum(gap > 300 for gap in gaps) <= 1, "the chart shades only the election"
