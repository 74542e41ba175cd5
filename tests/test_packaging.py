"""What is installed: the lock agrees with pyproject, Binder with the lock, the wheel has it all."""

import ast
import itertools
import re
import subprocess
import sys
import tomllib
import zipfile
from functools import cache
from importlib import metadata
from pathlib import Path

import pytest
from packaging.markers import default_environment
from packaging.requirements import Requirement
from packaging.utils import canonicalize_name, parse_wheel_filename
from packaging.version import Version

import clusterlab
from tools.platforms.lowest import USES_DEPENDENCIES

ROOT = Path(__file__).parent.parent
PROJECT = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
LOCK = (ROOT / "requirements.lock").read_text(encoding="utf-8")
BINDER = (ROOT / "binder" / "requirements.txt").read_text(encoding="utf-8")

REAL = (ROOT / "clusterlab" / "real" / "requirements.lock").read_text(encoding="utf-8")
CASSANDRA = (ROOT / "clusterlab/real/cassandra/requirements.lock").read_text(encoding="utf-8")
TOOLS = (ROOT / "website" / "tools.lock").read_text(encoding="utf-8")
BROWSER = (ROOT / "website" / "browser.lock").read_text(encoding="utf-8")

RUNTIME = [Requirement(line) for line in PROJECT["dependencies"]]
SERVERS = [Requirement(line) for line in PROJECT["optional-dependencies"]["real"]]
DRIVER = [Requirement(line) for line in PROJECT["optional-dependencies"]["cassandra"]]
EXTRAS = [
    Requirement(line)
    for name, lines in PROJECT["optional-dependencies"].items()
    for line in lines
    if name not in ("real", "cassandra", "teach")  # "teach" is for graders' own environments
]

PYTHON = (ROOT / ".python-version").read_text("utf-8").strip()
MACHINES = list(itertools.product([PYTHON], ("linux", "darwin", "win32")))


def environment(python: str, system: str) -> dict[str, str]:
    """The values for environment markers on another system."""
    return {
        **{name: str(value) for name, value in default_environment().items()},
        "python_version": python,
        "python_full_version": f"{python}.9",
        "sys_platform": system,
        "os_name": "nt" if system == "win32" else "posix",
        "platform_system": {"linux": "Linux", "darwin": "Darwin", "win32": "Windows"}[system],
        "implementation_name": "cpython",
        "platform_python_implementation": "CPython",
    }


def pins(text: str, python: str, system: str) -> dict[str, str]:
    """The pinned version of each package in a requirements file, for this Python and system."""
    here = environment(python, system)
    found: dict[str, str] = {}
    for line in re.sub(r"\\\n\s*", " ", text).splitlines():
        if not line.strip() or line.startswith("#"):
            continue
        requirement = Requirement(line.split(" --hash=")[0])
        if requirement.marker is not None and not requirement.marker.evaluate(here):
            continue
        [specifier] = requirement.specifier
        assert specifier.operator == "==", line
        name = canonicalize_name(requirement.name)
        assert name not in found, f"{name} is pinned twice for Python {python} on {system}"
        found[name] = specifier.version
    return found


DISTRIBUTIONS = {
    "swimprotocol": "swim-protocol",
    "bson": "pymongo",
    "cassandra": "cassandra-driver",
    "PIL": "pillow",
    "xdist": "pytest-xdist",
    "markdown_it": "markdown-it-py",
    "yaml": "pyyaml",
}
"""The distribution of each module whose name differs from its distribution's."""
BUILT_IN = {*sys.stdlib_module_names, "js", "pyodide", "pyodide_kernel"}
"""Modules that come with Python, here or in the browser."""
OURS = {"clusterlab", "tests", "tools", "website"}
IMPORT = re.compile(r"^ *(?:from (\w+)[\w.]* import |import (\w+))", re.MULTILINE)


def distribution(module: str) -> str:
    return canonicalize_name(DISTRIBUTIONS.get(module, module))


def imported_distributions(folder: str) -> list[tuple[str, Path]]:
    """Each third-party distribution that a file in this folder imports, with that file."""
    found = []
    for path in (ROOT / folder).rglob("*.py"):
        if re.match(r"tests/releases/\w+/", path.relative_to(ROOT).as_posix()):
            continue  # users' files, which the tests of stored data open
        names = {"".join(groups) for groups in IMPORT.findall(path.read_text(encoding="utf-8"))}
        found += [
            (distribution(name), path.relative_to(ROOT))
            for name in names - BUILT_IN - OURS
            if not path.with_name(f"{name}.py").exists()
        ]
    return found


