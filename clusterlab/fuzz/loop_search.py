"""The phase of a deep search that looks for endless runs, even where terms or ballots grow.

Each **loop seed** stands for a few steady runs and a walk (see `check/loops/walks.py`). A failing
one can be repeated like any other seed.
"""

import time
from collections.abc import Sequence
from itertools import count, islice
from random import Random

from clusterlab.check.loops.watching import watchable
from clusterlab.check.model.model import Model
from clusterlab.fuzz.guided.seeds import BRANCH_BASE, loop_seed
from clusterlab.fuzz.parallel import model_for_seed
from clusterlab.fuzz.programs import runs_programs
from clusterlab.fuzz.run import CustomRunModel, SeedRun, runner_for

RUNS_PER_SEED = 5
"""A search has one loop seed for this many runs of its first phase."""


def may_loop(model: Model) -> bool:
    """Whether a model has a liveness property that its nodes must satisfy by themselves."""
    is_simulated_plainly = not (isinstance(model, CustomRunModel) or runs_programs(model))
    return bool(watchable(model)) and is_simulated_plainly


def search_loops(
    models: Sequence[Model], runs: int | None, seconds: float, first_seed: int
) -> tuple[int, SeedRun | None]:
    """Return how many loop seeds passed, and any that failed. The limits are a deep search's."""
    is_suitable = [may_loop(model) for model in models]
    roots = count(Random(f"loops {first_seed}").randrange(BRANCH_BASE))
    seeds = (seed for seed in map(loop_seed, roots) if is_suitable[seed % len(models)])
    deadline_s, passed = time.monotonic() + seconds, 0
    for seed in islice(seeds, runs and -(-runs // RUNS_PER_SEED)) if any(is_suitable) else ():
        run = runner_for(model_for_seed(models, seed)).run(seed)
        if run.violations:
            return passed, run
        passed += 1
        if runs is None and time.monotonic() > deadline_s:
            break
    return passed, None
