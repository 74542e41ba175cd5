"""The renames in the package: each has a working alias and a row in docs/renamed.md."""

import json
from dataclasses import is_dataclass
from importlib import import_module
from pathlib import Path
from pkgutil import walk_packages

import pytest

from clusterlab import predict, run_experiment
from clusterlab._compat.moved import RENAMED
from clusterlab.cli import parser
from clusterlab.core.naming.aliases import NEW_CLASS_NAMES, NEW_EXPERIMENT_NAMES, NEW_QUESTION_NAMES
from clusterlab.core.trace import Trace
from clusterlab.exercises import check_exercise
from clusterlab.exercises.catalog import questions
from clusterlab.experiments import CATALOGUE, known
from clusterlab.protocols.membership import HeartbeatDetector, HeartbeatTimeout, Swim
from clusterlab.protocols.primary_backup import PrimaryBackup
from clusterlab.replay.replay import replay
from clusterlab.sim import Simulation
from clusterlab.workspace import progress
from tests.releases import changed_values
from tests.renamed_tables import MARKER, tables

DOCS = Path(__file__).parents[1] / "docs"


def declared_aliases():
    """Every use of `@aliases` in the packages that have any, as (owner, old name, new name)."""
    for package in ("protocols", "fuzz", "experiments", "views.charts"):
        path = import_module(f"clusterlab.{package}").__path__
        for module in walk_packages(path, f"clusterlab.{package}."):
            for owner in list(vars(import_module(module.name)).values()):
                for old, new in getattr(owner, "__dict__", {}).get("_aliases", {}).items():
                    yield owner, old, new


@pytest.mark.parametrize(
    ("page", "generate", "example"),
    [
        ("renamed.md", tables, "| `patience_ms` | `timeout_ms` |"),
        ("changed-values.md", changed_values.lists, "### Names of checks"),
    ],
)
def test_the_manual_lists_every_rename(page, generate, example, golden):
    prose, marker, _ = (DOCS / page).read_text("utf-8").partition(MARKER)
    generated = generate()
    assert marker
    assert example in generated
    golden(DOCS / page, f"{prose}{marker}\n\n{generated}")


def test_every_alias_on_a_node_or_dataclass_leads_to_a_member():
    for owner, _, new in declared_aliases():
        if is_dataclass(owner):
            assert hasattr(owner, new) or new in owner.__dataclass_fields__


@pytest.mark.parametrize("module", RENAMED)
def test_an_old_import_returns_the_renamed_object(module):
    imported = import_module(f"clusterlab.{module}".rstrip("."))
    for old, new in RENAMED[module].items():
        assert getattr(imported, old) is getattr(imported, new)


@pytest.mark.parametrize(
    ("make", "renamed"),
    [
        (lambda: Swim.group(3), {"News": "MemberUpdate", "AnswerLate": "PingTimeout"}),
        (PrimaryBackup.pair, {"Copy": "Replicate", "Copied": "ReplicateAck"}),
    ],
)
def test_a_trace_with_old_message_names_replays(make, renamed):
    sim = Simulation(make())
    sim.run(300)
    sim.kill(sim.servers[0])
    sim.run(1500)
    text = "\n".join(sim.trace.lines())
    for old, new in renamed.items():
        assert NEW_CLASS_NAMES[old] == new
        assert f'"{new}"' in text
        text = text.replace(f'"{new}"', f'"{old}"')
    assert replay(Trace.parse(text.split("\n")), make()).ok


def test_an_answer_written_with_old_names_passes_its_exercise():
    class OldAnswer(HeartbeatDetector):
        def on_silent(self, t):
            self.suspected.add(t.node)

        def on_heartbeat(self, src, m):
            if src in self.suspected:
                self.suspected.discard(src)
                self.waits_ms[src] += self.more_ms
            self.set_timer(HeartbeatTimeout(src), self.waits_ms[src])

    assert check_exercise("04/detector", OldAnswer).ok


