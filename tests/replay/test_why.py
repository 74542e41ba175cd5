"""The answers to "why?" and "why not?" come from the code, are true, and give nothing away."""

import inspect
import json
import linecache
from dataclasses import asdict, replace
from functools import cache

import pytest

from clusterlab import (
    Buy,
    Client,
    Cluster,
    Message,
    Network,
    Node,
    Put,
    Raft,
    Timer,
    component,
    draw,
    durable,
    run_experiment,
    save_html,
    show,
    volatile,
)
from clusterlab.core.node import WORLD, Save
from clusterlab.course import puzzles
from clusterlab.course.lab_01_how_a_cluster_works.search import search_nodes
from clusterlab.course.lab_12_cap.puzzles import available_store
from clusterlab.course.lab_21_bug_hunt.exercises import RUNS
from clusterlab.course.lab_21_bug_hunt.models import ForgetsCommitsAsCandidate
from clusterlab.course.lab_29_caches.puzzles import stale_set
from clusterlab.fuzz.fuzzer import run_seed
from clusterlab.fuzz.targets import TARGETS
from clusterlab.protocols.client import Reply
from clusterlab.protocols.load_balancing import Users, Visit
from clusterlab.protocols.paxos import Propose, paxos_cluster
from clusterlab.protocols.primary_backup import PrimaryBackup, Witnessed
from clusterlab.protocols.replication import Asynchronous
from clusterlab.protocols.ticket_shop import AvailableShop, two_offices
from clusterlab.replay.explaining.disclosure import TABLE, Disclosure
from clusterlab.replay.explaining.explainer import Explainer
from clusterlab.replay.explaining.own_decisions import OwnDecisions
from clusterlab.replay.explaining.probe import Probe
from clusterlab.replay.explaining.step_history import StepHistory
from clusterlab.views.chapters import automatic_chapters
from clusterlab.views.damage import damage_in
from tests.views.scenes import returning_followers
from tools.labs.generate import exercise_table

EXERCISES = [row["name"] for row in json.loads(TABLE.read_text(encoding="utf-8"))]
GRADUATE, BEGINNER = Disclosure(EXERCISES, True), Disclosure((), True)


def ask(trace, reader=GRADUATE, **question):
    return Explainer(StepHistory(trace), reader).reply({"seq": len(trace), **question})


def results(answer):
    return [part["result"] for part in answer.parts if "result" in part]


def sentences(answer):
    return " ".join(part["text"] for part in answer.parts)


def values(answer):
    return {value["text"]: value for part in answer.parts for value in part.get("values", ())}


def refusals(trace):
    return [e for e in trace.of("send") if getattr(e.data["msg"], "granted", None) is False]


def missed_write(server):
    """A follower misses a write, and will stand for election because the leader has crashed."""
    cluster = Cluster(server.group(3), engine="sim", seed=1)
    leader = cluster.run_until_leader()
    stale, current = (name for name in cluster.servers if name != leader)
    cluster.run(100)
    cluster.isolate(stale)
    cluster.put("x", 1)
    cluster.skew(current, rate=0.1)
    cluster.run(100)
    cluster.kill(leader)
    cluster.heal()
    return cluster


@cache
def stale_candidate(server=Raft):
    cluster = missed_write(server)
    cluster.run_until(lambda: refusals(cluster.trace))
    cluster.run(30)
    return cluster.trace


def test_a_refusal_names_the_one_comparison_that_failed():
    trace = stale_candidate()
    answer = ask(trace, ask="event", seq=refusals(trace)[0].seq)
    assert results(answer) == ["(1, 1) >= (1, 2) is false"]
    assert "§5.4.1" in sentences(answer)
    assert sum(len(function["lines"]) for function in answer.listing) > 15


def test_changing_a_decisive_value_changes_the_outcome():
    cluster = Cluster(Raft.group(5, election_timeout_ms=(150, 153)), engine="sim", seed=2)
    cluster.run(400)
    tried = set()
    for trace in (stale_candidate(), cluster.trace):
        for refusal in refusals(trace)[:4]:
            step = StepHistory(trace).step_of(refusal)
            named = {text.split()[0] for text in values(ask(trace, ask="event", seq=refusal.seq))}
            for name in ("voted_for", "m.last_log_index", "commit_index"):
                node, message = step.before.copy(), step.message
                if name.startswith("m."):
                    message = replace(message, last_log_index=9)
                else:
                    setattr(node, name, None if name == "voted_for" else 0)
                event = step.event._replace(data={**step.event.data, "msg": message})
                reply = replace(step, event=event).run(node).effects[-1].msg
                assert reply.granted == (name in named)
                tried |= {name} & named
    assert tried == {"voted_for", "m.last_log_index"}


def test_values_lead_back_across_nodes():
    trace = stale_candidate()
    refusal = refusals(trace)[0]
    shown = values(ask(trace, ask="event", seq=refusal.seq))
    stored = trace[ask(trace, **shown["last_log_index = 2"]["ask"]).seq]
    assert stored.node == refusal.node
    assert stored.data["msg"].entries[0].command.operation == Put("x", 1)
    timeout = trace[ask(trace, **shown["m.last_log_index = 1"]["ask"]).seq]
    assert (timeout.kind, timeout.node) == ("fire", refusal.data["dst"])


