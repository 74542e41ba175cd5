"""Problems about what replicated counters and sets converge to."""

from collections.abc import Iterator, Sequence
from random import Random
from typing import NamedTuple

from clusterlab.core.display.words import join_with_and
from clusterlab.core.history import Invoke
from clusterlab.core.node import WORLD, NodeId
from clusterlab.problems.figures import Table
from clusterlab.problems.problem import Kind, Misconception, Problem, integers, selection
from clusterlab.protocols.active_active import AddItem
from clusterlab.protocols.crdt import Add, Counter, ObservedRemoveSet
from clusterlab.protocols.crdt.sets import RemoveItem
from clusterlab.sim import Simulation
from clusterlab.sim.simulation import world_of

ITEMS = ("bread", "eggs", "milk", "rice", "tea")
ADDS_THE_VALUES = Misconception(
    "Merging adds up the replicas' values",
    "That counts an update once for each replica that knows of it. Merging takes maximums.",
)
LARGEST_VALUE = Misconception(
    "Merging keeps the largest value",
    "That loses the updates that only the others know of. The maximum is taken for each entry.",
)
LAST_WRITE_WINS = Misconception(
    "The latest operation on an item wins",
    "An OR-set has no timestamps. An add survives unless a remove has observed that very add.",
)
REMOVE_WINS = Misconception(
    "A removed item stays removed",
    (
        "That is the rule of a two-phase set. In an OR-set, a remove cancels only the adds "
        "it has seen."
    ),
)
ADD_ALWAYS_WINS = Misconception(
    "An add always beats a remove",
    "It wins only against a concurrent remove. A remove that has observed the add cancels it.",
)


def _send_state(sim: Simulation, src: NodeId, dst: NodeId) -> None:
    sim.fire(src, "GossipDue")
    world_of(sim).force_deliver(src, dst, sim.trace.of("send")[-1].data["msg"])


def _converge(sim: Simulation) -> None:
    first, *others = sim.servers
    for name in others:
        _send_state(sim, name, first)


def _counter(random: Random, difficulty: int, _: None) -> Problem | None:
    names = ("R1", "R2", "R3", "R4")[: 3 + (difficulty == 2)]
    sim = Simulation([Counter(name, members=names) for name in names])
    for _step in range(4 * len(names)):
        src, dst = random.sample(names, 2)
        amount = random.choice((1, 2, 3, 4, 5, *((-1, -2, -3) if difficulty else ())))
        world_of(sim).force_deliver(WORLD, src, Invoke(Add(amount)))
        if random.random() < 0.4:
            _send_state(sim, src, dst)
    fields = ("ups", "downs") if difficulty else ("ups",)
    states = {n: [[sim.state(n)[f][entry] for entry in names] for f in fields] for n in names}
    values = [sim.state(name)["shown"] for name in names]
    _converge(sim)
    merged = [[sim.state(names[0])[f][entry] for entry in names] for f in fields]
    total = sim.state(names[0])["shown"]
    part = integers("What is the counter's value once all replicas have merged?", total)
    part = part.mistaken_as(([sum(values)], ADDS_THE_VALUES), ([max(values)], LARGEST_VALUE))
    if len(part.mistakes) < 2:
        return None
    titles = ("increments", "decrements")[: len(fields)]
    sums = [
        f"{_vector(vector)} for the {title}, which add up to {sum(vector)}"
        for title, vector in zip(titles, merged, strict=True)
    ]
    difference = f"{sum(merged[0])} - {sum(merged[-1])} = " if difficulty else ""
    return Problem(
        f"The table shows the state of each replica of a {'PN' if difficulty else 'G'}-counter. "
        f"Each vector has one entry per replica, in the order {', '.join(names)}. There are no "
        "further updates.",
        Table(("replica", *titles), tuple((n, *map(_vector, states[n])) for n in names)),
        (part,),
        (
            (
                "Only one replica ever changes an entry, and it only increases it, so the largest "
                "number in each position is the newest. Taking these maximums gives "
                f"{', and '.join(sums)}."
            ),
            (
                f"The replicas, which now show {join_with_and(values)}, "
                f"all converge to {difference}{total}."
            ),
        ),
    )


