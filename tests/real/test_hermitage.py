"""A real PostgreSQL server gives the results that Hermitage lists."""

import pytest

from clusterlab.core.errors import ScenarioError
from clusterlab.experiments.transactions import Database
from tests.protocols import hermitage

pytestmark = pytest.mark.real


@pytest.mark.long
@pytest.mark.parametrize(
    ("scenario", "level"), [*hermitage.CASES, (hermitage.update_of_a_deleted_row, hermitage.RR)]
)
def test_postgres_gives_the_published_result_and_the_simulated_errors(scenario, level):
    assert hermitage.run(scenario, level, "postgres") == hermitage.run(scenario, level, "sim")


@pytest.mark.long
def test_a_deadlock_aborts_one_session():
    hermitage.run(hermitage.deadlock, "read committed", "postgres")


def test_a_new_database_releases_the_locks_of_the_previous_one():
    old = Database({"x": 1}, engine="postgres")
    a, b = old.begin("a"), old.begin("b")
    a.write("x", 2)
    b.write("x", 3)
    assert Database({"x": 0}, engine="postgres").begin("a").read("x") == 0
    with pytest.raises(ScenarioError, match="newer Database"):
        a.commit()