def test_a_candidate_learns_of_the_refusal_and_of_the_crash():
    trace = stale_candidate()
    answer = ask(trace, ask="leader", node=refusals(trace)[0].data["dst"])
    assert "(1, 1) >= (1, 2) is false" in results(answer)
    assert "log is less up to date" in answer.parts[0]["text"]
    assert f"{trace.of('kill')[0].node} crashed" in answer.parts[0]["text"]


def figure_8():
    game = puzzles.figure_8(Buy(7, "Ada"))
    for route in [("n1", "n2"), ("n2", "n1")] * 2:
        game.deliver(*route)
    return game.trace


def test_an_entry_on_a_majority_waits_because_of_its_term():
    assert results(ask(figure_8(), ask="commit", node="n2", index=2)) == ["1 == 3 is false"]


def test_a_waiting_client_is_traced_to_the_partition_without_disturbing_the_cluster():
    traces = []
    for is_asked in (True, False):
        cluster = Cluster(Raft.group(3), engine="sim")
        cluster.put("x", 1)
        leader = cluster.leader()
        cluster.partition([leader], [name for name in cluster.servers if name != leader])
        cluster.submit("c1", Put("x", 2))
        cluster.run(100)
        if is_asked:
            answer = ask(cluster.trace, ask="result", node="c1")
            assert "1 of 3 servers and needs 2, but a partition" in answer.parts[0]["text"]
            assert results(answer) == ["2 > 2 is false"]
        cluster.run(1000)
        traces.append(cluster.trace.digest())
    assert traces[0] == traces[1]


def test_a_value_is_not_chosen_for_lack_of_votes_or_because_another_was_reported():
    cluster = Cluster(paxos_cluster(), engine="sim", network=Network(delay_ms=(10, 10)))
    cluster.submit("p1", Propose("Ada"))
    cluster.run(15)
    for name in ("a2", "a3"):
        cluster.link("p1", name, block=True)
    cluster.run(40)
    answer = ask(cluster.trace, ask="result", node="p1")
    assert "the link from p1 to a2 and a3 was blocked" in sentences(answer)
    cluster.kill("p1")
    cluster.submit("p2", Propose("Bob"))
    cluster.run(90)
    first, *_ = Explainer(StepHistory(cluster.trace), BEGINNER).suggestions({"seq": 10**6})
    assert first["text"] == "Why did p2 propose Ada instead of Bob?"
    assert "because a1 reported a vote for Ada" in sentences(ask(cluster.trace, **first["ask"]))


class Knock(Message):
    age: int


class Verdict(Message):
    ok: bool


STYLES = {
    "early return": "if m.age < self.limit:\n return self.send(src, Verdict(False))\nself.yes(src)",
    "flag": "ok = True\nif m.age < self.limit:\n ok = False\nself.send(src, Verdict(ok=ok))",
    "negation": "young = m.age < self.limit\nreply = Verdict(not young)\nself.send(src, reply)",
    "walrus": "if (age := m.age) >= 0 and age < self.limit: self.no(src)",
    "private helper": "if self.__problem(m) is not None:\n self.no(src)",
    "closure": "def young():\n return m.age < self.limit\nif young():\n self.no(src)",
    "any": "if any(m.age < n for n in (3, self.limit)):\n self.no(src)",
    "match": "match m.age < self.limit:\n case True:\n  self.no(src)",
    "exception": "try:\n {}[1]\nexcept KeyError:\n print(f'{m}')\nif m.age < 18: self.no(src)",
}
CLASS_SOURCE = """
class Door(Node):
    limit: int = volatile(18)
    def no(self, src):
        self.send(src, Verdict(False))
    def __problem(self, m):
        if m.age < self.limit:
            return "too young"
    def on_knock(self, src, m):
        BODY
"""


class Guest(Node):
    def on_start(self):
        self.send("door", Knock(self.choose([15, 15])))

    def on_verdict(self, src, m):
        pass


def knock(body, cell, *, nested=False):
    """Define a class as a notebook's cell does, and return a run and the question about it."""
    source = CLASS_SOURCE.replace("BODY", body.replace("\n", "\n        "))
    linecache.cache[cell] = (0, None, source.splitlines(keepends=True), cell)
    names = {"__name__": __name__, "Node": Node, "volatile": volatile}
    names |= {"Knock": Knock, "Verdict": Verdict}
    exec(compile(source, cell, "exec"), names)  # noqa: S102

    class House(Node):
        inner: Node = component(names["Door"])

    cluster = Cluster([(House if nested else names["Door"])("door"), Guest("g")], engine="sim")
    cluster.run(100)
    return cluster.trace, {"ask": "event", "seq": cluster.trace.of("deliver", node="door")[0].seq}


@pytest.mark.parametrize("nested", [False, True])
@pytest.mark.parametrize("style", STYLES)
def test_every_way_of_writing_a_rule_gives_its_comparison(style, nested):
    trace, question = knock(STYLES[style], f"<cell {style}>", nested=nested)
    assert results(ask(trace, **question))[0] == "15 < 18 is true"


def test_a_class_explains_a_condition_in_its_own_words():
    class Bouncer(Node):
        limit: int = 18

        def on_knock(self, src, m):
            if m.age < self.limit:
                self.send(src, Verdict(False))

    phrases = {"m.age < self.limit": "{src} is only {m.age}, and {node} admits nobody under {1}"}
    Bouncer.why_phrases = phrases
    cluster = Cluster([Bouncer("door"), Guest("g")], engine="sim")
    cluster.run(100)
    answer = ask(cluster.trace, ask="event", seq=cluster.trace.of("deliver", node="door")[0].seq)
    assert "g is only 15, and door admits nobody under 18" in sentences(answer)


