"""Every kind of result has the interface in `core/result.py`, with the same meaning."""

import ast
import pickle
import re
from dataclasses import replace
from functools import cache, partial
from importlib import import_module
from pathlib import Path

import pytest

import clusterlab
from clusterlab import (
    Bounds,
    Faults,
    Message,
    Model,
    Node,
    always,
    durable,
    eventually,
    explore,
    fuzz_model,
    sometimes,
)
from clusterlab.core.history import Operation
from clusterlab.core.result import Result, Violation, ok_or_unknown
from clusterlab.core.spec import Read, Register, Write
from clusterlab.core.trace import Trace
from clusterlab.design import Database, Design, Requirements, Users
from clusterlab.exercises.exercise import CheckResult
from clusterlab.exercises.feedback import Feedback
from clusterlab.exercises.labeling import LabelFeedback
from clusterlab.exercises.searches import FuzzCheck
from clusterlab.experiments.base import Check, Outcome
from clusterlab.fuzz import deep_search, play_scenario, run_seed, shrink_run
from clusterlab.fuzz.assumptions import search_assumptions
from clusterlab.fuzz.run import SeedResult
from clusterlab.histories import check_isolation, check_linearizability
from clusterlab.maelstrom import Options
from clusterlab.maelstrom.report import Report as MaelstromReport
from clusterlab.maelstrom.workloads.base import CheckResults, Problem
from clusterlab.project.results import ProjectResult
from clusterlab.project.seeds import SeedTestResult
from clusterlab.replay.replay import replay
from tests.course.planted_bugs.searches import by_model

PACKAGE = Path(clusterlab.__file__).parent
OK, VIOLATED, INCONCLUSIVE = "ok", "violated", "inconclusive"


class Hello(Message):
    pass


class Greeter(Node):
    """Greets node b whenever it starts."""

    greetings: int = durable(0)

    def on_start(self):
        if self.id != "b":
            self.send("b", Hello())

    def on_hello(self, src, m):
        self.greetings = 1


class Silent(Greeter):
    def on_start(self):
        pass


HOLDS = always("Holds", lambda state: state["b"].greetings >= 0)
NO_GREETING = always("NoGreeting", lambda state: state["b"].greetings == 0 or "b was greeted")
UNREACHED = sometimes("Unreached", lambda state: state["b"].greetings > 1)
STALLS = eventually("Stalls", lambda state: state["b"].greetings > 1, within_ms=100)


def model(prop, node=Greeter, **bounds):
    return Model(
        lambda: [node("a"), node("b")],
        properties=prop,
        faults=Faults(fault_phase_ms=200),
        bounds=Bounds(**bounds),
    )


def shrunk(prop):
    return shrink_run(model(prop), fuzz_model(model(prop), range(5)).run, search_s=0)


def scenario(prop):
    return play_scenario("nodes a b\ndeliver a b", [Greeter("a"), Greeter("b")], prop)


def replayed(node, **options):
    return replay(scenario(HOLDS).trace, [node("a"), node("b")], **options)


def hunted(prop, **bounds):
    return by_model(partial(model, prop, **bounds))(Greeter, None)


def undecided_register():
    writes = [Operation(f"c{n}", Write(n), 0, 3, "ok") for n in range(1, 5)]
    reads = [Operation("c1", Read(), 5, 6, "ok", 1), Operation("c1", Read(), 7, 8, "ok", 2)]
    return check_linearizability([*writes, *reads], Register(), states_max=1)


def register(read):
    history = [Operation("c1", Write(1), 0, 3, "ok"), Operation("c2", Read(), 5, 8, "ok", read)]
    return check_linearizability(history, Register())


def transactions(*values):
    return check_isolation([{"type": "ok", "process": 0, "value": value} for value in values])


def maelstrom(**findings):
    return MaelstromReport(Options(workload="echo"), [], CheckResults(**findings))


