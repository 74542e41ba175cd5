"""A learner who follows a lab, but presses extra buttons: `make tool ARGS="cell-order --stray 20"`.

An *episode* is a live view with the cells that use its cluster. Each run forks from the undisturbed
episode before one of these cells, presses one to three buttons (perhaps while the cell is running),
and finishes the episode. Further runs undo the lab's own fault too early, as a double click does.
It reports:

- a cell that raises a traceback, waits too long, or gives advice that doesn't work;
- damage in a correct protocol whose disks are intact;
- a question to "Why?" that raises an exception or changes the run, and a later cell that leaves
  the view in the past;
- a count of damage that differs from the view's;
- a card that the trace contradicts (see `stray_judges`), that changes its result, or that has no
  result and doesn't say why.

The clusters are simulated and no thread plays them, so a seed always gives the same runs.
"""

import ast
import gc
import json
import math
import os
import re
import signal
import sys
import tempfile
import traceback
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import redirect_stderr, redirect_stdout
from dataclasses import dataclass
from html import unescape
from io import StringIO
from pathlib import Path
from random import Random
from typing import Any
from unittest import mock

from IPython.core.interactiveshell import InteractiveShell
from traitlets.config import Config

import clusterlab
from clusterlab._runtime.waiting import Wait
from clusterlab.core.cluster import control_of
from clusterlab.core.errors import ClusterlabError, LimitReached, ScenarioError
from clusterlab.course.shop import count_tickets
from clusterlab.exercises.catalog import exercises, questions
from clusterlab.histories.durability import lost_writes
from clusterlab.notebook import prediction, run_answer
from clusterlab.notebook.guide import read_cell
from clusterlab.sim import Simulation
from clusterlab.sim.player import Player, _Goal, _Outcome
from clusterlab.views.cluster_view import ClusterView
from clusterlab.views.damage import damage_in
from clusterlab.workspace.progress import VARIABLE
from tools.labs import stray_buttons as buttons
from tools.labs.notebooks import path_of, settings
from tools.labs.reader import imports_in
from tools.labs.stray_judges import JUDGES, Facts
from tools.labs.timed_attacks import ATTACKS, SimulatedControls

FLAWED = {
    *("05 pair", "09 pair", "12 relaxed", "02 skewed", "03 cluster", "03 slow"),
    *("08 workers", "10 site", "11 shop", "11 prices", "11 canteen", "30 cluster", "30 stuck"),
    *("05 05/catch-up", "10 10/token", "20 mongo"),
}
"""The episodes whose protocols may lose or duplicate data. All others must show no damage."""
LOOKS_MS = (150, 400, 800, 1200)
"""How much cluster time may pass while the learner looks at the view."""
UNDO_AFTER_MS = (20, 80, 250, 700)
"""How long a fault lasts if the learner undoes it too early."""
STEPS_MAX = 6
"""How far a run follows the lab. Cells further on have undone its faults."""
WAIT_LIMIT_MS = 25_000
CPU_LIMIT_S = 120
STARTS = re.compile(r"""\bwatch\((\w+)|^run_answer\("(.+?)\"""", re.MULTILINE)
COUNTS = {
    r"Tickets lost: +([\d,]+)": "lost",
    r"Seats sold twice: +([\d,]+)": "oversold",
    r"Acknowledged writes lost: (\d+)": "lost",
    r"Acknowledged but lost: \[(.*)\]": "lost",
}


@dataclass(frozen=True)
class Episode:
    """A live view. All numbers are indexes of cells."""

    name: str
    setup: list[int]
    """The earlier cells that define what the episode needs."""
    steps: list[int]
    """The cell that opens the view, and then those that use it or ask for a click."""


def episodes_of(cells: list[dict[str, Any]]) -> Iterator[Episode]:
    """Find the live views of a notebook."""
    code = ["".join(cell["source"]) if cell["cell_type"] == "code" else "" for cell in cells]
    for start, source in enumerate(code):
        if (match := STARTS.search(source)) is None:
            continue
        name, steps = match[1] or match[2], [start]
        for index in range(start + 1, len(cells)) if match[1] else ():
            cell, rest = read_cell(code[index]), code[index].replace(f"{name}.stop()", "")
            if name in cell.defines or (rest != code[index] and name not in read_cell(rest).reads):
                break
            if name in cell.reads or (not code[index] and buttons.asked_for(cells[index])):
                steps.append(index)
        known = {name, *read_cell(imports_in(cells)).defines}
        yield Episode(name, sorted(_definitions(code, steps, known) - {*steps}), steps)


