"""Run several learners on this machine, each as a separate user, as on JupyterHub.

They share a read-only environment. The script reports each learner's memory and CPU use, and
whether one can stop another's cluster, read its files, or join its Ray. It needs root to switch
users, but creates no accounts.
"""

import argparse
import os
import shutil
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import psutil

ROOT = Path(__file__).parents[2]
PYTHON = Path(sys.executable).resolve()
"""All users must be able to run it."""
FIRST_USER = 20_001
MEASURE_S = 10.0
MIB = 1 << 20


class Learner:
    """A user with a JupyterLab server, and with a process that runs a cluster as a kernel would."""

    def __init__(self, number: int, engine: str, programs: Path, folder: Path) -> None:
        self.user = FIRST_USER + number
        self.engine = engine
        self.home = folder / f"learner-{number}"
        self.home.mkdir(mode=0o700)
        os.chown(self.home, self.user, self.user)
        as_user = ["setpriv", f"--reuid={self.user}", f"--regid={self.user}", "--clear-groups"]
        lab = ["-m", "jupyterlab", "--no-browser", "--ip=127.0.0.1", "--port=0"]
        kernel = ["-P", str(Path(__file__).with_name("shared_server_user.py")), engine]
        self.server, self.kernel = (
            subprocess.Popen(
                [*as_user, programs / "python", *arguments],
                cwd=self.home,
                env={"HOME": str(self.home), "USER": f"learner-{number}", "PATH": os.defpath},
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
                stderr=(folder / f"{number}-{name}.log").open("wb"),
                text=True,
            )
            for name, arguments in (("server", lab), ("kernel", kernel))
        )

    def processes(self) -> list[psutil.Process]:
        """All processes of this user."""
        return [one for one in psutil.process_iter(["uids"]) if _user(one) == self.user]

    def memory_mib(self) -> float:
        """The proportional memory (PSS) of all processes of this user, in MiB."""
        return sum(_pss_mib(one) for one in self.processes())

    def ask(self, line: str) -> str:
        """Send a line to the process with the cluster, and return its answer."""
        assert self.kernel.stdin is not None
        assert self.kernel.stdout is not None
        self.kernel.stdin.write(f"{line}\n")
        self.kernel.stdin.flush()
        return self.kernel.stdout.readline().strip()

    def wait_for_leader(self) -> bool:
        """Wait until the cluster has a leader; False if its process has ended."""
        assert self.kernel.stdout is not None
        return any(line.startswith("ready") for line in iter(self.kernel.stdout.readline, ""))

    def end(self) -> None:
        """End all processes of this user."""
        self.kernel.communicate(timeout=60)
        self.server.terminate()
        self.server.wait()
        for one in self.processes():
            one.kill()


def _user(process: psutil.Process) -> int | None:
    uids = process.info["uids"]
    return None if uids is None else int(uids.real)


def _pss_mib(process: psutil.Process) -> float:
    try:
        return float(process.memory_full_info().pss) / MIB
    except psutil.Error:
        return 0.0


def _cpu_s(processes: list[psutil.Process]) -> float:
    total = 0.0
    for one in processes:
        try:
            total += sum(one.cpu_times()[:2])
        except psutil.Error:
            continue
    return total


def install(folder: Path) -> Path:
    """Install clusterlab for all users, who cannot change it; returns its folder of programs."""
    uv = [sys.executable, "-m", "uv", "--quiet"]
    environment = folder / "environment"
    subprocess.run([*uv, "venv", "--python", PYTHON, environment], check=True)
    install = [*uv, "pip", "install", "--compile-bytecode", "--python", environment]
    subprocess.run([*install, "--require-hashes", "-r", ROOT / "requirements.lock"], check=True)
    subprocess.run([*install, "--no-deps", ROOT], check=True)
    return environment / "bin"


@contextmanager
def classroom(simulated: int, live: int, environment: Path | None) -> Iterator[list[Learner]]:
    """A context with learners whose clusters run; at the end all processes are ended."""
    folder = Path(tempfile.mkdtemp(prefix="clusterlab-class-"))
    folder.chmod(0o755)
    learners: list[Learner] = []
    try:
        programs = install(folder) if environment is None else environment / "bin"
        for number, engine in enumerate(["sim"] * simulated + ["live"] * live):
            learners.append(Learner(number, engine, programs, folder))
            # Start one after another, as in a class; thirteen starts at once would be unrealistic.
            if not learners[-1].wait_for_leader():
                log = (folder / f"{number}-kernel.log").read_text()
                raise SystemExit(f"a learner's cluster did not start:\n{log[-2000:]}")
        yield learners
    finally:
        for one in learners:
            one.end()
        shutil.rmtree(folder, ignore_errors=True)


def report_usage(learners: list[Learner]) -> None:
    """Print the memory and processor time of learners, by engine."""
    before = {one.user: _cpu_s(one.processes()) for one in learners}
    time.sleep(MEASURE_S)
    for engine in ("sim", "live"):
        some = [one for one in learners if one.engine == engine]
        if some:
            memory = [one.memory_mib() for one in some]
            used = [_cpu_s(one.processes()) - before[one.user] for one in some]
            sys.stdout.write(
                f"{len(some)} learners ({engine}): {max(memory):.0f} MiB each at most, "
                f"{100 * sum(used) / len(some) / MEASURE_S:.0f}% of a core each\n"
            )


def check_isolation(attacker: Learner, victim: Learner) -> bool:
    """Whether one learner's processes, files and Ray are protected from another's."""
    processes = victim.processes()
    opened = {str(path) for path in _files_of(victim)}
    ports = {
        f"127.0.0.1:{one.laddr.port}"
        for process in processes
        if process.name() == "gcs_server"
        for one in process.net_connections("tcp")
        if one.status == psutil.CONN_LISTEN
    }
    attempts = {"stop": [str(one.pid) for one in processes], "read": opened, "join": ports}
    if ports and victim.ask(f"join {' '.join(ports)}") == "refused":
        raise SystemExit("Not even its owner can join a Ray here, so this shows nothing.")
    safe = True
    for verb, what in attempts.items():
        if what:
            answer = attacker.ask(f"{verb} {' '.join(what)}")
            safe &= answer == "refused"
            sys.stdout.write(f"{verb} {len(what)} of a {victim.engine} neighbor's: {answer}\n")
    return safe


def _files_of(learner: Learner) -> Iterator[Path]:
    """The home of a user, and the user's files in the folder for temporary files."""
    yield learner.home
    for path in Path(tempfile.gettempdir()).iterdir():
        with suppress(FileNotFoundError):  # other programs' files come and go
            if path.lstat().st_uid == learner.user:
                yield path


def main() -> int:
    """Run a class; returns 1 if a learner's cluster is not protected from others."""
    parser = argparse.ArgumentParser(prog="shared-server", description=__doc__)
    parser.add_argument("--simulated", type=int, default=10, metavar="N")
    parser.add_argument("--live", type=int, default=3, metavar="N")
    parser.add_argument(
        "--environment",
        type=Path,
        metavar="FOLDER",
        help="an existing one, such as /opt/clusterlab",
    )
    options = parser.parse_args()
    if os.geteuid():
        parser.error("this becomes other users, which takes root")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # run the clean-up on SIGTERM too
    with classroom(options.simulated, options.live, options.environment) as learners:
        report_usage(learners)
        victims = {one.engine: one for one in learners[1:]}
        unprotected = [one for one in victims.values() if not check_isolation(learners[0], one)]
        return 1 if unprotected else 0


if __name__ == "__main__":
    sys.exit(main())
