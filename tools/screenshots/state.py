"""Take the screenshot of the nodes' state in docs/pictures.md."""

import argparse
import sys
from pathlib import Path

from clusterlab.views.page import page, replay_message
from tests.views import scenes
from tools.browser import browser

FOLDER = Path(__file__).parents[2] / "docs" / "images"


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("names", nargs="*", default=["raft"], help="scenes from scenes.py")
    parser.add_argument("--folder", type=Path, default=FOLDER)
    parser.add_argument("--width", type=int, default=1000, help="the width of the view in px")
    parser.add_argument("--theme", choices=("light", "dark"), default="light")
    options = parser.parse_args()
    options.folder.mkdir(parents=True, exist_ok=True)
    with browser() as chromium:
        viewport = {"width": options.width + 34, "height": 900}
        for scene in [getattr(scenes, name) for name in options.names]:
            tab = chromium.new_page(viewport=viewport, color_scheme=options.theme, bypass_csp=True)
            tab.on("pageerror", lambda error: sys.stderr.write(f"{error.stack}\n"))
            tab.set_content(
                page(
                    {**replay_message(scene()), "start": "end", "unfold": [], "chapters": []},
                    "",
                    "",
                )
            )
            tab.locator(".cl-shape").first.wait_for(state="attached", timeout=10_000)
            tab.wait_for_function("document.getAnimations().length === 0")
            path = options.folder / f"{scene.__name__.replace('_', '-')}.png"
            tab.locator(".cl-stage").screenshot(path=path, style=".cl-source { opacity: 0 }")
            tab.close()
            sys.stdout.write(f"{path}\n")


if __name__ == "__main__":
    main()
