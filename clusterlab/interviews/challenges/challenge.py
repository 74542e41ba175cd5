"""The base class for design challenges, and the list of them."""

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import fields, replace
from importlib import import_module
from typing import Any, ClassVar, TypeAlias

from clusterlab.core.display.markup import Markup, html
from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Fault, Heal, Kill, Link, Restart
from clusterlab.core.files.content import load
from clusterlab.core.naming.lookup import check_name
from clusterlab.design import AppServers, Cache, Database, Design, Part, Requirements, Users
from clusterlab.design.design import with_parts
from clusterlab.design.follow_ups.answer import Answer
from clusterlab.design.follow_ups.catalog import FollowUp, with_users
from clusterlab.design.follow_ups.review import Review, Steps, Terms, with_progress_line
from clusterlab.design.scoring.checker import Evidence
from clusterlab.design.scoring.rows import rows_of
from clusterlab.design.scoring.run import run_design
from clusterlab.design.scoring.wrong_results import Finding, Request
from clusterlab.exercises.catalog import COURSE
from clusterlab.exercises.state_outside_nodes import SharedState
from clusterlab.interviews.challenges.brief import Brief, ChallengeText
from clusterlab.interviews.challenges.rules import Conditions, with_conditions
from clusterlab.interviews.challenges.verdict import AuditedRequirements, Verdict
from clusterlab.workspace import progress
from clusterlab.workspace.lab_tasks import DESIGN_CHALLENGES, LAB_CHALLENGES

RUNS = 3
"""A design must pass with this many seeds, so that it doesn't pass by luck."""
Schedule: TypeAlias = Iterator[tuple[float, Fault]]