PICKED = {
    "branches": "if m.age < self.limit:\n r = Verdict(False)\nelse:\n r = m\nself.send(src, r)",
    "expression": "self.send(src, Verdict(False) if m.age < self.limit else m)",
    "helper": "def pick():\n if m.age < self.limit:\n  return Verdict(False)\n return m\n"
    "self.send(src, pick())",
    "raise": "try:\n if m.age < self.limit:\n  raise KeyError\nexcept KeyError:\n self.no(src)",
    "idle guard": "if m.age < self.limit:\n if src:\n  self.no(src)\n else:\n  self.no(src)",
    "silence": "if not m.age < self.limit:\n self.no(src)\nif self.limit > 99:\n self.limit = 0",
}


@pytest.mark.parametrize("style", PICKED)
def test_the_first_sentence_names_the_condition_that_changes_the_outcome(style):
    trace, _ = knock(PICKED[style], f"<cell picked {style}>")
    answer = ask(trace, ask="event", seq=trace.of("deliver", node="door")[0].seq)
    assert answer.parts[0]["text"].endswith("the message's age (15) is less than door.limit (18).")


@pytest.mark.parametrize("edit", [("<", "<="), ("class", "\n\nclass"), ("not young", "young")])
def test_edited_source_is_never_quoted(edit):
    cell = f"<cell {edit}>"
    trace, question = knock(STYLES["negation"], cell)
    edited = "".join(linecache.getlines(cell)).replace(*edit)
    linecache.cache[cell] = (0, None, edited.splitlines(keepends=True), cell)
    answer = ask(trace, **question)
    assert answer.is_undetermined
    assert not results(answer)


def test_a_step_that_cannot_be_repeated_is_not_explained():
    body = "Door.calls = getattr(Door, 'calls', 0) + 1\nself.send(src, Verdict(Door.calls < 2))"
    trace, question = knock(body, "<cell with a global>")
    assert "doesn't give what was recorded" in sentences(ask(trace, **question))


@pytest.mark.extra(except_for=["saga", "paxos"])
@pytest.mark.parametrize("name", ["raft-production", "pbft", "database", "saga", "paxos"])
def test_a_probe_does_exactly_what_the_original_functions_do(name):
    trace = run_seed(TARGETS[name].models()[0], seed=3).trace
    history = StepHistory(trace)
    inputs = (e for e in trace.of("deliver", "fire") if e.seq < 1500)
    for event in {type(e.data.get("msg", e.data.get("timer"))): e for e in inputs}.values():
        step = history.verified(history.step_of(event))
        probe, plain = Probe(step), step.run()
        assert [e for e, _ in probe.effects] == [e for e in plain.effects if type(e) is not Save]
        assert probe.node.frozen_key() == plain.node.frozen_key()
    answer = Explainer(history, GRADUATE).reply({"ask": "event", "seq": event.seq})
    assert not answer.is_undetermined


# --- Causes across nodes ---


def causes(trace, **question):
    marks = [mark for mark in damage_in(trace) if mark.amount > 0]
    return Explainer(StepHistory(trace), BEGINNER, marks).find({"seq": len(trace), **question})[1]


def kinds(found):
    return [cause.kind for cause in found]


def split_brain():
    pair = Cluster(PrimaryBackup.pair(), engine="sim")
    pair.run_until_leader()
    for office, server in (("west", "n1"), ("east", "n2")):
        pair.add_client(Client(office, servers=(server,)))
    pair.run(150)
    pair.partition(["n1"], ["n2"])
    pair.run(300)
    for office, seat, customer in (("west", 7, "Ada"), ("east", 7, "Bob"), ("east", 7, "Cy")):
        pair.invoke(office, Buy(seat, customer))
    return pair


def test_a_split_brain_is_traced_from_the_partition_to_each_kind_of_damage():
    pair = split_brain()
    twice = causes(pair.trace, ask="stake", name="seat 7")
    assert kinds(twice) == ["split brain", "alone", "alone", "partition", "took over"]
    refusal = causes(pair.trace, ask="result", node="east")[0]
    assert refusal.facts["first"] == Buy(7, "Bob")
    crown = causes(pair.trace, ask="role", node="n1")[0]
    assert (crown.facts["rival"], crown.facts["why"].kind) == ("n2", "partition")

    pair.heal()
    pair.run(200)
    lost, _, other_sale, *_ = causes(pair.trace, ask="stake", name="seat 7", kind="lost")
    assert (other_sale.kind, other_sale.facts["operation"]) == ("sold", Buy(7, "Bob"))
    assert (lost.facts["operation"], lost.facts["leader"]) == (Buy(7, "Ada"), "n2")
    assert (lost.kind, lost.facts["why"].kind) == ("written too late", "partition")
    assert kinds(causes(pair.trace, ask="replaced", node="n1", index=2))[0] == "discarded ticket"
    offered = Explainer(StepHistory(pair.trace), BEGINNER).suggestions({"seq": 10**6, "node": "n2"})
    assert not [part for part in offered if "nothing to add" in part["text"]]


