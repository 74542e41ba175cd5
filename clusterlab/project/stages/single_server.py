"""The tests of stages 1 and 2: one server, first with a lossy network and then with crashes."""

from clusterlab.check.model.bounds import Bounds
from clusterlab.core.faults import Kill, Link
from clusterlab.core.spec import Get, Put
from clusterlab.project import nemeses
from clusterlab.project.nemeses import LOSSY, UNRELIABLE
from clusterlab.project.operations import Append
from clusterlab.project.run import Run
from clusterlab.project.sizes import size_of
from clusterlab.project.stage import Stage
from clusterlab.project.systems import single_server

RETRIES = Stage(1, "retries", "Retries and deduplication", single_server)
DURABILITY = Stage(2, "durability", "Durability", single_server)


@RETRIES.scripted(seeds=1)
def basic_operations(run: Run) -> None:
    """Get, Put and Append return correct results, and clients see each other's writes."""
    for operation in (Get("a"), Put("a", "x"), Get("a"), Append("a", "y"), Append("b", "z")):
        run.call(operation)
    run.call(Get("a"), "c2")
    run.call(Append("b", "z"), "c2")
    run.call(Append("b", "z"), "c2")


@RETRIES.scripted(seeds=2)
def message_budget(run: Run) -> None:
    """On a reliable network, 50 operations and 2 s of idle time take at most 160 messages."""
    run.work(50)
    run.sleep(2000)
    run.budget("messages", run.traffic_since(0)[0], 160)


@RETRIES.scripted()
def outage(run: Run) -> None:
    """During a 3 s outage, a client sends at most 100 messages. Then it finishes within 1 s."""
    run.isolate("n1")
    run.submit("c1", Append("a", "x"))
    run.sleep(3000)
    run.expect(not run.is_idle("c1"), "c1 finished an operation without reaching the server.")
    run.budget("messages", run.traffic_since(0)[0], 100)
    run.heal()
    run.wait_for("c1", 1000)


@RETRIES.scripted()
def lost_replies(run: Run) -> None:
    """Requests arrive but replies are lost. A retry must return the original result."""
    run.inject(Link("n1", "c1", block=True), "messages from n1 to c1 are lost")
    run.submit("c1", Append("a", "x"))
    run.sleep(1500)
    run.call(Append("a", "y"), "c2")
    run.finish()


@RETRIES.scripted(seeds=20, network=LOSSY)
def message_loss(run: Run) -> None:
    """Three clients work concurrently while 15% of the messages are lost."""
    run.start_load()
    run.sleep(2000)
    run.finish()


@RETRIES.scripted(seeds=30, points=2, network=UNRELIABLE)
def late_duplicates(run: Run) -> None:
    """Messages are also duplicated and reordered, and some duplicates arrive much later."""
    run.start_load()
    for _ in range(3):
        nemeses.replay_old_messages(run, lambda: run.sleep(300))
    run.finish()


@RETRIES.scripted(seeds=1)
def memory_budget(run: Run) -> None:
    """After 600 operations on two keys, the server's fields hold at most 1,000 bytes."""
    for client in run.clients:
        run.work(200, client)
    run.budget("bytes of state", size_of(list(run.sim.state("n1").values())), 1000)


RETRIES.model_checked(
    "Two clients run three operations, and up to two timers fire. Messages can arrive in any "
    "order, any number of times.",
    Bounds(timers=2),
    invoke=(("c1", Append("a", "x")), ("c1", Append("a", "y")), ("c2", Put("a", "z"))),
)


@DURABILITY.scripted(seeds=1)
def data_survives(run: Run) -> None:
    """Acknowledged writes are still there after a crash."""
    for operation in (Put("a", "x"), Append("a", "y"), Append("b", "z")):
        run.call(operation)
        run.crash("n1")
        run.restart("n1")
    run.finish()


@DURABILITY.scripted(points=2)
def retry_after_crash(run: Run) -> None:
    """The server executes a request and crashes, and its reply is lost. The client retries."""
    run.call(Put("a", "before;"))
    run.inject(Link("n1", "c1", block=True), "messages from n1 to c1 are lost")
    run.submit("c1", Append("a", "x"))
    run.sleep(1000)
    run.crash("n1")
    run.restart("n1")
    run.call(Append("a", "y"), "c2")
    run.finish()


@DURABILITY.scripted()
def recovery_time(run: Run) -> None:
    """After 3 s of downtime, a waiting client gets its result within 1 s of the restart."""
    run.work(5)
    run.crash("n1")
    run.submit("c1", Append("a", "x"))
    run.sleep(3000)
    run.restart("n1")
    run.wait_for("c1", 1000)


@DURABILITY.scripted(seeds=10, points=2)
def client_restarts(run: Run) -> None:
    """A client crashes and restarts. The server must not mistake its new requests for old ones."""
    for _ in range(4):
        run.work(run.random.randint(1, 3))
        run.submit("c1", Append("a", f"{run.mark()};"))
        run.sleep(run.random.uniform(1, 20))
        run.crash("c1")
        run.restart("c1")
    run.work(3)
    run.finish()


@DURABILITY.scripted(seeds=30, points=2, network=UNRELIABLE)
def crashes_under_load(run: Run) -> None:
    """The server keeps crashing, also between saving and replying, on an unreliable network."""
    run.start_load()
    for _ in range(10):
        run.sleep(run.random.uniform(20, 300))
        run.inject(Kill("n1", run.random.randrange(3)), "n1 crashes in its next step")
        run.sleep(run.random.uniform(10, 100))
        run.restart("n1")
    run.finish()


@DURABILITY.scripted(seeds=1)
def disk_budget(run: Run) -> None:
    """After 600 operations on two keys, the server's disk holds at most 1,000 bytes."""
    for client in run.clients:
        run.work(200, client)
        run.crash("n1")
        run.restart("n1")
    run.budget("bytes on disk", run.disk_bytes("n1"), 1000)
    run.finish()


DURABILITY.model_checked(
    "Two clients run one operation each, up to two timers fire, and the server crashes up to "
    "twice, in every possible order.",
    Bounds(timers=2, crashes=2),
    invoke=(("c1", Append("a", "x")), ("c2", Append("a", "y"))),
)
