"""A diagnosis leads to the faulty line, and replays its step under the debugger."""

import io
import pdb  # noqa: T100
import re
import sys
from functools import cache
from pathlib import Path

import pytest

from clusterlab import (
    Client,
    Faults,
    Get,
    KeyValue,
    Node,
    Put,
    Timer,
    always,
    cli,
    component,
    durable,
    eventually,
    explore,
    fuzz_model,
)
from clusterlab.check.model.model import Model
from clusterlab.check.properties import TimedInvariant
from clusterlab.core.errors import ScenarioError
from clusterlab.fuzz import diagnose, play_scenario
from clusterlab.fuzz.run import runner_for
from clusterlab.protocols.client import Reply
from clusterlab.replay.diagnosing.diagnosis import diagnose_stall, diagnose_trace
from clusterlab.replay.diagnosing.stalls import Cause
from clusterlab.replay.source_lines import ExecutedLine, SourceLine, listing
from clusterlab.replay.story import explain_run
from clusterlab.views.finding import ViolationDisplay
from tests.replay import faulty_log as log

A_LEADS = "fire a Alarm; deliver a b; deliver b a; "
A_COMMITS = A_LEADS + "deliver a b Copy; deliver b a; "
SCRIPTS = {
    log.CountsOldVotes: "fire a Alarm; deliver a b; fire a Alarm; deliver b a",
    log.ForgetsItsTerm: A_LEADS + "kill b; restart b; fire c Alarm; deliver c b; deliver b c",
    log.VotesForAnyLog: A_COMMITS
    + "fire c Alarm; fire c Alarm; deliver c b Canvass 2; deliver b c",
    log.FreesItsVote: A_LEADS + "deliver a b Copy; fire c Alarm; deliver c b; deliver b c",
    log.NeedsNoVotes: "fire a Alarm; fire b Alarm",
    log.AcknowledgesWithoutStoring: A_COMMITS,
    log.KeepsOldVotes: A_LEADS + "fire a Alarm; deliver a c Canvass 2; deliver c a",
    log.Raises: "fire a Alarm",
}
PROVABLE = {log.CountsOldVotes, log.ForgetsItsTerm, log.NeedsNoVotes}


def diagnosis_of(kind, script=None, *, is_consensus=True):
    text = f"nodes a b c; {script or SCRIPTS[kind]}".replace("; ", "\n")
    trace = play_scenario(text, kind.group()).trace
    return diagnose_trace(trace, kind.group(), "It failed.", is_consensus=is_consensus)


def shows_the_mistake(diagnosis):
    """Whether the report lists a line that is marked as the mistake in its source file."""
    file, shown = None, []
    for row in str(diagnosis).splitlines():
        if header := re.search(r"  (\w+\.py):\d+, in \w+:$", row):
            file = Path(__file__).with_name(header[1])
        elif code := re.match(r"  [> ] ([ \d]{3}\d)  ", row):
            shown.append(SourceLine(str(file), int(code[1])))
    return any("the mistake" in line.text for line in shown)


@cache
def fuzzed():
    return fuzz_model(log.OLD_VOTES, range(100), until_violation=True, check_determinism=False)


@pytest.mark.parametrize("kind", SCRIPTS, ids=lambda kind: kind.__name__)
def test_a_report_shows_the_faulty_line_and_suspects_no_other(kind):
    found = diagnosis_of(kind)
    assert shows_the_mistake(found)
    assert bool(found.suspects) == (kind in PROVABLE) == ("there is no suspect" not in str(found))
    for suspect in found.suspects:
        assert any("the mistake" in line.text for line in suspect.executed)


def test_a_correct_run_has_no_suspect():
    assert not diagnosis_of(log.Server, A_COMMITS).suspects


def test_only_consensus_needs_a_majority():
    found = diagnosis_of(log.NeedsNoVotes, is_consensus=False)
    assert not found.suspects
    assert "which is no majority of 3" in str(found)


