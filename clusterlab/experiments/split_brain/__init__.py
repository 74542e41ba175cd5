"""Split brain: the damage that two simultaneous primaries cause, and how to prevent it."""

from clusterlab.core.naming.old_imports import module_aliases

module_aliases(
    __name__,
    CUT_MS="experiments.split_brain.pair:PARTITION_MS",
    KEYS="experiments.split_brain.pair:KEYS",
    SplitBrain="experiments.split_brain.pair:SplitBrain",
    SplitBrainMajority="experiments.split_brain.pair:SplitBrainMajority",
    SplitBrainNaive="experiments.split_brain.pair:SplitBrainNaive",
    SplitBrainWitness="experiments.split_brain.pair:SplitBrainWitness",
    one_in_the_end="experiments.split_brain.pair:check_single_primary",
    one_side_serves="experiments.split_brain.pair:check_one_side_available",
)
