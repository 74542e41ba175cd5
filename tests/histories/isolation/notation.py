"""A short notation for transactions: `r x [1], append y 2`."""

from clusterlab.histories.recorded.edn import read_edn


def ops(text):
    return [tuple(read_edn(op)) for op in text.split(",")]


def concurrent(*transactions):
    """Transactions that all overlap. A prefix such as `fail:` gives the outcome."""
    entries = [
        {"type": text.rpartition(":")[0] or "ok", "process": n, "value": ops(text.split(":")[-1])}
        for n, text in enumerate(transactions)
    ]
    return [*({**entry, "type": "invoke"} for entry in entries), *entries]


def sequential(*transactions, process=None):
    """Transactions that run one after the other, by default in different processes."""
    return [
        {"type": kind, "process": n if process is None else process, "value": ops(text)}
        for n, text in enumerate(transactions)
        for kind in ("invoke", "ok")
    ]


WRITE_SKEW = concurrent("r x [], append y 1", "r y [], append x 1")
