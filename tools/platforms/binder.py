"""Run lab 00 on a machine like mybinder.org's, installed and started by `binder/` alone.

The limits take control groups (version 1, writable, as root on Linux); elsewhere there are none.

It says how long the first leader takes, on the simulator as Binder has it, and with
`--engine live` on Ray. The notebook is opened as it is, by a browser outside that machine.
With `--finale`, it works through the finale instead, with labs 15 and 16 solved.
"""

import argparse
import json
import os
import shutil
import signal
import socket
import subprocess
import sys
import threading
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager, suppress
from pathlib import Path

from playwright.sync_api import Page, expect

from clusterlab.cluster import ENGINE_VARIABLE
from clusterlab.real.ports import free_port
from tools.labs.jupyter import browser_page, wait_for_leader
from tools.labs.notebooks import path_of
from tools.labs.walkthrough import FEW_FRAMES, LabWalkthrough
from tools.platforms.lowest import UV

ROOT = Path(__file__).parents[2]
GROUPS = Path("/sys/fs/cgroup")
MIB = 1 << 20
HOME = ROOT / ".binder"
MEMORY_MIB, GUARANTEED_MIB, CORES, SHARED_MIB = 2048, 450, 1, 64
LAB = "lab/tree/labs/00_start_here/00_start_here.ipynb"
"""The address that a Binder badge opens."""
NOT_EMULATED = (
    f"other people's work, which may leave only the {GUARANTEED_MIB} MB that are guaranteed",
    "the image (Ubuntu, conda's Python) and its download",
    "the way from Binder's page through its hub and proxy",
    "an ordinary user without root",
)


def can_limit() -> bool:
    """Whether we may create control groups of version 1."""
    return all(os.access(GROUPS / kind, os.W_OK) for kind in ("memory", "cpu"))


class Container:
    """Runs a program within Binder's limits on memory, CPU and shared memory, if `limited`."""

    def __init__(self, *, limited: bool) -> None:
        self._name = f"clusterlab-{os.getpid()}-{id(self)}"
        self._limited = limited

    @contextmanager
    def run(
        self, command: list[str], cwd: Path, environment: Mapping[str, str], log: Path
    ) -> Iterator[subprocess.Popen[bytes]]:
        """A context in which a command runs; at its end all processes are ended."""
        with log.open("wb") as out:
            process = subprocess.Popen(
                [*self._enter(), *command], cwd=cwd, env=dict(environment), stdout=out, stderr=out,
                start_new_session=True,
            )  # fmt: skip
        try:
            yield process
        finally:
            process.send_signal(signal.SIGTERM)
            with suppress(subprocess.TimeoutExpired):
                process.wait(20)
            self._end(process)

    def memory_mib(self) -> int:
        """The memory (MiB) that the program uses now, without the disk cache."""
        memory = self._group("memory") / "memory.stat"
        if not self._limited:
            return 0
        stat = dict(line.split() for line in memory.read_text().splitlines())
        return (int(stat["total_rss"]) + int(stat.get("total_shmem", 0))) // MIB

    def _group(self, kind: str) -> Path:
        return GROUPS / kind / self._name

    def _enter(self) -> list[str]:
        """The command line that starts another command within the limits."""
        if not self._limited:
            return []
        for kind in ("memory", "cpu"):
            self._group(kind).mkdir()
        (self._group("memory") / "memory.limit_in_bytes").write_text(str(MEMORY_MIB * MIB))
        (self._group("cpu") / "cpu.cfs_period_us").write_text("100000")
        (self._group("cpu") / "cpu.cfs_quota_us").write_text(str(CORES * 100_000))
        # A container sees its own group at the root, and that is where programs look for limits.
        script = f"""
            for kind in memory cpu; do echo $$ > {GROUPS}/$kind/{self._name}/cgroup.procs; done
            mount -t tmpfs -o size={SHARED_MIB}m tmpfs /dev/shm
            mount --bind {self._group("memory")} {GROUPS}/memory
            exec "$@"
        """
        return ["unshare", "--mount", "--", "bash", "-euc", script, "small-machine"]

    def _end(self, process: subprocess.Popen[bytes]) -> None:
        if not self._limited:
            with suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)
            return
        inside = self._group("memory") / "cgroup.procs"
        while pids := inside.read_text().split():
            for pid in pids:
                with suppress(ProcessLookupError):
                    os.kill(int(pid), signal.SIGKILL)
            time.sleep(0.05)
        process.wait()
        for kind in ("memory", "cpu"):
            self._group(kind).rmdir()


