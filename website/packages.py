"""Assemble Python for the browser: Pyodide from npm, and the labs' packages from PyPI.

The packages are compiled, stripped of unused files (`python/precompile.py`) and packed into
archives (`archives.py`). A snapshot of Python's memory saves visitors the time of the first imports
(`python/snapshot.mjs`).
"""

import gzip
import json
import re
import shutil
import subprocess
import sys
import zipfile
from collections.abc import Collection, Iterable
from pathlib import Path
from typing import Any
from urllib.request import urlopen

from tools.browser import browser, find_browser
from tools.website.server import served
from website.archives import ARCHIVE, packed, write_archives
from website.paths import HERE, ROOT

# Three ways to start JupyterLab sooner didn't help. Prerendering it with speculation rules leaves
# the notebook without a kernel, because Chromium delays workers until the click. Removing 15 unused
# extensions saves 3%, which is within the noise, and inlining its settings saves nothing.
RUNTIME = ("pyodide.asm.mjs", "pyodide.asm.wasm")
QUICK_STDLIB = Path("quick", "python_stdlib.zip")
"""In Pyodide's folder, a standard library that halves the startup time without a snapshot."""
PRELOADED = ["micropip", "piplite", "ipykernel", "comm", "pyodide-kernel", "jedi", "ipython"]
"""Packages that JupyterLite's kernel would try to install. They are already in the archive."""
NOT_NEEDED = ("jupyterlab_widgets", "widgetsnbextension")
"""Packages that ipywidgets requires, but that only a notebook server uses."""
SNAPSHOT = """"Suspending" in WebAssembly && new Promise((done, fail) => {
  const worker = new Worker("snapshot.mjs", { type: "module" });
  worker.onmessage = ({ data }) => data.memory && done(data);
  worker.onerror = ({ message }) => fail(new Error(message));
})"""
"""JavaScript that takes the snapshot, or is false if the browser lacks Promise Integration."""


def put_python(target: Path, work: Path, kernel: Path) -> None:
    """Put Pyodide and all packages into the folder `target`.

    Downloads are cached in `work`. `kernel` is the folder of JupyterLite's Python kernel.
    """
    others = shutil.ignore_patterns("pre*", "*.py", "game.mjs", "__pycache__")
    shutil.copytree(HERE / "python", target, ignore=others)
    pyodide = install_pyodide(work)
    copy_runtime(pyodide, target)
    # With a snapshot, the original is just as quick, and it has the source code for tracebacks.
    shutil.copyfile(pyodide / QUICK_STDLIB.name, target / QUICK_STDLIB.name)
    wheels = [*pinned_wheels(work / "packages", pyodide), *_own(work / "own", kernel, pyodide)]
    files = _files_in(wheels)
    (target / ARCHIVE).write_bytes(packed(files, level=0))  # the snapshot needs all of them
    imported = _snapshot(target)
    write_archives(files, imported, target)
    for name in RUNTIME:
        compress(target / name)
    (worker,) = kernel.glob("static/comlink.worker.*.js")
    script = (target / "worker.mjs").read_text(encoding="utf-8")
    address = f"../../extensions/{kernel.parent.name}/{kernel.name}/static/{worker.name}"
    (target / "worker.mjs").write_text(script.replace("KERNEL", address), encoding="utf-8")


def install_pyodide(work: Path) -> Path:
    """Return the folder of Pyodide's npm package, installing it if the lock file has changed."""
    lock, mark = HERE / "package-lock.json", work / "node_modules" / "installed.lock"
    pyodide, script = mark.with_name("pyodide"), HERE / "python" / "precompile_stdlib.py"
    sources = lock.read_bytes() + script.read_bytes()
    if not mark.exists() or mark.read_bytes() != sources:
        for name in ("package.json", lock.name):
            shutil.copyfile(HERE / name, work / name)
        npm = ["npm", "ci", "--omit=dev", "--ignore-scripts", "--silent"]
        subprocess.run(npm, cwd=work, check=True)
        quick = pyodide / QUICK_STDLIB
        quick.parent.mkdir()
        shutil.copyfile(pyodide / quick.name, quick)
        _node(HERE / "python" / "precompile.mjs", pyodide, script, quick.parent)
        mark.write_bytes(sources)
    return pyodide


def copy_runtime(pyodide: Path, target: Path) -> None:
    """Copy Pyodide without any packages. Its entry point is named `runtime.mjs`."""
    for name in RUNTIME:
        shutil.copyfile(pyodide / name, target / name)
    shutil.copyfile(pyodide / QUICK_STDLIB, target / QUICK_STDLIB.name)
    shutil.copyfile(pyodide / "pyodide.mjs", target / "runtime.mjs")
    lock = json.loads((pyodide / "pyodide-lock.json").read_text(encoding="utf-8"))
    (target / "pyodide-lock.json").write_text(json.dumps({**lock, "packages": {}}), "utf-8")


