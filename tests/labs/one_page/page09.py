"""Lab 09's primary-backup protocol with a witness, implemented from its page alone."""

from clusterlab import Bounds, Message, Model, Node, Timer, always, durable, sometimes, volatile
from tests.labs.one_page.history import happens, notes, one_value_per_key, recorded, starting_after

PAGE = """\
servers, on disk: epoch, log (each entry with its epoch)
witness, on disk: epoch, position
a log's position: (epoch of its last entry, length)
every server starts and restarts as a backup

every message carries its sender's epoch:
    if that is older than ours: ignore the message, and
        reply Deposed(our epoch)
    if it is newer: store it; a primary becomes the backup

primary, on an order:
    append it to the log, and send the log to the backup
    (also send it regularly, as a heartbeat)
    if the backup is silent:
        send Vouch(position) to the witness
    acknowledge the order once either has confirmed, in
    this epoch, a log that includes it

backup, on the primary's log:
    if ours is a prefix of it, or conflicts with it: adopt it
    confirm its length
backup, on timeout without a log from the primary:
    send Claim(epoch + 1, position) to the witness
backup, on Granted(e), unless it knows of a newer epoch:
    become the primary of e, and append a no-op

witness, on Vouch:
    store the position if it is higher, and confirm
witness, on Claim(e, p), instead of the rule for epochs:
    if e <= our epoch: reply Deposed(our epoch)
    else if p >= our position: store e, reply Granted(e)
"""

NO_OP = "no-op"


class Log(Message):
    epoch: int
    entries: tuple


class Confirm(Message):
    epoch: int
    length: int


class Vouch(Message):
    epoch: int
    position: tuple


class Claim(Message):
    epoch: int
    position: tuple


class Granted(Message):
    epoch: int


class Deposed(Message):
    epoch: int


class OrderDue(Timer):
    pass


class HeartbeatDue(Timer):
    pass


class BackupSilent(Timer):
    pass


class PrimarySilent(Timer):
    pass


class Member(Node):
    """The rule for epochs, which the servers and the witness share."""

    epoch: int = durable(0)

    def on_message(self, src, m):
        if not isinstance(m, Claim):
            if m.epoch < self.epoch:
                self.refuse(src, m)
                return
            if m.epoch > self.epoch:
                self.epoch = m.epoch
                self.step_down()
        super().on_message(src, m)

    def refuse(self, src, m):
        self.send(src, Deposed(self.epoch))

    def step_down(self):
        pass

    def on_deposed(self, src, m):
        pass


class Server(Member):
    peer: str
    log: tuple = durable(())
    role: str = volatile("backup")

    def position(self):
        return (self.log[-1][0] if self.log else 0, len(self.log))

    def on_start(self):
        self.set_timer(PrimarySilent(), (150, 300))

    def step_down(self):
        if self.role == "primary":
            self.role = "backup"
            for timer in (OrderDue(), HeartbeatDue(), BackupSilent()):
                self.cancel_timer(timer)
            self.on_start()

    def on_order_due(self, t):
        self.log += ((self.epoch, f"order {self.epoch}.{len(self.log)}"),)
        self.send_log()
        self.set_timer(OrderDue(), (20, 400))

    def on_heartbeat_due(self, t):
        self.send_log()
        self.set_timer(HeartbeatDue(), (40, 80))

    def send_log(self):
        self.send(self.peer, Log(self.epoch, self.log))
        self.set_timer(BackupSilent(), (20, 40))

    def on_backup_silent(self, t):
        self.send("w", Vouch(self.epoch, self.position()))

    def on_confirm(self, src, m):
        if self.role == "primary" and m.epoch == self.epoch:
            for _, order in self.log[: m.length]:
                if order != NO_OP:
                    self.note("acknowledged", (self.epoch, order))
            if m.length == len(self.log):
                self.cancel_timer(BackupSilent())

    def on_log(self, src, m):
        if self.role == "backup":
            if self.should_adopt(m.entries):
                self.log = m.entries
            self.send(src, Confirm(self.epoch, self.length_to_confirm(m)))
            self.set_timer(PrimarySilent(), (150, 300))

    def should_adopt(self, entries):
        conflicts = any(ours != theirs for ours, theirs in zip(self.log, entries, strict=False))
        return conflicts or self.log == entries[: len(self.log)]

    def length_to_confirm(self, m):
        return len(m.entries)

    def on_primary_silent(self, t):
        self.send("w", Claim(self.epoch + 1, self.position()))
        self.set_timer(PrimarySilent(), (150, 300))

    def on_granted(self, src, m):
        if self.role == "backup" and m.epoch >= self.epoch:
            self.role = "primary"
            self.log += ((self.epoch, NO_OP),)
            self.note("primary", (self.epoch, self.id))
            self.note("took over", (self.epoch, tuple(order for _, order in self.log)))
            self.cancel_timer(PrimarySilent())
            self.set_timer(OrderDue(), (20, 400))
            self.set_timer(HeartbeatDue(), (40, 80))


