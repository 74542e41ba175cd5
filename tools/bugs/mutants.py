"""Mutation testing for the targets of `clusterlab check`: `make tool ARGS=mutants`.

Each mutant changes one expression or statement of a built-in protocol. Many changes are harmless,
so read the survivors. An unsafe one shows that an invariant or a variant is missing. The run fails
if an unchanged protocol fails, or if the search finds less than a third of the mutants.
"""

import argparse
import inspect
import signal
import sys
import textwrap
from contextlib import contextmanager
from random import Random

from clusterlab.core.errors import ClusterlabError
from clusterlab.exercises.source.mutation import mutants
from clusterlab.fuzz import deep_search
from clusterlab.fuzz.line_coverage import DISPLAY_METHODS
from clusterlab.fuzz.targets import TARGETS, models_for, target_for
from clusterlab.protocols.dynamo import QuorumStore
from clusterlab.protocols.failover import FailoverManager
from clusterlab.protocols.multi_paxos import MultiPaxos
from clusterlab.protocols.paxos import Paxos
from clusterlab.protocols.primary_backup import Witness, Witnessed
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.raft.membership import Membership
from clusterlab.protocols.raft.reads import LeaseReads, ReadIndex
from clusterlab.protocols.raft.snapshots import Snapshots
from clusterlab.protocols.raft.transfer import LeadershipTransfer
from clusterlab.protocols.replication import SemiSynchronous

FAMILIES = {
    "paxos": (Paxos,),
    "multipaxos": (MultiPaxos,),
    "raft": (Raft,),
    "extensions": (Snapshots, ReadIndex, LeaseReads, Membership, LeadershipTransfer),
    "failover": (Witnessed, Witness, SemiSynchronous, FailoverManager),
    "quorums": (QuorumStore,),
}
CPU_S_PER_RUN = 2
"""A mutant may loop forever, or flood the network."""


class OutOfTime(BaseException):
    pass


def methods_of(classes):
    """Map each method of the protocols to the first class that has it."""
    found = {}
    for cls in classes:
        for base in cls.__mro__:
            if not base.__module__.startswith("clusterlab.protocols") or base is Raft is not cls:
                continue
            for name, value in vars(base).items():
                function = inspect.unwrap(value) if inspect.isfunction(value) else None
                is_logic = name not in DISPLAY_METHODS and not name.startswith("__")
                if function and is_logic and function.__name__ == name:
                    found.setdefault(function, cls)
    return found


@contextmanager
def mutated(function, source):
    """Replace a method's code in place, so that `super()` and the handler tables still work."""
    original, namespace = function.__code__, dict(function.__globals__)
    if original.co_freevars:
        source += "\n    __class__"
    text = f"from __future__ import annotations\nclass Mutant:\n{textwrap.indent(source, '    ')}"
    exec(compile(text, original.co_filename, "exec"), namespace)  # noqa: S102 - our own code
    function.__code__ = getattr(namespace["Mutant"], function.__name__).__code__
    try:
        yield
    finally:
        function.__code__ = original


def failure(cls, runs):
    """Return what the search reports for a class, or None if the class passes."""
    signal.setitimer(signal.ITIMER_VIRTUAL, CPU_S_PER_RUN * runs)
    try:
        for variants in (False, True):
            models = models_for(TARGETS[target_for(cls)], cls, None, variants=variants)
            effort = runs if variants else runs // 2
            report = deep_search(models, effort, model_check=False, check_determinism=False)
            if report.violation or (report.unreached and not variants):
                return report.property or "no progress"
    except ClusterlabError as error:
        return f"error: {str(error)[:80]}"
    except OutOfTime:
        return "out of time"
    finally:
        signal.setitimer(signal.ITIMER_VIRTUAL, 0)
    return None


def stop(*_):
    raise OutOfTime


def measure(family, options):
    """Print the verdict on each sampled mutant, and return how many were found."""
    for cls in FAMILIES[family]:
        if problem := failure(cls, options.runs):
            sys.exit(f"The unchanged {cls.__name__} fails: {problem}")
    candidates = [
        (cls, function, mutant)
        for function, cls in methods_of(FAMILIES[family]).items()
        for mutant in mutants(inspect.getsource(function))
    ]
    found = 0
    for cls, function, mutant in Random(options.seed).sample(candidates, options.sample):
        with mutated(function, mutant.source):
            problem = failure(cls, options.runs)
        found += problem is not None
        print(f"  {problem or 'SURVIVED'} | {function.__qualname__}: {mutant.change}", flush=True)
    print(f"{family}: found {found} of {options.sample}, sampled from {len(candidates)} mutants")
    return found


def main():
    parser = argparse.ArgumentParser(prog="mutants", description=__doc__)
    parser.add_argument("families", nargs="*", help=f"some of: {', '.join(FAMILIES)}")
    parser.add_argument("--sample", type=int, default=20, help="the mutants per family")
    parser.add_argument("--runs", type=int, default=16, help="the effort of each deep search")
    parser.add_argument("--seed", type=int, default=0, help="selects the sample")
    options = parser.parse_args()
    families = options.families or [*FAMILIES]
    if unknown := {*families} - {*FAMILIES}:
        parser.error(f"There is no family {unknown.pop()}.")
    signal.signal(signal.SIGVTALRM, stop)
    found = sum(measure(family, options) for family in families)
    if 3 * found < options.sample * len(families):
        sys.exit("The search found less than a third of the mutants.")


if __name__ == "__main__":
    main()
