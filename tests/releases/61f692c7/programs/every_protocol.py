"""Run each protocol that can be fuzzed under its faults, and print the digest of the trace."""

from dataclasses import replace

from clusterlab.fuzz.targets import TARGETS

for name in sorted(TARGETS):
    trial = replace(TARGETS[name].trials()[0], fault_phase_ms=400)
    run = trial.run(1)
    print(name, len(run.violations), len(run.trace), run.trace.digest())