def test_an_answer_cannot_call_the_solution_by_its_old_name():
    class Borrowed(HeartbeatDetector):
        def on_silent(self, t):
            super().on_silent(t)

        def on_heartbeat(self, src, m):
            if src in self.suspected:
                self.suspected.discard(src)
                self.waits_ms[src] += self.more_ms
            self.set_timer(HeartbeatTimeout(src), self.waits_ms[src])

    assert not check_exercise("04/detector", Borrowed).ok


def test_an_experiment_and_its_options_can_be_given_by_their_old_names():
    assert set(NEW_EXPERIMENT_NAMES.values()) <= set(known())
    outcome = run_experiment("raft-disruptive-server-cured", engine="sim", quiet=True)
    assert outcome.experiment == "raft-disruptive-server-fixed"
    old, new = (
        run_experiment("delivery-timeout", engine="sim", quiet=True, **{option: 5000})
        for option in ("patience_ms", "timeout_ms")
    )
    assert old.figures == new.figures


def test_the_old_name_of_an_experiment_still_finds_its_row():
    outcome = run_experiment("mongodb-smaller-half", engine="sim", quiet=True)
    assert list(outcome.figures) == list(outcome.table.rows) == ["mongodb-minority"]
    assert outcome.figures["mongodb-smaller-half"] == outcome.table.rows["mongodb-smaller-half"]
    assert outcome.figures["mongodb-smaller-half"] is outcome.figures["mongodb-minority"]


def test_a_prediction_stored_under_an_old_name_still_counts(tmp_path, monkeypatch):
    record = {"at": "2026-12-25T12:00:00", "did": "guessed", "name": "slow-accuser", "value": 1}
    (path := tmp_path / "progress.jsonl").write_text(json.dumps(record) + "\n")
    monkeypatch.setenv(progress.VARIABLE, str(path))
    assert progress.chosen_options("guessed") == {"slow-detector": "one-or-two"}
    assert predict("slow-accuser").chosen == predict("slow-detector").chosen >= 0


def test_every_old_question_name_leads_to_a_question_and_is_no_longer_in_use():
    listed = list(questions())
    assert set(NEW_QUESTION_NAMES.values()) <= set(listed)
    assert not NEW_QUESTION_NAMES.keys() & set(listed)
    assert questions("13")["13/mended"] is questions("13")["13/after-healing"]


def test_progress_on_a_renamed_question_still_counts(tmp_path, monkeypatch):
    options = questions("14")["14/second-proposal"].option_names
    records = [
        {"did": "guessed", "name": "14/second-wish", "value": options[1]},
        {"did": "saw", "name": "13/mended", "value": 0},  # an older release stored positions
        {"did": "answered", "name": "poisonous-request", "value": [2, 3]},
    ]
    (path := tmp_path / "progress.jsonl").write_text("".join(json.dumps(r) + "\n" for r in records))
    monkeypatch.setenv(progress.VARIABLE, str(path))
    assert progress.chosen_options("guessed") == {"14/second-proposal": options[1]}
    assert list(progress.chosen_options("saw")) == ["13/after-healing"]
    assert predict("14/second-wish").chosen == predict("14/second-proposal").chosen >= 0
    # This interview question has the old name of an experiment, and Anki knows it by that name.
    assert progress.latest_values("answered") == {"poisonous-request": [2, 3]}
    assert progress.latest_value("answered", "poisonous-request") == [2, 3]


def test_judge_and_check_history_are_the_same_command():
    old, new = (parser().parse_args([name, "history.edn"]) for name in ("judge", "check-history"))
    assert old == new


@pytest.mark.parametrize("table", [CATALOGUE, known(), known("sim")])
def test_the_tables_of_experiments_accept_old_names_but_list_only_new_ones(table):
    assert "patience-curve" in table
    assert table["patience-curve"] is table["timeout-tradeoff"]
    assert "patience-curve" not in list(table)
