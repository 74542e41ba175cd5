"""The interleavings of Kleppmann's Hermitage suite, with the results that it lists for PostgreSQL.

Source: github.com/ept/hermitage (CC BY 4.0). The table starts with x = 10 and y = 20. Each scenario
takes three open sessions, and asserts what they see at a level that the suite covers.
"""

import re

from clusterlab.experiments.transactions import Database

RC, RR, S = "read committed", "repeatable read", "serializable"
CASES = []


def at(*levels):
    def register(scenario):
        CASES.extend((scenario, level) for level in levels)
        return scenario

    return register


def run(scenario, level, engine):
    """Run a scenario, and return each error message with the name of its session."""
    db = Database({"x": 10, "y": 20}, level, engine=engine)
    scenario(level, db.begin("a"), db.begin("b"), db.begin("c"))
    return re.findall(r"(\w+): .*ERROR: (.*)", str(db))


@at(RC)
def g0(level, a, b, c):
    a.write("x", 11)
    b.write("x", 12)
    assert b.state == "waiting"
    a.write("y", 21)
    a.commit()
    assert c.select() == {"x": 11, "y": 21}
    b.write("y", 22)
    b.commit()
    assert c.select() == {"x": 12, "y": 22}


@at(RC)
def g1a(level, a, b, c):
    a.write("x", 101)
    assert b.select()["x"] == 10
    a.rollback()
    assert b.select()["x"] == 10


@at(RC)
def g1b(level, a, b, c):
    a.write("x", 101)
    assert b.select()["x"] == 10
    a.write("x", 11)
    a.commit()
    assert b.select()["x"] == 11


@at(RC)
def g1c(level, a, b, c):
    a.write("x", 11)
    b.write("y", 22)
    assert (a.read("y"), b.read("x")) == (20, 10)
    a.commit()
    b.commit()
    assert a.state == b.state == "committed"


@at(RC)
def otv(level, a, b, c):
    a.write("x", 11)
    a.write("y", 19)
    b.write("x", 12)
    assert b.state == "waiting"
    a.commit()
    assert c.read("x") == 11
    b.write("y", 18)
    assert c.read("y") == 19
    b.commit()
    assert (c.read("y"), c.read("x")) == (18, 12)


@at(RC, RR)
def pmp(level, a, b, c):
    assert a.select(equals=30) == {}
    b.insert("z", 30)
    b.commit()
    assert a.select(multiple_of=3) == ({"z": 30} if level == RC else {})


@at(RC, RR)
def pmp_write(level, a, b, c):
    a.add(10)
    b.delete(equals=20)
    assert b.state == "waiting"
    a.commit()
    if level == RC:
        assert b.select(equals=20) == {"x": 20}
    else:
        assert b.state == "aborted"


@at(RC, RR)
def p4(level, a, b, c):
    assert a.read("x") == b.read("x") == 10
    a.write("x", 11)
    b.write("x", 11)
    assert b.state == "waiting"
    a.commit()
    assert b.state == ("open" if level == RC else "aborted")
    b.commit()
    assert b.state == ("committed" if level == RC else "aborted")


@at(RC, RR)
def g_single(level, a, b, c):
    assert (a.read("x"), b.read("x"), b.read("y")) == (10, 10, 20)
    b.write("x", 12)
    b.write("y", 18)
    b.commit()
    assert a.read("y") == (18 if level == RC else 20)


@at(RR)
def g_single_predicate(level, a, b, c):
    assert a.select(multiple_of=5) == {"x": 10, "y": 20}
    b.add(2, equals=10)
    b.commit()
    assert a.select(multiple_of=3) == {}


@at(RR)
def g_single_write_predicate(level, a, b, c):
    assert a.read("x") == 10
    b.select()
    b.write("x", 12)
    b.write("y", 18)
    b.commit()
    a.delete(equals=20)
    assert a.state == "aborted"


@at(RR, S)
def g2_item(level, a, b, c):
    for session in (a, b):
        assert (session.read("x"), session.read("y")) == (10, 20)
    a.write("x", 11)
    b.write("y", 21)
    a.commit()
    assert (a.state, b.state) == ("committed", "open")
    b.commit()
    assert b.state == ("committed" if level == RR else "aborted")


@at(RR, S)
def g2(level, a, b, c):
    assert a.select(multiple_of=3) == b.select(multiple_of=3) == {}
    a.insert("z", 30)
    b.insert("w", 42)
    a.commit()
    assert (a.state, b.state) == ("committed", "open")
    b.commit()
    assert c.select(multiple_of=3) == ({"z": 30, "w": 42} if level == RR else {"z": 30})


@at(S)
def g2_with_a_read_only_transaction(level, a, b, c):
    assert a.select() == {"x": 10, "y": 20}
    b.add(5, key="y")
    b.commit()
    assert c.select() == {"x": 10, "y": 25}
    c.commit()
    a.write("x", 0)
    assert a.state == "aborted"


def deadlock(level, a, b, c):
    """Not part of Hermitage: two sessions lock the same rows in opposite orders."""
    a.write("x", 11)
    b.write("y", 21)
    a.write("y", 22)
    b.write("x", 12)
    assert sorted((a.state, b.state)) == ["aborted", "open"]


def update_of_a_deleted_row(level, a, b, c):
    """Not part of Hermitage: a session updates a row that was deleted after its snapshot."""
    assert a.read("x") == 10
    b.delete(equals=10)
    b.commit()
    a.add(1, key="x")
    assert a.state == "aborted"
