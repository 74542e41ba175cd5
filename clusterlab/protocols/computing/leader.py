"""The job leader, which splits a job, assigns the pieces and combines the results.

It corresponds to the MapReduce master (Dean and Ghemawat, 2004, sections 3.1, 3.3 and 3.6). A
worker that stops sending heartbeats is declared dead, and its work is re-executed. That includes
its finished pieces, because their results were stored in its memory. The worker may only have been
slow, so a result can arrive twice and must be counted once.

There is no separate reduce phase: the leader combines the results itself. As in the paper, a leader
crash aborts the job.
"""

from typing import Any, Self

from clusterlab.core.delays import Delay
from clusterlab.core.display import draw
from clusterlab.core.errors import BadValue
from clusterlab.core.node import Message, Node, NodeId, Timer, durable, volatile
from clusterlab.protocols.computing.messages import Alive, Fetch, Fetched
from clusterlab.protocols.computing.word_count import Counts, by_frequency, split_text
from clusterlab.protocols.load_balancing.messages import Done, Work

PIECES_DRAWN_MAX = 2
"""The largest job whose missing pieces and total fit into a view."""


class Silence(Timer):
    """Fires when a worker hasn't been heard from for `failure_timeout_ms`."""

    worker: NodeId


class Prepared(Timer):
    """Fires when the leader has finished the serial setup for a job."""