def first_answer(trace):
    """Return the first sentence of the answer to the first question that is offered."""
    marks = [mark for mark in damage_in(trace) if mark.amount > 0]
    explainer = Explainer(StepHistory(trace), BEGINNER, marks)
    first = explainer.suggestions({"seq": len(trace)})[0]
    return explainer.reply(first["ask"]).parts[0]["text"]


def test_the_first_question_is_about_the_latest_double_sale_and_then_about_the_merge():
    shop = Cluster(AvailableShop.group(2), engine="sim", network=Network(delay_ms=(20, 20)))
    for office in two_offices(["n1"], ["n2"], operations=5):
        shop.add_client(office)
    shop.run(300)
    assert "still in flight" in first_answer(shop.trace)
    shop.partition(["west", "n1"], ["east", "n2"])
    shop.run(600)
    assert "a partition separated" in first_answer(shop.trace)
    shop.heal()
    shop.run(500)
    assert "a merge keeps both" in first_answer(shop.trace)


def test_an_update_that_is_heading_into_a_partition_is_blamed_on_the_partition():
    shop = Cluster(AvailableShop.group(2), engine="sim", network=Network(delay_ms=(20, 20)))
    for office, server, customer in (("west", "n1", "Ada"), ("east", "n2", "Bob")):
        shop.add_client(Client(office, servers=[server]))
        shop.submit(office, Buy(7, customer))
        shop.run(12)
    shop.partition(["west", "n1"], ["east", "n2"])
    shop.run(300)
    assert "a partition separated" in first_answer(shop.trace)


def test_the_first_question_after_a_recovery_is_about_the_orders():
    shop = Cluster(Raft.group(3), engine="sim", seed=1)
    old = shop.run_until_leader()
    shop.run(100)
    others = [name for name in shop.servers if name != old]
    shop.add_client(Client("west", servers=[old], give_up_ms=100))
    shop.add_client(Client("east", servers=others))
    shop.partition(["west", old], ["east", *others])
    shop.submit("west", Buy(7, "Ada"))
    shop.invoke("east", Buy(7, "Bob"))
    shop.heal()
    shop.run(300)
    shop.heal()  # as a lab's cell does after the learner has pressed Heal
    assert f"Ada's order for seat 7, which {old} hadn't committed" in first_answer(shop.trace)
    for name in shop.servers:
        shop.kill(name)
    shop.recover()
    shop.run(1000)
    assert first_answer(shop.trace).startswith("Bob's order for seat 7 survived the crash")


@pytest.mark.long
@pytest.mark.parametrize("protocol", [lambda: Raft.group(3), Witnessed.with_witness])
@pytest.mark.parametrize("crashes", ["n1", "n2", "n1 n2", "n1 n2 n1 n2"])
def test_a_commit_is_explained_by_the_step_that_first_made_it(protocol, crashes):
    shop = Cluster(protocol(), engine="sim", seed=1)
    assert shop.run_until_leader() == "n1"
    shop.run(300)
    shop.add_client(Client("west", servers=["n1"]))
    shop.invoke("west", Buy(7, "Ada"))
    shop.invoke("west", Buy(7, "Bob"))
    question = {"ask": "commit", "index": 2}
    original = ask(shop.trace, node="n1", **question).parts[0]
    for name in crashes.split():
        shop.kill(name)
        shop.run(400)
        shop.restart(name)
    shop.run(1000)
    assert ask(shop.trace, node=shop.run_until_leader(), **question).parts[0] == original
    explainer = Explainer(StepHistory(shop.trace), GRADUATE)
    for offered in explainer.suggestions({"seq": len(shop.trace)}):
        assert explainer.reply(offered["ask"]).title == offered["text"]
    for name in {*crashes.split()} - {shop.run_until_leader()}:
        assert "has kept that role" not in sentences(ask(shop.trace, ask="role", node=name))


@pytest.mark.parametrize("seed", range(3))
def test_a_healthy_leader_is_deposed_by_the_term_of_a_returning_follower(seed):
    trace, old, away = returning_followers(seed)
    expected = tuple(f"{name}'s higher term made {old} step down" for name in away)
    assert first_answer(trace).startswith(expected)


def test_a_witness_that_promotes_nobody_is_explained_by_the_backups_log():
    shop = Cluster(Witnessed.with_witness(), engine="sim")
    shop.add_client(Client("east", servers=["n1", "n2"]))
    shop.run(300)
    shop.partition(["n2"], ["n1", "w", "east"])
    shop.invoke("east", Buy(7, "Ada"))
    shop.kill("n1")
    shop.heal()
    shop.submit("east", Buy(8, "Bob"))
    shop.run(1000)
    assert "n2's log may lack entries that w has confirmed" in first_answer(shop.trace)


def test_a_result_is_explained_by_the_server_that_computed_it():
    search = Cluster(search_nodes(), engine="sim")
    search.add_client(Users("users", to=("leader",)))
    search.invoke("users", Visit("jazz"))
    assert "had gathered all parts" in first_answer(search.trace)


def test_a_confirmation_that_commits_nothing_is_explained_by_the_commit_rule():
    game = puzzles.figure_8(Buy(7, "Ada"))
    for route in [("n1", "n2"), ("n2", "n1")] * 2:
        game.deliver(*route)
    assert "is on 2 of 3 servers, but that isn't enough" in sentences(ask(game.trace, ask="latest"))


