"""Lab 37: its checks accept other designs and explain mistakes, and its text matches its runs."""

import ast
import json
import os
import re
import subprocess
import sys

import pytest

from clusterlab.classroom.grading.checkers.exercise import check_answer
from clusterlab.core.errors import ScenarioError
from clusterlab.course.lab_32_ray import experiments
from clusterlab.course.lab_37_build_the_tools import questions
from clusterlab.course.lab_37_build_the_tools.drawing import Drawing
from clusterlab.course.lab_37_build_the_tools.exercises import PARTS
from clusterlab.course.lab_37_build_the_tools.workbench import program, ready
from clusterlab.course.lab_37_build_the_tools.worlds import levels
from clusterlab.exercises.source.answer_code import find_attempts
from tools.labs.notebooks import path_of
from tools.recordings.ray_lab import define, definitions


def cells(kind, folder="solutions"):
    notebook = json.loads(path_of(folder, "37").read_text(encoding="utf-8"))
    return ["".join(cell["source"]) for cell in notebook["cells"] if cell["cell_type"] == kind]


SOURCE, TEXT = definitions("\n".join(cells("code"))), "\n".join(cells("markdown"))
OURS = define(SOURCE)


def edited(edits):
    """The solution, as `ast.unparse` writes it, with some replacements. "" adds code at the end."""
    source = SOURCE
    for old, new in edits.items():
        assert old in source, old
        source = source.replace(old, new) if old else f"{source}\n{new}"
    return define(source)


# --- correct answers -----------------------------------------------------------------------------

ACCEPTOR_THAT_REJECTS = """
def acceptor(state, message):
    promised, *votes = state[0] or (-1,)
    src, me, kind, ballot, value = message
    if ballot < promised:
        return state, ((me, src, "rejected", ballot, promised),)
    if kind == "accept":
        vote = ballot, value
        return ((ballot, *votes, vote), "busy"), [(me, "learner", "accepted", *vote)]
    return ((ballot, *votes), None), [(me, src, "promise", ballot, votes[-1] if votes else None)]
"""
PROPOSER_ON_DISK = """
def proposer(state, message):
    src, me, kind, ballot, payload = message
    if kind == "propose":
        sent = [(me, a, "prepare", ballot, None) for a in ACCEPTORS]
        return ((ballot, (0, payload), ()), None), sent
    current, best, heard = state[0] or (None, None, ())
    if kind != "promise" or ballot != current or src in heard:
        return state, []
    best = max(best, payload) if payload and len(heard) < 2 else best
    sent = [(me, a, "accept", ballot, best[1]) for a in ACCEPTORS] if heard else []
    return ((ballot, best, (*heard, src)), None), sent
"""
SIMULATOR_WITH_A_LIST = """
def simulate(nodes, start, seed, loss, crashes):
    rng, log = random.Random(f"seed {seed}"), []
    states = {name: (None, None) for name in nodes}
    future = [(rng.uniform(0, 30), ("crash", rng.choice(sorted(nodes)))) for _ in range(crashes)]
    future += [(0, ("deliver", message)) for message in start]
    while future:
        future.sort(key=lambda event: event[0])
        now, (kind, what) = event = future.pop(0)
        if kind == "crash":
            states[what] = states[what][0], None
        elif what[1] not in nodes or rng.random() < loss:
            continue
        else:
            states[what[1]], sent = nodes[what[1]](states[what[1]], what)
            future += [(now + rng.uniform(1, 10), ("deliver", one)) for one in sent]
        log.append(event)
    return log
"""
REPLAY_WITH_A_LIST = """
def replay(nodes, start, steps):
    states, in_flight = dict.fromkeys(nodes, (None, None)), list(start)
    for kind, what in steps:
        if kind == "crash":
            states[what] = states[what][0], None
        elif what in in_flight:
            in_flight.remove(what)
            states[what[1]], sent = nodes[what[1]](states[what[1]], what)
            in_flight += sent
    return states, in_flight
"""
CHECKER_THAT_REPLAYS = """
def check(nodes, start, holds):
    level, seen = [()], set()
    while level:
        paths, level = level, []
        for path in paths:
            states, in_flight = replay(nodes, start, path)
            if (key := (frozenset(states.items()), frozenset(in_flight))) in seen:
                continue
            seen.add(key)
            if not holds(states, in_flight):
                return path, len(seen)
            level += [(*path, ("crash", name)) for name in nodes]
            level += [(*path, ("deliver", m)) for m in in_flight if m[1] in nodes]
    return None, len(seen)
"""
SHRINKER_IN_PLACE = """
def shrink(steps, fails):
    before = None
    while before != len(steps):
        before = len(steps)
        for i in reversed(range(before)):
            if fails(steps[:i] + steps[i + 1 :]):
                del steps[i]
    return steps
"""
CACHING = {"state[0] or (0,": "state[1] or state[0] or (0,", "(disk, None)": "(disk, disk)"}
PROMISERS = "for a, _ in sorted(promises)"
OTHER_DESIGNS = {
    "caches": ("acceptor", CACHING),
    "looks-up": ("proposer", {PROMISERS: "for a in ACCEPTORS if a in dict(promises)"}),
    "keeps-start": ("simulate", {"rng.random() >= loss": "(not now or rng.random() >= loss)"}),
    "rejects": ("acceptor", {"": ACCEPTOR_THAT_REJECTS}),
    "on-disk": ("proposer", {"": PROPOSER_ON_DISK}),
    "sorted-list": ("simulate", {"": SIMULATOR_WITH_A_LIST}),
    "list": ("replay", {"": REPLAY_WITH_A_LIST}),
    "in-place": ("shrink", {"": SHRINKER_IN_PLACE}),
    "replays": ("check", {"": REPLAY_WITH_A_LIST + CHECKER_THAT_REPLAYS}),
    "always-saves": ("Host", {"if state[0] != self.state[0]:": "if True:"}),
}


