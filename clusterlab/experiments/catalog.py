"""Find and run experiments by name."""

from collections.abc import Callable, Iterator, Mapping
from copy import copy
from functools import cache, partial
from importlib import import_module
from pathlib import Path
from typing import Any

from clusterlab._runtime.waiting import ElapsedTimePrinter
from clusterlab.cluster import default_engine, on_engine
from clusterlab.core.display.tables import Table
from clusterlab.core.errors import ScenarioError
from clusterlab.core.naming.lookup import by_name, check_name
from clusterlab.core.signatures import signature_of
from clusterlab.experiments.base import Experiment, Outcome


def _source_files() -> list[Path]:
    """Return the modules in the topics' folders, without their `__init__.py`."""
    return sorted(Path(__file__).parent.glob("*/[a-z]*.py"))


def _experiments_in(path: Path) -> Iterator[type[Experiment]]:
    """Import a module, and yield its experiment classes that have a name, in definition order."""
    module = import_module(f"{__package__}.{path.parent.name}.{path.stem}")
    for value in vars(module).values():
        if (
            isinstance(value, type)
            and issubclass(value, Experiment)
            and value.__module__ == module.__name__
            and "name" in vars(value)
        ):
            if not hasattr(value, "question"):
                raise ScenarioError(
                    f"{value.name} has no question. Add one to the questions.toml in its folder."
                )
            yield value


@cache
def _import_all() -> tuple[dict[str, type[Experiment]], dict[str, type[Experiment]]]:
    """Return the experiments on our own protocols, and those on real servers."""
    classes = (cls for path in _source_files() for cls in _experiments_in(path))
    found = by_name(((cls.name, cls) for cls in classes), "experiment")
    own = {name: cls for name, cls in found.items() if cls.engine != "real"}
    real = {name: cls for name, cls in found.items() if cls.engine == "real"}
    return own, real


def known(engine: str | None = None) -> dict[str, type[Experiment]]:
    """Return the experiments that run on `engine`, or all experiments if it is None."""
    own, real = _import_all()
    if engine is None:
        return own | real
    if engine == "live":
        return {name: cls for name, cls in own.items() if cls.engine is None}
    return real if engine == "real" else own


def find_experiment(name: str) -> type[Experiment]:
    """Return an experiment, importing only the module whose source says `name = "its-name"`.

    Once all experiments are imported, it looks the name up in `known()` instead.

    Raises:
        UnknownName: There is no such experiment.
    """
    if not _import_all.cache_info().currsize:
        for path in _source_files():
            if f'name = "{name}"' in path.read_text(encoding="utf-8"):
                for experiment in _experiments_in(path):
                    if experiment.name == name:
                        return experiment
    check_name(name, known(), "experiment")
    return known()[name]


def _check_options(experiment: type[Experiment], options: Mapping[str, Any]) -> None:
    parameters = signature_of(experiment).parameters
    if options and not parameters:
        raise ScenarioError(f"{experiment.name} has no options. Remove {', '.join(options)}.")
    for option, value in options.items():
        check_name(option, parameters, "option")
        # A clock can be behind as well as ahead. No other option can be negative.
        if isinstance(value, int | float) and value < 0 and option != "ahead_ms":
            raise ScenarioError(f"{option} must be at least 0, but it is {value}.")


def run_experiment(
    name: str,
    *,
    engine: str | None = None,
    seed: int = 0,
    quiet: bool = False,
    on_progress: Callable[[str], None] | None = print,
    node: type[Any] | None = None,
    **options: Any,
) -> Outcome:
    """Run an experiment by name, like `clusterlab run NAME`.

    Args:
        name: A name listed by `clusterlab experiments`, such as `split-brain-stonith`.
        engine: `sim`, `live`, or `check` to model-check the experiment's bounded models. The
            default is the same as for `Cluster`. An experiment that needs real servers returns a
            recorded run if the engine is `sim` or the servers can't be started.
        seed: The random seed.
        quiet: Whether to hide the progress messages. If a run ends early, the reason is still
            printed, because that run's row will be missing from the table.
        on_progress: The function that receives the progress messages. None is the same as `quiet`.
        node: With `engine="check"`, your own node class to check in place of the built-in class.
        **options: The experiment's own options, such as `stores` for `cap-comparison`.

    Returns:
        The outcome. `outcome.table` has the metrics, and `show(outcome.trace)` replays the run.

    Raises:
        UnknownName: There is no such experiment or option.
        ScenarioError: A count or a duration is negative.

    Example:
        >>> run_experiment("delivery-timeout", engine="sim", quiet=True).ok
        True
    """
    cls = find_experiment(name)
    _check_options(cls, options)
    experiment = cls(**options)
    on_progress = None if quiet else on_progress
    printer = ElapsedTimePrinter(name)
    try:
        outcome = _run(experiment, engine, seed, on_progress or printer, node, options)
    finally:
        printer.end()
    if on_progress is None:
        for check in outcome.failures():
            if check.run_error:
                print(check.run_error)  # noqa: T201
    return outcome


def _run(
    experiment: Experiment,
    engine: str | None,
    seed: int,
    say: Callable[[str], None],
    node: type[Any] | None,
    options: Mapping[str, Any],
) -> Outcome:
    if engine in (None, "sim") and experiment.engine == "real":
        # Only these experiments may depend on the real servers' adapters.
        from clusterlab.experiments.real.recorded import run_or_load_recording  # noqa: PLC0415

        run_again = partial(experiment.run, seed=seed, say=say)
        callbacks = [option for option, value in options.items() if callable(value)]
        return run_or_load_recording(
            experiment.name, run_again, say, engine or default_engine(), callbacks
        )
    return on_engine(
        engine or experiment.engine,
        lambda chosen: copy(experiment).run(engine=chosen, seed=seed, say=say, node=node),
    )


def compare(*outcomes: Outcome) -> Table:
    """Combine the metrics of several outcomes into one table."""
    return Table({name: row for outcome in outcomes for name, row in outcome.figures.items()})