def _definitions(code: list[str], indexes: list[int], known: set[str]) -> set[int]:
    found = set()
    for index in indexes:
        for name in read_cell(re.sub(r"(?m)^\w+\.stop\(\)$", "", code[index])).reads - known:
            earlier = [i for i in range(index) if name in read_cell(code[i]).defines]
            found |= {*earlier[-1:], *_definitions(code, earlier[-1:], known)}
    return found


class StrayLearner:
    """Runs one episode in this process, and collects what is wrong."""

    def __init__(self, lab: str, cells: list[dict[str, Any]], episode: Episode, seed: int) -> None:
        self.title, self.cells, self.episode = f"{lab} {episode.name}", cells, episode
        self.random = Random(f"{self.title} {seed}")
        self.cluster: Any = None
        self.log: list[str] = []
        self.problems: list[str] = []
        self.tally: Counter[str] = Counter()
        self._has_strayed = False
        self._asking: ClusterView | None = None
        """The view in which the learner has left "Why?" open."""
        self._presses_in_cell = 0
        self._undo_after_ms = 0
        self._results: dict[str, str] = {}
        self._explained: dict[str, Any] = {}
        self._shell = InteractiveShell.instance()
        self._replace_slow_parts(seed)
        self._shell.run_cell(imports_in(cells)).raise_error()
        for index in episode.setup:
            if (error := self._execute(index)[1]) is not None:
                raise error

    def _replace_slow_parts(self, seed: int) -> None:
        begin, run = Simulation.__init__, Simulation.run

        def seeded(cluster: Simulation, *nodes: Any, **options: Any) -> None:
            begin(cluster, *nodes, **{**options, "seed": options.get("seed", 0) + seed})

        def watch(cluster: Simulation, *_: Any, **__: Any) -> mock.Mock:
            self.cluster = cluster
            return mock.Mock()

        def interrupted(cluster: Simulation, ms: float | None = None, **options: Any) -> None:
            if ms and cluster is self.cluster and self._presses_in_cell:
                run(cluster, before_ms := self.random.uniform(0, ms))
                ms, presses, self._presses_in_cell = ms - before_ms, self._presses_in_cell, 0
                for _ in range(presses):
                    self._press(buttons.choose(cluster, self.random))
            if ms and cluster is self.cluster:
                ms -= self._undo_early(ms)
            run(cluster, ms, **options)

        def played(player: Player, goal: _Goal, wait: Wait) -> _Outcome:
            """Give up a hopeless wait, as a cluster does while a view is playing it."""
            if player.cluster() is not self.cluster or wait._condition is None:
                return _Outcome.NO_PLAYBACK
            for _ in range(150):
                if (is_met := goal.condition()) or player.now_ms >= goal.end_ms:
                    return _Outcome.MET if is_met else _Outcome.TIMED_OUT
                player.advance_to(player.now_ms + 10)
            if not goal.condition() and (reason := wait.why_hopeless(goal.end_ms - player.now_ms)):
                raise LimitReached(reason)
            return _Outcome.NO_PLAYBACK

        methods = {"__init__": seeded, "run": interrupted}
        mock.patch.multiple(Simulation, **methods).start()
        mock.patch.object(Player, "_wait_on_playback", played).start()
        unused = ("check_exercise", "explorable", "show", "show_process", "captions")
        replaced = {name: mock.Mock() for name in unused}
        mock.patch.multiple(clusterlab, watch=watch, **replaced).start()
        mock.patch.multiple(run_answer, has_passed=lambda *_: True, watch=watch).start()
        if self.title.startswith("33"):
            finale = "clusterlab.course.lab_33_your_own_raft.finale"
            servers = dict.fromkeys(("my_raft", "load_my_raft"), lambda: clusterlab.Raft)
            mock.patch.multiple(finale, open_shop=id, **servers).start()
        for target, value in {
            "clusterlab.notebook.prediction.PredictionWidget._ipython_display_": lambda _: None,
            "clusterlab.sim.lookahead.TIME_LIMIT_S": math.inf,  # real time would vary
            "clusterlab.sim.lookahead.HORIZON_MS": 6_000,
        }.items():
            mock.patch(target, value).start()

    def stray(self, position: int, number: int, *, undoes: bool) -> None:
        """Press buttons before or during the step at this position, and finish the episode."""
        self.random.seed(f"{self.random.random()} {number}")
        self._has_strayed = True
        self.tally.clear()
        steps, presses = self.episode.steps[position:], self.random.choice((1, 1, 2, 2, 3))
        if undoes:
            self._undo_after_ms = self.random.choice(UNDO_AFTER_MS)
        elif position == 0 or (steps and self.random.random() < 0.25):
            self._presses_in_cell = presses
        else:
            for _ in range(presses):
                self._press(buttons.choose(self.cluster, self.random))
                self._look()
            if self.random.random() < 0.5:
                self._ask_why()
        if all(self.step(index) for index in steps[:STEPS_MAX]):
            self._follow_cards_advice()
            self._check_lost_writes()

    def step(self, index: int) -> bool:
        """Run a cell, and do what it asks for. Return whether the episode can go on."""
        is_code = self.cells[index]["cell_type"] == "code"
        if is_code:
            is_twice = self._has_strayed and self.random.random() < 0.1
            if not all(self._run_with_help(index) for _ in range(1 + is_twice)):
                return False
            self._look()
        for tag in buttons.asked_for(self.cells[index]):
            # If the text asks for a simple click, the next cell makes it for a learner who doesn't.
            is_optional = tag == "terminal" or (tag.startswith("click:") and not is_code)
            if not is_optional or (self._has_strayed and self.random.random() < 0.5):
                self._do(tag)
            if is_code and tag.startswith("click:"):
                self._look(1200)  # the card may have to wait for a client's timeout
        return not self.problems

    def _do(self, tag: str) -> None:
        if tag.startswith("timed:") and self.cluster.is_running:
            self.log.append(tag)
            ATTACKS[tag.removeprefix("timed:")](SimulatedControls(self.cluster))
            self._look(1200)
            return
        for button in buttons.presses_for(tag, self.cluster) if self.cluster.is_running else ():
            self._press(button)
            self._look(1200)

    def _press(self, button: buttons.Button) -> None:
        self.log.append(" ".join(map(str, button.values())))
        buttons.press(self.cluster, button)

    def _ask_why(self) -> None:
        """Press "Why?", choose one of its questions, and leave the panel open."""
        self.log.append("why")
        self.tally["questions"] += 1
        trace, answers = self.cluster.trace, []
        view = self._asking = ClusterView(trace, self.cluster)

        def receive(content: dict[str, Any]) -> None:
            answers.append(content)
            if content["type"] == "present":
                self._asking = None

        mock.patch.object(view, "send", receive).start()
        question, count = {"ask": "list"}, len(trace)
        for number in range(2):
            asked = {"seq": count - 1, "moment": count - 1, **question}
            view._receive(None, {"do": "why", "view": "", "number": number, "question": asked}, [])
            if "rerunning the step raised" in str(answers[-1]) or len(trace) != count:
                self.problems.append(f"asking {asked} fails or changes the run: {answers[-1]}")
            question = self.random.choice(answers[-1]["others"] or [{"ask": question}])["ask"]

    def _undo_early(self, within_ms: float) -> float:
        """Repair a fault, once, if this run is meant to. Return the time that has passed."""
        cluster, after_ms = self.cluster, self._undo_after_ms
        if not 0 < after_ms < within_ms or not cluster.is_running:
            return 0
        if (button := buttons.undo(cluster)) is None:
            return 0
        self._undo_after_ms = 0
        control_of(cluster).advance_to(cluster.now_ms + after_ms)
        self.log.append(f"{after_ms} ms")
        self._press(button)
        return after_ms

    def _look(self, ms: float | None = None) -> None:
        """Let time pass, while the cards look at the cluster as they do in a notebook."""
        ms = ms or (self.random.choice(LOOKS_MS) if self._has_strayed else 600)
        self._check_cards()
        self._undo_early(ms)
        for _ in range(2 if self.cluster.is_running else 0):
            control_of(self.cluster).advance_to(self.cluster.now_ms + ms / 2)
            self._check_cards()
        self._check_damage()

    def _execute(self, index: int) -> tuple[str, BaseException | None]:
        source = "".join(self.cells[index]["source"])
        source = re.sub(r"(?m)^(\w+)\.stop\(\)$", r'"\1" in globals() and \1.stop()', source)
        with redirect_stdout(output := StringIO()), redirect_stderr(StringIO()):
            result = self._shell.run_cell(source, store_history=True)
        if (cluster := getattr(result.result, "cluster", None)) and "run_answer" in source:
            self.cluster = cluster
        shown = repr(result.result) if isinstance(result.result, tuple) else ""
        return output.getvalue() + shown, result.error_before_exec or result.error_in_exec

    def _run_with_help(self, index: int, rounds: int = 3) -> bool:
        """Run a cell, and follow its advice until it works."""
        self.log.append(f"[{index}]")
        cluster, start_ms = self.cluster, self.cluster and self.cluster.now_ms
        text, error = self._execute(index)
        if cluster is not None and cluster.now_ms > start_ms + WAIT_LIMIT_MS:
            self.problems.append(f"cell {index} waited for {cluster.now_ms - start_ms:.0f} ms")
        if self._asking and cluster is self.cluster and cluster.now_ms > start_ms:
            self.problems.append(f"cell {index} ran while the view stayed in the past")
        if error is None:
            self._check_counts(text)
            return True
        if not isinstance(error, ClusterlabError):
            place = traceback.extract_tb(error.__traceback__)[-1]
            self.problems.append(f"cell {index} raised {error!r} in {place.name}")
        elif not rounds or not self._follow(str(error), index):
            self.problems.append(f"the advice of cell {index} doesn't help: {error}")
        else:
            self.tally["messages"] += 1
            return self._run_with_help(index, rounds - 1)
        return False

    def _follow(self, advice: str, index: int) -> bool:
        """Do what a message says, so that a cell can run again. Return False if it says nothing."""
        self._presses_in_cell = self._undo_after_ms = 0
        if re.search(r"(?i)run the cell that (starts|create)|(create|start) a new", advice):
            earlier = self.episode.steps[: self.episode.steps.index(index)]
            self._has_strayed = False
            works = all(self.step(step) for step in earlier)
            self._has_strayed = True
            return works
        repairs = buttons.advised_in(advice, self.cluster)
        for button in repairs:
            self._press(button)
        if "recover()" in advice:
            self.log.append("recover()")
            self.cluster.recover()
        self._look(1200)
        return bool(repairs) or "recover()" in advice

    def _follow_cards_advice(self) -> None:
        """Where a card says that the experiment can be repeated, check that this gives a result."""
        for name in list(prediction._checking):
            card = prediction._checking[name]
            index = next(i for i in self.episode.steps if name in str(self.cells[i]))
            for _ in range(3):  # the first repetition may only reveal another obstacle
                can_repeat = "repeat the experiment" in card.said.lower()
                if card._is_locked or not can_repeat or not self.cluster.is_running:
                    break
                self.tally["repeated"] += 1
                self._follow(_text_of(card), index)
                tags = buttons.asked_for(self.cells[index])
                for tag in ["split", *tags] if tags == ["heal"] else tags:
                    self._do(tag)
                if not tags and not self._run_with_help(index):
                    return
                card = prediction._checking[name]
                self._look(1200)
            else:
                if not card._is_locked:
                    self.problems.append(f"the advice of {name} doesn't help: {_text_of(card)}")

    def _check_cards(self) -> None:
        for name, card in prediction._checking.items():
            assert card._watcher is not None
            run = card._watcher.run
            is_replaced = run is not self.cluster and run is not self.cluster.trace
            if is_replaced or self._explained.get(name) is card:
                continue
            card._watcher.look()
            if card.chosen < 0:
                card.choose(self.random.randrange(len(card.options)))
            card._update()
            if card._is_locked:
                self._explained[name] = card
                self._check_result(name, card)
            else:
                self._check_reason(name, _text_of(card))

    def _check_result(self, name: str, card: prediction.PredictionWidget) -> None:
        text = _text_of(card)
        result = text.partition("showed: ")[2].partition("\n")[0]
        if re.search(r"\bbecause\b", result) or "Most runs" in text:
            self.problems.append(f"{name} reports more than it has measured: {text}")
        if name in self._results:
            if self._results[name] != result:
                self.problems.append(f"{name} changed from {self._results[name]!r} to {result!r}")
            return
        self._results[name] = result
        assert card._watcher is not None
        if card._watcher.result is None:  # the cell ran twice, and only its first run counts
            if "An earlier run showed" not in text:
                self.problems.append(f"{name} has a result, but its run has none: {text}")
            return
        option = card.question.option_names[card._watcher.result]
        is_usual = card._watcher.result == card.question.answer
        self.tally["usual results" if is_usual else "other results"] += 1
        if name not in JUDGES:
            self.problems.append(f"{name} has no judge in stray_judges.py")
        elif option != (truth := JUDGES[name](Facts(self.cluster))):
            self.problems.append(f"{name} shows {option}, but the trace shows {truth}")

    def _check_reason(self, name: str, text: str) -> None:
        if not re.search("waiting for|isn't the run|none of the options", text):
            self.problems.append(f"{name} doesn't say why it has no result: {text}")
        kinds = {"down": "kill", "paused": "pause", "isolated": "isolate"}
        for node, state in re.findall(r"([\w-]+) was (down|paused|isolated)", text):
            if not self.cluster.trace.of(kinds[state], node=node):
                self.problems.append(f"{name} wrongly says that {node} was {state}")

    def check_that_cards_are_answered(self) -> None:
        """A learner who follows the lab gets a result from every card."""
        for name, card in prediction._checking.items():
            if not card._is_locked:
                self.problems.append(f"{name} has no result: {_text_of(card)}")

    def _shown_damage(self) -> Counter[str]:
        """The view's red counters."""
        totals: Counter[str] = Counter()
        for mark in damage_in(self.cluster.trace):
            totals[mark.kind] += mark.amount
        return +totals

    def _check_counts(self, text: str) -> None:
        shown = self._shown_damage()
        for pattern, kind in COUNTS.items():
            for count in re.findall(pattern, text)[-1:]:
                is_list = "\\[" in pattern
                number = len(re.findall("[^,]+", count)) if is_list else int(count.replace(",", ""))
                if number != shown[kind]:
                    self.problems.append(f"a cell counts {number} {kind}, the view {shown[kind]}")

    def _check_damage(self) -> None:
        cluster, shown, facts = self.cluster, self._shown_damage(), Facts(self.cluster)
        tickets = repr(count_tickets(cluster)) if facts.tickets else ""
        self._check_counts(tickets)
        if facts.tickets and shown["oversold"] != len(facts.seats_sold_twice):
            self.problems.append(f"the view counts {shown['oversold']} seats sold twice")
        if not self._is_correct(facts):
            return
        if shown or "lacks" in tickets:
            self.problems.append(f"a correct protocol shows damage: {dict(shown)} {tickets}")
        if facts.tickets and cluster.leader() and lost_writes(cluster):
            self.problems.append("lost_writes finds lost writes in a correct protocol")

    def _is_correct(self, facts: Facts) -> bool:
        return self.title not in FLAWED and not facts.has_erased_disk

    def _check_lost_writes(self) -> None:
        if not self.cluster.trace.of("save"):
            return
        try:
            count = len(lost_writes(self.cluster, certain=True))
        except ScenarioError:  # the servers keep no log
            count = 0
        shown = self._shown_damage()["lost"]
        if count != shown:
            self.problems.append(f"lost_writes counts {count}, the view {shown}")


