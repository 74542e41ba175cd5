"""Negative seeds, which identify guided runs.

A guided run may repeat an earlier run up to some point and then branch off. Its seed encodes the
root run and all branches, so the seed alone reproduces the run, as any other seed does. Read from
the right, the first six digits are the root. Each further group of six digits is a branch: three
digits for its position in the fault phase, in thousandths, and three for its variant.

No branch starts at the last two positions. The last one marks a **situation seed** instead, whose
run follows `situations.py`, and whose variant selects the fault. The other marks a **broadcast
seed** (variant 0), whose run follows `partial_broadcasts.py`, a **restart seed** (variant 1), whose
run follows `stale_replies.py`, a **crash seed** (variant 2), whose run follows `step_crashes.py`,
or a **delay seed** (variant 3), whose run follows `uneven_delays.py`.

>>> seed = branched(-17, Branch(position=400, variant=2))
>>> seed, root_of(seed), branches_of(seed)
(-400002000017, 17, [Branch(position=400, variant=2)])
"""

from typing import NamedTuple

POSITIONS = VARIANTS = 1_000
BRANCH_BASE = POSITIONS * VARIANTS


class Branch(NamedTuple):
    """The point at which a run starts to make different random decisions than its parent."""

    position: int
    variant: int


def root_of(seed: int) -> int:
    """Return the seed for everything but the faults: the model, the clients and the delays."""
    return seed if seed >= 0 else -seed % BRANCH_BASE


def branches_of(seed: int) -> list[Branch]:
    """Return the branches of a negative seed, earliest first."""
    branches, rest = [], -seed // BRANCH_BASE
    while rest > 0:
        rest, digits = divmod(rest, BRANCH_BASE)
        branches.append(Branch(*divmod(digits, VARIANTS)))
    return branches


def situation_seed(root: int, case: int) -> int:
    """Return the seed of a run that prepares a situation and injects the fault `case`."""
    return branched(-(root % (BRANCH_BASE - 1) + 1), Branch(POSITIONS - 1, case % VARIANTS))


def situation_case(seed: int) -> int | None:
    """Return the case of a situation seed, or None for any other seed."""
    match branches_of(seed):
        case [Branch(position, variant)] if position == POSITIONS - 1:
            return variant
    return None


def broadcast_seed(root: int) -> int:
    """Return the seed of a run in which broadcasts reach only some of their receivers in time."""
    return branched(-(root % (BRANCH_BASE - 1) + 1), Branch(POSITIONS - 2, 0))


def is_broadcast_seed(seed: int) -> bool:
    """Whether `broadcast_seed` can return this seed."""
    return branches_of(seed) == [Branch(POSITIONS - 2, 0)]


def restart_seed(root: int) -> int:
    """Return the seed of a run in which a restarted server gets replies to its old requests."""
    return branched(-(root % (BRANCH_BASE - 1) + 1), Branch(POSITIONS - 2, 1))


def is_restart_seed(seed: int) -> bool:
    """Whether `restart_seed` can return this seed."""
    return branches_of(seed) == [Branch(POSITIONS - 2, 1)]


def crash_seed(root: int) -> int:
    """Return the seed of a run in which servers crash partway through chosen steps."""
    return branched(-(root % (BRANCH_BASE - 1) + 1), Branch(POSITIONS - 2, 2))


def is_crash_seed(seed: int) -> bool:
    """Whether `crash_seed` can return this seed."""
    return branches_of(seed) == [Branch(POSITIONS - 2, 2)]


def delay_seed(root: int) -> int:
    """Return the seed of a run in which the delays of messages vary widely."""
    return branched(-(root % (BRANCH_BASE - 1) + 1), Branch(POSITIONS - 2, 3))


def is_delay_seed(seed: int) -> bool:
    """Whether `delay_seed` can return this seed."""
    return branches_of(seed) == [Branch(POSITIONS - 2, 3)]


def loop_seed(root: int) -> int:
    """Return a seed that looks for an endless run, as `loop_search.py` describes."""
    return branched(-(root % (BRANCH_BASE - 1) + 1), Branch(POSITIONS - 2, 9))


def is_loop_seed(seed: int) -> bool:
    """Whether `loop_seed` can return this seed."""
    return branches_of(seed) == [Branch(POSITIONS - 2, 9)]


def branched(seed: int, branch: Branch) -> int:
    """Return the seed of the run that follows `seed` until `branch`."""
    earlier = [old for old in branches_of(seed) if old.position < branch.position]
    number = 0
    for position, variant in reversed([*earlier, branch]):
        number = number * BRANCH_BASE + position * VARIANTS + variant
    return -(number * BRANCH_BASE + root_of(seed))
