"""The lab's exercises. Students get this file without the hidden tests."""

from clusterlab import Deliver, Model
from clusterlab.check import always_step, sometimes
from clusterlab.exercises import (
    Exercise,
    ModelCheck,
    UnitTest,
    has,
    in_every_case,
    in_every_order,
    same,
)
from course.highest import Announce, Highest, pair


def one_node(answer):
    return answer("n1", peers=("n2",), first=1)


MONOTONIC = always_step("Monotonic", lambda before, after: after.number >= before.number)
PROGRESS = sometimes("n2 learns the number 2", lambda state: state["n2"].number == 2)

EXERCISES = (
    Exercise(
        name="50/highest",
        base=Highest,
        methods=("on_announce",),
        source="lecture 1",
        tests=(
            UnitTest(
                "a higher number is kept",
                one_node,
                events=(Deliver("n2", Announce(7)),),
                assertions=(has(number=7),),
            ),
        ),
        checks=(
            ModelCheck(
                "every interleaving of two nodes",
                lambda answer: Model(pair(answer), properties=(MONOTONIC, PROGRESS)),
                no_progress_hint="What should n2 do when it receives a higher number?",
            ),
            # BEGIN HIDDEN TESTS
            in_every_case(
                "the highest number wins in any order",
                one_node,
                lambda: in_every_order(
                    [Deliver(src, Announce(n)) for src in ("n2", "n3") for n in (1, 2, 3, 40)],
                    3,
                    same("number"),
                ),
            ),
            # END HIDDEN TESTS
        ),
    ),
)