def test_a_lost_write_is_blamed_on_the_partition_although_a_copy_came_later():
    pair = split_brain()
    pair.link("n2", "n1", block=True)
    pair.partition(["n1", "n2", "west", "east"])
    pair.run(100)
    pair.heal()
    pair.run(200)
    assert [e for e in pair.trace.of("deliver", node="n2") if "Ada" in repr(e.data["msg"])]
    lost = causes(pair.trace, ask="stake", name="seat 7", kind="lost")[0]
    assert lost.facts["why"].kind == "partition"


def damage_answers(trace):
    marks = [mark for mark in damage_in(trace) if mark.amount > 0]
    explainer = Explainer(StepHistory(trace), BEGINNER, marks)
    return [explainer.reply({"ask": "event", "seq": mark.seq}) for mark in marks]


def paused_primary():
    """The primary freezes before it has sent a write, and sends it after the takeover."""
    store = Cluster(Asynchronous.group(2, lag_ms=50), engine="sim")
    store.run_until_leader()
    store.add_client(Client("api", servers=("n1",)))
    store.run(60)
    store.invoke("api", Put("order19", "paid"))
    store.pause("n1")
    store.run(700)
    store.resume("n1")
    store.run(150)
    return store


def test_an_update_that_was_sent_after_the_takeover_is_no_cause():
    [answer] = damage_answers(paused_primary().trace)
    assert answer.parts[0]["text"].endswith("no update about it, and n1 was paused.")
    assert "in flight" not in sentences(answer)


class Shipped(Message):
    log: tuple


class Shipper(Node):
    """The node `a` is always the primary, and overwrites the log of `b` with its own."""

    log: tuple = durable(("start",))

    def on_request(self, src, m):
        self.log += (m.operation,)
        self.send(src, Reply(m.serial, None))
        self.send("b", Shipped(self.log))

    def on_shipped(self, src, m):
        self.log = m.log

    def status(self):
        return {"role": "primary" if self.id == "a" else "backup"}

    def drawing(self):
        return [draw.Log(self.log, committed=len(self.log))]


def test_a_lost_disk_is_blamed_for_a_write_that_the_backup_had():
    pair = Cluster([Shipper("a"), Shipper("b")], engine="sim")
    pair.add_client(Client("api", servers=("a",)))
    pair.invoke("api", Put("x", 1))
    pair.run(50)
    pair.kill("a")
    pair.restart("a", disk="lose")
    pair.invoke("api", Put("y", 2))
    pair.run(50)
    [answer] = damage_answers(pair.trace)
    assert answer.parts[0]["text"] == (
        "The write x=1 was lost because a restarted with an empty disk, and then acted as primary "
        "without it, although b had a copy."
    )
    assert "before any other server" not in sentences(answer)
    assert "a restarts with an empty disk." in [c.text for c in automatic_chapters(pair.trace)]


def test_a_takeover_waits_for_a_timer_a_manager_or_a_witness():
    cluster = Cluster(Asynchronous.group(2, warm_up_ms=400), engine="sim")
    cluster.run_until_leader()
    cluster.run(100)
    cluster.kill("n1")
    cluster.kill("m")
    why = causes(cluster.trace, ask="role", node="n2")[0].facts["why"]
    assert (why.facts["arbiter"], why.facts["fault"].facts["nodes"]) == ("m", ["m"])
    cluster.restart("m")
    cluster.run_until(lambda: cluster.state("n2")["leader"] == "n2")
    assert causes(cluster.trace, ask="role", node="n2")[0].facts["why"].kind == "timer pending"

    cluster = Cluster(Witnessed.with_witness(), engine="sim")
    (backup,) = {"n1", "n2"} - {cluster.run_until_leader()}
    cluster.run(100)
    cluster.isolate(backup)
    cluster.run(450)
    why = causes(cluster.trace, ask="role", node=backup)[0].facts["why"]
    assert (why.kind, why.facts["nodes"]) == ("never arrived", ["w"])


class Timeout(Timer):
    pass


class Chair(Node):
    votes: dict = volatile({})

    def on_start(self):
        self.broadcast(Knock(17), ("a", "b"))

    def on_verdict(self, src, m):
        self.votes[src] = m.ok
        if len(self.votes) == 2:
            self.broadcast(Verdict(all(self.votes.values())), ("a", "b"))


class Voter(Node):
    limit: int
    outcome: bool | None = volatile(None)

    def on_knock(self, src, m):
        self.send(src, Verdict(m.age >= self.limit))
        self.set_timer(Timeout(), 100)

    def on_verdict(self, src, m):
        self.outcome = m.ok

    def on_timeout(self, t):
        if self.outcome is None:
            self.outcome = True


def vote(first, second):
    """Voter b misses the decision, and makes its own."""
    nodes = [Chair("chair"), Voter("a", limit=first), Voter("b", limit=second)]
    cluster = Cluster(nodes, engine="sim", network=Network(delay_ms=(10, 10)))
    cluster.run(15)
    cluster.link("chair", "b", block=True)
    cluster.run(150)
    return cluster.trace


@pytest.mark.parametrize(("limits", "objector"), [((18, 0), "a"), ((0, 18), "b")])
def test_a_decision_is_traced_to_the_vote_that_set_its_content(limits, objector):
    trace = vote(*limits)
    question = {"ask": "event", "seq": trace.of("send", node="chair")[-1].seq}
    (source,) = [one for one in causes(trace, **question) if one.kind == "field set"]
    assert source.event.data["src"] == objector
    assert f"chair.votes[{objector!r}] is False" in ask(trace, **question).parts[0]["text"]