def really_imports(path: Path, name: str) -> bool:
    """Whether an import is a statement and not part of a string. Too slow to ask of every file."""
    modules = []
    for node in ast.walk(ast.parse((ROOT / path).read_text(encoding="utf-8"))):
        if isinstance(node, ast.Import):
            modules += [alias.name for alias in node.names]
        elif isinstance(node, ast.ImportFrom):
            modules.append(node.module or "")
    return name in {distribution(module.partition(".")[0]) for module in modules}


@cache
def declared(*extras: str) -> set[str]:
    """The distributions that pyproject.toml lists as dependencies, or in these extras."""
    lines = [line for extra in extras for line in PROJECT["optional-dependencies"][extra]]
    return {canonicalize_name(Requirement(line).name) for line in PROJECT["dependencies"] + lines}


def test_the_package_declares_what_it_imports_and_imports_what_it_declares() -> None:
    imported = imported_distributions("clusterlab")
    extras = {"real": ("real", "cassandra"), "interviews": ("deck",)}
    undeclared = [
        name for name in imported if name[0] not in declared(*extras.get(name[1].parts[1], ()))
    ]
    assert [(name, path) for name, path in undeclared if really_imports(path, name)] == []
    started_as_programs = {"ipykernel", "jupyterlab", "pytest"}
    only_for_its_upper_bound = {"argon2-cffi-bindings", "jsonschema", "nbconvert"}
    assert declared() - dict(imported).keys() <= started_as_programs | only_for_its_upper_bound


def test_every_dependency_has_a_lower_bound() -> None:
    tested = RUNTIME + [Requirement(line) for line in PROJECT["optional-dependencies"]["test"]]
    assert [r.name for r in tested if not {s.operator for s in r.specifier} & {">=", "=="}] == []


def test_the_tests_and_the_site_declare_what_they_import() -> None:
    imported = [
        pair for top in ("tests", "tools", "website") for pair in imported_distributions(top)
    ]
    assert "hypothesis" in dict(imported)
    written_by_tests = {"ds101", "raft", "snapshots"}  # the last two are in solutions/project
    allowed = declared("test", "bench", "dev", "real", "cassandra") | written_by_tests
    allowed |= {"docutils"} & pins(TOOLS, PYTHON, "linux").keys()  # for the site's Sphinx extension
    undeclared = [(name, path) for name, path in imported if name not in allowed]
    assert [(name, path) for name, path in undeclared if really_imports(path, name)] == []


@pytest.mark.parametrize(("python", "system"), MACHINES)
def test_the_locks_have_what_pyproject_asks_for_and_agree(python: str, system: str) -> None:
    here = environment(python, system)
    locked, servers = pins(LOCK, python, system), pins(REAL, python, system)
    driver = pins(CASSANDRA, python, system)
    for lock, requirements in ((locked, RUNTIME + EXTRAS), (servers, SERVERS), (driver, DRIVER)):
        wanted = [r for r in requirements if r.marker is None or r.marker.evaluate(here)]
        assert wanted
        for requirement in wanted:
            version = lock.get(canonicalize_name(requirement.name))
            assert version is not None, f"{requirement} is not locked: run 'make lock'"
            assert requirement.specifier.contains(version), f"{requirement} got {version}"
    for first, other in itertools.combinations((locked, servers, driver), 2):
        both = first.keys() & other.keys()
        assert {name: first[name] for name in both} == {name: other[name] for name in both}
    assert not {"rfc3987-syntax", "lark"} & locked.keys(), "they slow Ray down"


@pytest.mark.parametrize(
    ("lock", "least"),
    [(LOCK, 100), (REAL, 5), (TOOLS, 20), (BROWSER, 20), (BINDER, 0)],
    ids=["all", "real", "site", "browser", "binder"],
)
def test_locks_have_hashes_and_no_urls(lock: str, least: int) -> None:
    if least:  # Binder's pip takes names and versions only
        entries = re.findall(r"^[a-z0-9][^\n]*(?:\n {4}--hash=[^\n]+)*", lock, re.MULTILINE)
        assert len(entries) > least
        assert [entry for entry in entries if "--hash=sha256:" not in entry] == []
    # The user chooses the package index.
    assert "://" not in lock
    assert not re.search(r"^ *-(?!-hash=)", lock, re.MULTILINE)


