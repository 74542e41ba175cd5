"""Challenges 1 and 2."""

from itertools import count

from runtime import Node


class Echo(Node):
    def on_echo(self, body):
        return {"echo": body["echo"]}


class UniqueIds(Node):
    numbers = count()

    def on_generate(self, body):
        return {"id": f"{self.id}-{next(self.numbers)}"}
