"""Connects a view's "Why?" panel to the explanations in `replay/explaining/explainer.py`."""

import inspect
import time
from collections.abc import Callable, Iterable, Mapping
from dataclasses import asdict
from functools import cached_property
from typing import Any

from clusterlab.core.errors import is_user_code
from clusterlab.replay.drawings import Drawings
from clusterlab.replay.explaining.disclosure import Disclosure, classes_of, is_puzzle
from clusterlab.replay.explaining.explainer import Answer, Explainer
from clusterlab.replay.explaining.own_decisions import OwnDecisions
from clusterlab.replay.explaining.quoting import Part, Question
from clusterlab.replay.explaining.step_history import StepHistory
from clusterlab.replay.explaining.why_results import Damage
from clusterlab.views.damage import damage_in
from clusterlab.views.evidence import EvidenceFinder
from clusterlab.views.values import FieldHistory
from clusterlab.workspace.progress import latest_values

SHARE = 0.1
"""The share of a live view's time that may go into preparing answers."""
REPLAY_S = 10.0
"""The time budget for counting the decisions of a recorded run."""
PROGRESS_S = 0.4
"""The interval between progress updates while a view waits for an explanation."""
SAVED_MAX = 60
"""The most chapters whose answers a page stores."""
SAVED_DAMAGE_MAX = 20
"""The most moments of each kind of damage whose answers a page stores."""
OWN_CAUSES_MAX = 3
_PROTOCOLS = ("clusterlab.protocols", "clusterlab.course")
_OUTPUT_CALLS = frozenset(("print", "debug", "info", "warning", "error"))