def test_a_change_and_a_violation_are_traced_to_the_lost_message():
    trace = vote(18, 0)
    fired = trace.of("fire", node="b")[0].seq
    change = causes(trace, ask="event", seq=fired)[0]
    lost = change.facts["why"].facts["aside"]
    assert (change.kind, lost.facts["why"].kind) == ("changed", "blocked")
    lead = causes(trace, seq=fired, violation="Agreement is violated: they differ")[0]
    assert (lead.facts["root"], lead.facts["others"][0].facts["node"]) == ([lost], "a")
    assert causes(trace, ask="field", node="b", name="outcome", seq=fired - 1)[0].kind == "kept"
    idle = causes(trace, ask="event", seq=trace.of("fire", node="a")[0].seq)
    assert "never arrived" not in kinds(idle)


def witnessed():
    cluster = Cluster(Witnessed.with_witness(), engine="sim", network=Network(delay_ms=(10, 10)))
    cluster.run_until_leader()
    cluster.add_client(Client("west", servers=("n1",)))
    cluster.run(100)
    cluster.submit("west", Buy(1, "Ada"))
    return cluster


def test_a_commit_waits_for_the_message_that_would_bring_it_about():
    cluster = witnessed()
    cluster.run(25)
    cluster.partition(["n1", "w"], ["n2"])
    cluster.run(60)
    lost = causes(cluster.trace, ask="result", node="west")[0].facts["why"].facts["why"]
    assert (lost.facts["src"], lost.facts["why"].kind) == ("n2", "partition")
    cluster.run(300)
    cluster.submit("west", Buy(2, "Bob"))
    cluster.run(15)
    found = causes(cluster.trace, ask="result", node="west")
    assert found[0].facts["why"].facts["why"].facts["src"] == "w"
    assert "partition" not in kinds(found)


def test_a_request_that_began_on_the_previous_reply_is_pending_too():
    cluster = witnessed()
    cluster.submit("west", Buy(2, "Bob"))
    cluster.run_until(lambda: cluster.trace.of("return"))
    cluster.partition(["n1"], ["n2", "w"])
    cluster.run(40)
    assert causes(cluster.trace, ask="result", node="west")[0].kind == "pending"


class Modest(Node):
    """Takes over unless another node objects in time."""

    role: str = volatile("candidate")

    def status(self):
        return {"role": self.role}

    def on_start(self):
        self.broadcast(Knock(17), ("a", "b"))
        self.set_timer(Timeout(), 100)

    def on_verdict(self, src, m):
        self.cancel_timer(Timeout())

    def on_timeout(self, t):
        self.role = "leader"


def test_a_crash_that_a_candidate_is_not_waiting_for_is_no_cause():
    nodes = [Modest("c"), Voter("a", limit=0), Voter("b", limit=0)]
    cluster = Cluster(nodes, engine="sim", network=Network(delay_ms=(10, 10)))
    cluster.run(5)
    cluster.kill("b")
    cluster.run(50)
    for seq, kind in ((cluster.trace.of("drop")[0].seq, "timer pending"), (99, "timer canceled")):
        found = causes(cluster.trace, ask="leader", node="c", seq=seq)
        assert kinds(found[0].facts["why"]) == [kind]


class Sender(Node):
    is_done: bool = volatile(False)

    def on_start(self):
        self.on_timeout(Timeout())

    def on_timeout(self, t):
        self.send("counter", Knock(1))
        self.set_timer(Timeout(), 50)

    def on_verdict(self, src, m):
        self.is_done = True


class Tally(Node):
    seen: set = volatile(set())
    total: int = volatile(0)

    def on_knock(self, src, m):
        if m.age not in self.seen:
            self.seen.add(m.age)
            self.total += 1
        self.send(src, Verdict(True))


def test_a_lost_reply_is_blamed_before_a_lost_copy_and_a_repeat_changes_nothing():
    nodes = [Sender("s"), Tally("counter")]
    cluster = Cluster(nodes, engine="sim", network=Network(delay_ms=(10, 10)))
    cluster.run(15)
    cluster.partition(["s"], ["counter"])
    cluster.run(60)
    trace = cluster.trace
    assert causes(trace, ask="field", node="s", name="is_done")[0].facts["why"].facts["nodes"] == [
        "s"
    ]
    copies = [causes(trace, ask="event", seq=e.seq)[0].facts["has_copy"] for e in trace.of("drop")]
    assert copies == [False, True]
    cluster.heal()
    cluster.run(50)
    arrivals = cluster.trace.of("deliver", node="counter")
    leads = [causes(cluster.trace, ask="event", seq=event.seq)[0] for event in arrivals]
    assert kinds(leads) == ["changed", "idle"]
    offered = Explainer(StepHistory(cluster.trace), BEGINNER).suggestions({"seq": 99})
    assert {"seen", "is_done"} <= {part["ask"].get("name") for part in offered}


