"""The model checking of a deep search samples the long runs that it can't search completely."""

import pytest

from clusterlab import (
    WORLD,
    Faults,
    Get,
    Invoked,
    KeyValue,
    Message,
    Model,
    Node,
    Put,
    Returned,
    volatile,
)
from clusterlab.fuzz.model_checking import check_models

NAMES = ("p1", "p2", "p3")


class Request(Message):
    value: object
    is_last: bool


class Current(Message):
    value: object
    is_last: bool


class Register(Node):
    """The register of Attiya, Bar-Noy and Dolev, for one write and one operation per node."""

    writes_back: bool
    value: object = volatile(None)
    result: object = volatile(None)
    replies: dict = volatile({False: {}, True: {}})

    def on_invoke(self, src, m):
        self.send(WORLD, Invoked(m.operation))
        is_write = isinstance(m.operation, Put)
        self.broadcast(Request(m.operation.value if is_write else None, is_write), NAMES)

    def on_request(self, src, m):
        self.value = self.value or m.value
        self.send(src, Current(self.value, m.is_last))

    def on_current(self, src, m):
        replies = self.replies[m.is_last]
        if len(replies) == 2:
            return
        replies[src] = m.value
        if len(replies) < 2:
            return
        if not m.is_last:
            self.result = next(filter(None, replies.values()), None)
        if m.is_last or not self.writes_back:
            self.send(WORLD, Returned("ok", self.result))
        else:
            self.broadcast(Request(self.result, True), NAMES)


def register(links, *, writes_back):
    return Model(
        [Register(name, writes_back=writes_back) for name in NAMES],
        invoke=[("p1", Put("x", 1)), ("p2", Get("x")), ("p3", Get("x"))],
        spec=KeyValue(),
        faults=Faults(links=links, failures="none"),
    )


@pytest.mark.long
@pytest.mark.parametrize("links", ["reliable", "fair-loss"])
def test_a_read_without_write_back_is_found_beyond_the_depth_of_the_other_searches(links):
    checks = check_models([register(links, writes_back=False)], 15_000)
    assert "random group" in checks.lines[-1]
    assert checks.counterexample.property == "linearizable"
    assert "Shortest" not in str(checks.counterexample)


@pytest.mark.parametrize(
    ("links", "gap"),
    [("reliable", "some runs, even without crashes"), ("fair-loss", "some runs with all 3 oper")],
)
def test_a_pass_says_which_runs_are_left_out(links, gap):
    checks = check_models([register(links, writes_back=True)], 2_000)
    assert checks.counterexample is None
    assert [one[: len(gap)] for one in checks.not_covered] == [gap]
