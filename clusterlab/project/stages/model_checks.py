"""The model checks of stages 3 to 8. Each seed prepares one state, and searches from there."""

from collections.abc import Sequence
from functools import partial

from clusterlab.check.global_state import Envelope, GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import Model
from clusterlab.check.properties import sometimes
from clusterlab.core.spec import Get
from clusterlab.fuzz.prepared_states import continue_along, explore_simulation
from clusterlab.project.delays import STOPPED
from clusterlab.project.driver import Driver, progress_of
from clusterlab.project.run import ELECTION_MS, Run
from clusterlab.project.situations import SITUATIONS, propose
from clusterlab.project.stages.election import ELECTION
from clusterlab.project.stages.key_value import (
    COMPACTING,
    KEY_VALUE,
    READS_AND_MEMBERSHIP,
    SNAPSHOTS,
)
from clusterlab.project.stages.log import RECOVERY, REPLICATION
from clusterlab.project.stages.membership_faults import CHANGING, Changes
from clusterlab.project.systems import election, key_value, replicated_log, varied
from clusterlab.project.traffic import Sent

STATES_MAX = 4_000
"""The limit for one prepared state."""
ELECTION_STATES_MAX = 15_000
PROGRESS = "a replica changes"


def _explore(
    driver: Driver,
    *,
    timers: int,
    crashes: int = 0,
    late: Sequence[Sent] = (),
    states_max: int = STATES_MAX,
) -> None:
    """Search from the current state. If that finds a violation, make it happen in the run."""
    run = driver.run
    before = {name: progress_of(run.state(name)) for name in run.up(run.servers)}

    def has_changed(state: GlobalState) -> bool:
        return any(
            progress_of(state[name].replica_state()) != before[name]
            for name in before
            if name in state.up
        )

    model = Model(
        run.nodes[: len(run.servers)],
        clients=run.nodes[len(run.servers) :],
        properties=(*run.properties, sometimes(PROGRESS, has_changed)),
        spec=run.system.spec,
        faults=Faults(crashable=tuple(run.up(run.servers))),
        bounds=Bounds(timers=timers, crashes=crashes, network="multiset", states_max=states_max),
    )
    run.sim.advance_to(run.sim.now_ms)  # start the operations that have just been submitted
    run.steps.hooks[:] = [driver.check_step]
    report = explore_simulation(run.monitor, model, [Envelope(*sent[1:4]) for sent in late])
    if report.interrupted:
        raise KeyboardInterrupt
    run.explored.append((report.states, report.depth))
    if report.verdict == "violated":
        run.record("the model checker continues with: " + "; ".join(map(str, report.path)))
        continue_along(run.sim, report.path)
        run.expect(False, f"{report.property} is violated: {report.explanation}")
    run.expect(
        PROGRESS in report.reached or not timers,  # a voter may insist on timing out first
        f"The model check checked nothing: no replica changed its role, epoch or log in any of "
        f"{report.states:,} states. Make sure that `replica_state` reports them, and that timeouts "
        "start elections.",
    )


def _some(run: Run, messages: list[Sent], count: int) -> list[Sent]:
    return run.random.sample(messages, min(count, len(messages)))


def _start_two_campaigns(driver: Driver) -> None:
    """Let two servers time out, and keep their messages in flight."""
    run, traffic = driver.run, driver.traffic
    with traffic.delaying(lambda _: True, "all messages are delayed"):
        for name in run.servers[1:]:
            driver.set_clocks(run.servers, STOPPED)
            driver.set_clocks([name], 1.0)
            run.within(ELECTION_MS, lambda: any(sent.src == name for sent in traffic.held))  # noqa: B023


def _check_elections(run: Run) -> None:
    """Every order of events with up to two timeouts and a crash, from several points of a vote."""
    driver, moment = Driver(run), run.case(range(8))
    if moment >= 6:
        _start_two_campaigns(driver)
        _explore(driver, timers=0, crashes=moment % 2, states_max=ELECTION_STATES_MAX)
        return
    if moment >= 3:
        driver.promote(run.random.choice(run.others(driver.leader())), run.servers)
        driver.reboot(driver.leader())
    driver.wait_for_changes(moment % 3)
    late = _some(run, driver.traffic.sample(), 2)
    _explore(driver, timers=2, crashes=1, late=late, states_max=ELECTION_STATES_MAX)


def _check_catching_up(run: Run) -> None:
    """Every order of events while a server catches up or a new leader starts, with old messages."""
    driver, situation, moment = Driver(run), run.case(SITUATIONS), run.case(range(4))
    driver.warm_up()
    lagging = situation(driver)
    driver.wait_for_changes(moment)
    if leader := driver.current_leader(driver.members()):
        propose(driver, leader, 2, ["c1", "c2"])
    old = driver.traffic.sample(lambda sent: lagging in (sent.src, sent.dst))
    crashes = int(run.system.may_crash and moment % 2)
    _explore(driver, timers=1, crashes=crashes, late=_some(run, old, 3))


def _check_change(run: Run) -> None:
    """Every order of events from each step of a membership change, with a write and a read."""
    driver, moment = Driver(run), run.case(range(6))
    changes = Changes(driver)
    changes.grow(run.case((0, 1)))
    changes.start(changes.pick())
    driver.wait_for_changes(moment)
    run.submit("c1", Get("a"))
    run.submit("c2", driver.new_write())
    _explore(driver, timers=1)


for _stage, _script, _system, _seeds in (
    (ELECTION, _check_elections, partial(varied, election), 8),
    (REPLICATION, _check_catching_up, partial(varied, replicated_log, may_crash=False), 9),
    (RECOVERY, _check_catching_up, partial(varied, replicated_log), 12),
    (KEY_VALUE, _check_catching_up, partial(varied, key_value), 6),
    (SNAPSHOTS, _check_catching_up, partial(varied, COMPACTING, compacts=True), 12),
    (READS_AND_MEMBERSHIP, _check_change, CHANGING, 6),
):
    _stage.scripted(_system, seeds=_seeds, since=2, name="prepared_model_check")(_script)
