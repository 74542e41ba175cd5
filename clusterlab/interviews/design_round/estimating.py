"""Reads an estimate, which may be a calculation and may have a unit."""

import ast
import math
import operator
import re
from collections.abc import Callable

TOLERANCE = 2
"""An estimate is good if it is within this factor."""
LENGTH_MAX = 200
BYTES_MIN = 1e9
"""A size without a unit is taken as bytes from here on, because nobody means that many TB."""
_MULTIPLES = {
    "k": 1e3,
    "thousand": 1e3,
    "m": 1e6,
    "million": 1e6,
    "b": 1e9,
    "bn": 1e9,
    "billion": 1e9,
}
_UNITS: dict[str, dict[str, float]] = {
    "TB": {
        "bytes?": 1e-12,
        "kb": 1e-9,
        "mb|megabytes?": 1e-6,
        "gb|gigabytes?": 1e-3,
        "pb|petabytes?": 1e3,
    },
    "seconds": {"ms": 1e-3, "min(ute)?s?": 60, "h|hours?": 3_600, "days?": 86_400},
    "per second": {"min(ute)?": 1 / 60, "h|hour": 1 / 3_600, "day": 1 / 86_400},
}
"""For each unit that is asked for, the words of a reply that convert it."""
_LABEL = r"(?:/ ?[a-z]+|[a-z]{2,}|\bs)\b"
"""A word in a calculation, such as "bytes" or "/s"."""
_OPERATORS: dict[type[ast.operator], Callable[[float, float], float]] = {
    ast.Add: operator.add,
    ast.Sub: operator.sub,
    ast.Mult: operator.mul,
    ast.Div: operator.truediv,
    ast.Pow: math.pow,
}


def read_number(reply: str, unit: str = "") -> float | None:
    """Return the value of a reply in the given unit, or None if it isn't a positive number.

    >>> read_number("about 4k/s"), read_number("6,000 GB", "TB"), read_number("1.2M x 3 / 60")
    (4000.0, 6.0, 60000.0)
    """
    text = reply[:LENGTH_MAX].casefold().rpartition("=")[2].strip().rstrip(".")
    text = re.sub(r"(?<=\d)[,_ ](?=\d{3}\b)", "", re.sub(r"^[a-z~≈' ]+", "", text))
    for word, multiple in _MULTIPLES.items():
        text = re.sub(rf"(\d+\.?\d*|\.\d+) ?{word}\b", rf"(\1*{multiple:.0f})", text)
    if not (match := re.fullmatch(r"(.*[\d)])([a-z/× ]*)", text)):
        return None
    # Inside a calculation, a size converts the result, but a word such as "days" is only a label.
    words = re.findall(r"[a-z]+", text if unit == "TB" else match[2])
    factors = (
        f for name, f in _UNITS.get(unit, {}).items() for w in words if re.fullmatch(name, w)
    )
    expression = re.sub(_LABEL, "", match[1]).translate(str.maketrans("x×÷", "**/"))
    try:
        value = _evaluate(ast.parse(expression.replace("^", "**"), mode="eval").body)
    except (SyntaxError, ValueError, ArithmeticError):
        return None
    is_in_bytes = unit == "TB" and value >= BYTES_MIN
    value *= next(factors, 1e-12 if is_in_bytes else 1)
    return value if 0 < value < math.inf else None


def _evaluate(node: ast.expr) -> float:
    if isinstance(node, ast.Constant) and isinstance(node.value, int | float):
        return float(node.value)
    if isinstance(node, ast.BinOp) and type(node.op) in _OPERATORS:
        return _OPERATORS[type(node.op)](_evaluate(node.left), _evaluate(node.right))
    raise ValueError(node)


def compare_estimate(estimate: float, correct: float) -> tuple[bool, str]:
    """Return whether an estimate is good, and a sentence that says so."""
    if (factor := max(estimate / correct, correct / estimate)) <= TOLERANCE:
        return True, "Good." if factor <= 1.25 else "Close enough."
    times = f"{factor:.1f}" if factor < 10 else f"{factor:,.0f}" if factor < 1e15 else "many"
    return False, f"That is {times} times too {'high' if estimate > correct else 'low'}."
