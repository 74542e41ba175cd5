"""Answers the page's requests, which `frames.py` lists.

Apart from the sandbox, the game keeps no state between requests except caches. A request names all
moves so far, so undo and rewind are just shorter lists of moves.
"""

import json
from collections.abc import Iterable, Mapping, Sequence
from functools import cached_property
from pathlib import Path
from typing import TYPE_CHECKING, Any

from clusterlab._runtime.locks import RLock
from clusterlab.game import scenes
from clusterlab.game.answers import Answers, read_answers
from clusterlab.game.frames import (
    Catalog,
    FixResult,
    Frame,
    LevelSummary,
    Recording,
    Replay,
    Response,
    SandboxResponse,
    Scene,
    Win,
)
from clusterlab.game.hints import describe, find_hint
from clusterlab.game.level import ORIGINAL, Chapter, Explainer, Flaw, Level
from clusterlab.game.links import MOVES_MAX, GameError, Link, parse_link
from clusterlab.game.match import Match, Played
from clusterlab.game.position import Position
from clusterlab.game.powers import Move
from clusterlab.game.style import name_of
from clusterlab.game.verdicts import requirement, verdict

if TYPE_CHECKING:
    from clusterlab.game.sandbox import Sandbox

REQUEST_LENGTH_MAX = 10_000
SANDBOXES_MAX = 4


