"""Displays a wrong answer to an exercise as a puzzle, with the learner's own class in it.

The verdict is complete before any of this runs. Winning shows the learner's lines and their values,
but never a correct solution's. The winning moves are then repeated on the learner's next answer.
"""

import re
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from typing import Any, NamedTuple

from clusterlab._runtime.debugging import unobserved
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.node import WORLD, NodeId
from clusterlab.exercises.blame import Blame, blames_in
from clusterlab.exercises.catalog import dead_end_of
from clusterlab.exercises.check import Attempt, attempts
from clusterlab.exercises.evaluation import describe_timeout
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.feedback import Feedback, ended
from clusterlab.exercises.hints import fingerprint
from clusterlab.exercises.running.loop_limit import HandlerTimeout, limiting_loops
from clusterlab.notebook.playing.attacks import Attack, find_attack, in_words, wrong_step
from clusterlab.notebook.playing.network_game import Move, NetworkGame, Pending
from clusterlab.notebook.playing.own_lines import deciding_lines
from clusterlab.notebook.playing.rehearsal import TICK, Rehearsal, Step
from clusterlab.replay.steps import recorded_steps

ATTACKED_IN_THE_LAB = ("02/lamport", "02/concurrent", "30/offsets")
"""The exercises whose next cell is a puzzle against the answer, so that the check offers none."""
_ABOUT_LOGS = {"log", "replicas", "committed"}
"""A demo may hide the logs, but a puzzle's damage is often in them."""

_HISTORY_TIMES = re.compile(r" \((since|[\d.]+ to) [\d.]+ ms\)")
"""The times of an operation. In the history that a property sees, they only number the events."""


class Finding(NamedTuple):
    """A sentence about the learner's code, and the lines that it is about."""

    text: str = ""
    lines: Sequence[str] = ()


class _Win(NamedTuple):
    attack: Attack
    answer: Answer


_wins: dict[str, _Win] = {}
"""For each exercise, the moves that last won its puzzle, and the class that they damaged."""


@contextmanager
def _guarded() -> Iterator[None]:
    """Hide what the learner's code prints, and turn what would stop the kernel into an error."""
    try:
        with unobserved(), limiting_loops():
            yield
    except HandlerTimeout as error:
        raise ScenarioError(describe_timeout(error)) from None
    except SystemExit:
        raise ScenarioError("Your code calls exit(). Use `return` to leave a handler.") from None


