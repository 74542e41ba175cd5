"""Fuzzing: run a protocol under random faults, and shrink each failure to a counterexample.

A `Model` describes the servers, the clients, the allowed faults and the properties. `fuzz_model`
runs the model with many seeds, and `shrink_run` shrinks a failing run. The result is a scenario, a
short script that `play_scenario` replays. `diagnose` also points to the suspect lines of code.
"""

import lazy_loader

__getattr__, __dir__, __all__ = lazy_loader.attach_stub(__name__, __file__)
