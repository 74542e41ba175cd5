"""Random transactions whose histories the isolation checker can analyze."""

from functools import partial

from clusterlab.core.spec import Txn
from clusterlab.protocols.client import Workload, scramble


def transaction_workload(
    prefix: str = "c1",
    seed: int = 0,
    keys: tuple[str, ...] = ("x", "y", "z"),
    write: str = "append",
) -> Workload:
    """Return a workload of transactions that read two keys, and write none, one or both of them.

    Args:
        prefix: The prefix for written values. Give each client a different prefix.
        seed: The seed that determines the sequence of transactions.
        keys: The keys to operate on, which all clients share.
        write: "append" for lists, or "w" for registers.
    """
    return partial(_transaction, prefix, seed, keys, write)


def _transaction(prefix: str, seed: int, keys: tuple[str, ...], write: str, serial: int) -> Txn:
    draw = scramble(scramble(seed) + serial)
    chosen = sorted(keys, key=lambda key: scramble(draw + keys.index(key)))[:2]
    write_counts = (0, 1, 1, 2)  # half of the transactions write one key
    written = chosen[: write_counts[draw % 4]]
    reads = (("r", key, None) for key in chosen)
    return Txn((*reads, *((write, key, f"{prefix}:{serial}") for key in written)))