def _vector(entries: Sequence[int]) -> str:
    return str(list(entries))


class Step(NamedTuple):
    """What a replica did: `adds` or `removes` an item, or `sends its state to` another replica."""

    replica: str
    action: str
    target: str


def _set(random: Random, difficulty: int, missing: int) -> Problem | None:
    names = ("R1", "R2", "R3")[: 2 + (difficulty == 2)]
    items = sorted(random.sample(ITEMS, 3 + (difficulty > 0)))
    sim = Simulation([ObservedRemoveSet(name, members=names) for name in names])
    steps: list[Step] = []
    adds: dict[tuple[str, str], int] = {}  # the step of each (item, tag)
    canceled: dict[int, int] = {}  # for the step of an add, the first step that removed it
    while len(steps) < (7, 10, 12)[difficulty]:
        replica, other = random.sample(names, 2)
        item, shown = random.choice(items), sim.state(replica)["shown"]
        if steps and steps[-1].action != "sends its state to" and shown and random.random() < 0.25:
            steps.append(Step(replica, "sends its state to", other))
            _send_state(sim, replica, other)
            continue
        steps.append(Step(replica, "removes" if item in shown else "adds", item))
        operation = RemoveItem(item) if item in shown else AddItem(item)
        world_of(sim).force_deliver(WORLD, replica, Invoke(operation))
        for pair in sorted(sim.state(replica)["added"]):
            adds.setdefault(pair, len(steps))
        for pair in sorted(sim.state(replica)["removed"]):
            canceled.setdefault(adds[pair], len(steps))
    _converge(sim)
    result = sorted(sim.state(names[0])["shown"])
    actions = {item: [step.action for step in steps if step.target == item] for item in items}
    has_merge = any(step.target in names for step in steps)
    if len(result) != len(items) - missing or not all(actions.values()) or not has_merge:
        return None
    part = selection("Which items are in the set in the end?", items, result).mistaken_as(
        ([item for item in items if actions[item][-1] == "adds"], LAST_WRITE_WINS),
        ([item for item in items if "removes" not in actions[item]], REMOVE_WINS),
        (items, ADD_ALWAYS_WINS),
    )
    if difficulty > 0 and LAST_WRITE_WINS not in part.mistakes.values():
        return None
    return Problem(
        (
            f"The replicas {join_with_and(names)} of an observed-remove set (OR-set) start empty, "
            "and take these steps in order. During the steps, they communicate only as "
            "shown, and a receiver merges at once. Afterward, they exchange their states "
            "until they agree."
        ),
        Table(("step", "event"), tuple((str(n), " ".join(s)) for n, s in enumerate(steps, 1))),
        (part,),
        tuple(_explain_set(steps, items, canceled)),
    )


def _explain_set(steps: list[Step], items: list[str], canceled: dict[int, int]) -> Iterator[str]:
    yield (
        "Each add gets its own tag, and a remove cancels only the tags that its replica has seen. "
        "An item is in the set if at least one of its adds was never canceled."
    )
    for item in items:
        adds = [n for n, step in enumerate(steps, 1) if step[1:] == ("adds", item)]
        removes = [n for n, step in enumerate(steps, 1) if step[1:] == ("removes", item)]
        survivor = next((add for add in reversed(adds) if add not in canceled), None)
        if survivor is None:
            pairs = (f"step {canceled[add]} cancels the add of step {add}" for add in adds)
            yield f"The set doesn't contain {item}, because {join_with_and(pairs)}."
        elif later := [number for number in removes if number > survivor]:
            yield (
                f"The set contains {item}. When {steps[later[-1] - 1].replica} removes it in step "
                f"{later[-1]}, it hasn't seen the add of step {survivor}, so that add survives."
            )
        else:
            yield f"The set contains {item}, because no remove follows the add of step {survivor}."


KINDS = (
    Kind(
        "crdt-counter",
        "A replicated counter",
        "crdts",
        "13",
        2,
        "Takes the maximum of each entry before adding up.",
        _counter,
    ),
    Kind(
        "crdt-set",
        "A replicated set",
        "crdts",
        "13",
        3,
        "Tracks which adds each remove has observed.",
        _set,
        (0, 1, 1, 1, 2, 2, 2),
    ),
)
