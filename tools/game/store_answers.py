"""Solve the game's levels, and store each par and each verdict: `make tool ARGS=game`."""

import argparse
import json
import sys

from clusterlab.core.errors import ScenarioError
from clusterlab.course.game_levels import GAME
from clusterlab.game.answers import Answers
from tools.game.diffs import diff_of
from tools.game.solver import solve_level


def main(arguments: list[str] | None = None) -> int:
    """Rewrite the stored answers, and return the exit code."""
    parser = argparse.ArgumentParser(prog="game", description=__doc__)
    parser.add_argument("levels", nargs="*", metavar="LEVEL", help="solve only these levels")
    chosen = parser.parse_args(arguments).levels
    if unknown := [name for name in chosen if name not in GAME.levels]:
        parser.error(f"there is no level {unknown[0]!r}. Choose from: {', '.join(GAME.levels)}")
    answers = dict(GAME.answers)
    for name in chosen or GAME.levels:
        try:
            answers[name] = solve_level(GAME.levels[name])
        except ScenarioError as error:
            sys.stderr.write(f"{error}\n")
            return 1
        for fix, answer in answers[name].items():
            attack = answer["attack"]
            result = f"par {len(attack)}" if attack else f"{answer['states']:,} states"
            sys.stdout.write(f"{name:16} {fix or '(no fix)':16} {answer['verdict']:8} {result}\n")
        _store(answers)
    return 0


def _store(answers: Answers) -> None:
    """Write the answers. The diffs take no time, so those of all levels are brought up to date."""
    levels = [level for level in GAME.levels.values() if level.id in answers]
    for level in levels:
        for fix in level.fixes:
            if fix.id in answers[level.id]:
                answers[level.id][fix.id]["diff"] = diff_of(level.nodes(), fix.nodes())
    in_order = {level.id: answers[level.id] for level in levels}
    GAME.answers_path.write_text(format_answers(in_order), encoding="utf-8")


def format_answers(answers: Answers) -> str:
    """Return the contents of the file, with one line for each system."""
    levels = []
    for level, systems in answers.items():
        lines = [f"    {json.dumps(fix)}: {json.dumps(answer)}" for fix, answer in systems.items()]
        levels.append(f"  {json.dumps(level)}: {{\n" + ",\n".join(lines) + "\n  }")
    return "{\n" + ",\n".join(levels) + "\n}\n"


if __name__ == "__main__":
    sys.exit(main())