def test_the_browser_build_has_the_locked_versions_and_the_labs_imports() -> None:
    here, locked = pins(BROWSER, PYTHON, "linux"), pins(LOCK, PYTHON, "linux")
    both = here.keys() & locked.keys()
    assert {name: here[name] for name in both} == {name: locked[name] for name in both}
    assert {"anywidget", "ipywidgets", "networkx", "plotly", "rich"} <= both


def test_binder_installs_the_runtime_part_of_the_lock() -> None:
    here, locked = pins(BINDER, PYTHON, "linux"), pins(LOCK, PYTHON, "linux")
    assert here.items() <= locked.items(), "run 'make lock'"
    linux = environment(PYTHON, "linux")
    needed = [r for r in RUNTIME if r.marker is None or r.marker.evaluate(linux)]
    missing = {canonicalize_name(r.name) for r in needed} - here.keys()
    assert not missing, f"run 'make lock': {missing}"
    jupyters = {"comm", "jupyter-client", "nbclient", "nbformat", "notebook", "packaging"}
    only_for_developers = {canonicalize_name(r.name) for r in EXTRAS} - jupyters
    assert not only_for_developers & here.keys()


def test_binder_replaces_its_own_notebook_with_one_that_accepts_our_jupyterlab() -> None:
    here, linux = pins(BINDER, PYTHON, "linux"), environment(PYTHON, "linux")
    assert here["notebook"] == metadata.version("notebook"), "run 'make lock' and 'make setup'"
    for needed in map(Requirement, metadata.requires("notebook") or ()):
        if needed.marker is None or needed.marker.evaluate(linux | {"extra": ""}):
            assert needed.specifier.contains(here[canonicalize_name(needed.name)]), needed


@pytest.mark.long
def test_the_wheel_holds_every_file_of_the_package(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", str(tmp_path)]
    subprocess.run(command, cwd=ROOT, check=True, capture_output=True)
    [wheel] = tmp_path.glob("*.whl")
    _, version, *_ = parse_wheel_filename(wheel.name)
    assert version > Version("0.1.0"), "an update does not replace the last release"
    with zipfile.ZipFile(wheel) as archive:
        packed = {name for name in archive.namelist() if name.startswith("clusterlab/")}
        entry_points = next(n for n in archive.namelist() if n.endswith("/entry_points.txt"))
        assert "clusterlab = clusterlab.cli:main" in archive.read(entry_points).decode()
    package = Path(clusterlab.__file__).parent
    labs = {
        f"clusterlab/labs/{path.relative_to(ROOT / 'labs')}" for path in ROOT.glob("labs/*/*.ipynb")
    }
    assert labs
    assert labs <= packed, "`clusterlab lab` works where only the wheel is"
    files = {
        path.relative_to(ROOT).as_posix()
        for path in package.rglob("*")
        if path.is_file() and "__pycache__" not in path.parts
    }
    assert "clusterlab/py.typed" in files
    assert files <= packed
    solutions = [name for name in packed if name.startswith("clusterlab/solutions/")]
    solutions.remove("clusterlab/solutions/33_your_own_raft/my_raft.py")  # lab 33's template
    assert len(solutions) == len(labs), "only the notebooks, and not the term project's solution"


def test_all_places_name_the_same_python() -> None:
    places = ["pyproject.toml", "README.md", "docs/install.md", "binder/runtime.txt"]
    places += [".devcontainer/devcontainer.json", "clusterlab/cli/system_checks.py"]
    named = {
        place: set(
            re.findall(r"(?i)(?:python|py)\W{1,6}(3\.\d+)", (ROOT / place).read_text("utf-8"))
        )
        for place in places
    }
    assert named == {place: {PYTHON} for place in places}


def test_the_tests_for_the_lowest_versions_exist() -> None:
    for selected in USES_DEPENDENCIES:
        path, _, test = selected.partition("::")
        assert (ROOT / path).exists()
        if test:
            assert f"def {test.partition('[')[0]}(" in (ROOT / path).read_text("utf-8")