def experiment(*checks):
    return Outcome("example", "sim", 0, [*checks], {}, {}, 0.0, Trace())


MET, UNMET = Check("met", True, "1 ms"), Check("unmet", False, "9 ms")
UNDECIDED = Check("undecided", False, "too complex", inconclusive=True)
PROBLEM = Problem("wrong echo", "n1 changed the text.")


def scorecard(requests_per_s, machines):
    design = Design(Users(requests_per_s), Database())
    return design.run(0.2, requirements=Requirements(machines=machines))


CASES = {
    "explore": {
        OK: lambda: explore(model(HOLDS)),
        VIOLATED: lambda: explore(model(NO_GREETING)),
        INCONCLUSIVE: lambda: explore(model(HOLDS, depth_max=0)),
    },
    "explore with a condition": {INCONCLUSIVE: lambda: explore(model(UNREACHED))},
    "explore with a goal": {
        OK: lambda: explore(model((), goal=lambda state: state["b"].greetings == 1)),
        VIOLATED: lambda: explore(model((), goal=lambda state: state["b"].greetings == 2)),
    },
    "fuzz": {
        OK: lambda: fuzz_model(model(HOLDS), range(2)),
        VIOLATED: lambda: fuzz_model(model(NO_GREETING), range(5)),
        INCONCLUSIVE: lambda: fuzz_model(model(UNREACHED), range(2)),
    },
    "deep search": {
        OK: lambda: deep_search(model(HOLDS), runs=2),
        VIOLATED: lambda: deep_search(model(NO_GREETING), runs=2),
        INCONCLUSIVE: lambda: deep_search(model(UNREACHED), runs=2),
    },
    "assumptions": {
        OK: lambda: search_assumptions([model(HOLDS)], runs=1),
        VIOLATED: lambda: search_assumptions([model(NO_GREETING)], runs=2),
        INCONCLUSIVE: lambda: search_assumptions([model(UNREACHED)], runs=1),
    },
    "seed run": {
        OK: lambda: run_seed(model(HOLDS), seed=0),
        VIOLATED: lambda: run_seed(model(NO_GREETING), seed=0, schedule=[]),
    },
    "seed": {
        OK: lambda: run_seed(model(HOLDS), seed=0).without_trace(),
        INCONCLUSIVE: lambda: SeedResult(0, [], {}, {}, {}, (), 9, 1.0, undecided=True),
    },
    "counterexample": {VIOLATED: lambda: shrunk(NO_GREETING)},
    "shrunk schedule": {VIOLATED: lambda: shrunk(STALLS)},
    "scenario": {OK: lambda: scenario(HOLDS), VIOLATED: lambda: scenario(NO_GREETING)},
    "replay": {
        OK: lambda: replayed(Greeter),
        VIOLATED: lambda: replayed(Silent),
        INCONCLUSIVE: lambda: replayed(Greeter, until=0),
    },
    "linearizability": {
        OK: lambda: register(1),
        VIOLATED: lambda: register(2),
        INCONCLUSIVE: undecided_register,
    },
    "isolation": {
        OK: lambda: transactions([["w", "x", 1]], [["r", "x", 1]]),
        VIOLATED: lambda: transactions([["w", "x", 1]], [["r", "x", 2]]),
        INCONCLUSIVE: lambda: transactions([["w", "x", 1]]),
    },
    "maelstrom": {
        OK: lambda: maelstrom(strict=[PROBLEM]),
        VIOLATED: lambda: maelstrom(problems=[PROBLEM], unknown="No reads."),
        INCONCLUSIVE: lambda: maelstrom(unknown="No reads."),
    },
    "strict maelstrom": {
        OK: lambda: maelstrom().strict,
        VIOLATED: lambda: maelstrom(strict=[PROBLEM]).strict,
        INCONCLUSIVE: lambda: maelstrom(strict_unknown="No reads.").strict,
    },
    "expectation": {OK: lambda: MET, VIOLATED: lambda: UNMET, INCONCLUSIVE: lambda: UNDECIDED},
    "experiment": {
        OK: lambda: experiment(MET),
        VIOLATED: lambda: experiment(UNDECIDED, UNMET),
        INCONCLUSIVE: lambda: experiment(MET, UNDECIDED),
    },
    "planted bug": {
        OK: lambda: hunted(HOLDS),
        VIOLATED: lambda: hunted(NO_GREETING),
        INCONCLUSIVE: lambda: hunted(HOLDS, depth_max=0),
    },
    "exercise check": {
        OK: lambda: CheckResult("3 states"),
        VIOLATED: lambda: CheckResult("", "NoGreeting", "b was greeted"),
    },
    "feedback": {
        OK: lambda: Feedback("00/hello", True, "", ("3 states",)),
        VIOLATED: lambda: Feedback("00/hello", False, "Nobody is greeted"),
        INCONCLUSIVE: lambda: Feedback("00/hello", False, "Stopped", interrupted=True),
    },
    "quiz": {VIOLATED: lambda: LabelFeedback("00/quiz", False, "A is not linearizable")},
    "project": {
        OK: lambda: ProjectResult("1/hello", True, 1, 1, summary="2 seeds"),
        VIOLATED: lambda: ProjectResult("1/hello", False, 0, 1, "Nobody is greeted."),
    },
    "scorecard": {
        OK: lambda: scorecard(100, 1),
        VIOLATED: lambda: scorecard(100, 0),
        INCONCLUSIVE: lambda: scorecard(0, 1),
    },
    "project seed": {OK: SeedTestResult, VIOLATED: lambda: SeedTestResult("Nobody is greeted.")},
}
ALL_CASES = [(kind, ending) for kind, endings in CASES.items() for ending in endings]