class Game:
    """Levels with their stored answers.

    Args:
        chapters: The levels, in order.
        answers_path: The file with the solver's answers for these levels.
        flaws: The flaws that the sandbox offers.
        explainers: The captioned runs, which include the levels' openings.
    """

    def __init__(
        self,
        chapters: Sequence[Chapter],
        answers_path: Path,
        flaws: Sequence[Flaw] = (),
        explainers: Sequence[Explainer] = (),
    ) -> None:
        self.explainers = {explainer.id: explainer for explainer in explainers}
        self.chapters, self.answers_path, self.flaws = chapters, answers_path, flaws
        self.levels = {level.id: level for chapter in chapters for level in chapter.levels}
        self.numbers = _number_levels(self.levels.values())
        """The number that the player sees, such as "4" or "4A", by the level's ID."""
        self._matches: dict[tuple[str, str], Match] = {}
        self._sandboxes: dict[str, Sandbox] = {}
        self._lock = RLock()

    @cached_property
    def answers(self) -> Answers:
        """The solver's answers."""
        return read_answers(self.answers_path)

    def respond_json(self, text: str) -> str:
        """Like `respond`, with the request and the response as JSON text."""
        try:
            request = json.loads(text) if len(text) <= REQUEST_LENGTH_MAX else None
        except ValueError, RecursionError:
            request = None
        return json.dumps(self.respond(request), separators=(",", ":"))

    def respond(self, request: object) -> Response:
        """Answer a request, which may come from anyone's link. Invalid input gets an `Error`."""
        try:
            with self._lock:
                return self._dispatch(request if isinstance(request, Mapping) else {})
        except GameError as error:
            return {"error": str(error)}

    def _dispatch(self, request: Mapping[str, Any]) -> Response:
        fields = {"fix": ORIGINAL, "attacked": ORIGINAL, "moves": [], **request}
        moves = fields["moves"]
        if not isinstance(moves, list) or not all(isinstance(move, str) for move in moves):
            raise GameError("The moves must be a list of strings. Reload the page.")
        if len(moves) > MOVES_MAX:
            raise GameError(f"A game is limited to {MOVES_MAX} moves. Undo or start over.")
        match fields:
            case {"type": "catalog"}:
                return self.catalog()
            case {"type": "play", "level": str(level), "fix": str(fix)}:
                return self.play(level, fix, moves, wants_hint=bool(fields.get("hint")))
            case {"type": "fix", "level": str(level), "fix": str(fix), "attacked": str(attacked)}:
                return self.try_fix(level, fix, moves, attacked)
            case {"type": "link", "link": str(link)}:
                return self.replay(parse_link(link))
            case {"type": "opening", "level": str(level)}:
                return self.opening(level)
            case {"type": "sandbox", "session": str(session)}:
                return self._sandbox(session, fields)
        raise GameError("The game doesn't understand this request. Reload the page.")

    # --- Requests ---

    def catalog(self) -> Catalog:
        """List the chapters and their levels."""

        def summary(level: Level) -> LevelSummary:
            par = len(self.solution(level.id) or ())
            return {
                "id": level.id,
                "number": self.numbers[level.id],
                "title": level.title,
                "goal": level.goal,
                "par": par,
                "lab": level.lab,
                "name": level.name,
                "rules": list(level.rules),
                "controls": level.controls,
                "opening": level.opening,
            }

        return {
            "chapters": [
                {
                    "title": title,
                    "levels": [*map(summary, levels)],
                    "lessons": [*lessons],
                    "lab": lab,
                }
                for title, levels, lessons, lab in self.chapters
            ],
            "explainers": [
                {"id": explainer.id, "title": explainer.title, "level": explainer.level}
                for explainer in self.explainers.values()
            ],
        }

    def solution(self, level: str, fix: str = ORIGINAL) -> list[str] | None:
        """Return the moves of a shortest attack, or None if there is no attack."""
        return self.answers[level][fix]["attack"]

    def play(
        self, level: str, fix: str, moves: Sequence[str], *, wants_hint: bool = False
    ) -> Frame:
        """Return the frame after some moves."""
        match = self.match(level, fix)
        return self._frame(match, _play_all(match, moves), wants_hint=wants_hint)

    def replay(self, link: Link) -> Replay:
        """Return all frames of a link."""
        match = self.match(link.level, link.fix)
        game = _play_all(match, link.moves)
        return {"frames": [self._frame(match, game[:count]) for count in range(len(game) + 1)]}

    def opening(self, name: str) -> Recording:
        """Run an explainer, or the one that precedes a level."""
        explainer = self.explainers.get(self.levels[name].opening if name in self.levels else name)
        if explainer is None:
            raise GameError("This version of the game has no such explainer. Choose a level.")
        from clusterlab.game.explainer_run import ExplainerRun  # noqa: PLC0415 - levels need no trace

        run = ExplainerRun(explainer.nodes())
        explainer.script(run)
        return run.recording(explainer.hidden)

    def try_fix(
        self, level: str, fix: str, moves: Sequence[str], attacked: str = ORIGINAL
    ) -> FixResult:
        """Replay an attack against a fix.

        Moves are matched by their IDs, so "deliver n1's vote request to n2" means the same even if
        the fix has changed what the request contains. A move that has become impossible is skipped,
        and the replay ends early if the goal is reached early.
        """
        match = self.match(level, fix)
        if match.fix is None:
            raise GameError("Choose a fix first.")
        game: list[Played] = []
        frames = [self._frame(match, game)]
        for original in _play_all(self.match(level, attacked), moves):
            position = game[-1].after if game else match.start
            if position.damage:
                break
            if played := match.play(position, original.move.id):
                game.append(played)
                frames.append(self._frame(match, game))
            else:
                frames.append({**frames[-1], "sentence": _skipped(original.move), "passed": []})
        attack_works = frames[-1]["win"] is not None
        rest = match.deliver_the_rest(game[-1].after if game else match.start)
        if not attack_works and rest and not rest.after.damage:
            style = match.level.style
            scene = scenes.scene(match, rest.after, scenes.narrate(rest, style))
            frames.append({**frames[-1], **scene, "passed": scenes.passed_messages(rest, style)})
        answer = self.answers[level][fix]
        return {"frames": frames, "verdict": verdict(match, answer, attack_works=attack_works)}

    def _sandbox(self, session: str, request: Mapping[str, Any]) -> SandboxResponse:
        from clusterlab.game.sandbox import Sandbox  # noqa: PLC0415 - levels need no simulator

        sandbox = self._sandboxes.pop(session, None) or Sandbox(self.flaws)
        self._sandboxes[session] = sandbox
        if len(self._sandboxes) > SANDBOXES_MAX:
            del self._sandboxes[next(iter(self._sandboxes))]  # the least recently used
        return sandbox.respond(request)

    # --- Frames ---

    def match(self, level_id: str, fix_id: str = ORIGINAL) -> Match:
        """Return a level's original system, or the system with a fix."""
        if (level_id, fix_id) not in self._matches:
            level = self.levels.get(level_id)
            if level is None:
                raise GameError("This version of the game has no such level. Choose another one.")
            fix = next((fix for fix in level.fixes if fix.id == fix_id), None)
            if fix is None and fix_id != ORIGINAL:
                raise GameError(f"“{level.title}” has no such fix. Start the level again.")
            self._matches[level_id, fix_id] = Match(level, fix)
        return self._matches[level_id, fix_id]

    def _frame(self, match: Match, game: Sequence[Played], *, wants_hint: bool = False) -> Frame:
        level, fix = match.level, match.fix
        position = game[-1].after if game else match.start
        moves = [played.move.id for played in game]
        solution = self.solution(level.id, match.fix_id)
        attack = self.solution(level.id) or ()
        situation = f"The fix is in place: {fix.label}" if fix else level.situation
        sentence = scenes.narrate(game[-1], level.style) if game else situation
        hint, is_stuck = find_hint(match, game, solution, wants_hint=wants_hint)
        return {
            **scenes.scene(match, position, sentence),
            "level": level.id,
            "fix": match.fix_id,
            "fix_label": fix.label if fix else "",
            "moves": moves,
            "link": str(Link(level.id, match.fix_id, tuple(moves))),
            "goal": level.goal,
            "par": len(solution) if solution else None,
            "outlook": [] if game else _outlook(match, solution or attack),
            "passed": scenes.passed_messages(game[-1], level.style) if game else [],
            "hints": list(level.hints) if fix is None else [fix.hint] if fix.hint else [],
            "next": hint,
            "stuck": is_stuck,
            "win": _win(match, position),
        }


