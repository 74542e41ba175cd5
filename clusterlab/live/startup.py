"""What a live cluster needs before its nodes can run: Ray, memory, folders and machines."""

import math
import shutil
import sys
import tempfile
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import NamedTuple

from clusterlab._runtime.real_time import RealTimeEngine
from clusterlab._runtime.starting import shown_as_starting
from clusterlab._runtime.temporary import TemporaryFolder
from clusterlab._runtime.waiting import ipython_shell
from clusterlab.core.node import Node, NodeId
from clusterlab.live.clocks import CLOCK_FILE
from clusterlab.live.processes import CLIENTS
from clusterlab.live.remote import Machines
from clusterlab.live.session import PREFIX, Progress, session
from clusterlab.live.supervisor import remove_old_files


class Folders(NamedTuple):
    """Where a run keeps its files on this machine."""

    temporary: TemporaryFolder
    """The session's folder, or the run's own if the Ray cluster is external."""
    root: Path
    """The place for temporary directories, which is inside that folder."""
    files: Path
    """Has the disks and the journals."""
    sockets: Path


class Startup:
    """The steps of starting one cluster, in their order. `LiveCluster` has the arguments.

    A step that leaves something behind adds the way to undo it to `cleanups`.
    """

    def __init__(
        self,
        nodes: list[Node],
        *,
        address: str | None,
        directory: str | Path | None,
        progress: Progress | None,
    ) -> None:
        self.nodes = nodes
        self.progress = progress or _print_progress
        self._has_custom_progress = progress is not None
        self._names = tuple(node.id for node in nodes)
        self._address = address
        self._is_local = address in (None, "local")
        self._kept_directory = directory

    @contextmanager
    def joining_ray(self, engine: RealTimeEngine, cleanups: ExitStack) -> Iterator[None]:
        """Connect to Ray. If processes have to be launched, draw the nodes during this block."""
        if self._is_local:
            _check_memory_for(len(self.nodes))
        is_drawn = not self._has_custom_progress and self._lacks_spare_processes()
        with shown_as_starting(self._names if is_drawn else ()):
            cleanups.callback(session.leave, engine)
            session.join(engine, self._address, self.progress)
            yield

    def _lacks_spare_processes(self) -> bool:
        return session.spares.count(only_up=True) < len(self.nodes)

    def create_folders(self, cleanups: ExitStack) -> Folders:
        """Create the run's folders. Only the user's own directory outlasts the run."""
        folder = session.folder
        if folder is None:  # an external Ray cluster won't clean up our files
            folder = TemporaryFolder(PREFIX)
            cleanups.callback(folder.remove)
        root = session.directory or folder.path
        if self._kept_directory is None:
            files = _temporary_directory("run-", root, cleanups)
        else:
            files = Path(self._kept_directory).absolute()
            files.mkdir(parents=True, exist_ok=True)
            for name in (*self._names, CLIENTS):
                remove_old_files(files, name)
            cleanups.callback((files / CLOCK_FILE).unlink, missing_ok=True)
        sockets = _temporary_directory("mail-", root, cleanups)
        return Folders(temporary=folder, root=root, files=files, sockets=sockets)

    def find_machines(self, folders: Folders) -> Machines:
        """Return the Ray cluster's machines, if this one has the memory for its share of nodes."""
        machines = Machines.find(self._address, folders.files, folders.sockets, len(self.nodes))
        if not self._is_local and machines.local in machines.for_servers:
            _check_memory_for(math.ceil(len(self.nodes) / len(machines.for_servers)))
        if session.directory is None:
            machines.local.home = folders.root
        return machines

    @contextmanager
    def reporting_servers(self) -> Iterator[None]:
        """Announce that this block starts the servers, and then say how long it took."""
        count = len(self.nodes)
        subject = f"{count} nodes, each" if count > 1 else "1 node"
        self.progress(f"starting {subject} in its own process ...")
        start_s = time.monotonic()
        yield
        subject = f"{count} nodes are" if count > 1 else "1 node is"
        self.progress(f"{subject} up ({time.monotonic() - start_s:.1f} s).")

    def report_placement(self, placement: Mapping[str, list[NodeId]]) -> None:
        """List the servers on each machine of an external Ray cluster."""
        if self._is_local:
            return
        if len(placement) == 1:
            self.progress(
                "This Ray cluster has only one machine, so all nodes run on it. To add another "
                "machine, run `ray start --address=...` there."
            )
        else:
            machines = (f"{name}: {', '.join(nodes)}" for name, nodes in placement.items())
            self.progress("; ".join(machines))


def _check_memory_for(servers: int) -> None:
    session.check_memory_for(servers + 1)  # the clients share one more process


def _temporary_directory(prefix: str, root: Path, cleanups: ExitStack) -> Path:
    path = Path(tempfile.mkdtemp(prefix=prefix, dir=root))
    cleanups.callback(shutil.rmtree, path, ignore_errors=True)
    return path


def _print_progress(text: str) -> None:
    """Print progress if the output is a notebook or a terminal."""
    if ipython_shell() is not None or sys.stdout.isatty():
        sys.stdout.write(text + "\n")
        sys.stdout.flush()
