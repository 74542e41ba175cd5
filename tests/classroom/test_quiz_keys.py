"""Each key of the quiz is given for the removal of its own rule, and fits the run that follows."""

import re

import pytest

from clusterlab.classroom.grading.quizzes import labs
from clusterlab.classroom.grading.quizzes.questions import KEYS
from clusterlab.exercises.catalog import COURSE, find_exercise
from clusterlab.exercises.courses import BUILT_IN
from clusterlab.exercises.source.answer_code import find_attempts
from tests.releases.answers import answers

NEW_ENTRY = "index > self.last_log_index or self.term_at(index) != entry.term"
ENDS = "(m.last_log_term, m.last_log_index) >= (self.term_at(last_index), last_index)"
REMOVALS = {
    "enough-replies": ("05/manager", "len(self.complete) - 1", "1"),
    "best-log": ("05/manager", "max(self.ends", "min(self.ends"),
    "acknowledge-matching": ("05/catch-up", "is_prefix and m.at", "m.at"),
    "fencing": ("09/fencing", "m.token < self.newest", "False"),
    "one-grant": ("09/witness", "m.epoch <= self.epoch", "False"),
    "witness-log": ("09/witness", "(m.last, m.length) >= (self.last, self.length)", "True"),
    "report-vote": ("14/acceptor", "m.ballot, self.accepted)", "m.ballot, None)"),
    "keep-promise": ("14/acceptor", "m.ballot >= self.promised", "True"),
    "one-value": ("14/proposer", " or self.proposed is not None", ""),
    "promise-majority": ("14/proposer", "self.has_quorum(self.promises)", "True"),
    "adopt-value": ("14/proposer", "if reported:", "if False:"),
    "highest-report": ("14/proposer", "max(reported", "min(reported"),
    "slot-value": ("14/slots", "if reported else", "if False else"),
    "step-down": ("15/step-down", "self.become_follower()", "pass"),
    "one-vote": ("15/request-vote", " and can_vote", ""),
    "last-term": ("15/election-restriction", ENDS, "m.last_log_index >= last_index"),
    "log-length": ("15/election-restriction", ENDS, "m.last_log_term >= self.term_at(last_index)"),
    "delete-conflict": ("16/append-entries", NEW_ENTRY, "index > self.last_log_index"),
    "store-once": (
        "16/append-entries",
        "    return\n",
        "    return\n        self.store(entries)\n",
    ),
    "truncate-on-conflict": ("16/append-entries", NEW_ENTRY, "True"),
    "commit-majority": ("16/commit-rule", "self.quorum - 1", "0"),
    "commit-own-term": ("16/commit-rule", " and self.term_at(index) == self.current_term", ""),
}
"""For each rule, an exercise and the change to its solution that removes the rule."""
VIOLATIONS = {
    "loses an acknowledged write": "AckedIsKept|NothingIsLost",
    "the backup lacks": "CopiesAgree|AckedIsKept",
    "write to the disk": "Fencing|NothingCorrupted",
    "the same epoch": "OneWriterPerEpoch",
    "values are chosen": "Agreement",
    "chosen command is replaced": "SlotAgreement|ChosenIsKept",
    "lead the same term": "ElectionSafety|MoreThanOneLeaderInv|are both leaders",
    "differs from the leader's": "LogMatching|QuorumLogInv",
    "committed entry": "LeaderCompleteness|QuorumLogInv|can't delete committed",
}
"""The words of a key's damage, and the properties whose violation shows that damage."""


def test_every_rule_that_a_lab_names_has_a_key_and_a_test():
    source = "".join(path.read_text("utf-8") for path in COURSE.glob("*/blame.py"))
    assert (
        {*re.findall(r'"([a-z]+(?:-[a-z]+)+|fencing)"', source)} == KEYS.keys() == REMOVALS.keys()
    )


@pytest.mark.extra(except_for=[rule for rule in KEYS if rule not in ("store-once", "one-value")])
@pytest.mark.long
@pytest.mark.parametrize("rule", KEYS)
def test_removing_a_rule_gives_its_key_and_its_damage(rule):
    name, old, new = REMOVALS[rule]
    solution = answers(BUILT_IN.solutions.glob(f"{name[:2]}_*/*.ipynb"))[name]
    assert old in solution
    cell = f"{solution.replace(old, new)}\ncheck_exercise({name!r}, answer)"
    (attempt,) = find_attempts([("cell", f"from clusterlab import check_exercise\n{cell}")])[name]
    damage = labs._find_damage(find_exercise(name), attempt.source)
    assert damage.blame.rule == rule
    (properties,) = (names for words, names in VIOLATIONS.items() if words in KEYS[rule]["damage"])
    assert re.search(properties, damage.property)