def install() -> Path:
    """Copy the project and install it as `binder/` says; returns the folder of its programs."""
    pins = ROOT / "binder" / "requirements.txt"
    programs, mark = HOME / "env" / "bin", HOME / "installed.txt"
    if not mark.exists() or mark.read_bytes() != pins.read_bytes():
        subprocess.run([sys.executable, "-m", "venv", "--clear", HOME / "env"], check=True)
        # Binder uses pip, which installs the same pinned versions, but much more slowly.
        command = [*UV, "--quiet", "pip", "install", "--python", programs / "python", "-r", pins]
        subprocess.run(command, check=True)
        shutil.copyfile(pins, mark)
    copy = HOME / "repository"
    shutil.rmtree(copy, ignore_errors=True)
    files = subprocess.run(
        ["git", "ls-files", "-z"], cwd=ROOT, capture_output=True, text=True, check=True
    )
    for name in files.stdout.split("\0")[:-1]:
        (copy / name).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy2(ROOT / name, copy / name)
    subprocess.run(["./binder/postBuild"], cwd=copy, env=_environment(), check=True)
    return programs


def _environment(**more: str) -> dict[str, str]:
    path = f"{HOME / 'env' / 'bin'}{os.pathsep}{os.environ['PATH']}"
    kept = {name: os.environ[name] for name in ("LANG", "TMPDIR") if name in os.environ}
    return {**kept, "PATH": path, "HOME": str(HOME / "repository"), **more}


def work_through_finale(page: Page, url: str) -> str:
    """Do what the finale asks for, with the solutions as the learner's answers."""
    for lab in ("15", "16"):
        shutil.copy(
            path_of("solutions", lab), HOME / "repository" / path_of("labs", lab).relative_to(ROOT)
        )
    page.add_init_script(FEW_FRAMES)
    page.goto(url.replace("00_start_here", "33_your_own_raft"))
    expect(page.get_by_text("Python 3 (ipykernel) | Idle")).to_be_visible()
    (folder := HOME / "screenshots").mkdir(exist_ok=True)
    walkthrough = LabWalkthrough(page, folder)
    cells = json.loads(path_of("labs", "33").read_text(encoding="utf-8"))["cells"]
    if walkthrough.through(cells):
        raise SystemExit(f"A cell of the finale failed. See {folder}.")
    expect(walkthrough.cell(1)).to_contain_text("You wrote 6 of the 6 methods")
    return "the end of the finale"


def show_leader(page: Page, url: str) -> str:
    wait_for_leader(page, url)
    return "a leader on the screen"


def try_lab(engine: str | None, *, limited: bool, finale: bool) -> None:
    """Start JupyterLab with Binder's command, run a lab, and print the times and the memory."""
    port = free_port()
    command = ["./binder/start", "jupyter", "lab", "--ip=127.0.0.1", f"--port={port}"]
    command += ["--no-browser", "--IdentityProvider.token=binder"]
    command += ["--allow-root"] if os.geteuid() == 0 else []
    machine = Container(limited=limited)
    chosen = {} if engine is None else {ENGINE_VARIABLE: engine}
    log = HOME / "jupyter.log"
    begun = time.monotonic()
    with (
        machine.run(command, HOME / "repository", _environment(**chosen), log) as server,
        browser_page() as page,
    ):
        _wait_for(port, server, log)
        up = time.monotonic() - begun
        peak, done = [0], threading.Event()
        threading.Thread(target=_measure, args=(machine, peak, done), daemon=True).start()
        try:
            url = f"http://127.0.0.1:{port}/{LAB}?token=binder"
            reached = (work_through_finale if finale else show_leader)(page, url)
            took = time.monotonic() - begun
        finally:
            done.set()
    memory = f", {peak[0]} MiB at most" if limited else ""
    sys.stdout.write(
        f"{engine or 'as Binder starts it'}: the server after {up:.0f} s, {reached} "
        f"after {took:.0f} s{memory}.\n"
    )


def _wait_for(port: int, server: subprocess.Popen[bytes], log: Path) -> None:
    while server.poll() is None:
        with socket.socket() as probe:
            if probe.connect_ex(("127.0.0.1", port)) == 0:
                return
        time.sleep(0.1)
    raise SystemExit(f"binder/start has ended:\n{log.read_text()}")


def _measure(machine: Container, peak: list[int], done: threading.Event) -> None:
    while not done.wait(0.2):
        peak[0] = max(peak[0], machine.memory_mib())


def main() -> None:
    """Install the project and try lab 00."""
    parser = argparse.ArgumentParser(prog="binder", description=__doc__)
    parser.add_argument("--engine", choices=("sim", "live"), help="default: what binder/start says")
    parser.add_argument("--no-limits", action="store_true", help="create no control group")
    parser.add_argument("--finale", action="store_true", help="try the finale instead of lab 00")
    options = parser.parse_args()
    limited = can_limit() and not options.no_limits
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # run the clean-up on SIGTERM too
    HOME.mkdir(exist_ok=True)
    install()
    limits = f"{MEMORY_MIB} MiB, {CORES} core, {SHARED_MIB} MiB of shared memory"
    sys.stdout.write(f"Limited to {limits}.\n" if limited else "Running without Binder's limits.\n")
    sys.stdout.write("Not emulated: " + "; ".join(NOT_EMULATED) + ".\n")
    try_lab(options.engine, limited=limited, finale=options.finale)


if __name__ == "__main__":
    main()