@cache
def result_of(kind, ending):
    return CASES[kind][ending]()


@pytest.mark.parametrize(("kind", "ending"), ALL_CASES)
def test_a_result_is_ok_or_violated_or_inconclusive(kind, ending):
    result = result_of(kind, ending)
    assert isinstance(result, Result)
    assert result.ok is bool(result) is (ending == OK)
    assert result.inconclusive is (ending == INCONCLUSIVE)
    assert (result.violation is not None) is (ending == VIOLATED)
    assert ok_or_unknown(result) is {OK: True, VIOLATED: False, INCONCLUSIVE: None}[ending]

    assert result.trace is None or isinstance(result.trace, Trace)
    assert isinstance(result.coverage, tuple)
    assert all(isinstance(part, str) and part for part in result.coverage)
    assert result.explain().strip()
    if ending == VIOLATED:
        violation = result.violation
        assert isinstance(violation, Violation) or kind == "isolation"  # that one is an Anomaly
        assert all(
            isinstance(text, str) and text for text in (violation.property, violation.explanation)
        )
        assert violation.at_ms is None or violation.at_ms >= 0


@pytest.mark.parametrize(
    "kind",
    ["explore", "fuzz", "deep search", "seed run", "counterexample", "scenario", "planted bug"],
)
def test_every_search_reports_the_same_violation_with_its_trace(kind):
    result = result_of(kind, VIOLATED)
    assert result.violation[:2] == ("NoGreeting", "b was greeted")
    assert "b was greeted" in result.explain()
    assert result.trace.of("deliver")[-1].data["msg"] == Hello()


def test_an_exercise_does_not_pass_on_an_inconclusive_fuzz_run(monkeypatch):
    def check_with(**changes):
        report = replace(result_of("fuzz", OK), **changes)
        monkeypatch.setattr("clusterlab.exercises.searches.fuzz_model", lambda *_, **__: report)
        return FuzzCheck("greetings", partial(model, HOLDS), range(2))(Greeter, print)

    assert check_with().ok
    assert not check_with(undecided=[1]).ok
    with pytest.raises(KeyboardInterrupt):
        check_with(interrupted=True)


