"""The function that labs call to check an answer. It loads the checks only when it is called."""

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from clusterlab.exercises.exercise import Exercise, Quiz


def check_exercise(name: "str | Exercise | Quiz", answer: Any = None) -> Any:
    """Check an answer to an exercise. Without an answer, show what the exercise asks for.

    In a notebook, the feedback on a failed answer offers hints. After three different answers have
    failed, it also offers the worked solution.

    Args:
        name: The name of the exercise, such as `14/acceptor`, or an `Exercise` of your own.
        answer: Usually a class (not an instance of it). A quiz describes the kind of answer that it
            expects.

    Returns:
        A `Feedback`, which is `ok` if the answer passed. If no answer is given, the result is a
        description of the exercise that a notebook can display.

    Raises:
        ScenarioError: The exercise doesn't exist, or `answer` is the wrong kind of object.
    """
    from clusterlab.exercises.check import check  # noqa: PLC0415 - slow to import

    return check(name, answer)