def _text_of(card: prediction.PredictionWidget) -> str:
    return unescape(re.sub("<[^>]+>", "", card.said.replace("</p>", "\n"))).strip()


def _in_child(work: Callable[[], Any]) -> Any:
    """Call a function in a copy of this process, with its own progress file. Return its result."""
    with tempfile.TemporaryDirectory() as folder:
        result, progress = Path(folder, "result.json"), Path(folder, "progress.jsonl")
        if (child := os.fork()) == 0:
            try:
                signal.setitimer(signal.ITIMER_PROF, CPU_LIMIT_S)
                if (earlier := Path(os.environ[VARIABLE])).exists():
                    progress.write_bytes(earlier.read_bytes())
                os.environ[VARIABLE] = str(progress)
                os.chdir(folder)
                result.write_text(json.dumps(work()), encoding="utf-8")
            except BaseException:  # noqa: BLE001 - the parent reports that there is no result
                traceback.print_exc()
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        return json.loads(result.read_text(encoding="utf-8")) if result.exists() else None


Findings = tuple[list[str], dict[str, int]]
"""The problems, and how many runs, results and messages there were."""


def _run_episode(learner: StrayLearner, runs: int, seed: int) -> Findings:
    def findings(name: str) -> Findings:
        place = f"{learner.title}, seed {seed}, {name} ({', '.join(learner.log)})"
        return [f"{place}: {problem}" for problem in learner.problems[:1]], learner.tally

    def stray(position: int, number: int) -> Findings:
        learner.stray(position, number, undoes=number >= runs)
        return findings(f"run {number}")

    steps, problems, tally = learner.episode.steps, [], Counter[str]()
    is_stopped_at_once = ".stop()" in str(learner.cells[steps[0]]).partition("watch(")[2]
    positions = [0] if is_stopped_at_once else [*range(1, len(steps))] or [1]
    positions = learner.random.sample(positions, len(positions))
    for position, index in enumerate([*steps, None]):
        for number in range(runs + runs // 3):
            is_due = positions[number % len(positions)] == position
            if is_due and (position == 0 or learner.cluster.is_running):
                found = _in_child(lambda: stray(position, number))  # noqa: B023 - called at once
                lines, counts = found or ([f"{learner.title}, seed {seed}: run {number} died"], {})
                problems += lines
                tally.update(counts, runs=1)
        if index is not None and not learner.step(index):
            break
    learner.check_that_cards_are_answered()
    return problems + findings("undisturbed")[0], tally


def _import_for(lab: str, cells: list[dict[str, Any]]) -> None:
    """Load what a lab needs before the fork, because that takes longer than a run."""
    code = "\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "code")
    for statement in ast.parse(code).body:
        if isinstance(statement, ast.ImportFrom):
            exec(ast.unparse(statement), {})  # noqa: S102
    questions(lab)
    exercises(lab)
    with clusterlab.Cluster(clusterlab.Raft.group(1), engine="sim") as cluster:
        cluster.put("x", 1)
    clusterlab.charts.availability(cluster.trace)
    gc.freeze()  # or each child would copy all memory as it looks for garbage


def run_lab(lab: str, runs: int, seed: int) -> Findings:
    """Stray this many times from each of a lab's live views, or a third as often for an answer."""
    cells = json.loads(path_of("solutions", lab).read_text(encoding="utf-8"))["cells"]
    problems, tally = [], Counter[str]()
    _import_for(lab, cells)
    for episode in episodes_of(cells):
        count = runs // 3 if "/" in episode.name else runs

        def work(episode: Episode = episode, count: int = count) -> Findings:
            return _run_episode(StrayLearner(lab, cells, episode, seed), count, seed)

        if count:
            lines, counts = _in_child(work) or ([f"{lab} {episode.name} didn't finish"], {})
            problems += lines
            tally.update(counts)
    return problems, tally


def main(labs: list[str], runs: int, seeds: list[int]) -> int:
    """Print the problems and a summary of each lab. Return 1 if there are problems."""
    problem_count = 0
    with tempfile.TemporaryDirectory() as folder:
        os.environ.update(settings("sim"), IPYTHONDIR=folder)
        os.environ[VARIABLE] = str(Path(folder, "progress.jsonl"))
        # The history has a thread, which a forked process would lack.
        shell = InteractiveShell.instance(config=Config({"HistoryManager": {"enabled": False}}))
        shell.showtraceback = lambda *_, **__: None
        for lab in labs:
            total = Counter[str]()
            for seed in seeds:
                problems, tally = run_lab(lab, runs, seed)
                total.update(tally, problems=len(problems))
                sys.stdout.write("".join(f"{problem}\n" for problem in problems))
            problem_count += total["problems"]
            counts = ", ".join(f"{count} {name}" for name, count in sorted(total.items()))
            sys.stdout.write(f"{lab}: {counts}\n")
            sys.stdout.flush()
    return 1 if problem_count else 0
