"""Stages Figure 8 of the Raft paper for a leader that sends its old entries along with a no-op.

Such a leader shows the mistake only when a batch ends before the no-op. Some runs have a backlog
that many leaders split. A limit can exceed any backlog, so the test also shortens a batch itself.

A protocol need not survive a message that it didn't send, for example if its leader remembers what
each batch held. So only one outcome counts: the leader commits an old entry that its follower has
stored, and a later leader overwrites it. A Raft that has the commit rule never commits that entry.
"""

from collections.abc import Iterator
from contextlib import contextmanager, suppress
from contextvars import ContextVar
from dataclasses import fields, replace
from typing import Any

from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import NodeError
from clusterlab.core.node import NodeId
from clusterlab.core.replica import split_entry
from clusterlab.fuzz.monitor import ViolationError
from clusterlab.project.delays import STOPPED
from clusterlab.project.driver import Driver
from clusterlab.project.log_invariants import entry_at
from clusterlab.project.operations import Submit
from clusterlab.project.run import ExpectationError, Run
from clusterlab.project.traffic import Sent

BACKLOGS = (*[1] * 9, 300)
"""How many old entries precede `LAST`, by case.

A leader may resend its whole backlog with each proposal, so more would risk the CPU time limit.
"""
OLD, LAST, RIVAL = "old-", "last-old", "rival"
"""The commands. Those that precede `LAST` are numbered, as in "old-1"."""
WAIT_MS = 500
"""How long the leader gets to send a batch, or to commit."""

errors_are_excused = ContextVar("errors_are_excused", default=False)
"""Tells the grader's sandbox, which remembers errors, that one wouldn't fail the test now."""


@contextmanager
def _attempt() -> Iterator[None]:
    """End the block at the first error or violation, without failing the test."""
    token = errors_are_excused.set(True)
    try:
        with suppress(ExpectationError, NodeError, ViolationError):
            yield
    finally:
        errors_are_excused.reset(token)


def expect_commit_rule(run: Run) -> None:
    """Fail if the leader of three servers commits an old entry that is then overwritten.

    This must end a test, because it may leave the cluster in any state.
    """
    driver, command = Driver(run), ""
    with _attempt():
        leader, rival, follower = _diverge(driver)
        is_shortened = _replicate_without_last(driver, leader, follower)
        command = _committed_old_entry(run, leader, follower)
    if not command:
        return
    epoch, index = run.state(leader).epoch, run.state(leader).commit_index
    with _attempt():
        run.crash(leader)
        run.restart(rival)
        driver.set_clocks([follower], 1.0)
        driver.promote(rival, driver.members())
        driver.write()
    remark = " The test had shortened a batch, as a lower limit would." if is_shortened else ""
    run.expect(
        _command_at(run, follower, index) == command or run.state(follower).snapshot_index >= index,
        f"The commit rule is violated: in epoch {epoch}, {leader} committed {command!r} from an "
        f"earlier epoch, but {rival} then became the leader and overwrote it.{remark}",
    )


def _diverge(driver: Driver) -> tuple[NodeId, NodeId, NodeId]:
    """Give the leader and then its successor entries that reach nobody else.

    Returns:
        The first leader, its successor, which has crashed, and the third server.
    """
    run, leader = driver.run, driver.leader()
    driver.keep_away([leader])
    _propose(run, leader, [*(f"{OLD}{n + 1}" for n in range(run.case(BACKLOGS))), LAST])
    rival = driver.leader()
    driver.keep_away([leader, rival])
    _propose(run, rival, [RIVAL])
    run.crash(rival)
    run.sleep(20)  # the messages in flight are lost
    (follower,) = run.others(leader, rival)
    return leader, rival, follower


def _propose(run: Run, server: NodeId, commands: list[str]) -> None:
    run.record(f"the test calls propose on {server} {pluralize(len(commands), 'time')}")
    for command in commands:
        run.sim.submit(server, Submit(command))
    run.sim.advance_to(run.sim.now_ms)


def _replicate_without_last(driver: Driver, leader: NodeId, follower: NodeId) -> bool:
    """Elect the leader again, and keep `LAST` from its follower. Return whether a batch was cut."""
    run, traffic = driver.run, driver.traffic

    def is_delayed(sent: Sent) -> bool:
        if (sent.src, sent.dst) != (leader, follower):
            return False
        # A follower that knew of the commit might refuse to overwrite the entry.
        return _shortened(sent.msg) is not None or bool(_committed_old_entry(run, leader, follower))

    driver.keep_away([])
    driver.reboot(leader)
    with traffic.delaying(is_delayed, f"batches that contain {LAST!r} are delayed"):
        driver.promote(leader, [leader, follower])
        driver.set_clocks([follower], STOPPED)
        run.sleep(WAIT_MS)
        if _committed_old_entry(run, leader, follower) or not traffic.held:
            return False
        batch = traffic.held[0]
        run.record(f"one {batch} arrives without the entries from {LAST!r} on")
        run.sim.deliver_again(leader, follower, _shortened(batch.msg) or batch.msg, batch.seq)
        run.sleep(WAIT_MS)
    return True


def _shortened(msg: Any) -> Any:
    """Return a batch without the entries from `LAST` on, or None if it doesn't contain `LAST`."""
    for field in fields(msg):
        items = getattr(msg, field.name)
        for position, item in enumerate(items if isinstance(items, list | tuple) else ()):
            if LAST in repr(item):
                return replace(msg, **{field.name: items[:position]})
    return None


def _committed_old_entry(run: Run, leader: NodeId, follower: NodeId) -> str:
    """Return the leader's last committed command if it is old and the follower has it, or ""."""
    index = run.state(leader).commit_index
    command = str(_command_at(run, leader, index))
    return (
        command if command.startswith(OLD) and command == _command_at(run, follower, index) else ""
    )


def _command_at(run: Run, server: NodeId, index: int) -> object:
    return split_entry(entry_at(run.state(server), index))[1]