class OwnPuzzle(NetworkGame):
    """A game in which the learner attacks their own answer."""

    def __init__(self, exercise: Exercise, answer: Answer, attack: Attack) -> None:
        self.exercise, self.answer, self.attack = exercise, answer, attack
        self.finding, self.hint = Finding(), ""
        self.has_help, self.has_passed = True, False
        self._hints, self.dead_end = 0, dead_end_of(exercise.name)
        crashes = any(step.action in ("kill", "restart") for step in attack.moves)
        super().__init__((), None, self._aim(attack.goal), None, crashes=crashes, seed=0)
        if exercise.demo is not None:
            hide = exercise.demo(answer).hide
            self.hide = sorted({*([hide] if isinstance(hide, str) else hide)} - _ABOUT_LOGS)

    def _aim(self, goal: str) -> str:
        return f"Make your code {goal}." if self.has_help else "Try your last attack on this code."

    @property
    def messages(self) -> list[Pending]:
        """The messages that the player may deliver."""
        return self.run.listed()

    @property
    def timers(self) -> list[Pending]:
        """The timers that the player may fire."""
        return self.run.offered(timers=True)

    def follow(self, steps: Sequence[Step]) -> None:
        """Make the moves that apply, until the damage is done."""
        for step in steps:
            if self.run.violation is None and (move := self.run.move_for(step)):
                self.play(move)

    def position(self) -> dict[str, Any]:
        """Return the goal, the available moves, the hint and the learner's lines as JSON."""
        used = {step.action for step in self.attack.moves}
        return {
            **super().position(),
            "actions": ["deliver", *sorted(used & {"drop", "duplicate"})],
            "own": {
                "help": self.has_help,
                "passed": self.has_passed,
                "hint": self.hint,
                **self.finding._asdict(),
            },
        }

    def request(self, action: str, target: int | NodeId, details: object = None) -> None:
        """Handle a click. `show` makes the next move of a solution."""
        with self.lock:
            if action == "hint":
                self.hint = self._next_hint()
                self._notify()
            elif action == "show":
                self._show_next_step()
            else:
                super().request(action, target, details)

    # --- moves ---

    def _replay(self, moves: list[Move]) -> None:
        with _guarded():
            self.run = self.attack.rehearse(self.answer)
        self._run = self.run.run
        self._sim = self._run.cluster
        self.moves, self.violation, self.reached = [], None, False
        self.trace.setup_end = len(self.trace)
        self.finding, self.hint, self.outcome, self._loss = Finding(), "", "", ""
        self.description = self._aim(self.attack.goal)
        for move in moves:
            self._make(move)

    def _describe_move(self, move: Move) -> str:
        description = super()._describe_move(move)
        action, target = move
        node = next((one.dst for one in self.messages if one.number == target), str(target))
        if not self.run.allows(action, node):
            raise ScenarioError(
                f"This exercise's model ({self.run.faults.assumptions()}) rules out that move. "
                "Choose another one."
            )
        return description

    def _make(self, move: Move) -> None:
        outcome, was_damaged = self._describe_move(move), self.run.violation is not None
        with _guarded():
            self.run.make(move)
        if self.run.steps[-1] == TICK:
            outcome = "You let time pass."
        self.moves, self.outcome, self.hint = [*self.moves, move], self.run.error or outcome, ""
        if self.run.violation is not None and not was_damaged:
            with _guarded():
                self._check()
        is_open = self.run.violation is None and not self.run.has_failed
        self._loss = self.dead_end(self._sim) if self.dead_end and is_open else ""
        if self._loss:
            self.outcome += f" {self._loss} Undo, or start over."

    def _check(self) -> None:
        """Decide whether the damage is the answer's fault, and if so, find the lines."""
        attack, steps = self.attack, self.run.steps
        assert self.run.violation is not None
        if attack.reference is not None and attack.rehearse(attack.reference, steps).violation:
            self.finding = Finding(
                "These moves would do the same damage to a correct answer, so they don't show "
                "your bug. Undo them, and look for another way."
            )
            return
        explanation = self._as_sentence(self.run.violation.explanation)
        self.violation, self.reached = self.run.violation._replace(explanation=explanation), True
        goal = in_words(self.exercise, self.run.violation)  # another way may do other damage
        self.description = f"Your code can {goal}."
        is_other = goal != attack.goal
        self.outcome = (
            "You did other damage than the goal asked for, and that wins too." if is_other else ""
        )
        _wins[self.exercise.name] = _Win(replace(attack, goal=goal, moves=(*steps,)), self.answer)
        self.finding = self._blame()

    def _blame(self) -> Finding:
        """Quote the move that went wrong, or else the last one in which the learner's code ran."""
        index = self._wrong_move()
        if cause := self._written_cause(index):
            index, blame = cause
            assert self.violation is not None
            point = blame.point(self.trace, self.violation.explanation)
            self.trace.point = self.run.starts[-1] if self.run.starts else 0, point
        for move in reversed(self._indexes) if index is None else [index]:
            when, node, lines = self.quote(move)
            if lines:
                verb = "last ran" if index is None else "did this"
                return Finding(f"Your code {verb} on {node}, {when}:", lines)
        return Finding()

    @property
    def _indexes(self) -> range:
        return range(-len(self.run.opening), len(self.run.steps))

    def _written_cause(self, proven: int | None) -> tuple[int, Blame] | None:
        """Return the lab's sentence about the move that is proven wrong, or else the latest."""
        blames = blames_in(self.exercise.name, self.trace, self.run.own_nodes)
        found = {at: blames[seq] for at in self._indexes for seq in self._span(at) if seq in blames}
        best = proven if proven in found else max(found, default=None)
        return None if best is None else (best, found[best])

    def _wrong_move(self) -> int | None:
        """Return the index of a move in which the learner's lines ran, and provably went wrong."""
        found = wrong_step(self.attack, self.run.steps, self.answer, self.exercise.base)
        index = None if found is None else found - len(self.attack.opening)
        return index if index is not None and self.quote(index)[2] else None

    def _as_sentence(self, text: str) -> str:
        text = text.partition("\n\n")[0]  # a checker's evidence would bury the damage
        text = _HISTORY_TIMES.sub("", text)
        is_name = any(re.match(rf"{re.escape(name)}\b", text) for name in self.attack.scene.names)
        return ended(text if is_name else text[:1].upper() + text[1:])

    def quote(self, index: int, other: Answer | None = None) -> tuple[str, NodeId, list[str]]:
        """Return when and where a move was, and the lines that set it apart from another answer.

        That is a correct one by default. The opening's moves have negative indexes.
        """
        steps, span = recorded_steps(self.trace, self.trace.nodes), self._span(index)
        step = next((step for step in steps if step.event.seq in span), None)
        when = f"in move {index + 1}" if index >= 0 else "before your first move"
        if step is None or step.input is None:
            return when, "", []
        other = other or self.attack.reference
        return when, step.node, deciding_lines(step, self.answer, other, self.exercise.base)

    def _span(self, index: int) -> range:
        """Return the sequence numbers of a move's events."""
        starts = [*self.run.opening_starts, *self.run.starts, len(self.trace)]
        at = index + len(self.run.opening_starts)
        return range(starts[at], starts[at + 1])

    # --- help ---

    def _next_hint(self) -> str:
        attack, self._hints = self.attack, self._hints + 1
        if self._hints == 1:
            with _guarded():
                end = attack.rehearse(self.answer, attack.moves).violation
            assert end is not None
            moves = pluralize(len(attack.moves), "move")
            return f"From the start, {moves} can lead to this: {self._as_sentence(end.explanation)}"
        if self._hints == 2:
            solved = OwnPuzzle(self.exercise, self.answer, attack)
            with _guarded():
                solved.run.follow(attack.moves)
                index = solved._wrong_move()
            if index is not None and index >= 0:
                move = _instruction(solved.run.steps[index])
                return f"Your code goes wrong in move {index + 1} of our solution, when you {move}."
        if step := self._next_step():
            return f"Next, {_instruction(step)}."
        return "Our solution doesn't work from here. Undo a move, or start over."

    def _show_next_step(self) -> None:
        if step := self._next_step():
            self.follow([step])
        else:
            self.reset()

    def _next_step(self) -> Step | None:
        """Return the next step of the solution, if the rest of it still wins from here."""
        rest, made = list(self.attack.moves), self.run.steps
        for step in made:
            with suppress(ValueError):
                rest.remove(step)
        with _guarded():
            run = self.attack.rehearse(self.answer, (*made, *rest))
        return next(iter(run.steps[len(made) :]), None) if run.violation else None