def _number_levels(levels: Iterable[Level]) -> dict[str, str]:
    """Count the introductory levels. A puzzle adds a letter to the number before it."""
    numbers, count, letter = {}, 0, ""
    for level in levels:
        if level.is_puzzle:
            letter = chr(ord(letter) + 1) if letter else "A"
        else:
            count, letter = count + 1, ""
        numbers[level.id] = f"{count}{letter}"
    return numbers


def _play_all(match: Match, moves: Sequence[str]) -> list[Played]:
    game: list[Played] = []
    for number, move_id in enumerate(moves, 1):
        played = match.play(game[-1].after if game else match.start, move_id)
        if played is None:
            raise GameError(
                f"Move {number} isn't possible in “{match.level.title}”. If you followed a link, "
                "check that you copied all of it."
            )
        game.append(played)
    return game


def _outlook(match: Match, attack: Sequence[str]) -> list[Scene]:
    positions = [match.start]
    for move_id in attack:
        if played := match.play(positions[-1], move_id):
            positions.append(played.after)
    outlook: list[Scene] = [
        {**scenes.scene(match, p, ""), "primer": "", "log_key": ""} for p in positions
    ]
    if positions[-1].damage:
        outlook[-1]["messages"] = []  # the page hides them at a win
    return outlook


def _win(match: Match, position: Position) -> Win | None:
    if position.damage is None:
        return None
    level = match.level
    return {
        "damage": position.damage.sentence,
        "name": level.name,
        "explanation": (match.fix or level).explanation,
        "requirement": requirement(level),
        "fixes": [{"id": fix.id, "label": fix.label} for fix in level.fixes],
        "lab": level.lab,
    }


def _skipped(move: Move) -> str:
    if move.envelope:
        src, dst = name_of(move.envelope.src), name_of(move.envelope.dst)
        return f"This time, there is no such message from {src} to {dst}, so your move is skipped."
    return f"Your next move ({describe(move)}) isn't possible this time, so it is skipped."
