"""Run live clusters on three emulated machines that crash or lose their network.

Each machine is a set of Linux namespaces with its own processes, files and network, connected to a
virtual switch, and runs Ray as its manual describes. Killing a machine's first process kills all of
them, whereas taking its link down leaves them running. The namespaces need root, and disappear with
their processes.
"""

import argparse
import os
import secrets
import shlex
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import psutil

from tools.processes import command

ROOT = Path(__file__).parents[2]
PROGRAMS = Path(sys.executable).parent
SUBNET = "10.77.0."
PORT = 6379
RAY_SETTINGS = {
    "RAY_AUTH_MODE": "token",
    "RAY_USAGE_STATS_ENABLED": "0",
    "RAY_worker_niceness": "0",  # or all other processes would have priority over the nodes
    # It asks each machine once a second, and gives up one that owes three answers.
    "RAY_health_check_period_ms": "1000",
    "RAY_health_check_timeout_ms": "4000",
    "RAY_health_check_failure_threshold": "3",
    # On a busy machine Ray's own helpers take longer to start than it waits for them.
    "RAY_agent_register_timeout_ms": "180000",
    "RAY_raylet_start_wait_time_s": "180",
}
CLEANUP_LIMIT_S = 120.0
MACHINE_SETUP = (
    f"cd {shlex.quote(str(ROOT))}",
    "mount -t tmpfs tmpfs /tmp",
    'mkdir -p "$PWD" && mount --no-canonicalize --bind . "$PWD"',  # in case the clone is in /tmp
    "mount -t tmpfs tmpfs /dev/shm",
    "ip link set lo up",
)


State = set[str]


class Machine:
    """A simulated machine: Linux namespaces with processes, a network and files of their own."""

    def __init__(self, *kinds: str, setup: Sequence[str] = ()) -> None:
        first = " && ".join([*setup, "echo up", "exec sleep infinity"])
        self._started = subprocess.Popen(
            ["unshare", "--net", *kinds, "--fork", "--kill-child", "sh", "-c", first],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            start_new_session=True,
        )
        assert self._started.stdout is not None
        if (line := self._started.stdout.readline().decode().strip()) != "up":
            raise SystemExit(f"A machine could not be set up: {line}")
        (self.first,) = psutil.Process(self._started.pid).children()
        self.address = ""
        self.kinds = kinds

    def inside(self, *command: str | Path) -> list[str]:
        """The command line that runs a command on this machine."""
        into = ["-n", "-m", "-p", "-u", f"--wdns={ROOT}"] if self.kinds else ["-n"]
        # Give Ray's helpers priority, since Ray ends itself if they are late.
        first = ["nice", "-n", "-5"]
        return [*first, "nsenter", "-t", str(self.first.pid), *into, *map(str, command)]

    def run(self, *command: str | Path) -> str:
        """Run a command on this machine, and return its output."""
        done = subprocess.run(self.inside(*command), capture_output=True, text=True, check=False)
        if done.returncode:
            raise SystemExit(f"{' '.join(map(str, command))}:\n{done.stdout}\n{done.stderr}")
        return done.stdout

    def processes(self) -> list[psutil.Process]:
        """All processes on this machine but the first."""
        space = Path(f"/proc/{self.first.pid}/ns/net").readlink()
        found = []
        for one in psutil.process_iter():
            try:
                inside = Path(f"/proc/{one.pid}/ns/net").readlink() == space
                if inside and one != self.first and one.status() != psutil.STATUS_ZOMBIE:
                    found.append(one)
            except psutil.Error, OSError:
                continue
        return found

    def path(self, name: str) -> Path:
        """The path by which a file of this machine is reached from outside."""
        return Path(f"/proc/{self.first.pid}/root{name}")

    def state(self) -> State:
        """The processes and the files in /tmp, without those that belong to Ray."""
        running = {f"{one.pid} {command(one)[:80]}" for one in self.processes()}
        files = {path.name for path in self.path("/tmp").iterdir()} - {"ray", "replay.html"}
        return {one for one in running if "ray::IDLE" not in one} | files

    def listening(self) -> str:
        """The addresses at which clusterlab's processes listen."""
        found = [line.split() for line in self.run("ss", "-ltnpH").splitlines()]
        ours = [line[3] for line in found if "ray::NodeProc" in line[-1]]  # the kernel cuts names
        return " ".join(ours) or "nothing of ours"

    def kill(self) -> None:
        """End the first process, with which the kernel ends all others at once."""
        if self.first.is_running():
            self.first.kill()
        self._started.wait()


class Switch(Machine):
    """A network switch that joins machines."""

    def __init__(self) -> None:
        super().__init__(setup=["ip link add hub type bridge", "ip link set hub up"])
        self.run("ip", "addr", "add", f"{SUBNET}254/24", "dev", "hub")

    def join(self, number: int, machine: Machine) -> None:
        """Connect a machine to the switch, and give it an address."""
        set_link, space = f"m{number}", str(machine.first.pid)
        self.run(
            "ip", "link", "add", set_link, "type", "veth", "peer", "name", "eth0", "netns", space
        )
        self.run("ip", "link", "set", set_link, "master", "hub", "up")
        machine.address = f"{SUBNET}{number}"
        machine.run("ip", "addr", "add", f"{machine.address}/24", "dev", "eth0")
        machine.run("ip", "link", "set", "eth0", "up")
        machine.run("ip", "route", "add", "default", "via", f"{SUBNET}254")

    def set_link(self, number: int, *, plugged: bool) -> None:
        """Connect or disconnect a machine that has joined."""
        self.run("ip", "link", "set", f"m{number}", "up" if plugged else "down")


