"""The project's tests accept the reference solution, and reject typical mistakes."""

import pytest

from clusterlab.project import project_tests
from clusterlab.project.code import Code, ContractError
from clusterlab.project.inspection import borrowed_code, nondeterminism
from clusterlab.project.runner import seeds_of
from clusterlab.project.seeds import run_seed
from clusterlab.project.stages import STAGES, find_tests
from tests.effort import THOROUGH
from tools.bugs.project import BUGS, REFERENCE, copy_solution, edited_source

PROVIDED = "from clusterlab.project.provided import Replica"
QUICK = [*(stage.tests[0].id for stage in STAGES), "1/model_check", "6/fuzz"]


def prepared(folder, name):
    (test,) = find_tests(name)
    return test, test.system(Code(folder))


def first_failure(folder, name):
    test, system = prepared(folder, name)
    return next(filter(None, (run_seed(test, system, s).failure for s in seeds_of(test))), "")


@pytest.mark.long
@pytest.mark.parametrize("name", project_tests(REFERENCE) if THOROUGH else QUICK)
def test_the_reference_solution_passes(reference, name):
    assert run_seed(*prepared(reference, name), seed=0).failure == ""


@pytest.mark.extra(except_for=["4/basic_agreement--", "2/retry_after_crash--"])
@pytest.mark.parametrize(
    ("name", "edit", "expected"),
    [
        (
            "2/retry_after_crash",
            (
                "single_server.py",
                "Reply] = durable({})",
                "Reply] = __import__('clusterlab').volatile({})",
            ),
            "not linearizable",
        ),
        (
            "3/restarting_voters",
            ("raft.py", "None = durable(None)", "None = volatile(None)"),
            "OneLeaderPerEpoch",
        ),
        (
            "4/basic_agreement",
            ("raft.py", "if command is not None:", "if True:"),
            "nobody proposed",
        ),
        (
            "5/figure_8",
            ("raft.py", " and self.term_at(index) == self.term\n", "\n"),
            "is violated",
        ),
        ("7/disk_budget", ("snapshots.py", ">= self.max_log_entries", ">= 300"), "Over budget"),
        (
            "9/late_handoff",
            ("shards.py", "m.version > self.versions.get(m.shard, 0)", "True"),
            "not linearizable",
        ),
    ],
    ids=lambda value: value if "/" in value else "",
)
def test_a_mistake_fails_the_test_that_is_meant_for_it(edited, name, edit, expected):
    assert expected in first_failure(edited(*edit), name)


@pytest.mark.long
def test_raft_as_in_figure_2_passes_without_a_no_op(edited):
    folder = edited("raft.py", "self.propose(None)", "self.on_heartbeat(Heartbeat())")
    test, system = prepared(folder, "4/follower_catches_up")
    assert [seed for seed in range(10) if run_seed(test, system, seed).failure] == []


COMMIT_RULE = " and self.term_at(index) == self.term\n"
ECHOES_END = {  # a shortened batch makes this leader believe that all of it has arrived
    "    commit_index: int\n": "    commit_index: int\n    end: int\n",
    "entries, self.commit_index)": "entries, self.commit_index, prev + len(entries))",
    "Appended(self.term, matched)": "Appended(self.term, m.end)",
}


@pytest.mark.long
@pytest.mark.parametrize("has_rule", [True, False])
@pytest.mark.parametrize(
    ("batch", "edits", "seed"),
    [
        pytest.param(10**9, {}, 0, id="shortened"),
        pytest.param(256, ECHOES_END, 9, id="long backlog"),
    ],
)
def test_figure_8_needs_the_commit_rule_with_large_batches(edited, batch, edits, seed, has_rule):
    folder = edited("raft.py", "BATCH_MAX = 64", f"BATCH_MAX = {batch}")
    text = (folder / "raft.py").read_text("utf-8")
    for old, new in (edits if has_rule else edits | {COMMIT_RULE: "\n"}).items():
        text = text.replace(old, new)
    (folder / "raft.py").write_text(text, "utf-8")
    test, system = prepared(folder, "5/figure_8")
    failure = run_seed(test, system, seed).failure
    assert failure == "" if has_rule else "commit rule is violated" in failure
    assert not has_rule or run_seed(test, system, 1).ok


