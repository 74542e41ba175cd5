"""Make the learner's own copies of the labs, and open one of the copies in JupyterLab.

Learners work in `my-labs/` and not in `labs/`, so an update can't conflict with their work. After
an update, only the copies that hold none of their work are replaced (see `untouched.py`). In a
clone, `my-labs/` is next to `labs/`. If clusterlab is installed as a package, `my-labs/` is in the
current folder. A command that runs inside any `my-labs/` uses that one. If the location isn't
writable, the home folder is used instead.
"""

import json
import os
import platform
import signal
import socket
import subprocess
import sys
import sysconfig
import time
from collections.abc import Iterator
from contextlib import suppress
from hashlib import sha256
from importlib.util import find_spec
from itertools import count
from pathlib import Path
from typing import Literal, NoReturn

from clusterlab._runtime import windows
from clusterlab._runtime.background import IN_BROWSER
from clusterlab._runtime.installing import install_command
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.workspace.untouched import (
    DIGEST_FILE,
    digest_of,
    is_untouched_file,
    is_untouched_lab,
    possibly_open,
    record_linked_file,
)

WORKSPACE_NAME = "my-labs"
FIGURES = "figures/*.svg"
"""The figures that a lab shows, relative to the lab's folder."""
GLOSSARY = "glossary.md"
PROJECT = "project.md"
"""The description of the term project. The course map links to it if it is in `labs/`."""

MANAGERS = [f"{kind}FileManager" for kind in ("Large", "AsyncLarge")]
MANAGERS += [f"{kind}ContentsManager" for kind in ("File", "AsyncFile")]
FOLDERS = ("root_dir", "preferred_dir")
"""The Jupyter settings that could make JupyterLab open a different folder."""
JUPYTER_WORKSPACES = ".workspaces"


def labs_folder() -> Path:
    """Return the `labs` folder.

    It is inside the package in a wheel, and next to the package in a clone.
    """
    package = Path(__file__).resolve().parents[1]
    for folder in (package, package.parent):
        if labs_in(folder / "labs"):
            return folder / "labs"
    raise ScenarioError(
        f"No labs were found near {package}. Reinstall clusterlab, or clone the whole project."
    )


def labs_in(folder: Path, number: str = "") -> list[Path]:
    """Return the notebooks that are named after their folder. Any others are the learner's own.

    With a `number` such as `14`, return only that lab.
    """
    paths = sorted(folder.glob(f"{number}_*/*.ipynb" if number else "*/*.ipynb"))
    return [path for path in paths if path.stem == path.parent.name]


def notebook_in(folder: Path) -> Path | None:
    """Return the lab in one of the folders of `labs/`, where learners on Binder work.

    If it has been renamed, assume that it is the largest notebook there.
    """
    if (named := folder / f"{folder.name}.ipynb").exists():
        return named
    return max(folder.glob("*.ipynb"), key=lambda path: path.stat().st_size, default=None)


def workspace_around(folder: Path) -> Path | None:
    """Return the `my-labs` folder that contains this folder.

    If this folder is itself `my-labs`, return it.
    """
    return next(
        (ancestor for ancestor in (folder, *folder.parents) if ancestor.name == WORKSPACE_NAME),
        None,
    )


def create_workspace(labs: Path) -> Path:
    """Return the folder for the learner's copies, creating it if necessary."""
    tried = []
    for location in _workspace_locations(labs):
        tried.append(str(location))
        with suppress(OSError):
            location.mkdir(parents=True, exist_ok=True)
            if os.access(location, os.W_OK):
                return location
    raise ScenarioError(
        f"Can't create a folder for your copies at {' or '.join(tried)}. "
        "Free some disk space, or run this in a folder that you can write to."
    )


def existing_workspace() -> Path | None:
    """Return the folder that holds the learner's copies, or None if it doesn't exist yet."""
    with suppress(OSError, ScenarioError):
        known = (workspace_around(Path.cwd()), *_workspace_locations(labs_folder()))
        return next((name for name in known if name is not None and name.is_dir()), None)
    return None


