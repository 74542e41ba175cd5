"""Lab 07's challenge: finish a word count in time, despite a crash, a straggler and data skew.

The job has 10 s of work for five workers. `start` runs it on the default engine, at half speed.
`run` and `final` use the simulator, so that an attempt needs no waiting. All times are cluster
time, and a worker's computation is modeled by a timer.

| round | fault | point |
|---|---|---|
| 1 | a crash | Finished results are lost too, and none is redone before the timeout expires. |
| 2 | a straggler | A slow worker still sends heartbeats, so only a backup takes over its task. |
| 3 | data skew | A backup of a large task is just as slow, so the task has to be split. |
| 4 | all three | Each fault needs its own remedy, and too much of a remedy has a cost. |

>>> print(run(slowdown=10, tasks=5).cause)
Task 1 spent 6.5 s on the straggler n1, and no other worker ran a backup of it.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import Any

from clusterlab.cluster import start_cluster
from clusterlab.core.cluster import BaseCluster
from clusterlab.core.display.markup import html
from clusterlab.core.display.words import join_with_and, pluralize
from clusterlab.core.errors import ScenarioError
from clusterlab.core.network import Network
from clusterlab.core.trace import Trace
from clusterlab.course.described_run import require_lasting, require_only
from clusterlab.experiments.computing.jobs import sample_text
from clusterlab.experiments.question import OtherRun
from clusterlab.protocols.computing import JobClient, JobLeader, computing_cluster
from clusterlab.protocols.computing.leader import Silence
from clusterlab.protocols.computing.word_count import split_text
from clusterlab.views.charts import jobs
from clusterlab.views.charts.jobs import Task
from clusterlab.views.charts.parts import Chart, seconds

__all__ = ["Attempt", "final", "run", "start", "verdict"]

DEADLINE_MS = 4_500
GIVE_UP_MS = 6_500
WORDS, WORD_MS, WORKERS = 2_000, 5, 5
TASKS, TIMEOUT_MS = 20, 3_000
DELAY_MS = 20
"""The delay of a message. A worker waits for two of them between one task and the next."""
SPEED = 0.5
"""In slow motion, the delays of a busy computer have less effect on a live cluster's result."""
STRAGGLER, CRASHES = "n1", "n3"
DECLARED = "declares dead"


class Leader(JobLeader):
    """A leader that notes its timeouts in the trace."""

    def on_silence(self, t: Silence) -> None:
        self.note(DECLARED, t.worker)
        super().on_silence(t)


def _s(ms: float) -> str:
    return f"{ms / 1000:.1f} s"