@pytest.mark.parametrize(
    ("name", "edits"),
    [*((name, {}) for name in PARTS), *OTHER_DESIGNS.values()],
    ids=[*PARTS, *OTHER_DESIGNS],
)
def test_a_correct_answer_passes(name, edits):
    feedback = PARTS[name].check(edited(edits)[name])
    assert feedback.ok, feedback.sentence


# --- mistakes ------------------------------------------------------------------------------------

SHRINK_AGAIN, VISIT = "return shrink(shorter, fails)", "visited.add(after)"
RETRIES = "if kind == 'rejected':\n        kind = 'propose'\n    if kind == 'propose':"
PROMISE = "(me, src, 'promise', ballot, vote)"
MISTAKES = [
    ("proposer", {PROMISERS: "for a, _ in promises"}, "from a set"),
    ("proposer", {PROMISERS: "for a in {a for a, _ in promises}"}, "from a set"),
    ("acceptor", {PROMISE: f"*{{{PROMISE}, (me, 'log', 'note', ballot, None)}}"}, "from a set"),
    ("proposer", {"if kind == 'propose':": RETRIES}, "without a request"),
    ("acceptor", {"disk = (ballot, vote)": "disk = [ballot, vote]"}, "can be modified"),
    (
        "acceptor",
        {"state[0] or (0,": "state[1] or (0,", "(disk, None)": "(None, disk)"},
        "Only the disk",
    ),
    ("acceptor", {"ballot >= promised": "ballot > promised"}, "should send"),
    ("acceptor", {"disk = (ballot, (": "disk = (promised, ("}, "after it has promised or accepted"),
    ("acceptor", {"disk = (ballot, vote)": "disk = (ballot, None)"}, "should send"),
    (
        "acceptor",
        {"disk = (ballot, vote)": "disk = (ballot + random.random(), vote)"},
        "two different",
    ),
    ("proposer", {"payload, frozenset())": "payload, set())"}, "can be modified"),
    ("proposer", {"max(votes)": "min(votes)"}, "highest ballot"),
    ("proposer", {"max(votes)": "max(votes, key=lambda vote: vote[1])"}, "highest ballot"),
    ("proposer", {"ballot != current": "current is None"}, "two different acceptors"),
    (
        "proposer",
        {"frozenset())": "())", "promises | {(src, payload)}": "(*promises, (src, payload))"},
        "two different acceptors",
    ),
    (
        "proposer",
        {"return ((None, None), [": "return ((None, (ballot, value, promises)), ["},
        "in one ballot",
    ),
    ("proposer", {"len(promises) <= len(ACCEPTORS) // 2": "len(promises) < 3"}, "doesn't send"),
    (
        "simulate",
        {"rng = random.Random(seed)": "rng = random; random.seed(seed)"},
        "program shares",
    ),
    ("simulate", {"random.Random(seed)": "random.Random()"}, "same seed gives two"),
    ("simulate", {"random.Random(seed)": "random.Random(1)"}, "Different seeds"),
    ("simulate", {"next(order)": "0"}, "Break ties"),
    ("simulate", {"for message in messages": "for message in set(messages)"}, "order of a set"),
    ("simulate", {"states[what] = (states[what][0], None)": "pass"}, "erases the memory"),
    ("simulate", {"(states[what][0], None)": "(None, None)"}, "keeps the disk"),
    ("simulate", {"now + rng.randint": "rng.randint"}, "count a delay from"),
    ("simulate", {"heapq.heappop(queue)": "queue.pop()"}, "earliest event"),
    ("simulate", {"rng.randint(1, 10)": "5"}, "hardly vary"),
    ("simulate", {" and rng.random() >= loss": ""}, "loses 0%"),
    ("simulate", {"message[1] in nodes and ": ""}, "never delivered"),
    ("simulate", {"rng.randint(0, 30)": "0"}, "Spread them"),
    ("replay", {"elif what in in_flight": "else"}, "Skip a message"),
    ("replay", {"in_flight - {what}": "in_flight"}, "shouldn't be in flight"),
    ("replay", {"states[what] = (states[what][0], None)": "pass"}, "A crash erases"),
    ("replay", {"": REPLAY_WITH_A_LIST.replace("list(start)", "start")}, "modifies its arguments"),
    ("replay", {"states[what][0]": "states[what][1]"}, "A crash erases"),
    ("fuzz", {"in seeds": "in range(len(seeds))"}, "instead of"),
    ("shrink", {SHRINK_AGAIN: "steps = shorter"}, "still fails without"),
    ("shrink", {"": SHRINKER_IN_PLACE.replace("while", "if")}, "another one unnecessary"),
    ("shrink", {"if fails(shorter)": "if shorter"}, "no longer fails"),
    ("check", {"popleft()": "pop()"}, "oldest state"),
    (
        "check",
        {VISIT: "pass", "world, path = ": "visited.add(queue[0][0]); world, path = "},
        "again and again",
    ),
    ("check", {"if after not in visited": "if True"}, "again and again"),
    (
        "check",
        {
            "{first}": "{first[0]}",
            VISIT: "visited.add(after[0])",
            "after not in": "after[0] not in",
        },
        "only the messages change",
    ),
    ("check", {" + [('crash', name) for name in nodes]": ""}, "needs a crash"),
    ("check", {"[*path, step]": "path"}, "Include the last step"),
    ("check", {"[*path, step]": "[step, *path]"}, "can't happen"),
    ("Host", {"(storage.get(name), None)": "(None, None)"}, "latest disk"),
    (
        "Host",
        {
            "(storage.get(name), None)": "storage.get(name) or (None, None)",
            "self.name, state[0]": "self.name, state",
        },
        "no memory",
    ),
    ("Host", {"self.name, state[0]": "self.name, state[1]"}, "latest disk"),
    ("Host", {"if state[0] != self.state[0]:": "if sent:"}, "sends nothing"),
    ("Host", {"get(name)": "get('disk')", "put(self.name": "put('disk'"}, "key of its own"),
]


