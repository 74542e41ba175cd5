"""Which command runs a test. Only its markers decide.

A test without a marker runs in `make test`, one with `long` in `make long`, and one with `extra` in
`make extra-check`. `.ci/run` runs the first two tiers. `extra` has two options:

- `except_for=["sim"]` leaves out the cases with these IDs, so that they run in `.ci/run`. The first
  parameters of an ID are enough: "sim" also stands for "sim-3".
- `release_only=True` is for cases that together take hours. Only `make thorough` runs them.
"""

import pytest

TIERS = ("test", "long", "extra")


def tier_of(item: pytest.Item) -> str:
    for mark in item.iter_markers("extra"):
        if not any(is_case(item, name) for name in mark.kwargs.get("except_for", ())):
            return "extra"
    return "long" if item.get_closest_marker("long") else "test"


def is_release_only(item: pytest.Item) -> bool:
    return any(mark.kwargs.get("release_only") for mark in item.iter_markers("extra"))


def is_case(item: pytest.Item, name: str) -> bool:
    case = item.name.partition("[")[2].removesuffix("]")
    return f"{case}-".startswith(f"{name}-")


def check_exceptions(cases: list[pytest.Item]) -> None:
    """Refuse a function whose `except_for` names no case, or it would leave `.ci/run` unnoticed."""
    for mark in cases[0].iter_markers("extra"):
        for name in mark.kwargs.get("except_for", ()):
            if not any(is_case(case, name) for case in cases):
                names = ", ".join(case.name for case in cases[:5])
                message = f"`except_for` names {name!r}, but the cases are {names}, ..."
                pytest.fail(message, pytrace=False)