def test_a_missing_entry_is_traced_to_a_fault_or_to_the_users_method():
    trace = stale_candidate()
    stale, (kill,) = refusals(trace)[0].data["dst"], trace.of("kill")
    question = {"ask": "lacks", "node": stale, "src": kill.node, "index": 2, "seq": kill.seq - 1}
    assert causes(trace, **question)[0].facts["why"].kind == "isolated"

    class Careless(Raft):
        def is_up_to_date(self, m):
            return m.last_log_term >= self.term_at(self.last_log_index)

    cluster = missed_write(Careless)
    cluster.run_until_leader()
    won = [e for e in cluster.trace.of("state") if e.data["role"] == "leader"][-1]
    lead = causes(cluster.trace, seq=won.cause, violation="LeaderCompleteness")[0]
    assert lead.facts["entry"].facts["operation"] == Put("x", 1)
    assert "your is_up_to_date" in sentences(ask(cluster.trace, seq=won.cause, violation="Lost"))


def test_a_stale_read_is_traced_to_the_update_in_flight():
    game = available_store()
    for route in (("west", "n1"), ("n1", "west"), (WORLD, "east"), ("east", "n3"), ("n3", "east")):
        game.deliver(*route)
    game.trace.point = None  # the written cause would take precedence
    stale = causes(game.trace, ask="latest")[0]
    assert (stale.kind, stale.facts["why"].kind) == ("stale", "in flight")


def test_a_stale_set_is_blamed_on_the_race_and_not_on_the_ttl():
    game = stale_set()
    race = "app1-cache cache-app1 app1-db app2-db db-app2 app2-cache db-app1 app1-cache"
    for link in race.split():
        game.deliver(*link.split("-"))
    text = sentences(ask(game.trace, BEGINNER, ask="latest"))
    assert "delete that arrives first" in text
    assert "ttl_ms" not in text
    assert ":=" not in text


def test_every_declared_meaning_is_about_code_that_exists():
    classes, pending = set(), [Node]
    while pending:
        classes.add(cls := pending.pop())
        pending += cls.__subclasses__()
    for cls in (cls for cls in classes if cls.__module__.startswith("clusterlab.protocols")):
        for key in vars(cls).get("why_phrases", ()):
            assert key.removeprefix("not ") in inspect.getsource(inspect.getmodule(cls)), cls


# --- Giving nothing away ---


def test_the_table_of_solutions_is_up_to_date():
    assert TABLE.read_text(encoding="utf-8") == exercise_table(), "Run `make labs`."


def test_a_rule_to_invent_shows_only_its_values():
    trace = stale_candidate()
    vote = ask(trace, BEGINNER, ask="event", seq=refusals(trace)[0].seq)
    commit = ask(figure_8(), BEGINNER, ask="commit", node="n1", index=2)
    assert "m.last_log_index = 1" in values(vote)
    assert "current_term = 3" in values(commit)
    for secret in ("§5.4", "(1, 2)", "voted_for in", "1 == 3", "self.may_commit", "current term"):
        assert secret not in json.dumps([asdict(vote), asdict(commit)], ensure_ascii=False)


def test_an_unsolved_exercise_shows_its_rule_in_words():
    trace = stale_candidate()
    question = {"ask": "entry", "node": refusals(trace)[0].node, "index": 2}
    assert "Merge the leader's entries" in sentences(answer := ask(trace, BEGINNER, **question))
    assert "self.term_at(index)" not in str(answer)
    assert "self.term_at(index)" in str(ask(trace, Disclosure(["16/append-entries"]), **question))


def test_a_planted_bug_is_not_explained():
    answer = ask(stale_candidate(ForgetsCommitsAsCandidate), ask="latest")
    assert answer.is_undetermined
    assert not answer.listing


class Mine(Raft):
    def is_up_to_date(self, m):
        """My own words."""
        my_secret = self.last_log_index
        return m.last_log_index >= my_secret


def test_a_page_has_the_users_code_only_on_request(tmp_path):
    trace = stale_candidate(Mine)
    chapters = [(lambda event: event == refusals(trace)[0], "No.")]
    for source in (False, True):
        path = save_html(trace, tmp_path / "run.html", chapters=chapters, source=source)
        text = path.read_text(encoding="utf-8")
        assert "m.last_log_index = 1" in text
        assert ("my_secret" in text, "My own words" in text) == (source, source)
        assert "self.voted_for in" not in text


def test_a_page_of_a_cluster_explains_damage_that_has_no_chapter(tmp_path):
    store = paused_primary()
    page = save_html(store, tmp_path / "run.html", chapters=[]).read_text(encoding="utf-8")
    assert damage_answers(store.trace)[0].parts[0]["text"] in page


def test_the_decisions_of_the_users_method_agree_with_the_replies():
    trace = stale_candidate(Mine)
    decisions = OwnDecisions(StepHistory(trace))
    decisions.follow(len(trace), 60)
    replies = [e for e in trace.of("send") if hasattr(e.data["msg"], "granted")]
    verbs = {True: "says yes to", False: "refuses"}
    assert decisions.methods == ["is_up_to_date"]
    assert [decision.text for decision in decisions.found] == [
        f"Your is_up_to_date on {e.node} {verbs[e.data['msg'].granted]} {e.data['dst']}."
        for e in replies
    ]


