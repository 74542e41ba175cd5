"""Helpers for the models: properties over past notes, and searches that start in a deep state."""

from dataclasses import replace

from clusterlab import always, explore, sometimes
from clusterlab.check import Ghost


def notes(*names):
    """A ghost variable with the set of all (name, data) pairs of the notes with these names."""

    def fold(seen, node, name, data):
        return seen | {(name, data)} if name in names else seen

    return Ghost(frozenset(), fold)


def recorded(state, name):
    return sorted(data for kind, data in state.ghost if kind == name)


def one_value_per_key(title, name):
    """The invariant that no two notes (key, value) with this name differ only in their values."""

    def check(state):
        values = {}
        for key, value in recorded(state, name):
            if values.setdefault(key, value) != value:
                return f"{name} {key}: both {values[key]} and {value}"
        return True

    return always(title, check, ghost=notes(name), reads=())


def happens(title, name, condition=bool):
    """The property that, in some run, the list of the notes with this name meets the condition."""
    return sometimes(
        title, lambda state: condition(recorded(state, name)), ghost=notes(name), reads=()
    )


def starting_after(model, *goals, **bounds):
    """The model, started in a state that is too deep for a single search.

    One search for each goal finds the shortest way to it from the previous goal. The `bounds`
    replace those of the model afterward.
    """
    path = ()
    for goal in goals:
        stage = replace(model.bounds, after=path, goal=goal, crashes=0, symmetry=())
        report = explore(replace(model, bounds=stage))
        assert report.verdict == "reached", report
        path = report.path
    return replace(model, bounds=replace(model.bounds, after=path, symmetry=(), **bounds))