def test_the_strict_verdict_can_be_inconclusive():
    reports = [maelstrom(), maelstrom(strict=[PROBLEM]), maelstrom(strict_unknown="No reads.")]
    assert [ok_or_unknown(report.strict) for report in reports] == [True, False, None]


def test_json_keys_name_what_they_hold():
    report = result_of("fuzz", VIOLATED)
    fuzzed = report.as_json()
    assert [key for key in fuzzed if not hasattr(report, key)] == []
    assert [*fuzzed["violations"][0]] == ["property", "seeds", "first_seed", "explanation"]
    outcome = experiment(MET).as_json()
    assert outcome["passed"] is True
    assert outcome["checks"] == [{"name": "met", "holds": True, "explanation": "1 ms"}]


def test_a_violation_still_unpacks_as_three_values_after_pickling():
    name, explanation, at_ms = pickle.loads(pickle.dumps(scenario(NO_GREETING).violation))  # noqa: S301
    assert (name, explanation, at_ms) == ("NoGreeting", "b was greeted", 1.0)


# --- no kind of result is left out ---------------------------------------------------------------

SUCCESS_MEMBERS = {"ok", "valid", "passed", "holds", "is_valid", "success", "violation"}
RESULT_SUFFIXES = ("Result", "Report", "Verdict", "Outcome")

NOT_RESULTS = {
    "design.scoring.own_rules.CheckedRule",  # one row of a scorecard
    # Intermediate values inside one checker
    "check.loops.timed.EndlessRun",
    "check.search.node_steps.StepOutcome",
    "fuzz.shrinker.passes.ReplayResult",
    "histories.isolation.write_orders.WriteOrderResult",
    "notebook.playing.rehearsal.Outcome",
    "notebook.playing.rehearsal.Rehearsal",
    "experiments.bounded_model.LargerBoundsResult",  # its `report` is the result
    # Records that are not the verdict of a check
    "core.history.History",
    "design.scoring.wrong_results.WrongResult",
    "interviews.incidents.play.ChoiceResult",
    "live.remote.PollResult",
    "experiments.question.NoResult",  # an exception
    # The game's page and its moves
    "course.game_levels.paxos.AdoptsTheLastReport",
    "game.frames.FixResult",
    "game.frames.Frame",
    "game.frames.Verdict",
    "game.match.SearchResult",
    "game.powers.Powers",
}


@cache
def classes_that_look_like_results():
    """Public classes with a result's name or with a member that says whether something passed."""
    names = "|".join(SUCCESS_MEMBERS)
    hint = re.compile(
        rf"^    (def )?({names})[:(]|^class \w+({'|'.join(RESULT_SUFFIXES)})\b|\bResult\):$",
        re.MULTILINE,
    )
    classes = {}
    for path in PACKAGE.rglob("*.py"):
        module = ".".join(path.relative_to(PACKAGE).with_suffix("").parts)
        if re.search(r"protocols\.|^course\.lab_|^_", module):  # messages and internal tools
            continue
        if not hint.search(source := path.read_text("utf-8")):
            continue
        for node in ast.parse(source).body:
            if isinstance(node, ast.ClassDef) and not node.name.startswith("_"):
                cls = getattr(import_module(f"clusterlab.{module}"), node.name)
                members = {*dir(cls), *getattr(cls, "__annotations__", ())}
                if members & SUCCESS_MEMBERS or node.name.endswith(RESULT_SUFFIXES):
                    classes[f"{module}.{node.name}"] = cls
    return classes


def test_every_result_class_has_the_interface_and_a_case_above():
    tested = {type(result_of(*case)) for case in ALL_CASES} | {Result}
    classes = classes_that_look_like_results()
    untested = {name for name, cls in classes.items() if cls not in tested}
    assert untested == NOT_RESULTS, (
        "Derive the class from clusterlab.core.result.Result and add it to CASES. If it isn't the "
        "result of a check, add it to NOT_RESULTS."
    )