def test_a_step_that_only_answers_an_outdated_message_is_among_the_facts():
    class Acknowledges(log.Server):
        def on_copy(self, src, m):
            self.send(src, log.Copied(m.term, 0))  # the mistake

    found = diagnosis_of(Acknowledges, A_LEADS + "fire b Alarm; deliver a b Copy; fire c Alarm")
    assert not found.suspects
    assert found.step().number == 5
    assert "The message has term 1, while b has term 2." in str(found)


def test_a_listing_shows_one_whole_call_of_a_function():
    class Greets(log.Server):
        def on_alarm(self, t):
            for name in "bc":
                self.greet(name)

        def greet(self, name):
            if name == "b":
                self.term += 1
            else:
                self.send(name, log.Copied(0, 0))

    report = str(diagnosis_of(Greets, "fire a Alarm"))
    assert "self.term += 1" in report
    assert "else:" not in report


def test_a_node_that_has_finished_is_not_reported_for_its_timer():
    class Finishes(Node):
        def on_start(self):
            self.set_timer(log.Alarm(), 10)

        def on_alarm(self, t):
            pass

    trace = play_scenario("nodes a\nfire a Alarm", [Finishes("a")]).trace
    assert "After this step" not in str(diagnose_stall(trace, [Finishes("a")], "", 100, []))


class Resend(Timer):
    pass


@pytest.mark.parametrize("repeats", [False, True])
def test_a_stall_shows_a_timer_that_was_not_set_again_beside_one_that_was(repeats):
    class Resends(Node):
        def on_start(self):
            self.set_timer(log.Alarm(), 10)
            self.set_timer(Resend(), 10)

        def on_alarm(self, t):
            self.set_timer(t, 10)

        def on_resend(self, t):
            if repeats:
                self.set_timer(t, 10)

    script = "nodes a\nfire a Alarm\nfire a Resend\nfire a Alarm\nfire a Alarm"
    trace = play_scenario(script, [Resends("a")]).trace
    found = diagnose_stall(trace, [Resends("a")], "", 100, [])
    assert not found.suspects
    assert ("haven't been set since: Resend at a in step 2\n" in str(found)) != repeats
    assert ("Step 2: Resend fires at a.\n  a hasn't set Resend since." in str(found)) != repeats


def test_a_report_lists_three_faults():
    run = runner_for(log.STALLS).run(1, [])
    faults = ["Faults:", "first", "second", "third", "The network heals."]
    report = str(diagnose_stall(run.trace, log.NeverVotes.group(), "", run.duration_ms, faults))
    assert "\n".join(faults) in report


def test_a_long_list_of_faults_keeps_its_last_ones():
    run = runner_for(log.STALLS).run(1, [])
    faults = ["Faults:", *(f"fault {n}" for n in range(9)), "The network heals."]
    found = diagnose_stall(run.trace, run.trace.nodes, "", run.duration_ms, faults, cause=Cause())
    assert found.preface == ["Faults:", "  (7 earlier lines)", *faults[-3:]]


def test_a_change_is_attributed_to_the_line_that_made_it():
    suspect = diagnosis_of(log.CountsOldVotes).suspects[0]
    assert [line.text.strip() for line in suspect.lines] == ['self.role = "leader"']
    assert "# true; self.role='candidate'" in "\n".join(suspect.code)


def test_the_declaration_of_a_lost_field_is_found_inside_a_component():
    class Holder(Node):
        inner: log.ForgetsItsTerm = component(log.ForgetsItsTerm)

        @classmethod
        def group(cls):
            return [cls(name) for name in "abc"]

    suspect = diagnosis_of(Holder, SCRIPTS[log.ForgetsItsTerm].replace("deliver b a; ", ""))
    assert "the mistake" in suspect.suspects[0].lines[0].text