@dataclass(frozen=True, repr=False)
class Attempt:
    """One run of the job. A notebook displays its result, the cause of a loss, and a chart."""

    full_trace: Trace
    """:meta private:"""
    _pieces: tuple[str, ...]
    _since_ms: float
    until_ms: float
    """:meta private:"""
    _is_finished: bool
    _faults: tuple[str, ...]
    settings: Mapping[str, object]
    """The arguments of `run`.

    :meta private:
    """

    @property
    def took_ms(self) -> float:
        """The time until the client had the result, or until the run was stopped."""
        return self.until_ms - self._since_ms

    @property
    def is_on_time(self) -> bool:
        """Whether the client had the result by the deadline."""
        return self._is_finished and self.took_ms <= DEADLINE_MS

    @cached_property
    def cause(self) -> str:
        """One sentence about what held the job up the most, or "" if it was on time."""
        if self.is_on_time:
            return ""
        if other := self._other_fault():
            return other
        return self._false_positives() or max(self._delays())[1]

    def __repr__(self) -> str:
        return f"{self._headline()} {self._detail()}"

    def _ipython_display_(self) -> None:
        from IPython.display import display  # noqa: PLC0415 - only IPython calls this

        color = jobs.ANSWER if self.is_on_time else "#D55E00"
        style = (
            f"max-width:56em;line-height:1.45;padding:0.4em 0.75em;border-left:4px solid {color}"
        )
        markup = html(t"<p style='{style}'><b>{self._headline()}</b> {self._detail()}</p>")
        data: dict[str, Any] = {"text/plain": repr(self), "text/html": markup}
        display(data, raw=True)  # type: ignore[no-untyped-call]
        display(self._chart())  # type: ignore[no-untyped-call]

    @property
    def _deadline_ms(self) -> float:
        return self._since_ms + DEADLINE_MS

    def _headline(self) -> str:
        took = f"{self.took_ms / 1000:.2f} s"
        if self.is_on_time:
            return f"Deadline met: the job took {took}."
        if self._is_finished:
            return f"Deadline missed: the job took {took}."
        return f"Deadline missed: there was no result after {_s(self.took_ms)}."

    def _detail(self) -> str:
        if not self.is_on_time:
            return self.cause
        if self._faults:
            text = f"It overcame {join_with_and(self._faults)}."
            if self.settings["slowdown"] != 1 and not self.settings["backup_tasks"]:
                text += f" Without backups, that depends on when {STRAGGLER} gets its last task."
            return text
        return "But there was no crash, straggler or skew to overcome."

    def _chart(self) -> Chart:
        chart = jobs.tasks(self.full_trace, with_crash=len(self.full_trace.of("invoke")) > 1)
        deadline_s = seconds(self._deadline_ms)
        line = {"color": "#D55E00", "width": 2, "dash": "dash"}
        chart.add_vline(x=deadline_s, line=line, name="deadline", showlegend=True)
        last_s = max(deadline_s, seconds(self.until_ms))
        chart.update_xaxes(range=[seconds(self._since_ms) - 0.1, last_s + 0.1])
        # The sentence above the chart takes the place of its title.
        chart.update_layout(title_text="", title_subtitle_text="", margin_t=30, height=290)
        return chart

    # --- what held the job up ---

    @cached_property
    def tasks(self) -> list[Task]:
        """The runs of the job's tasks.

        :meta private:
        """
        tasks = jobs.tasks_of(self.full_trace)
        return [task for task in tasks if self._since_ms <= task.since_ms < self.until_ms]

    @cached_property
    def _crashes(self) -> list[Any]:
        kills = self.full_trace.of("kill")
        return [event for event in kills if self._since_ms <= event.at_ms < self.until_ms]

    def word_count(self, task: Task) -> int:
        """Return the number of words in a task's input.

        :meta private:
        """
        return len(self._pieces[(task.number - 1) % len(self._pieces)].split())

    def _is_slow(self, task: Task) -> bool:
        return task.worker == STRAGGLER and self.settings["slowdown"] != 1

    def runs_of(self, number: int) -> list[Task]:
        """Return every run of the task with this number.

        :meta private:
        """
        return [task for task in self.tasks if task.number == number]

    def _other_fault(self) -> str:
        """Name any faults besides one worker's crash, which only a click in a view can cause."""
        if any(crash.node == "leader" for crash in self._crashes):
            return "The leader crashed, and no other machine knew which tasks make up the job."
        try:
            require_only(
                self.full_trace,
                *self._crashes[-1:],
                since_ms=self._since_ms,
                until_ms=self.until_ms,
            )
            for crash in self._crashes:
                require_lasting(self.full_trace, crash, self.until_ms)
        except OtherRun:
            return "More happened than one lasting crash, so start over to see what that costs."
        if any(crash.node not in self.full_trace.meta["servers"] for crash in self._crashes[-1:]):
            return "The client crashed, so nobody received the result."
        return ""

    def _false_positives(self) -> str:
        crashed = {crash.node for crash in self._crashes}
        notes = self.full_trace.notes(DECLARED)
        during = (note for note in notes if self._since_ms <= note.at_ms < self.until_ms)
        count = sum(note.data["data"] not in crashed for note in during)
        if count == 0:
            return ""
        return (
            f"The timeout expired between heartbeats {pluralize(count, 'time')}, so the leader "
            "declared running workers dead and discarded their work."
        )

    def _delays(self) -> Iterator[tuple[float, str]]:
        """Yield each possible cause of the delay, after an estimate of the time that it cost."""
        yield from self._crash_delay()
        yield from self._task_delays()
        overhead_ms = 2 * DELAY_MS * len(self.tasks)
        yield (
            overhead_ms / WORKERS,
            (
                f"The workers started {len(self.tasks)} tasks, and together spent "
                f"{_s(overhead_ms)} just waiting for the messages between them."
            ),
        )

    def _crash_delay(self) -> Iterator[tuple[float, str]]:
        for crash in self._crashes[-1:]:
            notes = [note for note in self.full_trace.notes(DECLARED) if note.seq > crash.seq]
            noticed = [note.at_ms for note in notes if note.data["data"] == crash.node]
            noticed_ms = min([*noticed, self.until_ms])
            others = [t for t in self.tasks if t.worker != crash.node and not self._is_slow(t)]
            busy_ms = [task.until_ms for task in others if task.since_ms < noticed_ms]
            idle_ms = noticed_ms - max([crash.at_ms, *busy_ms])
            ended = [note for note in self.full_trace.notes(jobs.ENDS) if note.node == crash.node]
            lost = sum(self._since_ms <= note.at_ms <= crash.at_ms for note in ended)
            crashed = f"{crash.node} crashed with {pluralize(lost, 'finished task')} in its memory"
            waited = _s(noticed_ms - crash.at_ms)
            if noticed:
                yield 2 * idle_ms, f"{crashed}, and the leader took {waited} to notice."
            else:
                yield 2 * idle_ms, f"{crashed}, and {waited} later the leader still hadn't noticed."

    def _task_delays(self) -> Iterator[tuple[float, str]]:
        """Look at each task that had no result by the deadline, or else at the last one."""
        firsts: dict[int, Task] = {}
        crashed = {crash.node for crash in self._crashes}
        for task in sorted(self.tasks, key=lambda task: (task.until_ms, self._is_slow(task))):
            if task.worker not in crashed:
                firsts.setdefault(task.number, task)
        end_ms = min(max((task.until_ms for task in firsts.values()), default=0), self._deadline_ms)
        return (self._task_delay(task) for task in firsts.values() if task.until_ms >= end_ms)

    def _task_delay(self, task: Task) -> tuple[float, str]:
        words, runs = self.word_count(task), self.runs_of(task.number)
        work_ms, name = words * WORD_MS, f"Task {task.number}"
        if self._is_slow(task) and runs[-1] == task and work_ms < DEADLINE_MS:
            took_ms = task.until_ms - task.since_ms
            slow = f"{name} spent {_s(took_ms)} on the straggler {STRAGGLER}"
            return took_ms, f"{slow}, and no other worker ran a backup of it."
        share = f"{words / WORDS:.0%} of the words"
        if work_ms >= DEADLINE_MS:
            return work_ms, f"{name} held {share}, which takes even a fast worker {_s(work_ms)}."
        started = "started" if task == runs[0] else "started again"
        when = f"{started} only after {_s(task.since_ms - self._since_ms)}"
        return work_ms, f"{name} {when}, and needed {_s(work_ms)} for its {share}."


