"""`check_assumptions` and `clusterlab check --assumptions` find the assumptions that are needed."""

from dataclasses import replace
from functools import cache

import pytest

from clusterlab import (
    Bounds,
    Faults,
    Message,
    Model,
    Node,
    Pause,
    Timer,
    always,
    check_assumptions,
    cli,
    eventually,
    show,
    volatile,
)
from clusterlab.check.model.weakening import weakenings
from clusterlab.notebook.assumptions_panel import AssumptionsPanel
from tests.fuzz.test_flooding import AGREEMENT, flooding


class Numbered(Message):
    number: int


class NextNumberDue(Timer):
    number: int


class Counting(Node):
    """Node a sends 1, 2 and 3 to node b."""

    received: tuple[int, ...] = volatile(())

    def on_start(self):
        if self.id == "a":
            self.set_timer(NextNumberDue(1), 20)

    def on_next_number_due(self, t):
        self.send("b", Numbered(t.number))
        if t.number < 3:
            self.set_timer(NextNumberDue(t.number + 1), 1)

    def on_numbered(self, src, m):
        self.received += (m.number,)


IN_ORDER = always("InOrder", lambda s: [*s["b"].received] == sorted(s["b"].received))
ARRIVES = eventually("Arrives", lambda s: "b" not in s.up or 3 in s["b"].received, within_ms=200)
COUNTING = Model(
    [Counting("a"), Counting("b")],
    properties=(IN_ORDER, ARRIVES),
    faults=Faults(links="fifo", failures="none", delay_max_ms=20, fault_phase_ms=100),
)
UNORDERED = replace(COUNTING, faults=replace(COUNTING.faults, links="reliable"))
NEEDED, NOT_FOUND = "needed", "not in this search"


@cache
def counting_report():
    return check_assumptions(COUNTING, runs=12)


def verdicts(report):
    return {row.assumption: (row.safety.verdict, row.progress.verdict) for row in report.rows}


def test_safety_and_progress_can_need_different_assumptions():
    assert verdicts(counting_report()) == {
        "FIFO links": (NEEDED, NOT_FOUND),
        "no crashes": (NOT_FOUND, NEEDED),
        "delays up to 20 ms": (NOT_FOUND, NOT_FOUND),
    }
    assert "is no proof" in str(counting_report())


def test_each_button_opens_its_counterexample():
    panel = AssumptionsPanel(counting_report())._slot.box
    _, grid, *_ = panel.children[0].children
    opened = []
    for button in (cell for cell in grid.children if hasattr(cell, "click")):
        button.click()
        _, view = panel.children
        opened.append(view.finding.property)
    assert opened == ["InOrder", "Arrives"]


@pytest.mark.long
def test_a_short_run_does_not_outrun_lost_and_late_messages():
    model = flooding(3, 1, rounds=2)
    decides = eventually("Decides", lambda s: all(s[name].decided is not None for name in s.up))
    found = verdicts(check_assumptions(replace(model, properties=(AGREEMENT, decides)), runs=20))
    assert found["reliable links"] == found["delays up to 50 ms"] == (NEEDED, NOT_FOUND)


def test_a_model_that_fails_as_declared_gets_no_table():
    report = check_assumptions(UNORDERED, runs=4)
    assert report.rows == []
    assert str(report).startswith("VIOLATED even as declared: InOrder. Assumptions: reliable links")
    assert show(report).finding.property == "InOrder"


def test_an_interrupt_keeps_the_rows_so_far():
    def interrupts_at_a_crash(state):
        if len(state.up) < 2:
            raise KeyboardInterrupt
        return True

    model = replace(COUNTING, properties=(IN_ORDER, interrupts_at_a_crash))
    report = check_assumptions(model, runs=8)
    assert report.inconclusive
    assert list(verdicts(report)) == ["FIFO links"]
    assert str(report).startswith("INTERRUPTED")


@pytest.mark.parametrize(
    ("faults", "expected"),
    [
        (Faults(), ["no disk loss"]),
        (
            Faults(links="reliable", failures="none"),
            ["reliable links", "no crashes", "no restarts"],
        ),
        (Faults(crashable=0), ["no crashes", "no restarts"]),
        (Faults(failures="crash-stop", crashable=["a"]), ["no restarts", "only a may crash"]),
        (Faults(failures="crash-stop", crashable=2), ["no restarts", "at most 2 servers crash"]),
        (Faults(restarts="lose", down_max=1), ["at most 1 down at once"]),
        (
            Faults(restarts="lose", clock_ratio=1.5, without=(Pause,)),
            ["clock rates within a factor of 1.5", "no Pause faults"],
        ),
        (
            Faults(restarts="lose", delay_max_ms=9, clock_error_ms=2, without=(Pause,)),
            ["delays up to 9 ms", "clock errors up to 2 ms"],
        ),
    ],
)
def test_every_declared_assumption_is_dropped(faults, expected):
    model = Model([Node(name) for name in "abc"], faults=faults, bounds=Bounds(timers=1))
    steps = [step for chain in weakenings(model) for step in chain]
    assert [step.assumption for step in steps] == expected
    assert faults.assumptions() not in [step.model.faults.assumptions() for step in steps]


def test_a_models_own_bounds_follow_the_weaker_faults():
    model = replace(UNORDERED, bounds=Bounds(network="fifo", timers=3))
    (reordered, _), (crash, _), _ = weakenings(model)
    assert reordered.model.faults.links == "reliable"
    assert crash.model.bounds == Bounds(network="fifo", timers=3, crashes=1)


@pytest.mark.long
def test_the_command_saves_a_page_for_each_counterexample(command, tmp_path):
    options = ["--assumptions", "--runs", "12", "--workers", "1", "--save", str(tmp_path)]
    output = command("check", f"{__name__}:COUNTING", *options)
    assert "FIFO links messages are reordered YES not in this search" in output
    pages = sorted(tmp_path.iterdir())
    assert [page.name.partition("COUNTING-")[2] for page in pages] == [
        "progress-needs-no-crashes.html",
        "safety-needs-fifo-links.html",
    ]
    assert all(str(page) in output for page in pages)
    assert "<h1>If messages are reordered, safety fails</h1>" in pages[1].read_text("utf-8")
    failed = command("check", f"{__name__}:UNORDERED", *options, code=cli.FAILED)
    assert "UNORDERED-as-declared.html" in failed
    assert "use --runs" in command("check", "raft", "--assumptions", "--seeds", "3", code=cli.USAGE)
