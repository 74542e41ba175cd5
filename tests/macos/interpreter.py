"""A Python interpreter that runs extra code at startup, as do all processes that it starts.

Sandboxes get an empty environment, so the code is installed in a virtual environment.
"""

import os
import site
import subprocess
import sys
import sysconfig
import venv
from pathlib import Path

LIKE_MACOS = (
    ""
    if sys.platform == "darwin"
    else f"import runpy; runpy.run_path({str(Path(__file__).with_name('imitation.py'))!r})\n"
)


class Interpreter:
    """Runs commands in `folder`. As on macOS, the paths of its folders contain a symlink."""

    def __init__(self, folder: Path, startup: str) -> None:
        for name in ("work", "T"):
            (folder / "private" / name).mkdir(parents=True)
        (folder / "var").symlink_to("private")
        self.folder, self._temporary = folder / "var" / "work", folder / "var" / "T"
        venv.create(folder / "venv", symlinks=True)
        self._python = folder / "venv" / "bin" / "python"
        self._packages = Path(sysconfig.get_path("purelib", "venv", {"base": folder / "venv"}))
        lines = [f"import site; site.addsitedir({path!r})" for path in site.getsitepackages()]
        (self._packages / "startup.pth").write_text("\n".join([*lines, "import startup\n"]))
        self.at_startup(startup)

    def at_startup(self, code: str) -> None:
        """Replace the code that each new process runs first."""
        (self._packages / "startup.py").write_text(code)

    def write(self, files: dict[str, str]) -> None:
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text, encoding="utf-8")

    def run(self, *arguments: str, code: int = 0) -> str:
        """Run Python, and return its output with all whitespace reduced to single spaces."""
        done = subprocess.run(
            [self._python, *arguments],
            cwd=self.folder,
            env={**os.environ, "TMPDIR": str(self._temporary), "COLUMNS": "200"},
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == code, done.stdout + done.stderr
        return " ".join((done.stdout + done.stderr).split())

    def clusterlab(self, *arguments: str, code: int = 0) -> str:
        return self.run("-m", "clusterlab", *arguments, code=code)