def _workspace_locations(labs: Path) -> Iterator[Path]:
    """Yield the possible locations of `my-labs`, in order of preference."""
    is_clone = labs.parent != Path(__file__).resolve().parents[1]
    with suppress(OSError):  # the current folder may have been removed
        around = workspace_around(Path.cwd())
        if not is_clone:
            yield around or Path.cwd() / WORKSPACE_NAME
        elif around and around not in labs.parents:  # a clone may be inside a folder of that name
            yield around
    if is_clone:
        yield labs.parent / WORKSPACE_NAME
    with suppress(RuntimeError):  # there may be no home
        yield Path.home() / WORKSPACE_NAME


def find_lab(labs: Path, name: str) -> Path:
    """Return the only lab whose name starts with `name`. `9` and `09` refer to the same lab."""
    name = name.zfill(2) if name.isdecimal() else name
    matches = [path for path in labs_in(labs) if path.stem.startswith(name)]
    if len(matches) != 1:
        names = ", ".join(path.stem for path in matches or labs_in(labs))
        problem = "Several labs start" if matches else "No lab starts"
        raise ScenarioError(f"{problem} with {name!r}. Choose one of {names}.")
    return matches[0]


def lab_names() -> list[str]:
    """The names of all labs."""
    return [path.stem for path in labs_in(labs_folder())]


def copy_lab(name: str, *, fresh: bool = False, to: Path | None = None) -> Path:
    """Return the learner's copy of a lab, creating it if necessary.

    Args:
        name: The lab's number, or the start of its name.
        fresh: Make a new copy. Any existing copy is kept, with a timestamp added to its name.
        to: The folder in which to create `my-labs`, or `my-labs` itself.
    """
    labs = labs_folder()
    lab = find_lab(labs, name)
    workspace = (
        create_workspace(labs)
        if to is None
        else workspace_around(to.resolve()) or to.resolve() / WORKSPACE_NAME
    )
    copy = workspace / lab.relative_to(labs)
    # A full disk can leave an empty file behind. Such a file doesn't count as a copy.
    exists = copy.exists() and copy.stat().st_size > 0
    if exists and not fresh:
        with suppress(OSError):  # the lab is usable without them
            _copy_linked_files(lab, workspace, replace="none")
        return copy
    try:
        copy.parent.mkdir(parents=True, exist_ok=True)
        _copy_linked_files(lab, workspace, replace="all" if fresh else "untouched")
        _copy_notebook(lab, copy, keep=exists)
    except OSError as error:
        raise ScenarioError(
            f"Can't create your copy {copy}: {error.strerror}. "
            "Free some disk space, or run this in a folder that you can write to."
        ) from error
    return copy


def update_copies(*copies: Path) -> str:
    """Replace the outdated copies that hold none of the learner's work, and aren't open.

    Return a notice that says how many were replaced, or "" if there were none.
    """
    untouched = []
    for copy in copies:
        with suppress(OSError):  # the old copy still works
            if is_outdated(copy) and is_untouched_lab(copy):
                untouched.append(copy)
    replaceable, updated = set(untouched) - possibly_open(untouched), set()
    labs = labs_folder()
    for copy in copies:
        lab = labs / copy.parent.name / copy.name
        with suppress(OSError):
            if copy in replaceable:
                _copy_notebook(lab, copy)
                updated.add(copy)
            if not is_outdated(copy):  # an old notebook needs its old figures
                _copy_linked_files(lab, copy.parents[1], replace="untouched")
    return f"Updated {pluralize(len(updated), 'lab')} that you hadn't started." if updated else ""


def _copy_notebook(lab: Path, copy: Path, *, keep: bool = False) -> None:
    _write(copy, content := lab.read_bytes(), keep=keep)
    _write(copy.parent / DIGEST_FILE, digest_of(content).encode())


def linked_files(lab: Path) -> list[Path]:
    """Return the files in `labs/` that a lab refers to: its figures and the shared pages."""
    pages = (page for name in (GLOSSARY, PROJECT) for page in lab.parents[1].glob(name))
    return [*sorted(lab.parent.glob(FIGURES)), *pages]


def _copy_linked_files(
    lab: Path, workspace: Path, *, replace: Literal["none", "untouched", "all"]
) -> None:
    """Copy the linked files that are missing, and replace some of those that differ.

    A file that the learner has changed is kept, with a timestamp added to its name.
    """
    for original in linked_files(lab):
        name = original.relative_to(lab.parents[1])
        copy, content = workspace / name, original.read_bytes()
        if not copy.exists():
            copy.parent.mkdir(exist_ok=True)
            _write(copy, content)
        elif replace == "none":
            continue
        elif copy.read_bytes() != content:
            is_untouched = is_untouched_file(workspace, name)
            if is_untouched or replace == "all":
                _write(copy, content, keep=not is_untouched)
        record_linked_file(workspace, name, content)


