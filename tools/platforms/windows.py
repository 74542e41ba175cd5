"""Run `checks.py` on a Windows build of Python under Wine: `make tool ARGS=windows`.

The arguments go to pytest. Python, Wine's prefix and a virtual environment are kept in
`.pythons/wine`, and clusterlab's wheel is installed again on every run.
"""

import fcntl
import os
import shutil
import signal
import subprocess
import sys
import tempfile
from pathlib import Path

from clusterlab.real.install import INSTALLERS, fetch_micromamba
from tools.platforms.lowest import ROOT, UV

VERSION = (ROOT / ".python-version").read_text("utf-8").strip()
FOLDER = ROOT / ".pythons" / "wine"
DRIVE = FOLDER / "prefix" / "drive_c"
USER = "Zoë Smith"
"""The folder for the virtual environment and all files. Its name has a space and an accent."""
VENV = DRIVE / USER / "venv"
PYTHON = rf"C:\{USER}\venv\Scripts\python.exe"
ENVIRONMENT = {name: value for name, value in os.environ.items() if not name.startswith("PYTHON")}
ENVIRONMENT |= {
    "WINEPREFIX": str(DRIVE.parent),
    "WINEDEBUG": "-all",
    # No downloads, no desktop entries, and no debugger that would wait after a crash.
    "WINEDLLOVERRIDES": "mscoree,mshtml,winemenubuilder.exe,winedbg.exe=",
    "WINEPATH": r"C:\Python;C:\Python\Library\bin",  # conda's Python keeps its libraries there
    "LC_ALL": "C.UTF-8",  # for the names of files; programs still get the code page 1252
}


def run(*command: str | Path, **options) -> None:
    subprocess.run(command, check=True, **options)


def wine(*command: str | Path, check: bool = True) -> int:
    """Run a Windows program. Python under Wine needs its standard streams to be pipes."""
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with subprocess.Popen(["wine", *command], cwd=ROOT, env=ENVIRONMENT, **pipes) as process:
        process.stdin.close()
        while data := os.read(process.stdout.fileno(), 1 << 16):
            print(data.decode("cp1252", "replace").replace("\r\n", "\n"), end="", flush=True)
    if check and process.returncode:
        sys.exit(f"This command failed under Wine: {' '.join(map(str, command))}")
    return process.returncode


def stop_wine() -> None:
    """End all processes of our own prefix."""
    for option in ("--kill", "--wait"):
        subprocess.run(["wineserver", option], env=ENVIRONMENT, check=False)


def create_prefix() -> None:
    """Set up Windows 10 with conda-forge's Python, and work around three gaps in Wine 8."""
    print(f"Installing Python {VERSION} for Windows from conda-forge ...", flush=True)
    wine("winecfg", "-v", "win10")
    conda = next(filter(None, map(shutil.which, INSTALLERS)), None) or fetch_micromamba(FOLDER)
    python = DRIVE / "Python"
    create = ["create", "--yes", "--quiet", "--channel", "conda-forge", "--override-channels"]
    run(conda, *create, "--platform", "win-64", "--prefix", python, f"python={VERSION}")
    shutil.rmtree(python / "lib", ignore_errors=True)  # it would hide the folder Lib

    (python / "DLLs" / "_wmi.pyd").unlink()  # it aborts under Wine, and Python can do without it
    # Wheels that are written in Rust need this library for their random numbers.
    exports = "LIBRARY bcryptprimitives.dll\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n"
    (FOLDER / "random.def").write_text(exports, encoding="ascii")
    library = DRIVE / "windows" / "system32" / "bcryptprimitives.dll"
    if not library.exists():
        run("x86_64-w64-mingw32-as", "-o", "empty.o", cwd=FOLDER, input=b"")
        link = ["x86_64-w64-mingw32-ld", "-shared", "-e", "0", "empty.o", "random.def"]
        run(*link, "-o", library, cwd=FOLDER)
    wine(r"C:\Python\python.exe", "-m", "venv", rf"C:\{USER}\venv")
    # `shutil` has a fallback for this function, which also aborts.
    startup = "import _winapi; vars(_winapi).pop('CopyFile2', None)\n"
    (VENV / "Lib" / "site-packages" / "wine.pth").write_text(startup, encoding="ascii")


def install_dependencies() -> None:
    """Install the locked wheels with uv, because pip takes minutes under Wine."""
    packages = VENV / "Lib" / "site-packages"
    target = ["--python-platform", "x86_64-pc-windows-msvc", "--python-version", VERSION]
    wanted = [
        "-c",
        "requirements.lock",
        "-r",
        "pyproject.toml",
        "--extra",
        "deck",
        "pytest-timeout",
    ]
    run(*UV, "pip", "install", "--quiet", "--target", packages, *target, *wanted, cwd=ROOT)
    for name in ("share", "etc"):  # Jupyter's files belong at the top of the environment
        shutil.copytree(packages / name, VENV / name, dirs_exist_ok=True)


def install_clusterlab() -> None:
    with tempfile.TemporaryDirectory() as folder:
        build = [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", folder]
        run(*build, cwd=ROOT)
        [wheel] = Path(folder).glob("*.whl")
        options = ["--quiet", "--no-index", "--no-deps", "--force-reinstall"]
        wine(PYTHON, "-m", "pip", "--isolated", "install", *options, f"Z:{wheel}")


def main(arguments: list[str]) -> int:
    """Return pytest's exit code. With --reuse as the first argument, don't install again."""
    if not (VENV / "etc").exists():  # also after an interrupted installation
        shutil.rmtree(FOLDER, ignore_errors=True)
    DRIVE.parent.mkdir(parents=True, exist_ok=True)
    stop_wine()  # an earlier run may have been killed
    # Wine's background processes would otherwise inherit the pipes of the first program.
    quiet = {"env": ENVIRONMENT, "stdout": subprocess.DEVNULL, "stderr": subprocess.DEVNULL}
    try:
        run("wineserver", "--persistent", **quiet)
        run("wine", "wineboot", **quiet)
        is_new = not VENV.exists()
        if is_new:
            create_prefix()
        is_reused = arguments[:1] == ["--reuse"]
        if is_new or not is_reused:
            install_dependencies()
            install_clusterlab()
        pytest = ["-m", "pytest", "--noconftest", "-p", "no:cacheprovider", "--durations=10"]
        pytest += [rf"--basetemp=C:\{USER}\work", "tests/windows/checks.py"]
        return wine(PYTHON, *pytest, *arguments[is_reused:], check=False)
    finally:
        stop_wine()


if __name__ == "__main__":
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # so that Wine is stopped
    FOLDER.parent.mkdir(exist_ok=True)
    with FOLDER.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # a run that ends would stop another run's Wine
        sys.exit(main(sys.argv[1:]))
