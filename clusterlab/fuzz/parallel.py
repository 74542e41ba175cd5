"""Runs seeds in parallel, on worker processes or a Ray cluster, and yields results in order.

A run depends only on its seed, so it doesn't matter which worker executes it. Seeds are handed out
one or a few at a time, which keeps all workers busy until the end. Workers return results without
traces. To get a trace, run the seed again.
"""

import contextlib
import importlib
import os
import pickle
import signal
import threading
import time
from collections import deque
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor, wait
from concurrent.futures.process import BrokenProcessPool
from functools import cache, lru_cache, partial
from itertools import islice
from multiprocessing import get_context, parent_process
from typing import Any

from clusterlab._runtime import windows
from clusterlab._runtime.debugging import skipping_breakpoints
from clusterlab.check.model.model import Model
from clusterlab.core.errors import BadValue, ClusterlabError, ScenarioError
from clusterlab.core.trace import no_garbage_collection
from clusterlab.fuzz.line_coverage import SAMPLE_EVERY, LineCoverage
from clusterlab.fuzz.own_lines import needs_tracing
from clusterlab.fuzz.programs import runs_programs
from clusterlab.fuzz.run import SeedResult, runner_for

TASKS_PER_WORKER = 2
"""The number of tasks to queue per worker, so that workers are never idle."""
WINDOWS_WORKERS_MAX = 61
"""The limit of `ProcessPoolExecutor` on Windows."""
POLL_S = 0.1
"""On Windows, Ctrl-C takes effect only between two waits."""

type RunAll = Callable[[Iterable[int]], Generator[SeedResult]]
"""A function that runs some seeds, and yields their results in order."""


def run_in_process(models: Sequence[Model], seeds: Iterable[int]) -> Generator[SeedResult]:
    """Run the seeds in this process."""
    for seed in seeds:
        yield run_and_measure(models, seed, traces_own=needs_tracing())


def model_for_seed[M: Model](models: Sequence[M], seed: int) -> M:
    """Return the model for a seed. The models are used in rotation."""
    return models[seed % len(models)]