class Witness(Member):
    position: tuple = durable((0, 0))

    def on_vouch(self, src, m):
        self.position = max(self.position, m.position)
        self.send(src, Confirm(self.epoch, self.length_to_confirm(m)))

    def length_to_confirm(self, m):
        return m.position[1]

    def on_claim(self, src, m):
        if m.epoch <= self.epoch:
            self.send(src, Deposed(self.epoch))
        elif m.position >= self.position:
            self.epoch = m.epoch
            self.send(src, Granted(m.epoch))


class IdleServer(Server):
    def on_order_due(self, t):
        pass


# --- Other readings of the page, which must also be safe ---


class ServerConfirmsOwnLength(Server):
    def length_to_confirm(self, m):
        return len(self.log)


class WitnessConfirmsOwnLength(Witness):
    def length_to_confirm(self, m):
        return self.position[1]


# --- Variants that break one rule of the page ---


class HandlesOlderEpochs:
    def refuse(self, src, m):
        self.send(src, Deposed(self.epoch))
        Node.on_message(self, src, m)


class ServerHandlesOlderEpochs(HandlesOlderEpochs, Server):
    pass


class WitnessHandlesOlderEpochs(HandlesOlderEpochs, Witness):
    pass


class IdleServerWithoutHeartbeats(IdleServer):
    def on_heartbeat_due(self, t):
        pass


class WitnessForgetsPosition(Witness):
    def on_start(self):
        self.position = (0, 0)


class WitnessForgetsEpoch(Witness):
    def on_start(self):
        self.epoch = 0


# --- The model ---


def takeovers(state):
    """Each acknowledged order, paired with the initial log of each later primary."""
    return [
        (order, log)
        for epoch, order in recorded(state, "acknowledged")
        for later_epoch, log in recorded(state, "took over")
        if later_epoch > epoch
    ]


def has_every_order(state):
    missing = [order for order, log in takeovers(state) if order not in log]
    return not missing or f"a later primary lacks {missing}"


ORDERS = notes("acknowledged", "took over")
PROPERTIES = (
    one_value_per_key("OnePrimaryPerEpoch", "primary"),
    always("NoLostOrder", has_every_order, ghost=ORDERS, reads=()),
    happens("Failover", "primary", lambda primaries: len({name for _, name in primaries}) == 2),
    sometimes("OrderSurvives", lambda state: bool(takeovers(state)), ghost=ORDERS, reads=()),
)


def model(server=Server, witness=Witness, *, claims=2):
    nodes = [server("s1", peer="s2"), server("s2", peer="s1"), witness("w")]
    timers = {"PrimarySilent": claims, "OrderDue": 1, "HeartbeatDue": 0}
    bounds = Bounds(timers=timers, crashes=1, symmetry=("s1", "s2"))
    return Model(nodes, properties=PROPERTIES, bounds=bounds)


def diverged(server=Server, witness=Witness):
    """Starts after s1 and s2 have each taken an order as the primary, and sent their logs."""
    return starting_after(
        model(server, witness),
        lambda state: len(state["s1"].log) == 2,
        lambda state: state["s2"].log == ((2, NO_OP), (2, "order 2.1")),
        timers={"PrimarySilent": 1, "OrderDue": 0, "HeartbeatDue": 0},
        network="multiset",
        duplicates=1,
    )