def compress(file: Path) -> None:
    """Compress a file for the worker, because not every web server does.

    The name doesn't end in .gz, which would make some servers tell the browser to decompress it.
    """
    file.with_name(f"{file.name}.packed").write_bytes(gzip.compress(file.read_bytes(), 6, mtime=0))
    file.unlink()


def _snapshot(folder: Path) -> set[str]:
    """Write `memory.bin` and return its modules' names, if a suitable browser is installed.

    The site also works without it.
    """
    snapshot = None
    if find_browser():
        with served(folder) as address, browser() as chromium:
            page = chromium.new_page()
            page.goto(f"{address}/pyodide-lock.json")
            snapshot = page.evaluate(SNAPSHOT)
    if not snapshot:
        sys.stdout.write("Install Chromium 137 or newer to make Python start faster on the site.\n")
        return set()
    with urlopen(snapshot["memory"]) as memory:
        content = gzip.decompress(memory.read())
    # A browser offers only the default level of compression.
    (folder / "memory.bin").write_bytes(gzip.compress(content, 8, mtime=0))
    return set(snapshot["modules"].split())


def pinned_wheels(folder: Path, pyodide: Path, names: Collection[str] = ()) -> list[Path]:
    """Return the wheels in `browser.lock`, or the named ones. Download them if it has changed."""
    lock, mark = HERE / "browser.lock", folder / "installed.lock"
    entries = re.split(r"(?m)^(?=\w)", lock.read_text(encoding="utf-8"))
    wanted = "".join(entry for entry in entries if not names or entry.partition("==")[0] in names)
    if not mark.exists() or mark.read_text(encoding="utf-8") != wanted:
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        (lock := folder / "wanted.lock").write_text(wanted, encoding="utf-8")
        pure = ["--only-binary", ":all:", "--platform", "any", "--abi", "none"]
        pure += ["--implementation", "py", "--python-version", "3.14"]
        _pip("download", "--no-deps", *pure, "--require-hashes", "-r", lock, "-d", folder)
        precompile(folder, pyodide)
        shutil.copyfile(lock, mark)
    return sorted(folder.glob("*.whl"))


def _own(folder: Path, kernel: Path, pyodide: Path) -> list[Path]:
    """Return the wheels of clusterlab, the kernel, its import hook and `stand_ins/`."""
    shutil.rmtree(folder, ignore_errors=True)
    _pip("wheel", "--no-deps", "--no-build-isolation", "-w", folder, ROOT)
    for kernel_wheel in kernel.glob("static/pypi/*.whl"):
        if not kernel_wheel.name.startswith("widgetsnbextension"):
            shutil.copy(kernel_wheel, folder)
    for module in (HERE / "python" / "deferred_imports.py", *(HERE / "stand_ins").glob("*.py")):
        with zipfile.ZipFile(folder / f"{module.stem}-0-py3-none-any.whl", "w") as wheel:
            wheel.write(module, module.name)
            wheel.writestr(f"{module.stem}-0.dist-info/METADATA", f"Name: {module.stem}\n")
    precompile(folder, pyodide)
    return sorted(folder.glob("*.whl"))


def with_stubs(modules: Iterable[Path]) -> set[Path]:
    """Return these modules, and the stubs in which lazy_loader finds their names."""
    found = set(modules)
    return found | {stub for file in found if (stub := file.with_suffix(".pyi")).exists()}


def add_lazy_loader(target: Path, work: Path, pyodide: Path) -> None:
    """Add the one library that `import clusterlab` needs to a zip archive."""
    (wheel,) = pinned_wheels(work / "lazy-loader", pyodide, ["lazy-loader"])
    with zipfile.ZipFile(target, "a", zipfile.ZIP_DEFLATED) as archive:
        for name, content in _files_in([wheel]).items():
            archive.writestr(name, content)


def precompile(folder: Path, pyodide: Path) -> None:
    """Add bytecode for Pyodide's version of Python to all wheels in a folder."""
    _node(HERE / "python" / "precompile.mjs", pyodide, HERE / "python" / "precompile.py", folder)


def _node(*command: Path) -> None:
    subprocess.run(["node", *command], check=True, stdout=subprocess.DEVNULL)


def _pip(*arguments: Any) -> None:
    command = [sys.executable, "-m", "pip", "--disable-pip-version-check", "--quiet", *arguments]
    subprocess.run(command, check=True)


def _files_in(wheels: Iterable[Path]) -> dict[str, bytes]:
    """Return the contents of the wheels' files by path."""
    files = {}
    for wheel in sorted(wheels):
        if wheel.name.startswith(NOT_NEEDED):
            continue
        with zipfile.ZipFile(wheel) as contents:
            for name in contents.namelist():
                # A wheel's RECORD lists the files that it had before it was compiled.
                if not name.endswith(("/", ".dist-info/RECORD")):
                    files[name] = contents.read(name)
    return files
