"""Plans, reruns and shrinking."""

import re
from itertools import islice
from pathlib import Path
from random import Random

import pytest

from clusterlab.maelstrom import Options, run_test, shrinking, simplification
from clusterlab.maelstrom.history import read_history
from clusterlab.maelstrom.nemesis import plan_faults
from clusterlab.maelstrom.plan import Plan, PlanStep, load_plan, step_boundaries
from tests.maelstrom.programs import SLOW_S, UNTIMED, flags, node

LATEST = Path("store/latest")


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def test(command):
    def run(workload, mode, *more, code=0, operations=30):
        program, *arguments = node(mode)
        words = ["-w", workload, "--bin", program, *flags(operations), *more, "--", *arguments]
        return command("maelstrom", "test", *words, code=code)

    return run


def performed(folder):
    ops = read_history(folder / "history.edn")
    return [(op.client, op.f, op.value) for op in ops if not op.is_final and not op.is_probe]


def example(wait_s=10):
    """A ring, and 200 broadcasts that each overlap with the next."""
    options = Options("broadcast", node_count=5, recovery_time=wait_s)
    ring = PlanStep(1.01, 9.01, None, "partition", {"kind": "ring", "groups": [options.node_ids]})
    steps = [PlanStep(n / 10, n / 10 + 0.15, n % 5, "broadcast", n) for n in range(200)]
    return Plan(node(), options, 1, sorted([*steps, ring]), failure="lost elements")


# --- plans ---


@pytest.mark.long
@pytest.mark.parametrize("workload", ["kafka", "lin-kv", "txn-list-append"])
def test_a_rerun_performs_the_same_operations_on_the_same_clients(test, command, workload):
    test(workload, "", "--node-count=1", "--concurrency=2", operations=200)
    original = LATEST.resolve()
    command("maelstrom", "rerun")
    assert LATEST.resolve() != original
    assert performed(LATEST) == performed(original)
    assert load_plan(LATEST) == load_plan(original / "history.edn")


def test_the_seed_is_recorded_and_decides_the_operations_and_test_count_varies_it(test):
    output = test("echo", "", "--node-count=1", "--test-count=2", operations=5)
    assert re.findall(r"Seed (\d+)", output) == ["1", "2"]
    first, second = sorted(Path("store/echo").glob("2*"))
    options = Options("echo", node_count=1, operation_count=5, init_timeout=SLOW_S, **UNTIMED)
    again = run_test(node(), options, seed=load_plan(second).seed).folder
    assert performed(first) != performed(second) == performed(again)


def test_faults_are_planned_from_the_seed_and_never_overlap():
    def plan(seed):
        return list(islice(plan_faults("partition", 10, "abcde", Random(seed)), 20))

    assert plan(1) == plan(1) != plan(2)
    assert [moment.is_end for moment in step_boundaries(plan(1))] == [False, True] * 20


@pytest.mark.parametrize(
    ("edit", "expected"),
    [
        (lambda text: text[:200], "is not a valid plan"),
        (lambda text: "[]", "is not a valid plan"),
        (lambda text: text.replace('"client": 4', '"client": 9'), "is impossible"),
        (lambda text: text.replace('"n4"]]', '"n9"]]'), "is impossible"),
        (lambda text: text.replace('"f": "broadcast"', '"f": "txn"'), "must be broadcast or read"),
        (lambda text: text.replace('"format": 1', '"format": 2'), "Upgrade clusterlab"),
        (lambda text: text.replace(node()[0], "/gone"), "There is no program '/gone'"),
        (lambda text: text.replace('"lost elements"', "null"), "nothing to shrink"),
        (lambda text: text.replace("lost elements", "missed target"), "about the whole test"),
    ],
)
def test_a_plan_that_cant_be_shrunk_is_explained(command, tmp_path, edit, expected):
    example().save(tmp_path)
    Path("plan.json").write_text(edit(Path("plan.json").read_text()))
    assert expected in command("maelstrom", "shrink", ".", code=254)
    assert not Path("store").exists()


def test_a_folder_without_a_plan_is_explained(command):
    assert "such as store/latest" in command("maelstrom", "rerun", code=254)
    Path("history.edn").write_text("")
    assert "an earlier version" in command("maelstrom", "shrink", ".", code=254)


# --- simpler plans ---


@pytest.mark.parametrize(
    "retime", [t for t in simplification.TIMINGS if t is not simplification.with_concurrent_starts]
)
def test_saving_time_keeps_the_order_of_all_starts_and_ends(retime):
    plan = example()
    assert [m[1:] for m in step_boundaries(retime(plan).steps)] == [
        m[1:] for m in step_boundaries(plan.steps)
    ]


