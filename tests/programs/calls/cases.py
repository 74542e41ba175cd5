"""All the cases. Run as a program, this module saves their results on the real system."""

import asyncio
import pickle
from pathlib import Path

from tests.programs.calls import descriptors, options, polling, system, threads

CASES = {
    f"{module.__name__.rpartition('.')[2]}: {name.removeprefix('case_')}": function
    for module in (descriptors, options, polling, system, threads)
    for name, function in vars(module).items()
    if name.startswith("case_")
}
RESULTS = "results.pickle"


def run(name):
    result = CASES[name]()
    return repr(asyncio.run(result) if asyncio.iscoroutine(result) else result)


if __name__ == "__main__":
    Path(RESULTS).write_bytes(pickle.dumps({name: run(name) for name in CASES}))
