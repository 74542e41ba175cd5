"""Slurm, the batch scheduler used by many supercomputers (slurm.schedmd.com).

A controller maintains the job queue and allocates machines to jobs, and a daemon on each machine
runs the jobs. Install Debian's packages with `sudo apt install slurmctld slurmd slurm-client`. They
include `munge`, which authenticates requests. Each cluster has its own key, so other users can't
submit jobs to the cluster.

The daemons run as the current user. If the system uses cgroup v2, you need Slurm 24.11 or later.
Older versions must create a systemd scope at startup, and only root can do that.

The timeouts are much shorter than usual. An unresponsive machine is marked down after
`node_timeout_s` (Slurm's default is 300 s), and a requeued job can restart after `requeue_delay_s`
(Slurm's default is 120 s).
"""

import os
import re
import shlex
import socket
import subprocess
import time
from pathlib import Path
from typing import Any, ClassVar

from clusterlab._runtime.locks import RLock
from clusterlab.core.display.tables import Table
from clusterlab.core.errors import EngineUnavailable, ScenarioError
from clusterlab.core.naming.lookup import check_name
from clusterlab.core.node import Message, NodeId
from clusterlab.real.clients import Caller, Refused, Session
from clusterlab.real.cluster import Access, ServerCluster
from clusterlab.real.members import ENVIRONMENT
from clusterlab.real.ports import HOST, free_port
from clusterlab.real.programs import find_program, version

CONTROLLER: NodeId = "ctl"
PROGRAMS = ("slurmctld", "slurmd", "sbatch", "munged")
INSTALL = "run `sudo apt install slurmctld slurmd slurm-client` on Debian or Ubuntu"
COMMAND_TIMEOUT_S = 30
QUERY_INTERVAL_S = 1.0
"""The minimum interval between queries to the controller. Each query spawns two processes."""
COLUMNS = {"JobID": 12, "State": 16, "RestartCnt": 10, "Reason": 40, "NodeList": 200}
"""The job fields to request from `squeue`, and the column width for each."""
FINAL_STATES = ("COMPLETED", "FAILED", "CANCELLED", "TIMEOUT")
CONF = """\
ClusterName=lab
SlurmctldHost=localhost({host})
SlurmctldPort={port}
SlurmUser={user}
SlurmdUser={user}
AuthType=auth/munge
AuthInfo=socket={munge},cred_expire={requeue_delay_s}
CredType=cred/munge
CommunicationParameters=NoInAddrAny,NoCtldInAddrAny
ProctrackType=proctrack/pgid
TaskPlugin=task/none
MpiDefault=none
SwitchType=switch/none
SelectType=select/linear
SchedulerType=sched/backfill
SchedulerParameters=bf_interval=1,batch_sched_delay=0,sched_interval=2
StateSaveLocation={root}/{controller}/state
SlurmctldPidFile={root}/{controller}/slurmctld.pid
SlurmdSpoolDir={root}/%n/spool
SlurmdPidFile={root}/%n/slurmd.pid
SlurmdTimeout={node_timeout_s}
MessageTimeout=2
KillWait=1
# Keep finished jobs for 30 days. 0 should mean forever, but Slurm 22.05 turns it into 2 s.
MinJobAge=2592000
ReturnToService=2
DebugFlags=NO_CONF_HASH
EnforcePartLimits=ALL
PartitionName=all Nodes=ALL Default=YES MaxTime=INFINITE State=UP
"""
CGROUP_V2 = Path("/sys/fs/cgroup/cgroup.controllers")
"""This file exists only on systems that use cgroup v2 exclusively."""
CGROUPS_OPTIONAL_SINCE = (24, 11)


