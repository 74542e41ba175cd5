"""The rules of an application that its designer adds to a scorecard."""

from collections.abc import Callable, Iterable, Mapping
from typing import Any, NamedTuple, TypeAlias

from clusterlab.core.errors import ScenarioError, error_location
from clusterlab.core.history import History

Rule: TypeAlias = Callable[[Mapping[str, Mapping[str, Any]], History], bool | str]
EXAMPLE = "def never_oversold(data, history): return data['db'].get('sold', 0) <= 50"


class CheckedRule(NamedTuple):
    """Whether a rule held at the end of a run."""

    name: str
    holds: bool | None
    """None if the rule couldn't be checked."""
    explanation: str = ""

    @property
    def label(self) -> str:
        """The name of the rule's function, as words."""
        words = self.name.replace("_", " ").strip()
        return words[:1].upper() + words[1:]


def named_rules(rules: Any, taken: Iterable[str]) -> dict[str, Rule]:
    """Give each rule a name that differs from the others and from `taken`."""
    listed = [*rules] if isinstance(rules, list | tuple) else [rules]
    named: dict[str, Rule] = {}
    for number, rule in enumerate(listed, 1):
        if not callable(rule):
            raise ScenarioError(
                f"rules has {rule!r}. Pass a list of functions, such as `{EXAMPLE}`."
            )
        name = getattr(rule, "__name__", "")
        is_usable = name.isidentifier() and name not in (*named, *taken)
        named[name if is_usable else f"rule {number}"] = rule
    return named


def check_rule(
    name: str, rule: Rule, data: Mapping[str, Mapping[str, Any]], history: History
) -> CheckedRule:
    """Call a rule. Anything but a clear answer is an error, so that no rule passes by accident."""
    try:
        answer: object = rule({part: dict(values) for part, values in data.items()}, history)
    except Exception as error:
        raise ScenarioError(
            f"The rule {name} raised {type(error).__name__} ({error}){error_location(error)}. A "
            "rule gets each database's keys and values, and the users' requests, as in "
            f"`{EXAMPLE}`."
        ) from error
    if isinstance(answer, bool):
        return CheckedRule(name, answer)
    if isinstance(answer, str) and answer:
        return CheckedRule(name, holds=False, explanation=answer)
    raise ScenarioError(
        f"The rule {name} returned {answer!r:.40}. Return True if it holds, and otherwise False or "
        "a sentence that says what is wrong."
    )
