"""Correct answers to the exercise in lab 20. `answers.toml` derives known mistakes from them."""

from clusterlab.core.spec import Get, Put
from clusterlab.protocols.systems.cassandra import CassandraNode


class WithClassTable(CassandraNode):
    """Keeps each table's write and read consistency levels in a class attribute."""

    stock = ("QUORUM", "QUORUM")
    prices = ("ALL", "ONE")
    clicks = ("ONE", "ONE")

    def consistency_level(self, operation):
        write, read = getattr(self, operation.key.partition("/")[0])
        return write if isinstance(operation, Put) else read


class LevelsSolution(CassandraNode):
    def consistency_level(self, operation):
        levels = {"stock": ("QUORUM", "QUORUM"), "prices": ("ALL", "ONE"), "clicks": ("ANY", "ONE")}
        write, read = levels[operation.key.split("/")[0]]
        return write if isinstance(operation, Put) else read


class WithLevelTwo(CassandraNode):
    """Uses TWO, which is a quorum when there are three replicas."""

    def consistency_level(self, operation):
        table, _, _ = operation.key.partition("/")
        if table == "stock":
            return "TWO"
        if table == "prices" and not isinstance(operation, Get):
            return "THREE"
        return "ONE"


RIGHT = {"20/levels": (WithClassTable, LevelsSolution, WithLevelTwo)}
