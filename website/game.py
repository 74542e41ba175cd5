"""Build the game, which is the site's front page.

The page contains the responses for the first level. The responses for the next levels load in the
background from `play/`. Pyodide, with only the modules that the game imports, loads when a visitor
goes beyond those responses.
"""

import json
import shutil
import subprocess
import sys
import zipfile
from pathlib import Path
from typing import Any

from clusterlab._entrances import PLAY
from clusterlab.core.display.markup import Markup
from clusterlab.course.game_levels import GAME
from clusterlab.game.level import ORIGINAL
from clusterlab.game.page import DESCRIPTION, STYLES, TITLE
from clusterlab.game.precompute import (
    FIRST_LEVELS,
    explainer_responses,
    level_responses,
    precompute,
    request_key,
)
from clusterlab.game.site_page import site_page
from website import board, practice, topics
from website.front_page import write_front_page
from website.packages import (
    add_lazy_loader,
    compress,
    copy_runtime,
    install_pyodide,
    precompile,
    with_stubs,
)
from website.paths import COURSE, EMBEDDED, HERE, ROOT
from website.paths import PLAY as FOLDER

RUNTIME = ("pyodide.asm.wasm.packed", "pyodide-lock.json", "python_stdlib.zip")
"""The files that the worker's progress report counts, apart from the archives of modules."""
LIST_MODULES = """
import sys
from clusterlab.course.game_levels import GAME

for level in GAME.levels.values():
    for fix in level.fixes:
        GAME.try_fix(level.id, fix.id, GAME.solution(level.id))
for name in GAME.explainers:
    GAME.opening(name)
for moves in ([], ["crash-n4"], ["restart-n4"]):
    for _ in range(15):
        GAME.respond({"type": "sandbox", "session": "", "advance_ms": 1000, "moves": moves})
for name, module in sys.modules.items():
    if name.partition(".")[0] == "clusterlab":
        print(module.__file__)
"""


def build_page(site: Path) -> None:
    """Write the front page and the precomputed responses, the practice page and the board."""
    practice.build_page(site)
    board.build_page(site)
    responses = precompute(GAME)
    catalog = responses.pop("catalog")
    first_level = next(iter(GAME.levels))
    inline = {key: responses.pop(key) for key in list(responses) if f"play:{first_level}:" in key}
    for level in list(GAME.levels)[1:]:  # so that every level can be seen while Python loads
        responses[request_key("play", level, ORIGINAL, [])] = GAME.play(level, ORIGINAL, [])
    settings = {
        "catalog": catalog,
        "precomputed": inline,
        "morePrecomputed": f"{FOLDER}/responses.json",
        "precomputedLevels": list(GAME.levels)[:FIRST_LEVELS],
        "python": f"{FOLDER}/game.mjs",
        "course": f"{COURSE}.html",
    }
    (site / FOLDER).mkdir(parents=True, exist_ok=True)
    write_front_page(site, settings)
    _write_json(site / FOLDER / "responses.json", responses)
    _write_embedded_page(site, settings)


def _write_embedded_page(site: Path, settings: dict[str, Any]) -> None:
    """Write the game for the topics' frames. It has every explainer, and their levels' starts."""
    inline = explainer_responses(GAME, GAME.explainers)
    files = {level: f"{FOLDER}/level-{level}.json" for level in topics.embedded_levels()}
    for level, file in files.items():
        responses, start = level_responses(GAME, level), request_key("play", level, ORIGINAL, [])
        inline[start] = responses.pop(start)
        _write_json(site / file, responses)
    own = {
        "precomputed": inline,
        "precomputedLevels": list(files),
        "levelResponses": files,
        "home": PLAY.page,
        "isEmbedded": True,
    }
    html = site_page(
        title=TITLE,
        description=DESCRIPTION,
        entrance=PLAY,
        entry="play",
        styles=STYLES,
        settings={**settings, **own},
        after=Markup(
            f"<style>{(HERE / 'front' / 'embedded.css').read_text(encoding='utf-8')}</style>"
        ),
    )
    (site / EMBEDDED).write_text(html, encoding="utf-8")


def _write_json(path: Path, content: object) -> None:
    path.write_text(json.dumps(content, separators=(",", ":")), encoding="utf-8")


def build_python(site: Path, work: Path) -> None:
    """Write Pyodide, the modules of these pages and the worker. Downloads are cached in `work`."""
    target, scratch = site / FOLDER, work / "game"
    for folder in (target, scratch):
        folder.mkdir(parents=True, exist_ok=True)
    pyodide = install_pyodide(work)
    copy_runtime(pyodide, target)
    compress(target / "pyodide.asm.wasm")
    with zipfile.ZipFile(scratch / "game.whl", "w") as archive:
        for file in (*imported_files(), GAME.answers_path):
            archive.write(file, file.relative_to(ROOT))
    precompile(scratch, pyodide)
    shutil.copyfile(scratch / "game.whl", target / "game.zip")
    add_lazy_loader(target / "game.zip", work, pyodide)
    practice.build_python(target, work, pyodide)
    board.build_python(target, work, pyodide)
    sizes = {archive.stem: archive.stat().st_size for archive in target.glob("*.zip")}
    sizes["runtime"] = sum((target / name).stat().st_size for name in RUNTIME)
    worker = (HERE / "python" / "game.mjs").read_text(encoding="utf-8")
    worker = worker.replace('"FILE_SIZES"', json.dumps(json.dumps(sizes)))
    (target / "game.mjs").write_text(worker, encoding="utf-8")


def imported_files() -> list[Path]:
    """The modules of clusterlab that a new Python has imported after playing every level."""
    command = [sys.executable, "-c", LIST_MODULES]
    listing = subprocess.run(command, cwd=ROOT, check=True, stdout=subprocess.PIPE, text=True)
    return sorted(with_stubs(map(Path, listing.stdout.splitlines())))