@pytest.mark.parametrize(("name", "edits", "advice"), MISTAKES)
def test_a_mistake_gets_advice_in_its_own_exercise(name, edits, advice):
    feedback = PARTS[name].check(edited(edits)[name])
    assert not feedback.ok
    assert advice in feedback.sentence


@pytest.mark.long
def test_an_endless_loop_is_stopped():
    shrink = define("def shrink(steps, fails):\n    while True: pass")["shrink"]
    assert "doesn't terminate" in PARTS["shrink"].check(shrink).sentence


def test_only_the_first_lines_of_a_debugging_print_are_shown(capsys):
    noisy = edited({"promised, vote = state": "print(state); promised, vote = state"})
    feedback = PARTS["acceptor"].check(noisy["acceptor"])
    assert 0 < len(feedback.printed) < 50
    assert not capsys.readouterr().out


def test_a_paxos_with_too_many_worlds_is_not_searched(capsys):
    own = edited({"": ACCEPTOR_THAT_REJECTS + PROPOSER_ON_DISK})
    assert ready(own["acceptor"], own["proposer"], own["simulate"])
    assert not ready(own["acceptor"], own["proposer"], own["check"])
    worlds = set().union(*levels(OURS["paxos"](OURS["acceptor"]), OURS["START"][:1]))
    p1, a1 = (len({dict(world.states)[name] for world in worlds}) for name in ("p1", "a1"))
    assert re.findall(r"ours: (\d+)", capsys.readouterr().out) == [str(p1), str(a1)]