class DesignChallenge:
    """A system to design. A notebook shows its brief, and `check` tests a design.

    A subclass sets the attributes and defines `faults`. If its requirements are
    `AuditedRequirements`, it also defines `audit`, and its app servers run the candidate's handler.
    """

    conditions: ClassVar[Conditions]
    requirements: ClassVar[Requirements]
    seconds: ClassVar[float]
    warm_up_seconds: ClassVar[float] = 0
    required: ClassVar[Collection[str]] = ("crash", "zone")
    """The kinds or names of the follow-ups that a design must survive."""
    _staleness_ms: ClassVar[float] = 0
    """How old `audit` allows a result to be."""
    _surges: ClassVar[Mapping[str, str]] = {}
    """For each group of users whose spikes are unusual, what a question says about them."""

    def __init__(self, name: str) -> None:
        self.name, self._record = name, (DESIGN_CHALLENGES | LAB_CHALLENGES)[name]
        path = COURSE / "design_challenges" / f"{name.replace('-', '_')}.toml"
        self.text = load(path, ChallengeText)

    def faults(self, design: Design) -> Schedule:
        """Yield the faults. They find their targets by type, so a part's name doesn't matter."""
        raise NotImplementedError

    def audit(self, evidence: Evidence) -> Iterable[Finding]:
        """Return the results that break the challenge's rules, whatever the handler has done."""
        raise NotImplementedError

    def follow_ups(self, design: Design) -> Iterable[FollowUp]:  # noqa: ARG002
        """Return the challenge's own follow-ups, for a design that has its load."""
        return ()

    def is_required(self, follow_up: FollowUp) -> bool:
        """Whether a design must survive this follow-up."""
        return not {follow_up.kind, follow_up.name, follow_up.variant_of}.isdisjoint(self.required)

    def check(self, design: Design) -> Verdict:
        """Run a design under the challenge's load and faults, and then under its follow-ups.

        The result is the scorecard of the first run that fails, or else of the last one. A pass is
        saved in your progress. To watch the run, pass the result to `watch_traffic`, and to face
        all follow-ups, pass it to `interview.review`.

        Raises:
            ScenarioError: The design changes something that the challenge decides.
        """
        review = self.review_of(design)
        return with_progress_line(self.checking(review))

    def checking(self, review: Review, *, is_trial: bool = False) -> Steps[Verdict]:
        """Do the work of `check`, run by run. A trial stops at a failure, and saves no pass."""
        yield "Running your design under the challenge's faults"
        if not (verdict := self.run_once(review, 0)).ok:
            return replace(verdict, is_untried=self._is_untried(review.design))
        failed: list[Answer] = []
        for follow_up in filter(self.is_required, review.follow_ups):
            if failed and (is_trial or follow_up.variant_of):
                continue  # it can't change the verdict, so don't keep the candidate waiting
            yield f"Trying a follow-up: {follow_up.title}"
            if (answer := review.answer(follow_up)) is None:
                raise ScenarioError(
                    f"The follow-up “{follow_up.title}” takes too long to simulate. Look for a "
                    "request or a job that makes hundreds of calls."
                )
            if review.breaks_brief(answer):
                failed.append(answer)
        if failed:
            failed.sort(key=_indirectness)
            return Verdict.of(failed[0].card, self.text, RUNS, review, failed)
        for seed in range(1, RUNS):
            yield f"Running your design with seed {seed}"
            if not (verdict := self.run_once(review, seed)).ok:
                return verdict
        if not is_trial:
            progress.add_record("passed", self._record)
        return verdict

    def _is_untried(self, design: Design) -> bool:
        """Whether a design that has its load still has the settings of the starting design."""
        variables: dict[str, Any] = {}
        exec(self.brief.code(), variables)  # noqa: S102 - the challenge's own code
        start = with_conditions(variables["design"], self.conditions, has_handler=self.is_audited)
        return _settings_of(design) == _settings_of(start)

    def hint(self, number: int = 1) -> str:
        """Return a hint. The first is a nudge, and the last names the concept and its lab."""
        hints = self.text["hints"]
        if type(number) is not int or not 1 <= number <= len(hints):
            raise ScenarioError(f"There is no hint {number!r}. Choose from 1 to {len(hints)}.")
        return f"Hint {number} of {len(hints)}: {hints[number - 1]}"

    @property
    def is_solved(self) -> bool:
        """Whether your progress includes a pass."""
        return self._record in progress.latest_values("passed")

    @property
    def brief(self) -> Brief:
        """The task, the requirements and the starting design."""
        rows = (row for row in rows_of({}, self.requirements) if row.requirement)
        limits = [f"{row.label}: {row.requirement}" for row in rows]
        return Brief(self.name, self.text, limits, self.is_audited, self.is_solved)

    def __repr__(self) -> str:
        return self.brief.program()

    def _repr_html_(self) -> Markup:
        return self.brief.html()

    @property
    def is_audited(self) -> bool:
        """Whether the candidate writes a handler, whose results `audit` checks."""
        return isinstance(self.requirements, AuditedRequirements)

    def review_of(self, design: Design) -> Review:
        """Give a design the challenge's load and follow-ups, without running it yet."""
        design = with_conditions(design, self.conditions, has_handler=self.is_audited)
        audit, own = self.audit if self.is_audited else None, [*self.follow_ups(design)]
        terms = Terms(
            audit,
            self.conditions.abusive_users,
            own,
            self.is_required,
            self._surge_in,
            self.text.get("overload", ""),
            self._staleness_ms,
        )
        return Review(design, self.requirements, terms=terms)

    def _surge_in(self, design: Design) -> str:
        usual = {group.name: {*group.spikes} for group in self.conditions.users}
        return " ".join(
            self._surges[group.name]
            for group in parts_of(design, Users)
            if group.name in self._surges
            and group.requests_per_s
            and usual[group.name] <= {*group.spikes}
        )

    def run_once(self, review: Review, seed: int, *, is_draft: bool = False) -> Verdict:
        """Run a design under the challenge's faults, with one seed and no follow-ups."""
        design = review.design
        shared = SharedState(type("Code", (), dict(_functions_in(design))))
        card = run_design(
            design,
            self.seconds,
            self.faults(design),
            self.requirements,
            self.warm_up_seconds,
            seed,
            audit=self.audit if self.is_audited else None,
            ignored_users=self.conditions.abusive_users,
        )
        if variable := shared.changed():
            raise ScenarioError(
                f"Your code changes the variable `{variable}`, which all machines would share and "
                "no crash would reset. Real machines can't do that. Keep the data in the database."
            )
        return replace(Verdict.of(card, self.text, RUNS, review), is_draft=is_draft)


def _indirectness(answer: Answer) -> tuple[bool, ...]:
    """Rank failures. One in the code shows up in many runs, and a zone outage has many effects."""
    kind, cause = answer.follow_up.kind, answer.follow_up.cause
    is_in_code = kind == "race" or (kind == "failed call" and cause)
    return not answer.causes, not is_in_code, kind == "zone"


def _settings_of(design: Design) -> list[object]:
    """List everything but the functions, which differ each time that a program runs."""
    values = (getattr(part, field.name) for part in design.parts for field in fields(part))
    return [design.zones, *(value for value in values if not callable(value))]


