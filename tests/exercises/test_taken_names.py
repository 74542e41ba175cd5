"""The error for an accidental override names the method that the learner defined."""

from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.fields_and_names import taken_name
from clusterlab.protocols.load_balancing import Coordinator


class Overrides(Coordinator):
    def respond(self, number):
        pass


def test_the_message_has_the_name_that_the_learner_wrote():
    assert taken_name(find_exercise("07/deadline"), Overrides).startswith("`respond` is a method")
