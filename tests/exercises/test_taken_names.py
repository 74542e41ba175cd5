"""The error for an accidental override names the method that the learner defined."""

import pytest

from clusterlab.exercises.catalog import find_exercise
from clusterlab.exercises.fields_and_names import taken_name
from clusterlab.protocols.load_balancing import Coordinator


class UsesNewName(Coordinator):
    def respond(self, number):
        pass


class UsesOldName(Coordinator):
    def tell(self):
        pass


@pytest.mark.parametrize(("answer", "name"), [(UsesNewName, "respond"), (UsesOldName, "tell")])
def test_the_message_has_the_name_that_the_learner_wrote(answer, name):
    assert taken_name(find_exercise("07/deadline"), answer).startswith(f"`{name}` is a method")