@pytest.mark.long
@pytest.mark.parametrize("variant", ["paxos", "vr"])
def test_figure_8_lets_other_protocols_commit_old_entries(tmp_path, variant):
    assert run_seed(*prepared(copy_solution(tmp_path, variant=variant), "5/figure_8"), 0).ok


def test_every_planted_bug_still_matches_the_reference_solution():
    assert all(map(edited_source, BUGS))


def test_a_server_without_durable_state_fails_the_retry_after_a_crash(edited):
    folder = edited("single_server.py", "Timer, durable", "Timer, volatile as durable")
    assert "not linearizable" in first_failure(folder, "2/retry_after_crash")


def test_committing_with_a_minority_is_noticed_before_any_entry_is_lost(edited):
    folder = edited("raft.py", "and self.is_majority({name for", "and 1 < len({name for")
    assert "CommittedOnMajority" in first_failure(folder, "5/late_proposals")


def test_a_model_check_that_never_elects_a_leader_says_that_it_checked_nothing(edited):
    folder = edited("raft.py", '        self.role = "candidate"\n', "        return\n")
    assert "checked nothing" in run_seed(*prepared(folder, "3/model_check"), seed=0).summary


@pytest.mark.long
@pytest.mark.parametrize(
    ("source", "expected"),
    [
        ("class Server(:", "store.py has a syntax error in line 1"),
        ("x = 1\nx / 0", "Importing store.py failed in line 2: `x / 0`. ZeroDivisionError"),
        ("", "store.py has no class Server"),
        ("class Server: pass", "Server must be a subclass of Node"),
        ("from clusterlab import Node\nclass Server(Node):\n  data: dict", "the setting `data`"),
        (
            (
                "from clusterlab import Node as Server\n"
                "from clusterlab.project import ProjectClient as Client"
            ),
            "Add the line `server: str`",
        ),
    ],
)
def test_a_module_that_breaks_the_contract_gets_the_fix(tmp_path, source, expected):
    (tmp_path / "store.py").write_text(source)
    with pytest.raises(ContractError) as raised:
        prepared(tmp_path, "1/basic_operations")
    assert expected in str(raised.value)


@pytest.mark.long
def test_the_provided_replica_carries_a_sharded_store_through_snapshots_and_crashes(edited):
    folder = edited(
        "shards.py", "from snapshots import CompactingReplica", f"{PROVIDED} as CompactingReplica"
    )
    for name in ("9/old_owner_deletes", "9/moves_with_faults"):
        test, system = prepared(folder, name)
        assert run_seed(test, system, 0).failure == ""
    assert borrowed_code(system) == "provided"


def test_a_kit_protocol_is_detected_even_as_a_component(tmp_path, reference):
    assert borrowed_code(prepared(reference, "3/first_election")[1]) == ""
    (tmp_path / "store.py").write_text(
        "from clusterlab import Node, Raft, ReplicaState, component\n"
        "class Replica(Node):\n"
        "    members: tuple\n"
        "    inner: Raft = component(Raft)\n"
        "    def replica_state(self):\n"
        "        return ReplicaState(self.inner.role, self.inner.current_term)\n"
    )
    assert borrowed_code(prepared(tmp_path, "3/first_election")[1]) == "protocols"


def test_code_that_would_make_a_test_flaky_is_refused(edited):
    folder = edited("raft.py", "self.term += 1", "self.term += __import__('random').randint(1, 9)")
    assert "random" in nondeterminism(prepared(folder, "3/first_election")[1])


def test_a_timer_that_never_lets_time_pass_is_stopped(edited, monkeypatch):
    monkeypatch.setattr("clusterlab.project.run.STEPS_MAX", 500)
    folder = edited("single_server.py", "RETRY_MS = 150", "RETRY_MS = 0")
    assert "a timer with a tiny delay" in first_failure(folder, "1/basic_operations")


def test_secret_seeds_depend_only_on_the_secret():
    (test,) = find_tests("5/figure_8")
    seeds = seeds_of(test, secret="spring")
    assert seeds == seeds_of(test, secret="spring")
    assert len(seeds) == test.seeds
    assert set(seeds).isdisjoint([*seeds_of(test), *seeds_of(test, secret="fall")])