def test_concurrent_starts_overlap_different_clients_but_never_one_client_with_itself():
    pending, most = set(), 0
    steps = simplification.with_concurrent_starts(example()).steps
    for _, position, is_end in step_boundaries(steps):
        client = steps[position].client
        assert (client in pending) == is_end
        pending ^= {client}
        most = max(most, len(pending - {None}))
    assert most == 5


def test_fewer_nodes_keep_each_operation_on_its_side_of_a_partition():
    split = PlanStep(
        0, 3, None, "partition", {"kind": "one", "groups": [["n3"], ["n0", "n1", "n2"]]}
    )
    options = Options("g-set", node_count=4, concurrency="2n")
    plan = Plan(node(), options, 1, [split, PlanStep(1, 2, 7, "add", 0)])
    smaller = simplification.on_nodes(plan, ["n1", "n3"])
    described = [step.describe(smaller.options.node_ids) for step in smaller.steps]
    assert described == ["partition n1 | n0, until 3.000 s", "c3 (on n1): add 0"]
    assert (
        simplification.on_nodes(plan, ["n0", "n1"]) is simplification.on_nodes(plan, ["n3"]) is None
    )


# --- the search, against a model of a program ---


def search(monkeypatch, tmp_path, fails, plan):
    def rerun(self, plan, copies, deadline_s):
        failure = shrinking.FailingRun(None, None, None)
        return shrinking.Candidate(plan, copies, [failure for _ in range(copies) if fails(plan)])

    monkeypatch.setattr(shrinking.PlanShrinker, "_rerun", rerun)
    monkeypatch.setattr(shrinking, "failures_in", lambda _: [plan.failure])
    return shrinking.PlanShrinker(plan, tmp_path, lambda _: None, 0).run()


def values(plan):
    return {step.value for step in plan.steps if not step.is_fault}


def test_a_failure_that_only_a_short_recovery_causes_is_not_reported(monkeypatch, tmp_path):
    def fails(plan):
        return bool(values(plan)) if plan.options.recovery_time < 1 else {7, 42} <= values(plan)

    case = search(monkeypatch, tmp_path, fails, example())
    assert ([step.value for step in case.plan.steps], case.plan.options.recovery_time) == (
        [7, 42],
        10,
    )


def test_a_fault_stays_as_long_as_the_failure_needs_it(monkeypatch, tmp_path):
    def fails(plan):
        return 42 in values(plan) and any(
            s.is_fault and s.end_s - s.start_s > 3 for s in plan.steps
        )

    case = search(monkeypatch, tmp_path, fails, example())
    assert (len(case.plan.steps), len(case.plan.options.node_ids)) == (2, 2)


def test_the_frequency_of_a_flaky_failure_is_measured(monkeypatch, tmp_path):
    outcomes = iter([True, True, False] * 1000)
    case = search(monkeypatch, tmp_path, lambda p: 42 in values(p) and next(outcomes), example())
    assert (case.runs, len(case.failures)) in ((10, 6), (10, 7))


def test_a_failure_that_never_recurs_is_not_shrunk(monkeypatch, tmp_path):
    assert search(monkeypatch, tmp_path, lambda _: False, example()) is None


# --- real programs ---


@pytest.mark.long
def test_a_crash_shrinks_to_the_operation_that_causes_it(test, command, monkeypatch):
    monkeypatch.setattr(shrinking, "CONFIRMATIONS", 2)
    output = test("g-set", "allergic", "--node-count=1", code=255)
    shrink = re.search(r"clusterlab (maelstrom shrink \S+)", output)[1]
    output = command(*shrink.split(), f"--time-limit={SLOW_S}")
    assert "has 1 operation and 0 faults on 1 node" in output
    assert "c0 (on n0): add 7 It failed in 2 of 2 runs." in output
    rerun = re.search(r"clusterlab (maelstrom rerun \S+)", output)[1]
    assert "AssertionError" in command(*rerun.split(), code=255)


@pytest.mark.long
def test_a_broadcast_without_retries_shrinks_to_one_message_and_one_partition(test, command):
    test("broadcast", "", "--node-count=5", "--nemesis=partition", "--strict", code=1)
    output = command("maelstrom", "shrink", f"--time-limit={SLOW_S}")
    assert "has 1 operation and 1 fault on 2 nodes" in output
    assert "dropped by a partition" in (LATEST / "report.txt").read_text()
    command("maelstrom", "rerun", code=1)