def test_logs_are_drawn_with_committed_entries_in_brackets():
    text = diagnosis_of(log.VotesForAnyLog).counterexample
    assert re.search(
        r"a +leader +epoch 1 +\[1:'a'\]\n.*b +follower +epoch 2 +1:'a'\n.*epoch 2 +2:'c'", text
    )


def test_a_report_fits_on_a_screen_and_its_counterexample_has_every_step():
    found = diagnosis_of(log.Server, "; ".join(["fire a Alarm"] * 40))
    lines = str(found).splitlines()
    assert len(lines) <= 46
    assert max(map(len, lines)) <= 120
    assert lines[0] == lines[-1] == "It failed."
    assert found.counterexample.count("Alarm fires at a") == 40
    assert str(explain_run(found.trace)).count("Alarm fires at a") == 40


def test_a_stall_shows_the_states_the_repeating_messages_and_their_code():
    found = diagnose(log.STALLS, runner_for(log.STALLS).run(1))
    assert shows_the_mistake(found)
    assert not found.suspects
    assert "a (timers: Alarm): " in str(found)
    assert re.search(r"\w receives Canvass\(.*\) from \w. It sends nothing", str(found))
    assert "into a run without faults" in found.summary
    assert not re.search("[Ff]ault|heals", found.body.replace("faulty_log", ""))
    assert found.stall.stuck is None


@pytest.fixture
def type_into_pdb(monkeypatch):
    plain = next(kind for kind in pdb.Pdb.__mro__ if kind.__module__ == "pdb")
    monkeypatch.setattr(pdb, "Pdb", plain)
    return lambda text: monkeypatch.setattr(sys, "stdin", io.StringIO(text))


def test_the_debugger_stops_in_the_handler_with_the_state_of_that_step(type_into_pdb, capsys):
    type_into_pdb("p self.term, m\nq\n")
    diagnosis_of(log.CountsOldVotes).debug(4)
    output = capsys.readouterr().out
    assert "on_ballot()" in output
    assert "(2, Ballot(term=1))" in output


@pytest.mark.parametrize(
    ("step", "error"), [(4, "No handler runs"), (99, "no step 99"), (0, "no step 0")]
)
def test_a_step_that_cannot_be_debugged_gets_a_clear_error(step, error):
    with pytest.raises(ScenarioError, match=error):
        diagnosis_of(log.ForgetsItsTerm).debug(step)


@pytest.mark.long
def test_require_raises_with_the_whole_diagnosis():
    with pytest.raises(
        AssertionError, match=r"(?s)^OneLeaderPerEpoch is violated.*faulty_log.py:.*debugger"
    ):
        fuzzed().require(steps_max=3000)
    with pytest.raises(
        AssertionError, match=r"(?s)^OneLeaderPerEpoch is violated.*faulty_log.py:.*debugger"
    ):
        explore(log.NeedsNoVotes.group(), timers=2).require()


def test_require_passes_only_if_the_report_is_ok():
    report = explore(log.Server.group(), timers=1)
    report.require()
    with pytest.raises(ScenarioError, match="no counterexample"):
        report.diagnose()
    with pytest.raises(AssertionError, match="NOT FINISHED"):
        explore(log.Server.group(), timers=1, states_max=3).require()


@pytest.mark.long
def test_the_command_in_a_report_prints_that_report_and_debugs_its_step(capsys, type_into_pdb):
    found = fuzzed().diagnose(steps_max=3000)
    assert ViolationDisplay.of(found).property == "OneLeaderPerEpoch"
    words = found.command.split()[1:]
    assert cli.main(words) == cli.FAILED
    assert capsys.readouterr().out == f"{found}\n"
    assert cli.main([*words, "--full"]) == cli.FAILED
    steps, _, report = capsys.readouterr().out.partition("\n\n")
    assert report == f"{found}\n"
    numbered = re.compile(r"^ *\d+\. \w+ \w+ \w+", re.MULTILINE)
    assert numbered.findall(steps) == numbered.findall(found.counterexample) != []
    type_into_pdb("p type(m).__name__\nq\n")
    assert cli.main([*words, "--step", str(found.step().number)]) == cli.FAILED
    assert "'Ballot'" in capsys.readouterr().out