def _instruction(step: Step) -> str:
    if step == TICK:
        return "let time pass"
    if step.action in ("kill", "restart"):
        return f"click {step.node} and {step.action} it"
    if step.action == "fire":
        return f"fire {step.node}'s timer “{step.says}”"
    src = "the user" if step.src == WORLD else step.src
    return f"{step.action} “{step.says}” from {src} to {step.node}"


def repeat_attack(exercise: Exercise, answer: Answer) -> OwnPuzzle | None:
    """Play the last winning moves on an answer. The game's `finding` says how that went."""
    win = _wins.get(exercise.name)
    if win is None:
        return None
    attack = win.attack
    game = OwnPuzzle(exercise, answer, attack)
    game.follow(attack.moves)
    if game.run.has_failed:
        return None
    game.outcome = "" if game.reached else "Your winning moves were repeated, as far as they apply."
    if game.reached:  # the same moves may do other damage to this answer
        game.attack = replace(attack, goal=_wins[exercise.name].attack.goal)
        return game if game.moves else None
    game.has_help, game.finding = False, Finding("Your last attack no longer works.")
    game.description = game._aim(attack.goal)
    every, start = (*attack.opening, *attack.moves), len(attack.opening)
    with _guarded():
        old, new = ([*map(Rehearsal(attack.scene, c).observe, every)] for c in (win.answer, answer))
        taken = [at for at, outcome in enumerate(new) if outcome is not None]
        if len(taken) != len(game.run.opening) + len(game.run.steps):
            return game
        changed = [at for at in taken if old[at] != new[at]]
        for at in sorted(changed, key=lambda at: at < start):  # the player's own moves first
            when, node, lines = game.quote(taken.index(at) - len(game.run.opening), win.answer)
            if lines:
                change = f"Your new code did this on {node}, {when}:"
                game.finding = Finding(f"{game.finding.text} {change}", lines)
                break
    return game


def display_feedback(feedback: Feedback) -> None:
    """Display the feedback on an answer in a notebook, with a puzzle if there is one."""
    attempt = attempts.get(feedback.exercise)
    if attempt is None or attempt.feedback is not feedback:
        feedback._ipython_display_()
        return
    # A diagnosis would spoil the puzzle, so it waits until we know that there is none.
    handle = None if feedback.ok else feedback.display_headline()
    if feedback.ok:
        feedback._ipython_display_()
    win = _wins.get(feedback.exercise)
    repeated, puzzle = _games(attempt)
    if puzzle is None and not feedback.ok:
        feedback.display(handle)
    if puzzle is not None:
        invitation = f"Your code can {puzzle.attack.goal}. Can you make it happen?"
        if puzzle.reached and win and fingerprint(win.answer) == fingerprint(puzzle.answer):
            invitation = f"Your code can {puzzle.attack.goal}, as your attack has shown."
        elif puzzle.reached:
            invitation = f"Your attack still works: your new code can {puzzle.attack.goal}."
        elif repeated is not None:
            invitation = f"Your last attack no longer works, but there is another. {invitation}"
        feedback.display_headline(invitation, handle)
        puzzle._ipython_display_()
    if repeated is not None and feedback.ok:
        repeated.has_passed = True
        repeated._ipython_display_()
    if puzzle is not None:
        feedback.display_diagnosis()


def _games(attempt: Attempt) -> tuple[OwnPuzzle | None, OwnPuzzle | None]:
    """Return the last attack as it went on this answer, and a puzzle if the answer is wrong."""
    feedback, exercise, answer = attempt
    if exercise.name in ATTACKED_IN_THE_LAB:
        return None, None
    repeated = None
    # The learner's code may do anything here. The verdict stands, whatever becomes of the puzzle.
    failures = (Exception, HandlerTimeout, SystemExit, KeyboardInterrupt)
    with unobserved():
        with suppress(*failures):
            repeated = repeat_attack(exercise, answer)
        if repeated is not None and repeated.reached:
            return (None, None) if feedback.ok else (repeated, repeated)
        with suppress(*failures):
            if not feedback.ok and (attack := find_attack(exercise, answer, feedback.trace)):
                return repeated, OwnPuzzle(exercise, answer, attack)
    return repeated, None
