"""Runs a generated program in every engine, and compares what its nodes end up with."""

import tempfile
from pathlib import Path
from random import Random

from clusterlab import Cluster, Trace, always, explore, sometimes
from clusterlab.core.node import restart
from clusterlab.replay.replay import replay
from tests.engines.programs import DURABLE, STEPS, VOLATILE


class Run:
    """One generated program, and the points at which its nodes crash."""

    def __init__(self, names, seed):
        self.names, random = names, Random(f"run {seed}")
        kind = names[f"Program{seed}"]
        self.servers = [kind("a", other="b"), kind("b", other="a")]
        self.receivers = tuple(random.choice("ab") for _ in range(STEPS))
        self.order = list
        self.crash = (random.randrange(1, STEPS), random.choice("ab"))

    def nodes(self, start_count=0):
        driver = self.names["Driver"]("driver", receivers=self.receivers, start_count=start_count)
        return [*self.servers, driver]

    def describe(self, read, fields=DURABLE + VOLATILE):
        return {
            (node, field): self.names["describe"](read(node, field), self.order)
            for node in "ab"
            for field in fields
        }

    def in_cluster(self, engine, *crashes):
        """Return the final state and the trace, and check that the disks miss nothing."""
        with Cluster(self.nodes(), engine=engine) as cluster:

            def run_to(count, fields=DURABLE):
                cluster.submit("driver", self.names["Run"](count))
                cluster.run_until(lambda: cluster.state("driver")["done"] == count, 120_000)
                return read(fields)

            def read(fields=DURABLE):
                states = {name: cluster.state(name) for name in "ab"}
                return self.describe(lambda node, field: states[node][field], fields)

            for count, victim in crashes:
                before = run_to(count)
                cluster.kill(victim)
                assert read() == before, f"{engine}: the disk differs from the memory"
                cluster.restart(victim)
                assert read() == before, f"{engine}: the restart changed durable state"
            final = run_to(STEPS, DURABLE + VOLATILE)
            cluster.kill("a")
            cluster.kill("b")
            assert read().items() <= final.items(), f"{engine}: the disk differs from the memory"
        return final, cluster.trace

    def check_replay(self, trace, final):
        with tempfile.TemporaryDirectory() as folder:
            loaded = Trace.load(trace.save(Path(folder, "run.jsonl")))
        assert loaded.digest() == trace.digest()
        for recorded in (trace, loaded):
            replayed = replay(recorded, self.nodes())
            assert not replayed.disagreements, str(replayed)[:2000]
            assert self.describe(lambda n, f, at=replayed.nodes: getattr(at[n], f)) == final
            disks = {n: restart(replayed.nodes[n], replayed.disks[n]) for n in "ab"}
            on_disk = self.describe(lambda n, f, at=disks: getattr(at[n], f), DURABLE)
            assert on_disk.items() <= final.items()

    def check_model(self, without_crash, with_crash):
        def result(state):
            if state["driver"].done == STEPS:
                return self.describe(lambda node, field: getattr(state[node], field))
            return None

        def search(*properties, **faults):
            nodes = self.nodes(STEPS)
            options = {"network": "multiset", "timers": STEPS, "check_determinism": False}
            report = explore(nodes, properties=properties, **options, **faults)
            assert report.ok, str(report)[:2000]

        search(
            always("agrees", lambda state: result(state) in (None, without_crash)),
            sometimes("finishes", lambda state: result(state) is not None),
        )
        if with_crash is not None:
            reached = sometimes("agrees", lambda state: result(state) == with_crash)
            search(reached, crashes=1, crashable=[self.crash[1]])


def compare(names, seed, *, live=False, checks_crashes=True):
    """Compare the engines on the program `seed`, whose classes are in the namespace `names`."""
    run = Run(names, seed)
    final, trace = run.in_cluster("sim", run.crash)
    run.check_replay(trace, final)
    if live:
        on_ray, trace = run.in_cluster("live", run.crash)
        assert on_ray == final
        run.check_replay(trace, final)
    run.order = sorted  # the stored state may have another order, if no handler can tell
    with_crash = run.in_cluster("sim", run.crash)[0] if checks_crashes else None
    run.check_model(run.in_cluster("sim")[0], with_crash)