def _write(path: Path, content: bytes, *, keep: bool = False) -> None:
    """Write a file atomically.

    If `keep` is true, first add a timestamp to the name of the existing file.
    """
    temporary = path.with_name(f".{path.name}.{os.getpid()}")
    try:
        temporary.write_bytes(content)
        if keep:
            now = time.strftime("%Y-%m-%d-%H%M%S")
            names = (path.with_stem(f"{path.stem}-{now}{n or ''}") for n in count())
            path.rename(next(name for name in names if not name.exists()))
        temporary.replace(path)
    finally:
        temporary.unlink(missing_ok=True)


def outdated_notice(*copies: Path) -> str:
    """Return a notice that lists the outdated copies, or "" if there are none.

    A copy is outdated if the original lab has changed since the copy was made.
    """
    if not (others := [copy.stem for copy in copies if is_outdated(copy)]):
        return ""
    return (
        f"These copies come from another version and were left unchanged: {', '.join(others)}. "
        f"Run `clusterlab lab {others[0][:2]} --fresh` to get the new version and keep yours too."
    )


def update_advice(number: str) -> str:
    """Return how a learner gets the current version of a lab without losing their own copy."""
    if IN_BROWSER:
        return f"To get the new lab {number} and keep yours too, rename yours and reload the page."
    return (
        "To get the new version and keep yours too, save and close the notebook, and run "
        f"`clusterlab lab {number} --fresh`."
    )


def is_outdated(copy: Path) -> bool:
    """Whether the lab has changed since this copy of it was made."""
    lab = labs_folder() / copy.parent.name / copy.name
    if not lab.exists():  # the learner created this notebook
        return False
    content = lab.read_bytes()
    with suppress(OSError):  # it was copied by hand, or by a version that kept no digest
        if (copy.parent / DIGEST_FILE).read_bytes() == digest_of(content).encode():
            return False
    return copy.read_bytes() != content


def open_lab(notebook: Path, *, port: int | None = None, browser: bool = True) -> NoReturn:
    """Replace this process with JupyterLab, which then handles Ctrl-C and other signals.

    Windows can't replace a process, so there this process waits, and then exits with the same code.
    """
    from rich.console import Console  # noqa: PLC0415 - slow, and only needed here

    command = jupyter_command(notebook, port=port, browser=browser)
    Console(highlight=False).print(
        f"Opening [bold]{notebook.stem}[/] in {notebook.parent}. Press Ctrl-C to stop JupyterLab.",
        outdated_notice(notebook),
    )
    environment = jupyter_environment(notebook.parents[1])
    if windows.ON_WINDOWS:
        signal.signal(signal.SIGINT, signal.SIG_IGN)  # JupyterLab gets Ctrl-C from the console
        sys.exit(subprocess.call(command, env=environment))
    os.execve(command[0], command, environment)


def jupyter_command(notebook: Path, *, port: int | None = None, browser: bool = True) -> list[str]:
    """Return the command that opens JupyterLab on `notebook`.

    Raises:
        ScenarioError: JupyterLab isn't installed, or the requested port is in use.
    """
    if find_spec("jupyterlab") is None:
        raise ScenarioError(f"JupyterLab is not installed. Run {install_command('jupyterlab')}.")
    workspace_folder = notebook.parents[1]
    workspace = _write_jupyter_layout(
        workspace_folder, notebook.relative_to(workspace_folder).as_posix()
    )
    command = [sys.executable, "-P", "-m", "jupyterlab", "--ServerApp.ip=127.0.0.1"]
    command += [  # override the learner's own Jupyter settings
        f"--ServerApp.root_dir={workspace_folder}",
        *(f"--{manager}.{option}={workspace_folder}" for manager in MANAGERS for option in FOLDERS),
        f"--LabApp.default_url=/lab/workspaces/{workspace}",
        f"--LabApp.workspaces_dir={workspace_folder / JUPYTER_WORKSPACES}",
    ]
    command.append("--LabApp.extension_manager=readonly")  # the default manager goes online
    if (files := Path(sys.prefix, "share", "jupyter", "lab")).is_dir():
        command.append(f"--LabApp.app_dir={files}")
    if port is not None:
        if not _is_free(port):
            raise ScenarioError(
                f"Port {port} is in use by another program. "
                "Leave out --port to use the first free port."
            )
        command += [f"--port={port}", "--ServerApp.port_retries=0"]
    if not browser:
        command.append("--no-browser")
    # If output is redirected, Jupyter's default is a login shell, which would reset PATH.
    if not windows.ON_WINDOWS and not _has_terminal_settings():
        shell = [os.environ.get("SHELL") or "sh"]
        command.append(f"--ServerApp.terminado_settings=shell_command={shell!r}")
    if _is_wsl():  # a Windows browser can't open Jupyter's redirect file, which has a Linux path
        command.append("--ServerApp.use_redirect_file=False")
    if _is_root():
        command.append("--allow-root")  # containers, such as Binder's and CI's, run as root
    return command


