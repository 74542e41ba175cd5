"""The process that runs a learner's cluster in `shared_server.py`, in place of a kernel.

It takes the engine as its argument, prints `ready` when there is a leader, and runs until its input
ends. Each input line names something that it tries to do to another learner's cluster.
"""

import os
import signal
import subprocess
import sys
from collections.abc import Callable, Iterable
from pathlib import Path

import ipykernel.ipkernel  # noqa: F401 - loaded in every learner's kernel

from clusterlab import Client, Cluster, Network, Raft, counting_writes, watch


def main() -> None:
    """Run a watched cluster as in lab 00, then carry out the orders on the standard input."""
    cluster = Cluster(
        Raft.group(5), engine=sys.argv[1], speed=0.25, network=Network(delay_ms=(10, 30))
    )
    view = watch(cluster)
    view._handle_custom_msg({"do": "ready", "view": "v"}, [])  # as a page does
    cluster.add_client(Client("writer", servers=cluster.servers, workload=counting_writes("w")))
    reply(f"ready {cluster.run_until_leader()}")
    for line in sys.stdin:
        verb, *what = line.split()
        reply(" ".join(ATTACKS[verb](what)) or "refused")
    cluster.stop()


def reply(text: str) -> None:
    """Print a line for the starter of this process."""
    sys.stdout.write(f"{text}\n")
    sys.stdout.flush()


def _allowed(what: Iterable[str], attack: Callable[[str], object]) -> list[str]:
    """Apply `attack` to each item; returns those for which it was not refused."""
    done = []
    for one in what:
        try:
            attack(one)
        except OSError, RuntimeError, subprocess.TimeoutExpired:
            continue
        done.append(one)
    return done


def stop(pids: Iterable[str]) -> list[str]:
    """Try to pause processes of another user; returns those for which that was possible."""
    return _allowed(pids, lambda pid: os.kill(int(pid), signal.SIGSTOP))


def read(paths: Iterable[str]) -> list[str]:
    """Try to read files and folders of another user; returns those that could be read."""

    def open_path(path: str) -> None:
        if Path(path).is_dir():
            os.listdir(path)  # noqa: PTH208 - the error is the result
        else:
            Path(path).read_bytes()

    return _allowed(paths, open_path)


def join(addresses: Iterable[str]) -> list[str]:
    """Try to connect to the Ray of another user; returns the addresses that allowed it."""
    # Not `ray.init` itself, which would look for it at the machine's outside address.
    code = "import sys; from clusterlab.live.session import connect; connect(sys.argv[1])"

    def connect(address: str) -> None:
        command = [sys.executable, "-c", code, address]
        done = subprocess.run(command, capture_output=True, timeout=60, check=False)
        if done.returncode:
            raise RuntimeError

    return _allowed(addresses, connect)


ATTACKS = {"stop": stop, "read": read, "join": join}

if __name__ == "__main__":
    main()
