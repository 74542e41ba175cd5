"""An exam from a seed and topics, without the command line."""

from clusterlab.problems.exams.exam import generate
from clusterlab.problems.exams.plan import MINUTES, MIXED, TITLE, VARIANTS, Plan, fill
from clusterlab.problems.kinds import edition_for


def make_exam(seed, topics=(), minutes=MINUTES, variants=VARIANTS, difficulty=MIXED, edition=None):
    edition = edition_for(topics, seed, edition)
    slots = fill(minutes, topics, difficulty, seed, edition)
    return generate(Plan(seed, edition, slots, TITLE, minutes, variants))
