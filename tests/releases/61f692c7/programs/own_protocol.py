"""A typed program with a protocol of its own, under the model checker and the fuzzer."""

from __future__ import annotations

from dataclasses import replace

from clusterlab import (
    Caller, CallReply, Cluster, Message, Node, Raft, ReplicaState, Timer, Trial, always, always_step,
    check_trial, component, durable, eventually, explore, fuzz_trial, procedure, volatile,
)


class Offer(Message):
    number: int


class OfferDue(Timer):
    pass


class Maximum(Node):
    peers: tuple[str, ...]
    first: int
    best: int = durable(0)

    def on_start(self) -> None:
        self.best = max(self.best, self.first)
        self.set_timer(OfferDue(), 40)

    def on_offer_due(self, t: OfferDue) -> None:
        self.broadcast(Offer(self.best), self.peers)
        self.set_timer(OfferDue(), 40)

    def on_offer(self, src: str, m: Offer) -> None:
        self.best = max(self.best, m.number)

    def in_words(self, name: str, before: Maximum) -> str | None:
        return f"now prefers {self.best}" if self.best != before.best else ""


class Trusting(Maximum):
    def on_offer(self, src: str, m: Offer) -> None:
        self.best = m.number


rises = always_step("Rises", lambda before, after: after.best >= before.best)
agree = eventually("Agree", lambda world: len({node.best for node in world.nodes}) == 1)

for cls in (Maximum, Trusting):
    def pair(cls: type[Maximum] = cls) -> list[Node]:
        return [cls("n1", peers=("n2",), first=9), cls("n2", peers=("n1",), first=4)]

    report = explore(pair(), properties=rises, timers=2, crashes=1)
    print(cls.__name__, report.verdict, report.ok, report.property, report.states, report.hygiene)
    if not report.ok:
        print("now prefers 4" in str(report.story()), len(report.trace.of("deliver")))
    trial = Trial(lambda: pair(), properties=(rises, agree), fault_phase_ms=400)
    fuzzed = fuzz_trial(replace(trial, spare=0), range(3))
    print(fuzzed.ok, len(fuzzed.broken), sorted(fuzzed.fired.items()))
    print([(at, type(fault).__name__) for at, fault in trial.storm(1, ("n1", "n2"), ())[1]][:4])


class Hold(Message):
    seat: int


class Held(CallReply):
    seat: int


class Theater(Node):
    def on_hold(self, src: str, m: Hold) -> None:
        self.send(src, Held(m.seat))


class Visitor(Caller):
    seats: tuple[bool, ...] = volatile(())

    @procedure
    def on_start(self):
        for theater in ("open", "closed"):
            reply = yield self.call(theater, Hold(3), Held, timeout_ms=200)
            self.seats += (bool(reply),)


cluster = Cluster([Theater("open"), Theater("closed"), Visitor("visitor")], engine="sim")
cluster.kill("closed")
cluster.run(600)
print(cluster.state("visitor")["seats"], len(cluster.situation().timers))


class Described(Raft):
    heartbeat_ms: int = 30
    gather_ms: int = 2

    def replica_state(self) -> ReplicaState:
        return ReplicaState(self.role, self.current_term, self.log, self.commit_index)

    def answer(self, command) -> None:
        self.note("answered")
        super().answer(command)


class Front(Node):
    members: tuple[str, ...]
    raft: Described = component(Described)

    def on_request(self, src: str, m: Message) -> None:
        self.raft.on_message(src, m)


members = ("n1", "n2", "n3")
cluster = Cluster([Front(name, members=members) for name in members], engine="sim", seed=2)
cluster.put("x", 1)
print(cluster.leader(), cluster.get("x"), len(cluster.trace.notes("answered")), cluster.trace.digest())
