"""Read progress records with an option's position instead of its name, or a renamed question.

`old_progress.toml` has the order that the options had in the first releases. Records are converted
as they are read. Progress files are never rewritten, so nothing in them can be lost.
"""

from collections.abc import Iterator, Sequence
from functools import cache
from pathlib import Path
from typing import Any, TypeAlias, TypedDict

from clusterlab.core.files.content import load

Record: TypeAlias = dict[str, Any]
CHOICES = ("guessed", "saw")
"""The kinds of record whose value is an option of a question."""
B263D25_RELEASED = "2026-12-24T17:58:17"
"""The release time of b263d25.

Records have no time zone, so a comparison with this time can be off by several hours.
"""

NEW_QUESTION_NAMES = {
    # The questions of experiments.
    "patience-curve": "timeout-tradeoff",
    "learnt-patience": "adaptive-timeout",
    "slow-accuser": "slow-detector",
    "raft-disruptive-server-cured": "raft-disruptive-server-fixed",
    "half-gangs": "gang-scheduling",
    "delivery-sleeper": "delivery-key-eviction",
    "delivery-ways": "delivery-strategies",
    "large-piece": "data-skew",
    "old-mover": "stale-mover",
    "poisonous-request": "poison-request",
    "systems-dial": "systems-comparison",
    "cap-dial": "cap-comparison",
    "kubernetes-liveness-of-itself": "kubernetes-liveness-shallow",
    "mongodb-smaller-half": "mongodb-minority",
    "equal-shares": "round-robin-slow-server",
    "elected-and-split": "failover-split-brain",
    "what-is-sent": "crdt-bandwidth",
    "deleted-comes-back": "tombstone-expiry",
    "hash-trees": "merkle-trees",
    "good-enough": "partial-results",
    "popular-key": "bounded-loads",
    "half-upgraded": "version-skew",
    "kubernetes-dead-machine": "kubernetes-node-crash",
    "kubernetes-silent-node": "kubernetes-unreachable-node",
    "kubernetes-forced": "kubernetes-force-delete",
    # The questions of labs.
    "01/good-enough": "01/partial-results",
    "02/led-to": "02/causality",
    "03/ask-again": "03/retries",
    "05/hasty": "05/short-timeout",
    "06/a-death": "06/server-crash",
    "09/the-cable": "09/partition",
    "09/the-witness": "09/with-witness",
    "10/copy-dies": "10/replica-crash",
    "11/a-death": "11/coordinator-crash",
    "12/smaller-side": "12/minority-side",
    "12/after-the-cut": "12/after-healing",
    "12/the-dial": "12/comparison",
    "12/without-a-cut": "12/no-partition",
    "13/mended": "13/after-healing",
    "14/second-wish": "14/second-proposal",
    "16/cut-off": "16/minority-leader",
    "16/long-away": "16/catch-up",
    "16/quiet-leader": "16/without-no-op",
    "17/away": "17/lagging-follower",
    "17/hand-over": "17/leadership-transfer",
    "18/a-death": "18/server-crash",
    "20/the-map": "20/comparison",
    "23/mended": "23/after-restart",
    "23/too-many": "23/overload",
    "24/forced": "24/force-delete",
    "25/half-gangs": "25/partial-gangs",
}
"""Maps the name that a question has in old records to its current name."""

NEW_EXERCISE_NAMES = {"01/deadline": "07/deadline", "01/hedge": "07/hedge"}
"""Maps the name that an exercise has in old records, assignments and notebooks to its own."""


def exercise_name(stored: str) -> str:
    """Return the current name of an exercise that may have been renamed."""
    return NEW_EXERCISE_NAMES.get(str(stored), stored)


class Tables(TypedDict):
    """The schema of `old_progress.toml`."""

    incidents: dict[str, dict[str, list[str]]]
    questions: dict[str, list[str]]
    questions_in_213a389: dict[str, list[str]]
    retired: dict[str, dict[str, str]]


@cache
def tables() -> Tables:
    """The frozen tables of option names."""
    return load(Path(__file__).with_suffix(".toml"), Tables)


def named_step(incident: str, step: str) -> str:
    """Convert a step that refers to an option by position so that it uses the option's name.

    Other steps are returned unchanged.

    >>> named_step("half-fail", "first 0")
    'first drain-n3'
    """
    stage = step.partition(" ")[0]
    names = tables()["incidents"].get(incident, {}).get(stage, [])
    steps = {f"{stage} {position}": f"{stage} {name}" for position, name in enumerate(names)}
    return steps.get(step, step)


def option_name(question: str, value: Any, *, is_from_213a389: bool = False) -> str | None:
    """The name of the option that a stored value refers to, or None if there is no such option."""
    if isinstance(value, str):
        return value
    names = tables()["questions"].get(question, [])
    if is_from_213a389:
        names = tables()["questions_in_213a389"].get(question, names)
    return names[value] if type(value) is int and 0 <= value < len(names) else None


def retired_options(question: str) -> dict[str, str]:
    """The text of each option that this question used to offer, keyed by name."""
    return tables()["retired"].get(question, {})


def with_options(records: Sequence[Record]) -> Iterator[Record]:
    """Add both an `option` and a `value` to every prediction and observation in a file.

    `option` is the name of the option. `value` is its position in the frozen table, which is what
    existing programs expect. If the option isn't in the table, `value` is also the option's name.
    """
    has_upgraded = False
    for index, record in enumerate(records):
        # Release 213a389 had no incidents and wrote no names.
        has_upgraded |= record["did"] == "incident"
        if record["did"] not in CHOICES:
            yield record
            continue
        question, value = record["name"], record["value"]
        if isinstance(value, str):
            has_upgraded = True
            names = tables()["questions"].get(question, [])
            position = names.index(value) if value in names else value
            yield {**record, "option": value, "value": position}
        else:
            is_old = not has_upgraded and _is_from_213a389(records, index)
            yield {**record, "option": option_name(question, value, is_from_213a389=is_old)}


def _is_from_213a389(records: Sequence[Record], index: int) -> bool:
    """Whether a record appears to come from release 213a389.

    The evidence is the record's time or the observation that follows the record.
    """
    record = records[index]
    if isinstance(record.get("at"), str) and "2025" <= record["at"] < B263D25_RELEASED:
        return True
    if record["name"] != "10/lost-token":
        return False
    # The learner may have upgraded late. The lab's run demonstrates option 2 in release 213a389 and
    # option 1 in release b263d25.
    later = (records[position] for position in range(index, len(records)))
    observed = (
        other["value"]
        for other in later
        if (other["did"], other["name"]) == ("saw", record["name"])
    )
    return next(observed, None) == 2