def test_an_acceptor_with_a_copy_of_its_disk_in_memory_is_searched():
    own = edited(CACHING)
    assert ready(own["acceptor"], own["proposer"], own["check"])


def test_a_later_cell_says_why_a_part_fails(capsys):
    assert not ready(edited({"": "itertools = 7"})["simulate"])
    assert "'int' object has no attribute 'count'" in capsys.readouterr().out


def test_our_cells_assign_no_variables_that_could_replace_a_learners_names():
    for statement in ast.parse("\n".join(cells("code", "labs"))).body:
        if not isinstance(statement, ast.FunctionDef | ast.ClassDef):
            names = (node for node in ast.walk(statement) if isinstance(node, ast.Name))
            assert all(name.id.isupper() for name in names if isinstance(name.ctx, ast.Store))


def test_the_starting_code_fails_and_later_cells_say_so(capsys):
    given = define(definitions("\n".join(cells("code", "labs"))))
    assert not any(ready(given[name]) for name in PARTS)
    assert "First finish simulate," in capsys.readouterr().out
    assert ready(*(OURS[name] for name in PARTS))


@pytest.mark.extra(except_for=["37/check"])
@pytest.mark.long
@pytest.mark.parametrize(
    ("name", "old", "new", "advice"),
    [
        *((part.name, "", "", "") for part in PARTS.values()),
        ("37/check", "popleft()", "pop()", "oldest state"),
        ("37/simulate", "next(order)", "0", "Break ties"),
    ],
)
def test_the_grader_agrees_with_the_notebook(name, old, new, advice):
    named = ((f"cell {n}", cell.replace(old, new)) for n, cell in enumerate(cells("code")))
    request = {"exercise": name, "source": find_attempts(named)[name][0].source}
    feedback = check_answer(request, print)
    assert feedback.ok == (not advice), feedback.sentence
    assert advice in feedback.sentence


# --- the text ------------------------------------------------------------------------------------


def test_the_numbers_of_worlds():
    nodes, start = OURS["paxos"](OURS["acceptor"]), OURS["START"]
    results = [OURS["check"](nodes, some, OURS["agreement"]) for some in (start[:1], start)]
    (_, one), (counterexample, two) = results
    assert counterexample is None
    assert f"has {one:,} worlds with one request, and {two:,} with two" in TEXT
    assert questions.growth(results) == "explodes"


@pytest.mark.long
@pytest.mark.parametrize(
    "design", ["", PROPOSER_ON_DISK + SIMULATOR_WITH_A_LIST], ids=["ours", "other"]
)
def test_the_bug_is_rare_and_its_picture_shows_both_customers(design):
    own = edited({"": design})
    failures = [own["sells_twice"](own["random_run"](seed)) for seed in range(10_000)]
    assert questions.rare(failures) == "rarely"
    steps = own["shrink"](own["random_run"](failures.index(True)), own["sells_twice"])
    drawing = Drawing(own["paxos"](own["forgetful"]), own["START"], steps, own["seat_owners"])
    assert "sold twice" in drawing.chapters[-1][1]
    assert not own["agreement"](*own["replay"](own["paxos"](own["forgetful"]), own["START"], steps))
    assert own["agreement"](*own["replay"](own["paxos"](own["acceptor"]), own["START"], steps))


