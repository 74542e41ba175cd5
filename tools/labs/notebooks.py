"""The paths of the project's notebooks, and the environment in which tests run them."""

import re
from pathlib import Path

from clusterlab.cluster import ENGINE_VARIABLE, SPEED_VARIABLE

ROOT = Path(__file__).parents[2]
NAMES = tuple(path.stem for path in sorted((ROOT / "solutions").glob("*/*.ipynb")))


def path_of(folder: str, name: str) -> Path:
    """The path of the notebook in `labs` or `solutions` whose name begins with `name`."""
    (path,) = (ROOT / folder).glob(f"{name}*/{name}*.ipynb")
    return path


RUN = re.compile(r'run_experiment\(\\"([\w-]+)\\"(?:, engine=\\"sim\\")?(?:, quiet=True)?\)')


def experiments_of_labs() -> set[str]:
    """The experiments that the solutions run without an option, so that their tests run them."""
    texts = [path_of("solutions", name).read_text(encoding="utf-8") for name in NAMES]
    return set(RUN.findall("\n".join(texts)))


def settings(engine: str, speed: float = 1.0) -> dict[str, str]:
    """The environment variables for an engine and a speed."""
    return {ENGINE_VARIABLE: engine, SPEED_VARIABLE: str(speed)}


def critical_path_example() -> str:
    """The manual's program that finds a critical path with NetworkX."""
    page = (ROOT / "docs" / "debugging.md").read_text(encoding="utf-8")
    return page.partition("## A run as a NetworkX graph")[2].split("```")[1].removeprefix("python")