class Ticks(Node):
    ticks: int = durable(0)

    def on_start(self):
        self.set_timer(log.Alarm(), 2)

    def on_alarm(self, t):
        self.ticks += 1
        self.set_timer(t, 2)


def ticking(prop):
    return Model(lambda: [Ticks("a")], properties=[prop], faults=Faults(fault_phase_ms=600))


NEVER_ENDS = ticking(eventually("Ends", within_ms=2500)(lambda state: False))
TOO_MANY = ticking(always("Few")(lambda state: state.nodes[0].ticks < 210))
TOO_LATE = ticking(TimedInvariant("Few", "always", lambda state: state.nodes[0].ticks < 210))


@pytest.mark.long
@pytest.mark.parametrize("name", ["NEVER_ENDS", "TOO_MANY", "TOO_LATE"])
def test_full_prints_every_step_and_one_report(name, capsys, type_into_pdb):
    model = globals()[name]
    trace = diagnose(model, runner_for(model).run(0), steps_max=4000).trace
    words = ["debug", f"{__name__}:{name}", "--seed", "0", "--shrink-steps", "4000"]
    assert cli.main([*words, "--full"]) == cli.FAILED
    steps, _, report = capsys.readouterr().out.partition("\n\n")
    numbers = re.findall(r"(\d+)\. Alarm fires at a", steps)
    assert len(numbers) == len(trace.of("fire")) > 200
    assert report.count("To replay step") == 1
    type_into_pdb("q\n")
    assert cli.main([*words, "--step", numbers[-1]]) == cli.FAILED
    assert "on_alarm()" in capsys.readouterr().out


def test_an_exception_at_startup_is_traced_to_its_line():
    class Broken(log.Raises):
        def on_start(self):
            self.last_term()

    model = Model(Broken.group)
    assert "the mistake" in diagnose(model, runner_for(model).run(0)).suspects[0].lines[0].text


class LosesSeventeen(Node):
    value: object = durable(None)

    def on_request(self, src, m):
        if isinstance(m.operation, Put) and m.operation.value != 17:  # the mistake
            self.value = m.operation.value
        self.send(src, Reply(m.serial, self.value if isinstance(m.operation, Get) else None))


def long_workload(every_ms):
    def workload(serial):
        return Put("x", serial) if serial % 2 else Get("x")

    client = Client("c1", servers=("s",), workload=workload, every_ms=every_ms, operations=60)
    return Model(lambda: [LosesSeventeen("s")], clients=[client], spec=KeyValue())


@pytest.mark.long
@pytest.mark.parametrize("every_ms", [0, 5])
def test_early_operations_of_a_workload_are_removed(every_ms):
    model = long_workload(every_ms)
    found = diagnose(model, runner_for(model).run(0, []))
    assert len(found.steps) <= 7
    assert "c1 received None for Get(key='x')" in found.summary
    assert shows_the_mistake(found)
    assert "client.py" not in str(found)


def test_a_limit_in_steps_is_reported_and_gives_the_same_result_every_time():
    model = long_workload(5)
    first, second = (
        str(diagnose(model, runner_for(model).run(0, []), steps_max=300)) for _ in range(2)
    )
    assert first == second
    assert "until the limit was reached" in first


@pytest.mark.parametrize("body", [" pass", "\n\t\tpass", "\n\t pass"])
def test_a_listing_keeps_every_character_however_the_code_is_indented(body, tmp_path):
    path = tmp_path / "short.py"
    source = f"\tdef on_start(self):{body}"
    path.write_text(source, encoding="utf-8")
    lines = source.splitlines()
    call, line = (SourceLine(str(path), number, "on_start") for number in (1, len(lines)))
    _, row = listing([ExecutedLine(line, line.number, call)])
    assert row == f"       {line.number}  {lines[-1].strip()}"
