"""Broadcast that repairs gaps on request, variants of it that get stuck, and an unfair lock."""

from clusterlab import Faults, Message, Model, Network, Node, Timer, eventually, volatile

POSTS = 6
LOSSY = Network(loss=0.3)


class Post(Message):
    number: int


class Latest(Message):
    number: int


class Missing(Message):
    number: int


class Tick(Timer):
    pass


class Sequencer(Node):
    sent: int = volatile(0)

    def on_start(self):
        self.set_timer(Tick(), 50)

    def on_tick(self, t):
        if self.sent < POSTS:
            self.sent += 1
            self.broadcast(Post(self.sent), ("m1", "m2"))
            self.set_timer(t, 50)
        else:
            self.announce()

    def announce(self):
        self.broadcast(Latest(self.sent), ("m1", "m2"))
        self.set_timer(Tick(), 200)

    def on_missing(self, src, m):
        self.send(src, Post(m.number))


class Member(Node):
    posts: set = volatile(set())

    def on_post(self, src, m):
        self.posts.add(m.number)

    def on_latest(self, src, m):
        for number in self.gaps(m.number):
            self.send(src, Missing(number))

    def gaps(self, latest):
        return [number for number in range(1, latest + 1) if number not in self.posts]


class SkipsTheLast(Member):
    def gaps(self, latest):
        return super().gaps(latest - 1)  # the mistake


class AsksOnce(Member):
    has_asked: bool = volatile(False)

    def on_latest(self, src, m):
        if not self.has_asked:  # the mistake
            super().on_latest(src, m)
        self.has_asked = True


class NeverAnnounces(Sequencer):
    def announce(self):
        pass  # the mistake


def has_every_post(state):
    return all(len(node.posts) == POSTS for node in state.having("posts"))


ALL_DELIVERED = eventually("AllDelivered", has_every_post, within_ms=2000)


def model_for(member, sequencer=Sequencer):
    nodes = [sequencer("seq"), member("m1"), member("m2")]
    faults = Faults(failures="none", fault_phase_ms=1000)
    return Model(nodes, properties=(ALL_DELIVERED,), faults=faults)


class Acquire(Message):
    pass


class Grant(Message):
    pass


class Release(Message):
    pass


class Lock(Node):
    holder: str = volatile("")
    queue: list = volatile([])

    def on_acquire(self, src, m):
        self.queue.append(src)
        if not self.holder:
            self.on_release(src, m)

    def on_release(self, src, m):
        self.holder = self.queue.pop() if self.queue else ""  # the mistake
        if self.holder:
            self.send(self.holder, Grant())


class User(Node):
    has_used: bool = volatile(False)

    def on_start(self):
        self.send("lock", Acquire())

    def on_grant(self, src, m):
        self.has_used = True
        self.send("lock", Release())
        self.send("lock", Acquire())
