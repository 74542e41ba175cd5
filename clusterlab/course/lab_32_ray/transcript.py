"""A finished experiment of lab 32, as text and as a replay."""

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Any

from clusterlab.core.faults import Kill, Restart
from clusterlab.core.message import Message
from clusterlab.core.trace import Trace
from clusterlab.core.trace_events import NoteData
from clusterlab.course.lab_32_ray.exercises import describe
from clusterlab.course.lab_32_ray.journal import Entry
from clusterlab.exercises.side_effects import payments
from clusterlab.views import show

STEP_MS = 100.0
"""The time between two steps of a replay, and the time that a request is drawn in flight."""
SERVICES = {"charge": "bank", "put": "storage"}
FIRST_LABELS = {"worker": "not in use yet", "store": "object store", "bank": "charged $0"}
ABOUT_MACHINES = ("joined", "machine crash", "declared dead", "located", "evicted")
"""The events whose last detail is a machine."""


class Charge(Message):
    """A request to the bank."""


class Save(Message):
    """A request to the storage service."""


def with_short_names(entries: Sequence[Entry]) -> list[Entry]:
    """Number the machines and processes in their order of appearance, and start the time at 0."""
    machines: dict[str, str] = {}
    processes, counts = {"driver": "driver"}, Counter[str]()
    renamed = []
    for at_s, machine, process, pid, event in entries:
        is_about_machine = event[0] in ABOUT_MACHINES
        for one in (machine, event[-1]) if is_about_machine else (machine,):
            machines.setdefault(one, f"machine {len(machines) + 1}")
        if process not in processes:
            counts[kind := process.split()[0]] += 1
            processes[process] = f"{kind} {counts[kind]}"
        details = [*event[:-1], machines[event[-1]]] if is_about_machine else event
        since_s = round(at_s - entries[0].at_s, 2)
        renamed.append(Entry(since_s, machines[machine], processes[process], pid, details))
    return renamed


def sentence(entry: Entry) -> str:
    """Describe an entry, or return "" if it is only bookkeeping."""
    process = f"{entry.process} (PID {entry.pid})" if entry.process != "driver" else "the driver"
    match entry.event:
        case ["start" | "plan", *_]:
            return ""
        case ["report", label, value]:
            return f"{process} reports {label}: {value}"
        case ["joined", machine]:
            return f"{machine} has joined the cluster"
        case ["machine crash", machine]:
            return f"{machine} is killed, with all of its processes"
        case ["declared dead", machine]:
            return f"Ray declares {machine} dead"
        case ["located", name, machine]:
            return f"the object store of {machine} has the {name}"
        case ["evicted", name, machine]:
            return f"Ray removes the {name} from {machine}"
    return f"{process} {describe(entry.event)}"


class RayRun:
    """What happened in an experiment. `print` lists the steps, and `replay` draws them."""

    def __init__(self, entries: Sequence[Entry]) -> None:
        self._entries = entries

    def reported(self, label: str) -> list[str]:
        """Return the values that were reported with this label, as strings."""
        return [event[2] for event in self._events() if event[:2] == ["report", label]]

    @property
    def charged(self) -> list[int]:
        """The amounts that the bank has charged."""
        return [amount for _, amount, _ in payments(self._events())]

    def _events(self) -> list[list[Any]]:
        return [entry.event for entry in self._entries]

    def __repr__(self) -> str:
        lines = [f"{e.at_s:5.1f} s  {text}" for e in self._entries if (text := sentence(e))]
        if self.charged:
            lines.append(f"The bank has charged {' + '.join(f'${n}' for n in self.charged)}.")
        return "\n".join(lines) or "The experiment reported nothing."

    def replay(self) -> object:
        """Draw the machines, their processes and their objects, with a chapter for each step."""
        drawing = _Drawing(self._entries)
        return show(drawing.trace, layout=drawing.regions, chapters=drawing.chapters)


class _Drawing:
    """Converts a journal to a trace."""

    def __init__(self, entries: Sequence[Entry]) -> None:
        home = {node: region for entry in entries for node, region in _nodes_in(entry)}
        self.regions = {
            region: [node for node in home if home[node] == region]
            for region in sorted({*home.values()})
        }
        self.trace = Trace(engine="ray", servers=[*home])
        self.chapters: list[tuple[Any, str]] = []
        self._now_ms = 0.0
        self._dead: set[str] = set()
        for node in home:
            self.trace.append(0.0, node, "start", {})
            self._label(node, FIRST_LABELS.get(node.rstrip("0123456789"), ""))
        for number, entry in enumerate(entries):
            if text := sentence(entry):
                self._now_ms += STEP_MS
                self._draw(entry, entries[: number + 1])
                note: NoteData = {"name": "step", "data": text}
                last = self.trace.append(self._now_ms, None, "note", note)
                caption = f"After {entry.at_s:.1f} s, {text}."
                self.chapters.append((lambda event, last=last: event.seq == last, caption))

    def _draw(self, entry: Entry, so_far: Sequence[Entry]) -> None:
        node = _node(entry.process)
        if node in self._dead:
            self._dead.remove(node)
            restart = self.trace.append(self._now_ms, node, "restart", Restart(node).data())
            self.trace.append(self._now_ms, node, "start", {}, restart)
        if node != "driver":
            self._label(node, f"PID {entry.pid}")
        match entry.event:
            case ["crash"]:
                self._kill(node)
            case ["machine crash", machine]:
                for victim in self.regions.get(machine, ()):
                    self._kill(victim)
            case ["located", name, machine]:
                self._label(_store(machine), f"has the {name}")
            case ["evicted", _, machine]:
                self._label(_store(machine), "empty")
            case ["report", label, value]:
                self._label(node, f"{label}: {value}")
            case ["charge", *_]:
                self._request(node, "bank", Charge())
                total = sum(amount for _, amount, _ in payments([e.event for e in so_far]))
                self._label("bank", f"charged ${total}")
            case ["put", key, value]:
                self._request(node, "storage", Save())
                self._label("storage", f"{key}: {value}")

    def _label(self, node: str, text: str) -> None:
        self.trace.append(self._now_ms, node, "state", {"label": text})

    def _kill(self, node: str) -> None:
        self._dead.add(node)
        self.trace.append(self._now_ms, node, "kill", Kill(node).data())

    def _request(self, src: str, dst: str, msg: Message) -> None:
        append = self.trace.append
        sent = append(self._now_ms, src, "send", {"dst": dst, "msg": msg, "delay_ms": STEP_MS})
        self._now_ms += STEP_MS
        append(self._now_ms, dst, "deliver", {"src": src, "msg": msg}, sent)


def _node(process: str) -> str:
    return process.replace(" ", "")


def _store(machine: str) -> str:
    return machine.replace("machine ", "store")


def _nodes_in(entry: Entry) -> Iterator[tuple[str, str]]:
    """Yield the nodes that an entry involves, each with its region."""
    yield _node(entry.process), entry.machine
    if entry.event[0] in SERVICES:
        yield SERVICES[entry.event[0]], "outside Ray"
    if entry.event[0] in ABOUT_MACHINES:
        yield _store(entry.event[-1]), entry.event[-1]