def _functions_in(design: Design) -> Iterator[tuple[str, Any]]:
    """Yield the candidate's own code, under names that are distinct."""
    for part in design.parts:
        for name in ("handler", "fan_out"):
            if callable(function := getattr(part, name, None)):
                yield f"{name} of {part.name}", function


def design_challenges() -> dict[str, DesignChallenge]:
    """Return the challenges that have an interview by name, easiest first."""
    return {name: find_challenge(name) for name in DESIGN_CHALLENGES}


def find_challenge(name: str) -> DesignChallenge:
    """Return a challenge, or raise UnknownName."""
    check_name(name, DESIGN_CHALLENGES | LAB_CHALLENGES, "design challenge")
    module = import_module(f"clusterlab.course.design_challenges.{name.replace('-', '_')}")
    challenge: DesignChallenge = module.CHALLENGE
    return challenge


def challenge_for(question: str) -> DesignChallenge | None:
    """Return the challenge that goes with an interview question, if there is one."""
    challenges = design_challenges().values()
    return next((c for c in challenges if c.text["interview_question"] == question), None)


def offer_html(question: str) -> Markup:
    """Return a paragraph that offers an interview question's challenge, or "" if it has none."""
    if (challenge := challenge_for(question)) is None:
        return Markup()
    return html(
        t"<p><b>Now build it.</b> The challenge “{challenge.text['title']}” tests your "
        t"design under load and faults. To start, run "
        t"<code>interview.draw({challenge.name!r})</code> in a new cell, or "
        t"<code>interview.design({challenge.name!r})</code> for a whole interview.</p>"
    )


# --- For writing challenges ---


def parts_of[SomePart: Part](design: Design, kind: type[SomePart]) -> list[SomePart]:
    """Return the design's parts of one type."""
    return [part for part in design.parts if isinstance(part, kind)]


def outage(names: Iterable[str], from_ms: float, until_ms: float) -> Schedule:
    """Crash machines, parts or regions, and restart them later."""
    for name in names:
        yield from_ms, Kill(name)
        yield until_ms, Restart(name)


def cache_cut(design: Design, from_ms: float) -> Schedule:
    """Cut every app server off from every cache for half a second, which loses invalidations."""
    for app in parts_of(design, AppServers):
        for part in parts_of(design, Cache):
            yield from_ms, Link(app.name, part.name, block=True)
            yield from_ms + 500, Heal()


def popular_key(design: Design, slow: str, faults: Schedule) -> FollowUp:
    """Have all users share one key, so that a cache's misses race with its invalidations."""
    users = parts_of(design, Users)
    rate = 400 / len(users)
    return FollowUp(
        "a popular key",
        "race",
        "Users read one key hundreds of times per second, while others change it. Later, "
        f"the links {slow} slow down. What happens?",
        with_users(
            design, users, lambda u: replace(u, keys=1, requests_per_s=rate, writes=0.05, spikes=())
        ),
        tuple(faults),
        is_about_results=True,
    )


def slow_misses(design: Design) -> FollowUp:
    """Delay the answers to a popular key's misses, so that they arrive after an invalidation."""
    apps, databases = parts_of(design, AppServers), parts_of(design, Database)
    links = ((0, Link(db.name, app.name, delay_ms=(1, 40))) for db in databases for app in apps)
    return popular_key(design, "from the database", links)


def crash_loop(design: Design, from_ms: float = 0) -> Schedule:
    """Restart the app servers five times, so that each step of a handler is likely to be hit."""
    apps = [app.name for app in parts_of(design, AppServers)]
    for turn in range(5):
        yield from outage(apps, from_ms + 130 * turn, from_ms + 130 * turn + 5)


def with_more_users(design: Design, more: Users) -> Design:
    """Return the design with another group of users, beside its first."""
    at = design.parts.index(parts_of(design, Users)[0]) + 1
    return with_parts(design, (*design.parts[:at], more, *design.parts[at:]))


def invalid(
    cause: str, explanation: str, *requests: Request, until_ms: float | None = None
) -> Finding:
    """Describe an invalid result of the last request. Its replay shows all of the requests."""
    since_ms = min(request.operation.invoked_ms for request in requests)
    ends = (r.operation.returned_ms or r.operation.invoked_ms for r in requests)
    return Finding(
        "invalid result", explanation, requests, since_ms, until_ms or max(ends), cause=cause
    )