def test_the_counterexample_has_a_caption_for_each_step_and_ends_with_the_double_sale():
    nodes, start = OURS["paxos"](OURS["forgetful"]), OURS["START"]
    steps, _ = OURS["check"](nodes, start, OURS["agreement"])
    drawing = Drawing(nodes, start, steps, OURS["seat_owners"])
    captions = [caption for _, caption in drawing.chapters]
    assert len(captions) == len(steps)
    assert captions[-1].endswith("The seat is now sold twice, to Ada and Bob.")
    assert sum("sold" in caption for caption in captions) == 2
    votes = [event.data["label"] for event in drawing.trace.of("state") if event.node == "learner"]
    assert (votes[-1].count("Ada"), votes[-1].count("Bob")) == (2, 2)


def test_a_clock_changes_a_run_at_once_but_a_set_does_not():
    assert questions.unordered(OURS["run_twice"](OURS["with_clock"])) == "different"
    assert questions.unordered(OURS["run_twice"](OURS["with_set"])) == "same"


def python(folder, text, hash_seed=0):
    """Run a script without site-packages, and so without clusterlab."""
    (folder / "tiny.py").write_text(text, encoding="utf-8")
    command, env = (
        [sys.executable, "-S", "tiny.py"],
        os.environ | {"PYTHONHASHSEED": str(hash_seed)},
    )
    return subprocess.check_output(command, cwd=folder, env=env, text=True)


def test_a_set_changes_a_run_in_the_next_process(tmp_path):
    main = "def twice():\n    run_twice(proposer)\n    run_twice(with_set)"
    script = program(
        "twice", [*(cell.replace("time.sleep(0.05)", "") for cell in cells("code")), main]
    )
    first, second = (python(tmp_path, script, seed).splitlines() for seed in (1, 2))
    assert first[0] == second[0]
    assert first[1] != second[1]


@pytest.mark.long
def test_the_file_runs_with_plain_python_and_has_about_150_lines(tmp_path):
    script = program("main", cells("code"))
    code = [line for line in script.splitlines() if line.strip()[:1] not in ("", "#")]
    assert 125 <= len(code) <= 175
    printed = python(tmp_path, script)
    assert "forgetful: a violation in 15 steps" in printed
    assert "The counterexample has 15 steps." in TEXT
    assert "acceptor: no violation" in printed


@pytest.mark.parametrize(
    ("cell", "advice"),
    [
        ("def steps(): return Raft", "can't include Raft, which `def steps"),
        ("def steps(): pass\nif Raft: steps = None", "That statement assigns steps"),
        ("import socket\ndef steps(): return socket", "can't include socket"),
        ("", "uses steps, which no cell has defined"),
    ],
)
def test_the_file_says_why_it_cannot_be_written(cell, advice):
    with pytest.raises(ScenarioError, match=advice):
        program("main", ["from clusterlab import Raft", cell, "def main(): return steps()"])


def test_the_same_checker_finds_the_bug_in_two_phase_commit(capsys):
    (code,) = re.findall(r"```python\n(.*?)```", TEXT, re.DOTALL)
    for version in (
        code,
        code.replace('"timeout" and status is None', '"timeout" and status != "commit"'),
    ):
        edited({"": version})
    correct, impatient = capsys.readouterr().out.splitlines()
    assert correct.startswith("(None, ")
    assert "'timeout'" in impatient


def test_the_recordings_show_the_bug_and_its_absence():
    forgetful, correct = (
        experiments._recording(OURS[f"{kind}_paxos"], "") for kind in ("forgetful", "correct")
    )
    assert (questions.same_steps(forgetful), questions.same_steps(correct)) == ("both", "bob")
    killed = re.search(r"(actor \d) \(PID (\d+)\) is killed", str(forgetful))
    assert re.search(rf"{killed[1]} \(PID (?!{killed[2]})\d+\) stores", str(forgetful))