class RayMachines:
    """Several machines on one switch, each with Ray; the first is Ray's head."""

    def __init__(self, size: int) -> None:
        self.machines: dict[str, Machine] = {}
        self.numbers: dict[str, int] = {}
        self.switch = Switch()
        os.environ |= {**RAY_SETTINGS, "RAY_AUTH_TOKEN": secrets.token_hex(32)}
        try:
            self.add(1)
            with ThreadPoolExecutor() as pool:
                list(pool.map(self.add, range(2, size + 1)))
        except BaseException:
            self.end()
            raise

    @property
    def head(self) -> str:
        """The address of Ray's head."""
        return f"{next(iter(self.machines))}:{PORT}"

    def add(self, number: int) -> None:
        """Add a machine, and start Ray on it as its manual says."""
        machine = Machine("--mount", "--pid", "--uts", "--mount-proc", setup=MACHINE_SETUP)
        self.switch.join(number, machine)
        head = not self.machines
        self.machines[machine.address], self.numbers[machine.address] = machine, number
        where = ["--head", f"--port={PORT}", "--include-dashboard=false"]
        machine.run(
            PROGRAMS / "ray", "start", *(where if head else [f"--address={self.head}"]),
            f"--node-ip-address={machine.address}", "--num-cpus=1", "--disable-usage-stats",
            "--object-store-memory=80000000", "--include-log-monitor=false",
        )  # fmt: skip

    def replace(self, address: str) -> None:
        """Replace a machine that Ray has declared dead by a new one."""
        self.machines.pop(address).kill()
        self.add(self.numbers[address])

    def handle_request(self, what: str, address: str = "") -> str:
        """Carry out a request from the program on the first machine, and return the reply."""
        match what:
            case "cut" | "join":
                self.switch.set_link(self.numbers[address], plugged=what == "join")
            case "kill":
                self.machines[address].kill()
            case "sockets":
                return "; ".join(f"{one}: {m.listening()}" for one, m in self.machines.items())
        return ""

    def serve(self, running: subprocess.Popen[str]) -> None:
        """Print the output of a program, and carry out the requests in it."""
        assert running.stdin is not None
        assert running.stdout is not None
        for line in running.stdout:
            if line.startswith("> "):
                running.stdin.write(self.handle_request(*line[2:].split()) + "\n")
                running.stdin.flush()
            else:
                sys.stdout.write(line)
                sys.stdout.flush()

    def run(self, what: str) -> None:
        """Run a part of `machines_driver.py` on the first machine, and print its output."""
        first = next(iter(self.machines.values()))
        before = {address: one.state() for address, one in self.machines.items()}
        program = [PROGRAMS / "python", "-m", "tools.platforms.machines_driver", what, self.head]
        with subprocess.Popen(
            first.inside(*program), text=True, stdin=subprocess.PIPE, stdout=subprocess.PIPE
        ) as running:
            try:
                self.serve(running)
            except BaseException:
                running.kill()  # do not wait for a normal end
                raise
        if running.returncode:
            raise SystemExit(f"{what} failed")
        self.check_cleanup(before)

    def check_cleanup(self, before: dict[str, State]) -> None:
        """Wait until all processes and files of clusters are gone; exit if some stay."""
        started = time.monotonic()
        running = {name: one for name, one in self.machines.items() if one.first.is_running()}
        while left := [new for name, one in running.items() for new in one.state() - before[name]]:
            if time.monotonic() - started > CLEANUP_LIMIT_S:
                raise SystemExit(f"left behind: {left}")
            time.sleep(0.5)
        sys.stdout.write(f"  left behind after {time.monotonic() - started:.0f} s: nothing\n")

    def end(self) -> None:
        """End all machines."""
        for machine in (*self.machines.values(), self.switch):
            machine.kill()


def main() -> None:
    """Run all parts, and print what was measured."""
    parser = argparse.ArgumentParser(prog="machines", description=__doc__)
    parser.add_argument("--times", type=int, default=1, metavar="N", help="repeat the crashes")
    parser.add_argument("--replay", type=Path, metavar="FILE", help="save the run with 50 nodes")
    parser.add_argument("--only", choices=("commits", "crashes", "faults", "modules"))
    options = parser.parse_args()
    if os.geteuid():
        parser.error("this makes network namespaces, which takes root")
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))  # run the clean-up on SIGTERM too
    machines = RayMachines(3)
    try:
        if options.only in (None, "faults"):
            machines.run("faults")
            if options.replay is not None:
                first = next(iter(machines.machines.values()))
                shutil.copy(first.path("/tmp/replay.html"), options.replay)
        if options.only in (None, "commits"):
            machines.run("commits")
        if options.only in (None, "modules"):
            machines.run("modules")
        for number in range(options.times if options.only in (None, "crashes") else 0):
            sys.stdout.write(f"pass {number + 1}\n")
            for what in ("kill", "cut"):
                machines.run(what)
                machines.replace(f"{SUBNET}2")
    finally:
        machines.end()


if __name__ == "__main__":
    main()