def check_hostname() -> None:
    """Raise EngineUnavailable unless Slurm will listen on 127.0.0.1.

    Slurm has no setting for this. It binds either to all addresses or, with `NoInAddrAny`, to the
    address that the hostname resolves to. Another loopback address, such as Debian's usual
    127.0.1.1, isn't enough: tasks connect back to the address that `srun`'s request came from,
    which is 127.0.0.1.
    """
    hostname = socket.gethostname()
    try:
        addresses = {*socket.gethostbyname_ex(hostname)[2]}
    except OSError:
        addresses = set()
    if addresses != {HOST}:
        detail = f"resolves to {', '.join(sorted(addresses))}" if addresses else "doesn't resolve"
        raise EngineUnavailable(
            f"Slurm listens on the address of this computer's hostname, which must be {HOST}, but "
            f"{hostname!r} {detail}. In /etc/hosts, replace the entry for {hostname} with the line "
            f"`{HOST} {hostname}`."
        )


def cgroup_settings(slurm_version: str) -> str:
    """The contents of `cgroup.conf`.

    Raises EngineUnavailable if the installed version of Slurm would need root.
    """
    if tuple(map(int, slurm_version.split(".")[:2])) >= CGROUPS_OPTIONAL_SINCE:
        return "CgroupPlugin=disabled\n"
    if CGROUP_V2.exists() and os.geteuid() != 0:
        raise EngineUnavailable(
            f"Slurm {slurm_version} needs root on this system, because it uses cgroup v2. Install "
            "Slurm 24.11 or later (Debian 13 has it), which can run without cgroups."
        )
    return ""


class Batch(Message):
    """A batch job that occupies `machines` machines at the same time for `for_s` seconds."""

    machines: int = 1
    for_s: float = 5.0


class SlurmSession(Session):
    """Submits a job and waits for it to finish."""

    def __init__(self, cluster: SlurmCluster) -> None:
        self._cluster = cluster

    def execute(self, operation: Message, limit_s: float) -> str:
        """Run a Batch job and return its final state."""
        if not isinstance(operation, Batch):
            raise Refused(f"this client has no operation {operation!r}")
        end = time.monotonic() + limit_s
        number = self._cluster.submit(operation.machines, operation.for_s)
        while time.monotonic() < end and not self.is_crashed:
            state = str(self._cluster.jobs().rows.get(f"job {number}", {}).get("state"))
            if state in FINAL_STATES:
                return state
            time.sleep(QUERY_INTERVAL_S / 2)
        raise TimeoutError


