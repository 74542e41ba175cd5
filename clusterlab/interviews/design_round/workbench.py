"""The candidate's program, and the design that it defines."""

import ast
import linecache
import re
import traceback
from collections.abc import Callable
from itertools import count
from typing import Any

from clusterlab.core.errors import ClusterlabError, ScenarioError
from clusterlab.design.follow_ups.review import Review
from clusterlab.design.source import NO_DESIGN
from clusterlab.interviews.challenges.challenge import DesignChallenge
from clusterlab.interviews.design_round.screens import Block, Editor, Screen, Speech
from clusterlab.interviews.design_round.session import Dialog, Value
from clusterlab.runner.timeouts import HandlerTimeout, must_terminate

IMPORTS = (
    "from clusterlab.design import Append, AppServers, Cache, Database, Design, Increment\n"
    "from clusterlab.design import LoadBalancer, Log, RateLimiter, Users, Workers"
)
MISTAKES = (ClusterlabError, HandlerTimeout)
"""What a candidate's program can raise. The second needs a front end that starts the watchdog."""
DOES_NOT_RUN = Speech("Your design doesn't run.")
_VERSIONS = count(1)


class Workbench:
    """Holds the latest program that has loaded.

    Args:
        code: A program that defines `design`, or None if the candidate edits it elsewhere.
        challenge: The challenge that supplies the load. Without one, the program may define
            `challenge`, or else `requirements` and `rules`.
        review: The review of the design, if it is known.
    """

    def __init__(
        self,
        code: str | None,
        challenge: DesignChallenge | None = None,
        review: Review | None = None,
    ) -> None:
        self.code, self.challenge, self.review = code, challenge, review
        self.variables: dict[str, Any] = {}
        """The variables of the latest program that has run."""

    @property
    def loaded_challenge(self) -> DesignChallenge | None:
        """The bench's challenge, or else the program's."""
        challenge = self.challenge or self.variables.get("challenge")
        return challenge if isinstance(challenge, DesignChallenge) else None

    def load(self, code: str) -> Review:
        """Run a program, and return the review of its design.

        Raises:
            ClusterlabError: The program fails, or its design isn't valid.
        """
        variables = self.variables = _run(code)
        if "design" not in variables:
            raise ScenarioError(NO_DESIGN)
        if challenge := self.loaded_challenge:
            return challenge.review_of(variables["design"])
        return Review(
            variables["design"], variables.get("requirements"), variables.get("rules", ())
        )

    def edit(
        self,
        screen: Callable[[Editor], Screen],
        skip: str,
        attempt: Callable[[Review], Dialog[Value]],
    ) -> Dialog[Value | None]:
        """Ask for a program until `attempt` runs without an error. Return None after `skip`."""
        assert self.code is not None
        old, shown = self.code, screen(Editor(self.code, skip))
        while (code := (yield shown)) is not None:
            self.code = code
            try:
                review = self.load(code)
                result = yield from attempt(review)
            except MISTAKES as error:
                shown = Screen(problem(error), Editor(code, skip))
            else:
                self.review = review
                return result
        self.code = old
        return None


def sketch_of(challenge: DesignChallenge) -> str:
    """Return a challenge's starting design, with imports for all the parts."""
    code = re.sub("from clusterlab.design import .*", IMPORTS, challenge.brief.code())
    operations = "CompareAndSet, Get, Put, " if challenge.is_audited else ""
    return re.sub(
        "from clusterlab import .*", f"from clusterlab import {operations}interview", code
    )


def problem(error: BaseException) -> tuple[Block, ...]:
    """Report a mistake in the candidate's program."""
    return DOES_NOT_RUN, describe(error)


def describe(error: BaseException) -> str:
    """Say what is wrong with the candidate's program."""
    if isinstance(error, HandlerTimeout):
        place = str(error).removeprefix("<module>, ")
        return f"Your code seems to loop forever. It was stopped in {place}."
    return str(error)


@must_terminate
def _run(code: str) -> dict[str, Any]:
    """Run a program without its top-level `print` calls, which would check or run the design."""
    name = f"<your design, version {next(_VERSIONS)}>"
    linecache.cache[name] = (len(code), None, code.splitlines(keepends=True), name)
    variables: dict[str, Any] = {"__name__": "design"}
    try:
        tree = ast.parse(code, name)
        tree.body = [s for s in tree.body if not ast.unparse(s).startswith("print(")]
        exec(compile(tree, name, "exec", dont_inherit=True), variables)  # noqa: S102 - the user's own
    except SyntaxError as error:
        raise ScenarioError(f"Line {error.lineno} isn't valid Python: {error.msg}.") from error
    except (Exception, SystemExit) as error:
        lines = [f.lineno for f in traceback.extract_tb(error.__traceback__) if f.filename == name]
        kind = "" if isinstance(error, ClusterlabError) else f"{type(error).__name__}: "
        raise ScenarioError(f"{f'Line {lines[-1]}: ' if lines else ''}{kind}{error}") from error
    return variables