@skipping_breakpoints()
@no_garbage_collection()  # until the trace is garbage, or several collections would scan it
def run_and_measure(
    models: Sequence[Model], seed: int, worker: str = "", *, traces_own: bool = False
) -> SeedResult:
    """Run a seed.

    Line coverage is measured for every tenth seed. With `traces_own`, the other seeds measure it
    too, but only for the user's own classes.
    """
    model, start_s = model_for_seed(models, seed), time.process_time()
    is_sampled = (abs(seed) // len(models) + 1) % SAMPLE_EVERY == 0
    if not (is_sampled or traces_own) or runs_programs(model):
        result = runner_for(model).run(seed).without_trace()
    else:
        nodes = model.servers() if is_sampled else runner_for(model).nodes(seed)
        coverage = LineCoverage(nodes, only_own=not is_sampled)
        with coverage.recording():
            result = runner_for(model).run(seed).without_trace()
        result.line_coverage = coverage.executed()
    result.cpu_s, result.worker = time.process_time() - start_s, worker
    return result


def serialize(models: Sequence[Model]) -> bytes:
    """Serialize the models for another process."""
    try:
        serialized = pickle.dumps(tuple(models))
        if b"__main__" not in serialized:
            return serialized
    except pickle.PicklingError, AttributeError, TypeError:
        pass  # a lambda, or a class defined inside a function
    # Classes defined in a notebook exist only in its kernel, so their code must be sent too.
    from clusterlab._runtime.shipping import dumps_by_value  # noqa: PLC0415

    try:
        return dumps_by_value(tuple(models))
    except BadValue as error:
        raise ScenarioError(
            f"These nodes or properties can't be sent to another process ({error.__cause__}). Use "
            "workers=1, or define them in a module and don't let them hold open files or locks."
        ) from error


@lru_cache(maxsize=1)
def deserialize(serialized: bytes) -> tuple[Model, ...]:
    """Deserialize the result of `serialize`."""
    models: tuple[Model, ...] = pickle.loads(serialized)  # noqa: S301 - our own bytes
    return models


@lru_cache(maxsize=1)
def _load(context: bytes, serialized: bytes) -> tuple[Model, ...]:
    """In a worker, load the models with the modules that the user's process has."""
    from clusterlab._runtime.context import adopt_once  # noqa: PLC0415 - only workers need it

    adopt_once(context)
    deserialize.cache_clear()  # the same names may now refer to other classes
    return deserialize(serialized)


def _run_batch(
    context: bytes,
    serialized: bytes,
    seeds: Sequence[int],
    machine: str = "",
    *,
    traces_own: bool = False,
) -> list[SeedResult]:
    worker = machine or f"worker {os.getpid()}"
    models = _load(context, serialized)
    return [run_and_measure(models, seed, worker, traces_own=traces_own) for seed in seeds]


_work: list[bytes] = []
"""In a local worker, the context and the models."""


def _run_in_worker(seed: int, traces_own: bool) -> list[SeedResult]:
    return _run_batch(_work[0], _work[1], [seed], traces_own=traces_own)


@contextlib.contextmanager
def local_workers(models: Sequence[Model], workers: int) -> Iterator[RunAll]:
    """Yield a function that runs seeds. All its calls share the processes, which start slowly.

    A single worker is this process. Others start with the first seeds, and exit with the block.
    """
    if workers < 1:
        raise ScenarioError(f"workers={workers} is not valid. Use at least 1 worker.")
    if workers == 1:
        yield partial(run_in_process, models)
        return
    workers = min(workers, WINDOWS_WORKERS_MAX) if windows.ON_WINDOWS else workers
    with contextlib.ExitStack() as stack:
        pool = cache(lambda: stack.enter_context(_pool(models, workers)))
        yield lambda seeds: _run_in_pool(pool(), seeds, workers)


@contextlib.contextmanager
def _pool(models: Sequence[Model], workers: int) -> Iterator[ProcessPoolExecutor]:
    from clusterlab._runtime.context import Context, dumps_for_tasks  # noqa: PLC0415 - see `_load`

    serialized = serialize(models)
    context = dumps_for_tasks(Context.capture(tuple(models)))
    spawn = get_context("spawn")  # a fork would copy Ray's threads
    # Use shared memory, because the pool hangs if one of its pipes is full when a worker exits.
    work = tuple(spawn.RawArray("c", len(data)) for data in (context, serialized))
    work[0].raw, work[1].raw = context, serialized
    pool = ProcessPoolExecutor(workers, spawn, _set_up_worker, work)
    try:
        yield pool
    finally:
        for process in list((pool._processes or {}).values()):
            process.terminate()  # `shutdown` would wait for a handler that never ends
        pool.shutdown(cancel_futures=True)


def _run_in_pool(
    pool: ProcessPoolExecutor, seeds: Iterable[int], workers: int
) -> Generator[SeedResult]:
    remaining = iter(seeds)
    try:
        with _ignoring_ctrl_c():  # the first seeds start the processes
            pending = deque(
                pool.submit(_run_in_worker, seed, needs_tracing())
                for seed in islice(remaining, TASKS_PER_WORKER * workers)
            )
        while pending:
            while not pending[0].done():
                wait([pending[0]], POLL_S)
            results = pending.popleft().result()
            pending.extend(
                pool.submit(_run_in_worker, seed, needs_tracing()) for seed in islice(remaining, 1)
            )
            yield from results
    except ClusterlabError as error:
        raise error from None
    except BrokenProcessPool as error:
        raise ScenarioError(
            "A worker process exited unexpectedly. In a script, call fuzz inside an `if __name__ "
            "== '__main__':` block. If you already do, try workers=1."
        ) from error
    except Exception as error:
        raise ScenarioError(f"A worker process failed: {type(error).__name__}: {error}.") from error


def _set_up_worker(*work: Any) -> None:
    """Store this worker's models, and make it exit when its parent exits for any reason."""
    _work[:] = [shared.raw for shared in work]
    parent = parent_process()
    assert parent is not None, "a worker has a parent"

    def wait_for_parent() -> None:
        parent.join()
        os._exit(1)

    threading.Thread(target=wait_for_parent, daemon=True).start()


@contextlib.contextmanager
def _ignoring_ctrl_c() -> Iterator[None]:
    """Make the processes that start in this context ignore Ctrl-C."""
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    previous_handler = signal.signal(signal.SIGINT, signal.SIG_IGN)
    try:
        with windows.children_ignoring_ctrl_c():
            yield
    finally:
        signal.signal(signal.SIGINT, previous_handler)


SEEDS_PER_TASK = 8
"""The number of seeds per Ray task. A task costs about 1 ms, and a seed takes tens of ms."""


def run_on_ray(
    models: Sequence[Model], seeds: Iterable[int], address: str, on_progress: Callable[[str], None]
) -> Generator[SeedResult]:
    """Run the seeds on a Ray cluster. A cluster started here shuts down when this process exits."""
    from clusterlab.live.replies import result_of  # noqa: PLC0415 - Ray loads when used
    from clusterlab.live.session import session  # noqa: PLC0415 - Ray loads when used

    with session.used(None if address == "local" else address, on_progress) as ray:
        serialized, remaining = ray.put(serialize(models)), iter(seeds)
        context = session.put_context(tuple(models))
        task = ray.remote(num_cpus=1)(_run_on_machine)
        tasks_max = TASKS_PER_WORKER * max(1, int(ray.cluster_resources().get("CPU", 1)))
        tasks = (
            task.remote(context, serialized, batch, needs_tracing())
            for batch in iter(lambda: [*islice(remaining, SEEDS_PER_TASK)], [])
        )
        pending = deque(islice(tasks, tasks_max))
        try:
            while pending:
                results = result_of(pending[0])
                pending.popleft()
                pending.extend(islice(tasks, 1))
                yield from results
        except ray.exceptions.RayTaskError as error:
            if isinstance(error.cause, ClusterlabError):
                raise error.cause from None
            raise ScenarioError(
                f"A Ray worker could not run its seeds ({error.cause}). Install the same version "
                "of clusterlab, and the libraries that your code uses, on every machine in the "
                "cluster."
            ) from error
        finally:
            for ref in pending:
                with contextlib.suppress(Exception):
                    ray.cancel(ref, force=True)


def _run_on_machine(
    context: bytes, serialized: bytes, seeds: list[int], traces_own: bool
) -> list[SeedResult]:
    ray = importlib.import_module("ray")
    machine = f"machine {ray.get_runtime_context().get_node_id()}"
    return _run_batch(context, serialized, seeds, machine, traces_own=traces_own)
