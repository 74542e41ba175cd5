"""The check of logical clocks demands their guarantee, and not one way to achieve it."""

import pytest

from clusterlab import fuzz_model
from clusterlab.fuzz.builtin_models.clocks import clock_model
from clusterlab.protocols.clocks import HybridStore, LamportStore, VectorStore


class LamportMaximum(LamportStore):
    def receive_timestamp(self, time):
        self.time = max(self.time, time)


class VectorMaximum(VectorStore):
    def receive_timestamp(self, counts):
        self.counts = {name: max(count, counts[name]) for name, count in self.counts.items()}


class HybridMaximum(HybridStore):
    def tick(self):
        super().receive_timestamp(self.time)

    def receive_timestamp(self, time):
        self.time = max(self.time, time)


@pytest.mark.parametrize("clock", [LamportMaximum, VectorMaximum, HybridMaximum])
def test_a_receipt_may_only_take_the_maximum(clock):
    assert fuzz_model(clock_model(clock, 3), range(2)).ok


@pytest.mark.long
@pytest.mark.parametrize("clock", ["LamportMaximum", "VectorMaximum"])
def test_such_a_clock_only_differs_from_the_lab(clock, command):
    output = command("check", f"{__name__}:{clock}", "--runs", "2", "--workers", "1")
    assert "DIFFERS FROM THE LAB" in output


def test_a_vector_clock_that_counts_for_others_loses_concurrent_writes():
    class CountsForAll(VectorStore):
        def receive_timestamp(self, counts):
            self.counts = {name: max(own, counts[name]) + 1 for name, own in self.counts.items()}

    report = fuzz_model(clock_model(CountsForAll, 3), range(3))
    assert report.property == "ConcurrentWritesAreKept"


@pytest.mark.parametrize("base", [LamportMaximum, VectorMaximum, HybridMaximum])
@pytest.mark.parametrize("method", ["tick", "receive_timestamp"])
def test_a_clock_that_skips_a_rule_fails(base, method):
    broken = type("Broken", (base,), {method: lambda self, *_: None})
    report = fuzz_model(clock_model(broken, 3), range(10), until_violation=True)
    assert report.property == "ClockCondition"