def _has_terminal_settings() -> bool:
    """Whether the user has settings for Jupyter's terminals, which ours would replace."""
    from jupyter_core.paths import jupyter_config_path  # noqa: PLC0415 - only needed here
    from traitlets.config import Application  # noqa: PLC0415 - likewise

    reader = Application(log_level="CRITICAL")  # JupyterLab reports any errors in the files
    for name in ("jupyter_config", "jupyter_server_config", "jupyter_lab_config"):
        reader.load_config_file(name, path=jupyter_config_path())
    return "terminado_settings" in reader.config.ServerApp


def _is_wsl() -> bool:
    return "WSL_DISTRO_NAME" in os.environ or "microsoft" in platform.release().lower()


def _write_jupyter_layout(workspace_folder: Path, path: str) -> str:
    """Write a JupyterLab workspace that shows this notebook and the folder of all labs.

    Opening the notebook by its URL would show only that notebook's folder. Each notebook gets its
    own workspace, because two notebooks may be opened at the same time. Returns the workspace's
    name.
    """
    from jupyterlab_server.workspaces_handler import WorkspacesManager  # noqa: PLC0415 - slow

    tab = f"notebook:{path}"
    dock = {"type": "tab-area", "currentIndex": 0, "widgets": [tab]}
    # Collapse the file browser, which leaves room for a live cluster beside the notebook.
    left = {"collapsed": True, "visible": True}
    begin = {
        "layout-restorer:data": {"main": {"dock": dock, "current": tab}, "left": left},
        "file-browser-filebrowser:cwd": {"path": ""},
        tab: {"data": {"path": path, "factory": "Notebook"}},
    }
    name = f"clusterlab-{sha256(path.encode()).hexdigest()[:8]}"
    workspace = json.dumps({"data": begin, "metadata": {"id": name}})
    WorkspacesManager(str(workspace_folder / JUPYTER_WORKSPACES)).save(name, workspace)
    return name


def jupyter_environment(workspace: Path) -> dict[str, str]:
    """Return the environment for JupyterLab, with announcements and update checks turned off.

    A terminal opens below the notebook, so that a cluster stays in sight during a `kill -9`.
    It finds the `clusterlab` command even if the virtual environment isn't active.
    An extension gives a busy computer time to reconnect the widgets after a reload.
    If the home folder isn't writable, Jupyter keeps its settings in `workspace`.
    """
    ours, environment = str(Path(__file__).parent / "jupyter"), dict(os.environ)
    for variable in ("JUPYTER_CONFIG_PATH", "JUPYTER_PATH"):  # for settings and for extensions
        environment[variable] = os.pathsep.join(filter(None, (ours, os.environ.get(variable))))
    environment["PATH"] = os.pathsep.join((sysconfig.get_path("scripts"), *os.get_exec_path()))
    environment.pop("JUPYTERLAB_DIR", None)  # it would point to another installation
    if not os.access(Path.home(), os.W_OK):
        environment["HOME"] = str(workspace / ".home")
        Path(environment["HOME"]).mkdir(exist_ok=True)
    return environment


def _is_free(port: int) -> bool:
    with socket.socket() as probe:
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, windows.REUSES_ADDRESSES)
        try:
            probe.bind(("127.0.0.1", port))
        except OverflowError as error:
            raise ScenarioError(
                f"{port} is not a valid port. Choose one from 1024 to 65535."
            ) from error
        except OSError:
            return False
    return True


def _is_root() -> bool:
    return hasattr(os, "geteuid") and os.geteuid() == 0  # there is no root on Windows