@pytest.mark.parametrize("order", [list, reversed])
def test_a_commit_loop_is_quoted_at_the_entry_in_question(order):
    class Looping(Raft):
        def advance_commit_index(self):
            for n in order(range(self.commit_index + 1, self.last_log_index + 1)):
                copies = 1 + sum(match >= n for match in self.match_index.values())
                if copies >= self.quorum and self.term_at(n) == self.current_term:
                    self.commit(n)
                    return

    trace = figure_8()
    trace.nodes = tuple(
        Looping(**node.configuration()) if isinstance(node, Raft) else node for node in trace.nodes
    )
    assert results(ask(trace, ask="commit", node="n1", index=2)) == ["1 == 3 is false"]
    assert results(ask(trace, ask="commit", node="n1", index=3)) == ["1 >= 2 is false"]


@pytest.mark.long
def test_the_mystery_runs_offer_no_explanations():
    assert not any(show(run.trace)._explanations._can_answer for run in RUNS.values())


class Remind(Message):
    who: str


class Library(Node):
    days: dict = volatile({"al": 2, "ann": 9, "bob": 1})
    late: list = volatile([])

    def on_start(self):
        self.set_timer(Timeout(), 10)

    def on_timeout(self, t):
        self.collect()
        while self.late:
            self.send("desk", Remind(self.late.pop(0)))
            break

    def collect(self):
        for who in self.days:
            if self.days[who] > 4:
                self.late.insert(0, who)


class Skipping(Library):
    def collect(self):
        for group in (["al", "ann"], ["bob"]):
            for who in group:
                if self.days[who] <= 4:
                    continue
                self.late.insert(0, who)


class Calling(Library):
    def collect(self):
        self.consider("ann")
        self.consider("bob")

    def consider(self, who):
        if self.days[who] > 4:
            self.late.insert(0, who)


class Filtering(Library):
    def on_timeout(self, t):
        late = [who for who in self.days if self.is_late(who)]
        if late:
            self.send("desk", Remind(late[-1]))

    def is_late(self, who):
        if self.days[who] > 4:  # noqa: SIM103
            return True
        return False


class Queued(Library):
    days: dict = volatile({"al": 2, "bob": 1})
    late: list = volatile(["ann"])


class Patient(Library):
    days: dict = volatile({"al": 2, "bob": 1})


class Desk(Node):
    def on_remind(self, src, m):
        pass


@pytest.mark.parametrize(
    ("library", "days"),
    [
        (Library, [9]),
        (Skipping, [9]),
        (Calling, [9]),
        (Filtering, [9]),
        (Queued, []),
        (Patient, [2, 1]),
    ],
)
def test_a_condition_in_a_loop_is_about_the_item_in_question(library, days):
    cluster = Cluster([library("library"), Desk("desk")], engine="sim")
    cluster.run(50)
    found = causes(cluster.trace, ask="event", seq=cluster.trace.of("fire")[0].seq)
    tests = [reason.value for reason in found[-1].facts["decision"].reasons]
    assert [test.parts[0].value for test in tests if len(test.parts) == 2] == days


class Publisher(Node):
    readers: list = volatile([])
    edition: int = volatile(0)

    def on_start(self):
        self.set_timer(Timeout(), 100)

    def on_remind(self, src, m):
        self.readers.append(src)
        self.send(src, Remind("first"))

    def on_timeout(self, t):
        self.edition += 1
        for reader in self.readers:
            self.send(reader, Remind("second"))


class Reader(Node):
    edition: str = volatile("")

    def on_start(self):
        self.send("publisher", Remind("me"))

    def on_remind(self, src, m):
        self.edition = m.who


@pytest.mark.parametrize("fault", ["forgot", "never arrived"])
def test_a_stale_field_is_traced_to_the_fault_that_kept_it(fault):
    nodes = [Publisher("publisher"), Reader("reader")]
    cluster = Cluster(nodes, engine="sim", network=Network(delay_ms=(5, 5)))
    cluster.run(50)
    if fault == "forgot":
        cluster.kill("publisher")
        cluster.restart("publisher")
    else:
        cluster.partition(["publisher"], ["reader"])
    cluster.run(200)
    kept = causes(cluster.trace, ask="field", node="reader", name="edition")[0]
    assert (kept.kind, kept.facts["why"].kind) == ("kept", fault)


def test_a_commit_of_an_old_entry_by_counting_is_named():
    trace = run_experiment("raft-figure-8-counting", engine="sim", quiet=True).trace
    lost = next(mark for mark in damage_in(trace) if mark.kind == "lost")
    explainer = Explainer(StepHistory(trace), BEGINNER, damage=[lost])
    commit = explainer.find({"ask": "event", "seq": lost.seq})[1][0].facts["commit"]
    assert commit.facts["term"] < commit.facts["status"]["epoch"]


def test_earlier_questions_do_not_change_which_role_is_called_outdated():
    cluster = Cluster(Raft.group(3), engine="sim", seed=1)
    old = cluster.run_until_leader()
    before = len(cluster.trace) - 1
    cluster.partition([old], [name for name in cluster.servers if name != old])
    cluster.run(1000)
    shared, titles = StepHistory(cluster.trace), []
    for seq in (before, len(cluster.trace) - 1) * 2:
        for node in cluster.servers:
            question = {"seq": seq, "node": node}
            offered = Explainer(shared, BEGINNER).suggestions(question)
            assert offered == Explainer(StepHistory(cluster.trace), BEGINNER).suggestions(question)
            titles += [part["text"] for part in offered if part["ask"]["ask"] == "role"]
    assert ["still" in title for title in titles if old in title] == [False, True] * 2
