"""Collect the votes that nodes declare (`draw.Vote`) in a table of ballots by voters.

A voter remembers only its latest vote, and a value can be chosen before any node knows it. The
table shows what an observer of the whole run knows.
"""

from collections.abc import Callable, Collection, Hashable, Iterable
from contextlib import suppress
from copy import copy
from typing import Any

from clusterlab.core.display.draw import Vote, VotingRule
from clusterlab.core.node import NodeId
from clusterlab.core.quorum import is_majority, majority
from clusterlab.replay.figures import FigureJson, distinct_line, one_line

ROWS_MAX = 5
"""How many rows are shown. A row that first chose a value always stays, and the newest follow."""
VOTERS_MAX = 12


class Ballots:
    """All votes and promises of a run so far."""

    def __init__(self) -> None:
        self.latest: dict[NodeId, Vote] = {}
        """Each voter's current vote."""
        self._is_quorum: Callable[[Collection[NodeId]], bool] | None = None
        self._votes: dict[Hashable, dict[str, set[NodeId]]] = {}
        """The voters, by ballot and value. A correct protocol has one value in each ballot."""
        self._promises: dict[Hashable, set[NodeId]] = {}
        self._chosen: dict[str, Hashable] = {}
        """The ballot in which each value was first chosen."""

    def copy(self) -> Ballots:
        """Return an independent copy."""
        new = copy(self)
        new.latest, new._chosen = self.latest.copy(), self._chosen.copy()
        new._promises = {ballot: voters.copy() for ballot, voters in self._promises.items()}
        new._votes = {
            ballot: {value: voters.copy() for value, voters in values.items()}
            for ballot, values in self._votes.items()
        }
        return new

    def add(self, node: NodeId, figures: Iterable[object]) -> bool:
        """Take a node's current figures, and return whether they change the table."""
        before = self.latest.get(node)
        for figure in figures:
            if isinstance(figure, VotingRule):
                self._is_quorum = figure.is_quorum
            elif isinstance(figure, Vote):
                with suppress(TypeError):  # a learner's node may store anything as its ballot
                    self._add_vote(node, figure)
        return self.latest.get(node) != before

    def _add_vote(self, node: NodeId, vote: Vote) -> None:
        if vote.promised is not None:
            self._promises.setdefault(vote.promised, set()).add(node)
            self._votes.setdefault(vote.promised, {})
        if vote.ballot is not None:
            values = self._votes.setdefault(vote.ballot, {})
            voters = values.setdefault(value := distinct_line(vote.value), set())
            voters.add(node)
            if self._is_enough(voters):
                self._chosen.setdefault(value, vote.ballot)
        self.latest[node] = vote

    def _is_enough(self, voters: set[NodeId]) -> bool:
        if self._is_quorum is None:
            return is_majority(voters, self.latest)
        return self._is_quorum(voters)

    def to_json(self, shade_of: Callable[[str], int]) -> FigureJson:
        """Return the table. `shade_of` returns the color of a value."""
        ballots: list[Any] = list(self._votes)
        with suppress(TypeError):
            ballots = sorted(ballots)
        rows = [(ballot, value) for ballot in ballots for value in self._votes[ballot] or [None]]
        kept = [(ballot, value) for value, ballot in self._chosen.items()][: ROWS_MAX - 1]
        newest = [row for row in rows[-ROWS_MAX:] if row not in kept][len(kept) - ROWS_MAX :]
        shown = [row for row in rows if row in kept or row in newest]
        voters = sorted(self.latest, key=lambda name: (len(name), name))[:VOTERS_MAX]
        return {
            "kind": "decision",
            "name": "ballots",
            "voters": voters,
            "need": majority(len(self.latest)) if self._is_quorum is None else None,
            "rows": [
                {
                    "round": one_line(ballot),
                    "value": value,
                    "shade": 0 if value is None else shade_of(value),
                    "cells": [self._cell(voter, ballot, value) for voter in voters],
                    "count": len(self._votes[ballot].get(value or "", ())),
                    "chosen": value is not None and self._is_enough(self._votes[ballot][value]),
                }
                for ballot, value in shown
            ],
            "left_out": len(rows) - len(shown),
            "chosen": list(self._chosen)[:ROWS_MAX],
        }

    def _cell(self, voter: NodeId, ballot: Any, value: str | None) -> str:
        """Return `current`, `overwritten`, `promise`, `forgotten promise` or an empty string."""
        latest = self.latest[voter]
        if value is not None and voter in self._votes[ballot][value]:
            is_current = (latest.ballot, distinct_line(latest.value)) == (ballot, value)
            return "current" if is_current else "overwritten"
        if voter not in self._promises.get(ballot, ()):
            return ""
        with suppress(TypeError):
            if latest.promised is None or ballot > latest.promised:
                return "forgotten promise"
        return "promise"
