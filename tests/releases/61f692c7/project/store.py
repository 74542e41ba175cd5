"""Stage 1 is finished. Stage 2 fails, because nothing is durable yet."""

from sessions import Session

from clusterlab import Get, Message, Node, Put, Timer, volatile
from clusterlab.project import ProjectClient


class Request(Message):
    serial: int
    operation: Message


class Reply(Message):
    serial: int
    result: object


class Retry(Timer):
    pass


class Server(Node):
    data: dict = volatile({})
    sessions: dict = volatile({})

    def on_request(self, src, m):
        if m.serial > self.sessions.get(src, Session(0, None)).serial:
            self.sessions[src] = Session(m.serial, self.execute(m.operation))
        if m.serial == self.sessions[src].serial:
            self.send(src, Reply(*self.sessions[src]))

    def execute(self, operation):
        old = self.data.get(operation.key)
        if isinstance(operation, Get):
            return old
        if isinstance(operation, Put):
            self.data[operation.key] = operation.value
            return None
        self.data[operation.key] = (old or "") + operation.value
        return self.data[operation.key]


class Client(ProjectClient):
    server: str
    serial: int = volatile(0)

    def begin(self, operation):
        self.serial += 1
        self.on_retry(Retry())

    def on_retry(self, timer):
        if self.operation is not None:
            self.send(self.server, Request(self.serial, self.operation))
            self.set_timer(Retry(), 100)

    def on_reply(self, src, m):
        if self.operation is not None and m.serial == self.serial:
            self.finish(m.result)