class SlurmCluster(ServerCluster):
    """A Slurm controller named `ctl`, and machines named n1, n2, ...

    It also takes the arguments of `ServerCluster`.

    Args:
        size: The number of machines.
        node_timeout_s: How long a machine can be unresponsive before it is marked down.
        requeue_delay_s: How long a requeued job waits before it can restart.
    """

    system: ClassVar[str] = "slurm"
    network_faults_error: ClassVar[str] = (
        "Network faults aren't supported for Slurm. Instead, kill or pause a machine or the "
        "controller."
    )

    def __init__(
        self, size: int = 3, *, node_timeout_s: int = 5, requeue_delay_s: int = 5, **common: Any
    ) -> None:
        self.machines = tuple(f"n{i}" for i in range(1, size + 1))
        self._port = {name: free_port() for name in (CONTROLLER, *self.machines)}
        self._settings = {"node_timeout_s": node_timeout_s, "requeue_delay_s": requeue_delay_s}
        self._query_lock = RLock()
        self._cached_snapshot: tuple[float, Table, dict[NodeId, str]] = (0.0, Table({}), {})
        self._busy: dict[NodeId, tuple[int, str]] = {}
        """For each machine, the running job's number and restart count."""
        super().__init__((CONTROLLER, *self.machines), **common)

    def _check_installed(self) -> None:
        self._program = {name: find_program(name) for name in PROGRAMS}
        absent = [name for name, path in self._program.items() if path is None]
        if absent:
            raise EngineUnavailable(
                f"Slurm is missing {' and '.join(absent)}. To fix this, {INSTALL}."
            )
        check_hostname()
        self._cgroup_settings = cgroup_settings(version(Path(str(self._program["slurmd"]))))

    def _start_all(self) -> None:
        self._home = self.members.root / "user"
        self._home.mkdir()
        self._key = self.members.root / "munge.key"
        self._key.write_bytes(os.urandom(128))
        self._key.chmod(0o400)
        super()._start_all()

    def _start(self, name: NodeId) -> None:
        """Start a Slurm daemon, along with the munge daemon that authenticates its requests."""
        folder = self.members.folder[name]
        lines = [
            f"NodeName={machine} NodeHostname=localhost NodeAddr={HOST} Port={self._port[machine]} "
            "CPUs=1"
            for machine in self.machines
        ]
        conf = CONF.format(
            host=HOST, port=self._port[CONTROLLER], user=os.getuid(),
            munge=folder / "munge", root=self.members.root, controller=CONTROLLER,
            **self._settings,
        )  # fmt: skip
        (folder / "slurm.conf").write_text("\n".join([*lines, conf]))
        if self._cgroup_settings:
            (folder / "cgroup.conf").write_text(self._cgroup_settings)
        for inside in ("state", "spool"):
            (folder / inside).mkdir(exist_ok=True)
        munge = [
            *(str(self._program["munged"]), "--foreground", "--force", f"--key-file={self._key}"),
            *(f"--{kind}-file={folder}/munge.{kind}" for kind in ("log", "pid", "seed")),
            f"--socket={folder}/munge",
        ]
        daemon = (
            [str(self._program["slurmctld"]), "-D"]
            if name == CONTROLLER
            else [str(self._program["slurmd"]), "-D", "-N", name]
        )
        both = (
            f"rm -f munge; {shlex.join(munge)} & "
            f"until [ -S munge ]; do sleep 0.05; done; exec {shlex.join(daemon)}"
        )
        self.members.start(name, ["sh", "-c", both], {"SLURM_CONF": f"{folder}/slurm.conf"})

    # --- jobs ---

    def ask(self, command: str, *arguments: str) -> str:
        """Run a Slurm command and return its output, as in `ask("scontrol", "show", "job")`.

        Raises:
            RuntimeError: If the command fails. The exception contains Slurm's message.
        """
        self._control.check_running()
        path = find_program(command)
        if path is None:
            raise ScenarioError(f"There is no command {command!r}. Try squeue, sinfo or scontrol.")
        conf = self.members.folder[CONTROLLER] / "slurm.conf"
        env = {**ENVIRONMENT, "HOME": str(self._home), "SLURM_CONF": str(conf)}
        command_line = [str(path), *arguments]
        try:
            output = subprocess.run(
                command_line, capture_output=True, text=True, cwd=self._home, env=env, check=False,
                timeout=COMMAND_TIMEOUT_S,
            )  # fmt: skip
        except subprocess.TimeoutExpired:
            raise RuntimeError(f"{command} didn't finish within {COMMAND_TIMEOUT_S} s.") from None
        if output.returncode:
            raise RuntimeError(output.stderr.strip() or f"{command} failed")
        return output.stdout

    def submit(self, machines: int = 1, for_s: float = 5.0) -> int:  # type: ignore[override]  # jobs
        """Submit a job that occupies `machines` machines for `for_s` seconds.

        Returns:
            The job's number.

        Raises:
            ScenarioError: If Slurm rejects the job.
        """
        # Run each task in its machine's directory, so that killing the machine kills the task.
        work = f'cd {self.members.root}/"$SLURMD_NODENAME" && exec sleep {for_s:g}'
        script = f"srun sh -c {shlex.quote(work)}"
        try:
            output = self.ask("sbatch", "--parsable", f"--nodes={machines}", f"--wrap={script}")
        except RuntimeError as error:
            raise ScenarioError(f"Slurm rejected this job: {error}.") from error
        return int(output.split(";")[0])

    def jobs(self) -> Table:
        """Return a table of all jobs, with each job's state, machines and restart count."""
        return self._snapshot()[0]

    def states(self) -> dict[NodeId, str]:
        """Return Slurm's state for each machine, such as `idle`, `allocated` or `down*`."""
        return self._snapshot()[1]

    def _snapshot(self) -> tuple[Table, dict[NodeId, str]]:
        """Return the controller's view of all jobs and machines, which is cached briefly."""
        with self._query_lock:
            at_s, jobs, states = self._cached_snapshot
            if time.monotonic() - at_s > QUERY_INTERVAL_S:
                form = ",".join(f"{name}:{width}" for name, width in COLUMNS.items())
                output = self.ask("squeue", "--noheader", "--states=all", f"--Format={form}")
                rows = sorted(map(_cells, output.splitlines()), key=lambda row: int(row[0]))
                jobs = Table(
                    {
                        f"job {number}": {
                            "state": state, "machines": " ".join(_names(nodes)),
                            "requeues": int(restarts), "reason": "" if why == "None" else why,
                        }
                        for number, state, restarts, why, nodes in rows
                    }
                )  # fmt: skip
                lines = self.ask("sinfo", "--noheader", "--Node", "--format=%N %T").splitlines()
                states = dict(line.split()[:2] for line in lines)
                self._record_jobs(rows)
                self._cached_snapshot = time.monotonic(), jobs, states
            return jobs, states

    def _record_jobs(self, rows: list[list[str]]) -> None:
        """Record in the trace when each machine starts and finishes a job, for use in charts."""
        busy = {
            name: (int(number), restarts)
            for number, state, restarts, _, nodes in rows
            if state == "RUNNING"
            for name in _names(nodes)
        }
        done = {int(row[0]) for row in rows if row[1] == "COMPLETED"}
        for name, job in [*self._busy.items()]:
            if busy.get(name) != job:
                self._engine.record(name, "note", {"name": "task ends", "data": job[0]})
                if job[0] in done:
                    self._engine.record(
                        name, "note", {"name": "task counts", "data": (job[0], name)}
                    )
        for name, job in busy.items():
            if self._busy.get(name) != job:
                self._engine.record(name, "note", {"name": "task begins", "data": job[0]})
        self._busy = busy

    def _access_to(self, name: NodeId | None) -> Access:
        check_name(CONTROLLER if name is None else name, (CONTROLLER,), "controller")
        conf = self.members.folder[CONTROLLER] / "slurm.conf"
        return Access(f"{HOST}:{self._port[CONTROLLER]}", ["env", f"SLURM_CONF={conf}", "squeue"])

    def _status(self, name: NodeId) -> dict[str, Any]:
        jobs, states = self._snapshot()
        if name == CONTROLLER:
            waiting = jobs.column("state").count("PENDING")
            return {"role": "leader", "epoch": 0, "label": f"{waiting} pending"}
        job = self._busy.get(name)
        label = f"job {job[0]}" if job else states.get(name, "unknown")
        return {"role": "worker", "epoch": 0, "label": label, "state": states.get(name)}

    def is_ready(self) -> bool:
        """Return whether all machines are idle.

        :meta private:
        """
        self._cached_snapshot = (0.0, *self._cached_snapshot[1:])
        return set(self._snapshot()[1].items()) == {(name, "idle") for name in self.machines}

    def _session(self, _: Caller) -> SlurmSession:
        return SlurmSession(self)


def _cells(line: str) -> list[str]:
    """Split a line of `squeue` output into its columns."""
    cells, offset = [], 0
    for width in COLUMNS.values():
        cells.append(line[offset : offset + width].strip())
        offset += width
    return cells


def _names(nodes: str) -> list[str]:
    """Expand a Slurm host list into machine names.

    >>> _names("n[1-3,5]"), _names("n2"), _names("")
    (['n1', 'n2', 'n3', 'n5'], ['n2'], [])
    """
    names = []
    for first, last in re.findall(r"(\d+)(?:-(\d+))?", nodes):
        names += [f"n{number}" for number in range(int(first), int(last or first) + 1)]
    return names
