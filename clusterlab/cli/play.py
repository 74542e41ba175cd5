"""The `clusterlab play` command."""

import argparse
import sys
import threading
from contextlib import suppress
from typing import TYPE_CHECKING

from clusterlab.core.errors import ScenarioError

if TYPE_CHECKING:
    from clusterlab.game.game import Game

SUMMARY = 'play "Break the cluster": make protocols fail, then fix them'


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument(
        "start",
        nargs="?",
        default="",
        metavar="LEVEL_OR_LINK",
        help="a level's number (such as 9 or 4A), `sandbox`, an explainer (such as "
        "how-raft-works), or a link that a friend copied from the game (default: the first level, "
        "or the list of levels once you have won it)",
    )
    parser.add_argument(
        "--no-browser", action="store_true", help="print the URL instead of opening a browser"
    )
    parser.add_argument(
        "--port", type=int, help="the port to listen on (default: 8642, or else any free port)"
    )


def run(options: argparse.Namespace) -> int:
    """Serve the game on this machine until the player presses Ctrl-C."""
    import webbrowser

    from clusterlab.course.game_levels import GAME
    from clusterlab.game.server import open_server
    from clusterlab.workspace.progress import progress_path

    fragment = fragment_for(GAME, options.start)
    with open_server(GAME, options.port) as server, suppress(KeyboardInterrupt):
        url = server.url + fragment
        sys.stdout.write(
            f"The game is at {url}\n"
            f"Your progress is saved in {progress_path()}. Press Ctrl-C to stop.\n"
        )
        sys.stdout.flush()
        if not options.no_browser:  # `open` may wait until the browser exits
            threading.Thread(target=webbrowser.open, args=[url], daemon=True).start()
        server.serve_forever()
    sys.stdout.write("\nThe game has stopped.\n")
    return 0


def fragment_for(game: "Game", start: str) -> str:
    """Return the fragment of the URL that opens a level, the sandbox or a shared link."""
    from clusterlab.game.links import without_punctuation

    if start in ("", "sandbox"):
        return start and "#/sandbox"
    if start in game.explainers:
        return f"#/opening/{start}"
    page, _, rest = without_punctuation(start).partition("#/")[2].partition("/")
    if page in ("replay", "position", "sandbox"):
        request = {"type": "sandbox", "session": ""} if page == "sandbox" else {"type": "link"}
        if error := game.respond({**request, "link": rest}).get("error"):
            raise ScenarioError(str(error))
        return f"#/{page}/{rest}"
    name, _, moves = rest.partition("/") if page in ("level", "challenge") else (start, "", "")
    numbered = {number: level for level, number in game.numbers.items()}
    level = numbered.get(name.lstrip("0").upper(), name)
    if level not in game.levels:
        last = max(int(number) for number in numbered if number.isdecimal())
        raise ScenarioError(
            f"There is no level {name!r}. Give a number from 1 to {last}, a puzzle such as 4A, "
            "'sandbox', an explainer such as 'how-raft-works', or a whole link from the game."
        )
    return f"#/challenge/{level}/{moves}" if moves.isdecimal() else f"#/level/{level}"