class JobLeader(Node):
    """Makes sure that every piece of a job is processed, and counted exactly once.

    Args:
        workers: The IDs of the workers.
        pieces: The number of pieces to split the text into.
        backup_tasks: Whether idle workers duplicate running pieces once every piece has been
            assigned. This is also called speculative execution.
        failure_timeout_ms: How long a worker may go without a message before it is declared dead.
            None disables failure detection.
        prepare_ms: The leader's setup time for each job, before any worker can start.
    """

    workers: tuple[NodeId, ...]
    pieces: int = 20
    backup_tasks: bool = False
    failure_timeout_ms: int | None = 1_000
    prepare_ms: Delay = 0

    jobs: list[tuple[NodeId, Work]] = volatile([])
    """The queue of (client, job) pairs. The first job is the one that is running."""
    numbered: int = durable(0)
    """The highest piece number used so far.

    Numbers are never reused, even after a crash, because a worker may still hold an old result.
    """
    silent: set[NodeId] = volatile(set())
    """The workers that have been declared dead."""
    texts: dict[int, str] = volatile({})
    """The current job's pieces, by number."""
    missing: set[int] = volatile(set())
    """The pieces whose counts haven't been added to the total yet."""
    total: dict[str, int] = volatile({})
    doing: dict[NodeId, int] = volatile({})
    """The piece that each busy worker is processing."""
    kept: dict[int, NodeId] = volatile({})
    """The worker that holds each finished piece's counts."""
    asked: dict[int, NodeId] = volatile({})
    """The worker to which each outstanding `Fetch` was sent, by piece."""

    def __post_init__(self) -> None:
        if self.pieces < 1 or not self.workers or isinstance(self.workers, str):
            raise BadValue(
                f"{self} has workers={self.workers!r} and pieces={self.pieces}. "
                "It needs at least one worker and one piece."
            )

    # --- Starting and finishing jobs ---

    def on_start(self) -> None:
        """Start the failure timeout for every worker."""
        for worker in self.workers:
            self.reset_failure_timer(worker)

    def on_work(self, src: NodeId, m: Work) -> None:
        """Queue a job, and start it if no other job is running."""
        self.jobs.append((src, m))
        if len(self.jobs) == 1:
            self.start_job()

    def start_job(self) -> None:
        """Set up the first job in the queue, which takes `prepare_ms`."""
        if self.prepare_ms == 0:
            self.on_prepared(Prepared())
        else:
            self.set_timer(Prepared(), self.prepare_ms)

    def on_prepared(self, t: Prepared) -> None:
        """Split the text into pieces, and assign them to workers."""
        texts = split_text(self.jobs[0][1].key, self.pieces)  # type: ignore[arg-type]  # key is the text
        self.texts = dict(enumerate(texts, self.numbered + 1))
        self.numbered += len(texts)
        self.missing, self.total, self.kept, self.asked = set(self.texts), {}, {}, {}
        self.assign_pieces()

    def finish_job(self) -> None:
        """Send the result to the client, and start the next job."""
        src, job = self.jobs.pop(0)
        self.send(src, Done(job, by_frequency(self.total)))
        if self.jobs:
            self.start_job()

    # --- Assigning pieces ---

    def unfinished(self) -> list[int]:
        """Return the pieces that no worker has finished, in text order."""
        return sorted(self.missing - self.kept.keys())

    def pick(self) -> int | None:
        """Return the next piece for an idle worker, or None if there is nothing to assign.

        Unassigned pieces come first. If there are none and `backup_tasks` is set, return a piece
        that one other worker is already processing.
        """
        busy = list(self.doing.values())
        for others in range(1 + self.backup_tasks):
            for piece in self.unfinished():
                if busy.count(piece) == others:
                    return piece
        return None

    def assign_pieces(self) -> None:
        """Assign pieces to idle workers, and fetch the counts once all pieces are finished."""
        for worker in self.workers:
            if worker not in self.doing and worker not in self.silent:
                piece = self.pick()
                if piece is None:
                    break
                self.doing[worker] = piece
                self.send_piece(worker)
        if not self.unfinished():
            for piece, worker in sorted(self.kept.items()):
                if self.asked.get(piece) != worker:
                    self.asked[piece] = worker
                    self.send(worker, Fetch(piece))

    def send_piece(self, worker: NodeId) -> None:
        """Send a worker its piece. The amount of work is the number of words."""
        text = self.texts.get(self.doing[worker], "")
        self.send(worker, Work(self.doing[worker], self.id, text, max(1, len(text.split()))))

    def on_done(self, src: NodeId, m: Done) -> None:
        """Record that a worker has finished a piece and holds its counts."""
        piece = m.request.number
        if self.doing.get(src) == piece:
            del self.doing[src]
        if piece in self.missing:
            self.kept.setdefault(piece, src)
        self.assign_pieces()

    # --- Combining the results ---

    def on_fetched(self, src: NodeId, m: Fetched) -> None:
        """Handle a piece's counts, which may be a duplicate."""
        if m.counts is None:  # the worker restarted and lost its results
            if self.kept.get(m.piece) == src:
                del self.kept[m.piece]
                self.asked.pop(m.piece, None)
                self.assign_pieces()
            return
        was_missing = m.piece in self.missing
        self.add_counts(m.piece, m.counts)
        if was_missing and m.piece not in self.missing:
            self.kept.pop(m.piece, None)
            self.note("task counts", (m.piece, src))
            if not self.missing:
                self.finish_job()

    def add_counts(self, piece: int, counts: Counts) -> None:
        """Add a piece's counts to the total, unless they were already added."""
        if piece in self.missing:
            self.missing.remove(piece)
            for word, count in counts:
                self.total[word] = self.total.get(word, 0) + count

    # --- Failure detection ---

    def on_message(self, src: NodeId, m: Message) -> None:
        """Treat any message as a heartbeat.

        If the sender was declared dead, mark it as up again.
        """
        is_back = src in self.silent
        if src in self.workers:
            self.silent.discard(src)
            self.reset_failure_timer(src)
        super().on_message(src, m)
        if is_back:
            self.assign_pieces()

    def reset_failure_timer(self, worker: NodeId) -> None:
        """Reset a worker's failure timeout."""
        if self.failure_timeout_ms is not None:
            self.set_timer(Silence(worker), self.failure_timeout_ms)

    def on_alive(self, src: NodeId, m: Alive) -> None:
        """Resend any unanswered requests, in case they were lost or the worker was down."""
        self.reset_fetches(src)
        if m.idle and src in self.doing:
            self.send_piece(src)
        self.assign_pieces()

    def reset_fetches(self, worker: NodeId) -> None:
        """Forget the outstanding fetches from this worker, so that they are sent again."""
        self.asked = {piece: asked for piece, asked in self.asked.items() if asked != worker}

    def on_silence(self, t: Silence) -> None:
        """Declare a worker dead, although it may only be slow or partitioned."""
        self.silent.add(t.worker)
        self.reset_fetches(t.worker)
        self.reassign_work(t.worker)
        self.assign_pieces()

    def reassign_work(self, worker: NodeId) -> None:
        """Forget this worker's running and finished pieces, so that they are re-executed."""
        self.doing.pop(worker, None)
        self.kept = {piece: holder for piece, holder in self.kept.items() if holder != worker}

    def describe_change(self, name: str, before: Self) -> str:
        if name == "silent" and (dead := self.silent - before.silent):
            return f"declares {' and '.join(sorted(dead))} dead"
        if name == "kept" and (lost := self.missing & before.kept.keys() - self.kept.keys()):
            return f"must rerun piece {' and '.join(map(str, sorted(lost)))}"
        if name == "total" and self.total != before.total and self.total:
            counted = ", ".join(f"{word} {count}" for word, count in by_frequency(self.total))
            return f"has counted {counted}"
        return ""

    def status(self) -> dict[str, Any]:
        return {"role": "leader", "title": "coordinator"}  # clients send requests to the leader

    def drawing(self) -> list[draw.Figure]:
        if not 0 < len(self.texts) <= PIECES_DRAWN_MAX:
            return []
        missing = " and ".join(f"piece {piece}" for piece in sorted(self.missing))
        total = ", ".join(f"{word} {count}" for word, count in by_frequency(self.total))
        return [
            draw.Value("missing", missing or None, compare=False),
            draw.Value("total", total or None, compare=False),
        ]

    def gauges(self) -> dict[str, Any]:
        if not self.missing:
            return {"label": ""}
        return {"label": f"{len(self.texts) - len(self.unfinished())} of {len(self.texts)} done"}
