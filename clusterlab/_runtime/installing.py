"""Tell the user how to add packages, in the way that fits how clusterlab was installed.

No command names clusterlab itself without a URL, because it isn't on a package index: that name
could install somebody else's package.
"""

import json
import re
import sys
from importlib.util import find_spec
from pathlib import Path

from clusterlab._runtime import windows
from clusterlab.core.display.shell import command_line

_CHECKOUT = Path(__file__).parents[2]


def install_command(*packages: str) -> str:
    """Return the command that adds packages, in backticks, to follow the word "run".

    A plain name gets the versions that clusterlab supports.
    """
    wanted = [*map(_requirement, packages)]
    if source := _uvx_source():  # its environments can't be changed, so run in another one
        is_command = Path(sys.argv[0]).stem == "clusterlab"
        arguments = sys.argv[1:] if is_command else ["lab"]
        return _quoted("uvx", *_uv_options(wanted), "--from", source, "clusterlab", *arguments)
    return _pip("install", *wanted)


def uninstall_command(*packages: str) -> str:
    """Return the command that removes packages, in backticks."""
    return _pip("uninstall", *packages)


def servers_advice(extra: str, packages: list[str], installer: str) -> str:
    """Say how to install real servers, starting with the word "run". They need Unix.

    Args:
        extra: The name of their extra in `pyproject.toml`.
        packages: The Python packages in that extra.
        installer: The module that downloads the servers into the environment.
    """
    if _is_made_by_make():
        return f"run {_quoted('make', 'setup', f'EXTRAS={extra}')} in {_CHECKOUT}"
    if source := _uvx_source():  # the servers would be lost with the next update or cleanup
        options = _uv_options([*map(_requirement, packages)])
        return (
            f"run {_quoted('uv', 'tool', 'install', *options, source)} and then "
            f'`"$(uv tool dir)/clusterlab/bin/python" -m {installer}`, and from then on start '
            "`clusterlab` without uvx"
        )
    return f"run {install_command(*packages)} and then {_quoted(sys.executable, '-m', installer)}"


def _pip(action: str, *packages: str) -> str:
    """Name this Python in the command, because a plain `pip` may belong to another one."""
    if find_spec("pip") is None:  # uv creates environments without pip
        return _quoted("uv", "pip", action, "--python", sys.executable, *packages)
    command = _quoted(sys.executable, "-m", "pip", action, *packages)
    needs_operator = windows.ON_WINDOWS and command.startswith('`"')
    return f"{command} (in PowerShell, put & before it)" if needs_operator else command


def _quoted(*arguments: str) -> str:
    return f"`{command_line(arguments)}`"


def _uv_options(requirements: list[str]) -> list[str]:
    version = f"{sys.version_info.major}.{sys.version_info.minor}"
    return ["--python", version, *(word for one in requirements for word in ("--with", one))]


def _is_made_by_make() -> bool:
    is_in_clone = Path(sys.prefix).resolve() == (_CHECKOUT / ".venv").resolve()
    return is_in_clone and Path(sys.prefix, ".lab").exists()


def _uvx_source() -> str:
    """Return the URL or path that uvx got clusterlab from, or "" if uvx didn't start this."""
    is_in_cache = any((folder / "CACHEDIR.TAG").exists() for folder in Path(sys.prefix).parents[:2])
    if not is_in_cache or find_spec("pip") is not None:
        return ""
    origin = json.loads(_metadata("direct_url.json") or "{}")  # PEP 610
    if not (repository := origin.get("vcs_info")):
        return str(origin.get("url", ""))
    revision = repository.get("requested_revision")
    return f"{repository['vcs']}+{origin['url']}" + (f"@{revision}" if revision else "")


def _requirement(package: str) -> str:
    """Add to a package's name the extras and versions that clusterlab asks for."""
    pattern = rf"(?m)^Requires-Dist: ({re.escape(package)}(?![\w.-])[^;\n]*)"
    found = re.search(pattern, _metadata("METADATA"))
    return found[1].strip() if found else package


def _metadata(name: str) -> str:
    """Return a file that the installer wrote about clusterlab, or "" if there is none."""
    from importlib.metadata import distributions  # noqa: PLC0415 - slow, and rarely needed

    return next((found.read_text(name) or "" for found in distributions(name="clusterlab")), "")