def _check_range(name: str, value: object, low: int, high: int) -> None:
    if isinstance(value, bool) or not isinstance(value, int) or not low <= value <= high:
        raise ScenarioError(f"{name} must be a whole number from {low} to {high}, not {value!r}.")


def _split_input(tasks: int, skew: int = 0, split: int = 1) -> tuple[str, ...]:
    """Return the ordinary pieces, followed by the parts of the large file."""
    large = WORDS * skew // 100
    ordinary = split_text(sample_text(WORDS - large), tasks)
    return ordinary + (split_text(sample_text(large), split) if large else ())


def _new_cluster(engine: str | None, slowdown: int = 1, **options: Any) -> BaseCluster:
    speeds = (1 / slowdown,)
    nodes = computing_cluster(WORKERS, word_ms=WORD_MS, speeds=speeds, leader=Leader, **options)
    network = Network(delay_ms=(DELAY_MS, DELAY_MS))
    return start_cluster(nodes, engine=engine, network=network, speed=SPEED)


def start(*, engine: str | None = None) -> BaseCluster:
    """Start a cluster whose client submits the job again whenever it has finished."""
    cluster = _new_cluster(engine, failure_timeout_ms=TIMEOUT_MS, pieces=TASKS)
    cluster.add_client(JobClient("ann", job=sample_text(WORDS), repeat=True))
    return cluster


def verdict(cluster: BaseCluster) -> Attempt:
    """Judge the job that was running during the latest crash in a cluster from `start`.

    Raises:
        ScenarioError: Nothing has crashed, or that job is neither finished nor late yet.
    """
    trace = cluster.trace
    crash_ms = max((event.at_ms for event in trace.of("kill")), default=-1.0)
    began = [event.at_ms for event in trace.of("invoke") if event.at_ms <= crash_ms]
    if not began:
        raise ScenarioError("Nothing crashed during a job. Start the cluster, and kill a worker.")
    ended = [event.at_ms for event in trace.of("return") if event.at_ms > crash_ms]
    until_ms = min(ended, default=cluster.now_ms)
    if not ended and until_ms - began[-1] < DEADLINE_MS:
        raise ScenarioError("The job still has time. Let the cluster run for longer.")
    pieces = _split_input(TASKS)
    return Attempt(trace, pieces, began[-1], until_ms, bool(ended), ("a crash",), {"slowdown": 1})


