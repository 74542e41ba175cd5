"""Generates programs whose nodes keep, change and send values of all kinds."""

from pathlib import Path
from random import Random

STEPS = 12
DURABLE, VOLATILE = ("disk_a", "disk_b", "disk_c"), ("memory_a", "memory_b")

ATOMS = """
1 | 1.0 | True | None | -0.0 | "text" | b"bytes" | 2j | range(3) | Key("k") | double(2) | double
Planet.MARS | Right.READ ^ Right.WRITE | MISSING | NOTHING | Decimal("1.50") | Fraction(1, 3)
date(2020, 1, 2) | timedelta(3) | UUID(int=5) | frozenset({1, 2}) | {1, "a"} | bytearray(b"ab")
Counter("aab") | random.Random(3) | [] | {} | {frozenset({1}): Entry(1, 2).next_term}
list(range(40)) | set(range(40)) | dict.fromkeys(range(40), 0) | tuple(range(70)) | Entry
itertools.count(1, 2) | re.compile('a+') | PurePosixPath('a/b') | NO_OP | Account.CLOSED | tree()
Recent(2) | ConflictError('x', 'stale') | KeyError(1) | Account() | UserDict(a=1)
"""
SHAPES = """
[@, @] | (@, @) | {"a": @, (1, 2): @} | Pair(@, @) | Entry(1, @) | Ballot(2, @) | Slot(@) | Cell(@)
Store(@) | Reply(0, @) | deque([@], 3) | OrderedDict(a=@, b=1) | Log([@]) | SimpleNamespace(value=@)
defaultdict(lambda: [0], a=@) | defaultdict(list, a=@) | [Slot(n) for n in range(35)] + [@]
{n: [n] for n in range(35)} | [Job(0, n) for n in range(35)] | tuple({"n": n} for n in range(70))
{"shard": {n: Store(n) for n in range(35)}, "other": @} | Version(1, @)
"""


def options(text):
    return [one for line in text.strip().splitlines() for one in line.split(" | ")]


def expression(random, depth=2):
    if depth == 0 or random.random() < 0.2:
        return random.choice(options(ATOMS))
    first, *rest = random.choice(options(SHAPES)).split("@")
    return first + "".join(expression(random, depth - 1) + part for part in rest)


def place(random, root=None):
    path = [random.randrange(4) for _ in range(random.randrange(4))]
    return f"pick({root or 'self.' + random.choice(DURABLE + VOLATILE)}, {path})"


def statement(random):
    field = f"self.{random.choice(DURABLE + VOLATILE)}"
    changes = f"change({place(random)}, {random.randrange(12)}, {expression(random, 1)})"
    return random.choice(
        [
            *[changes] * 6,
            f"{field} = {expression(random)}",
            f"{field} = {place(random)}",
            f"self.{random.choice(VOLATILE)} = {place(random, 'self.' + random.choice(DURABLE))}",
            f"{field} = copy.deepcopy(Entry(1, {{'list': [1]}}))",
            f"{field} = ({field} if type({field}) is tuple else ()) + ({expression(random, 1)},)",
            f"self.callback = lambda new: change({place(random)}, 2, new)",
            f"self.callback({expression(random, 1)})",
        ]
    )


def node_class(seed):
    random = Random(seed)
    lines = [f"class Program{seed}(Base):"]
    for kind, names in (("durable", DURABLE), ("volatile", VOLATILE)):
        lines += [f"    {name}: Any = {kind}({expression(random)})" for name in names]
    lines.append("    callback: Any = volatile(repr)")
    for index in range(STEPS):
        lines.append(f"    def step_{index}(self):")
        lines += [f"        {statement(random)}" for _ in range(random.randint(1, 3))]
        lines.append(f"        return {random.choice([place(random), expression(random)])}")
        lines.append(f"    def receive_{index}(self, m):")
        field = f"self.{random.choice(DURABLE + VOLATILE)}"
        keep = [f"{field} = m.value", f"change({place(random)}, 2, m.value)", "pass"]
        lines.append(f"        {random.choice(keep)}")
        lines.append(f"        change({place(random, 'm.value')}, {random.randrange(12)}, 7)")
    return "\n".join(lines)


def source(seeds):
    """Return a program with one node class for each seed."""
    prelude = Path(__file__).with_name("prelude.py").read_text(encoding="utf-8")
    return "\n\n".join([prelude, *map(node_class, seeds)]) + "\n"