class Explanations:
    """Answers the questions about one run. It shares the checkpoints of the state table."""

    def __init__(self, drawings: Drawings, values: FieldHistory) -> None:
        self.drawings, self._values, self._trace = drawings, values, drawings.trace
        self._followed_at = time.monotonic()
        self._credit_s = 0.0
        """The time that may still go into preparing answers. It is negative after an overrun."""
        self._decisions_sent = 0

    @cached_property
    def _history(self) -> StepHistory:
        if self._trace.with_code is None:
            return StepHistory(self._trace, self._values.checkpoints)
        return StepHistory(self._trace.with_code())

    @cached_property
    def _decisions(self) -> OwnDecisions:
        return OwnDecisions(self._history)

    @cached_property
    def _can_answer(self) -> bool:
        trace = self._trace
        has_code = bool(trace.nodes) or trace.with_code is not None
        is_recorded = trace.meta.get("record") is not False
        return has_code and is_recorded and not any(map(is_puzzle, trace.nodes))

    @cached_property
    def _may_print(self) -> bool:
        """Whether rerunning steps in the background could repeat the user's prints."""
        classes = {cls for node in self._trace.nodes for cls in classes_of(type(node))}
        members = (member for cls in classes for member in vars(cls).values())
        codes = (member.__code__ for member in members if inspect.isfunction(member))
        return any(is_user_code(c.co_filename) and _OUTPUT_CALLS & {*c.co_names} for c in codes)

    def accompany(
        self, message: dict[str, Any], end: int, *, counts_decisions: bool
    ) -> dict[str, Any]:
        """Add what the panel needs to a history or a batch, and keep up with a running cluster."""
        if not self._can_answer:
            return message
        budget_s = SHARE * min(1.0, time.monotonic() - self._followed_at)
        self._followed_at = time.monotonic()
        if message["type"] == "past":
            message, self._decisions_sent = {**message, "why": True}, 0
        elif not self._may_print and not self._values.lock.locked():
            self._prepare(end, budget_s)
        if not counts_decisions:
            return message
        if not message.get("live"):  # a live history may go to only one of the views
            self._decisions.follow(end, REPLAY_S if message["type"] == "past" else 2 * budget_s)
        first, self._decisions_sent = self._decisions_sent, len(self._decisions.found)
        own = {"methods": self._decisions.methods, "found": self._decisions.found[first:]}
        return {**message, "own": own}

    def _prepare(self, end: int, budget_s: float) -> None:
        """Work on the checkpoints. One may exceed the budget, so later batches make up for it."""
        self._credit_s = min(self._credit_s + budget_s, SHARE)  # what one second earns
        if self._credit_s > 0:
            began = time.monotonic()
            self._values.prepare(end, budget_s)
            self._credit_s -= time.monotonic() - began

    def answer(
        self, request: Mapping[str, Any], send: Callable[[dict[str, Any]], object] = lambda _: None
    ) -> dict[str, Any]:
        """Build the reply to a view's question. If that is slow, `send` gets its progress."""
        disclosure = Disclosure(latest_values("passed"), shows_users_code=True)
        header = {"type": "why", "to": request["view"], "number": request["number"]}
        with self._values.lock:
            answer = self._answer(
                request["question"],
                disclosure,
                suggests=True,
                report=lambda share: send({**header, "progress": share}),
            )
        return {**header, **answer}

    def saved(self, seqs: Iterable[int], *, source: bool) -> list[dict[str, Any]] | None:
        """Return the answers at a page's chapters and damage. They never quote a solution."""
        if not self._can_answer:
            return None
        disclosure = Disclosure(shows_users_code=source)
        asked = set(sorted(set(seqs))[-SAVED_MAX:])
        marks = [mark for mark in damage_in(self._trace) if mark.amount > 0]
        for kind in {mark.kind for mark in marks}:
            asked.update([mark.seq for mark in marks if mark.kind == kind][-SAVED_DAMAGE_MAX:])
        answers = [
            {**self._answer({"ask": "event", "seq": seq}, disclosure), "chapter": seq}
            for seq in sorted(asked)
        ]
        return answers or None

    def _own_causes(self, seq: int) -> list[Part]:
        """Return the latest decisions before a violation of the user's parts of a protocol."""
        bases = (cls for node in self._history.trace.nodes for cls in type(node).__mro__)
        if not any(cls.__module__.startswith(_PROTOCOLS) for cls in bases):
            return []
        self._decisions.follow(seq + 1, REPLAY_S)
        earlier = [decision for decision in self._decisions.found if decision.seq <= seq]
        return [
            Part(
                text=text,
                seq=at,
                at_ms=self._trace[at].at_ms,
                ask={"ask": "method", "name": method, "seq": at},
            )
            for at, method, text in earlier[-OWN_CAUSES_MAX:]
        ]

    def _answer(
        self,
        question: Question,
        disclosure: Disclosure,
        *,
        suggests: bool = False,
        report: Callable[[float], object] | None = None,
    ) -> dict[str, Any]:
        try:
            if report is not None:
                for share in self._history.preparing(int(question["seq"]), PROGRESS_S):
                    report(share)
            marks = (mark for mark in damage_in(self._trace) if mark.amount > 0)
            damage = [Damage(mark.seq, mark.kind, mark.text, mark.operations) for mark in marks]
            explainer = Explainer(self._history, disclosure, damage)
            answer = Answer() if question["ask"] == "list" else explainer.reply(question)
            if "violation" in question and (own := self._own_causes(int(question["seq"]))):
                lead, *rest = answer.parts
                last = [part for part in rest if "function" not in part][-1:]
                answer.parts = [lead, *own, *last, *(part for part in rest if "function" in part)]
            others = explainer.suggestions(question) if suggests else []
            seqs = {answer.seq, *(part.get("seq") for part in answer.parts)}
            finder = EvidenceFinder(self.drawings)
            evidence = {str(seq): finder.data(seq) for seq in seqs if seq is not None}
            return {**asdict(answer), "others": others, "evidence": evidence}
        except Exception as error:  # noqa: BLE001 - a click has no cell to show a traceback
            text = f"The cause can't be determined, because rerunning the step raised {error!r}."
            return {**asdict(Answer(parts=[{"text": text}], is_undetermined=True)), "others": []}