def run(
    *,
    crash_ms: int | None = None,
    slowdown: int = 1,
    skew: int = 0,
    tasks: int = TASKS,
    timeout_ms: int = TIMEOUT_MS,
    backup_tasks: bool = False,
    split: int = 1,
    largest_first: bool = False,
    engine: str | None = None,
) -> Attempt:
    """Run the job once, with these faults and remedies. The run is stopped after 6.5 s.

    Args:
        crash_ms: When n3 crashes, counted from the start of the job, up to 4,000 ms.
        slowdown: How many times slower n1 is than the other workers, from 1 to 100.
        skew: The percentage of the words that are in one large file, from 0 to 90.
        tasks: The number of tasks for all other words, from 1 to 200.
        timeout_ms: How long the leader waits for a message before it declares a worker dead, from
            50 to 10,000 ms. Workers send a heartbeat every 250 ms.
        backup_tasks: Whether idle workers run backups of unfinished tasks.
        split: The number of tasks for the large file, from 1 to 100.
        largest_first: Whether the largest tasks start first. Otherwise the large file comes last.
        engine: `"live"` or `"sim"`. The default is the simulator.

    Raises:
        ScenarioError: A number is out of range.
    """
    _check_range("crash_ms", crash_ms or 0, 0, 4_000)
    _check_range("slowdown", slowdown, 1, 100)
    _check_range("skew", skew, 0, 90)
    _check_range("tasks", tasks, 1, 200)
    _check_range("timeout_ms", timeout_ms, 50, 10_000)
    _check_range("split", split, 1, 100)
    pieces = _split_input(tasks, skew, split)
    if largest_first:
        pieces = tuple(sorted(pieces, key=lambda piece: -len(piece.split())))
    options = {"failure_timeout_ms": timeout_ms, "backup_tasks": bool(backup_tasks)}
    with _new_cluster(engine or "sim", slowdown, **options) as cluster:
        cluster.add_client(JobClient("ann", job=pieces))
        cluster.run_until(lambda: bool(cluster.trace.of("invoke")), what="the job")
        since_ms = cluster.trace.of("invoke")[0].at_ms

        def is_running_at(ms: float) -> bool:
            while not cluster.trace.of("return") and cluster.now_ms < since_ms + ms:
                cluster.run(min(100.0, max(1.0, since_ms + ms - cluster.now_ms)))
            return not cluster.trace.of("return")

        has_crashed = crash_ms is not None and is_running_at(crash_ms) and cluster.kill(CRASHES)
        is_running_at(GIVE_UP_MS)
    ended = [event.at_ms for event in cluster.trace.of("return")]
    faults = {
        "a crash": has_crashed,
        f"a worker that was {slowdown} times slower": slowdown > 1,
        f"a file with {skew}% of the words": skew > 0,
    }
    until_ms = min(ended, default=since_ms + GIVE_UP_MS)
    present = tuple(fault for fault, is_present in faults.items() if is_present)
    settings = {"crash_ms": crash_ms, "slowdown": slowdown, "skew": skew, "tasks": tasks}
    settings |= {"timeout_ms": timeout_ms, "backup_tasks": backup_tasks, "split": split}
    return Attempt(cluster.trace, pieces, since_ms, until_ms, bool(ended), present, settings)


def final(
    *,
    tasks: int = TASKS,
    timeout_ms: int = TIMEOUT_MS,
    backup_tasks: bool = False,
    split: int = 1,
    largest_first: bool = False,
    engine: str | None = None,
) -> Attempt:
    """Call `run` with all three faults: `crash_ms=2500`, `slowdown=10` and `skew=50`."""
    return run(
        crash_ms=2_500,
        slowdown=10,
        skew=50,
        tasks=tasks,
        timeout_ms=timeout_ms,
        backup_tasks=backup_tasks,
        split=split,
        largest_first=largest_first,
        engine=engine,
    )
