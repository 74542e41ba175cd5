"""Invariants that compare what a leader has counted with what the other servers really did.

A miscounted reply loses data only if several well-timed faults follow, which a short search seldom
produces. These invariants fail at the miscount itself. They assume that no disk loses data.
"""

from itertools import permutations
from typing import Any, NamedTuple

from clusterlab.check.global_state import GlobalState, NodeView, node_of, read_field
from clusterlab.check.invariants import multi_paxos
from clusterlab.check.invariants.raft_logs import LOG_FIELDS, compare_logs, entries, servers
from clusterlab.check.preconditions import has_field
from clusterlab.check.properties import PredicateResult, always, always_step
from clusterlab.check.step_notes import STEP_NOTE, StepGhost
from clusterlab.core.display.words import join_with_and
from clusterlab.core.node import NodeId
from clusterlab.core.quorum import is_majority

LEADER = "leader"

# --- Raft ----------------------------------------------------------------------------------------


@always("MatchIndexIsTrue", reads=(*LOG_FIELDS, "role", "match_index"))
def MATCH_INDEX_IS_TRUE(state: GlobalState) -> PredicateResult:
    """Figure 2: matchIndex is the "highest log entry known to be replicated on server"."""
    for leader in servers(state):
        if leader.role != LEADER:
            continue
        comparison = compare_logs(state)
        for name, match in leader.match_index.items():
            follower = state[name]
            if follower.current_term > leader.current_term:
                continue  # a later leader may have overwritten the entries
            if min(comparison.logs[name].last_on_disk, comparison.reach[name][leader.id]) < match:
                return (
                    f"{leader.id}, the leader of term {leader.current_term}, counts {name} as "
                    f"having its entries up to index {match}, but {name} doesn't have them on "
                    "disk, so an entry can be committed without a majority"
                )
    return True


def _may_have_voted(voter: NodeView, candidate: NodeView) -> bool:
    if voter.current_term == candidate.current_term:
        return bool(voter.voted_for == candidate.id)
    return bool(voter.current_term > candidate.current_term)


@always(
    "VotesWereCast",
    reads=(*LOG_FIELDS, "voted_for", "role", "votes", "config"),
)
def VOTES_WERE_CAST(state: GlobalState) -> PredicateResult:
    """§5.2: a candidate counts only votes from its own term, and needs a majority of them."""
    for server in servers(state):
        if server.role not in ("candidate", LEADER):
            continue
        term = server.current_term
        voters = [other.id for other in servers(state) if _may_have_voted(other, server)]
        if server.role == LEADER and not _elects(voters, server):
            return (
                f"{server.id} is the leader of term {term}, although only "
                f"{join_with_and(voters) or 'no server'} voted for it in that term"
            )
        if false := sorted({name for name in server.votes if name not in voters}):
            return f"{server.id} counts a vote in term {term} that {false[0]} didn't cast"
    return True


def _elects(voters: list[str], leader: NodeView) -> bool:
    config = read_field(leader, "config", None)
    if not hasattr(config, "is_quorum"):
        return is_majority(voters, leader.members)
    # Once it has appended more than a no-op, it may have changed the configuration that elected it.
    own_entries = sum(entry.term == leader.current_term for entry in entries(leader))
    is_new = own_entries == 1 and entries(leader)[-1].command is None
    return not is_new or bool(config.is_quorum(voters))


# --- Multi-Paxos ---------------------------------------------------------------------------------


def _vote_in(replica: NodeView, slot: int) -> Any:
    index = slot - replica.snapshot.slot - 1
    return replica.log[index] if 0 <= index < len(replica.log) else None


@always("RepliesWereSent", reads=(*multi_paxos.LOG_FIELDS, "role", "promises", "votes"))
def REPLIES_WERE_SENT(state: GlobalState) -> PredicateResult:
    """A proposer counts only the promises and the votes for its current ballot."""
    replicas = multi_paxos.replicas(state)
    for proposer in replicas:
        ballot = proposer.promised
        promised = [other.id for other in replicas if other.promised >= ballot]
        if proposer.role == "candidate" and (false := sorted({*proposer.promises} - {*promised})):
            return f"{proposer.id} counts a promise for ballot {ballot} that {false[0]} didn't make"
        if proposer.role != LEADER:
            continue
        if not node_of(proposer).has_phase_1_quorum(promised):
            return (
                f"{proposer.id} leads ballot {ballot}, although only {join_with_and(promised)} "
                "promised it"
            )
        for slot, voters in proposer.votes.items():
            for name in sorted(voters):
                vote = _vote_in(state[name], slot)
                if slot > state[name].snapshot.slot and (vote is None or vote.ballot < ballot):
                    return (
                        f"{proposer.id} counts a vote for slot {slot} in ballot {ballot} that "
                        f"{name} didn't cast"
                    )
    return True


@always("SlotProposalIsSafe", reads=multi_paxos.LOG_FIELDS)
def SLOT_PROPOSAL_IS_SAFE(state: GlobalState) -> PredicateResult:
    """In each slot, no other command has been chosen, or can still be chosen, in a lower ballot."""
    replicas = multi_paxos.replicas(state)
    logs = {replica.id: dict(multi_paxos.proposals(replica)) for replica in replicas}
    for first, second in permutations(replicas, 2):
        for slot, old in logs[first.id].items():
            new = logs[second.id].get(slot)
            if old is None or new is None or old.ballot >= new.ballot or old.value == new.value:
                continue
            voters = [
                replica.id
                for replica in replicas
                if replica.promised <= old.ballot or logs[replica.id].get(slot) == old
            ]
            if node_of(first).has_phase_2_quorum(voters):
                return (
                    f"{second.id} has a new command for slot {slot}, although a quorum "
                    f"({join_with_and(voters)}) has accepted or can still accept another one in "
                    f"the lower ballot {old.ballot}, so both can be chosen"
                )
    return True


# --- primary-backup ------------------------------------------------------------------------------


@always("ConfirmedIsStored", reads=("role", "epoch", "log", "copied"))
def CONFIRMED_IS_STORED(state: GlobalState) -> PredicateResult:
    """A backup has the records that its primary counts as replicated there."""
    for primary in state.having("copied", "log"):
        if primary.role != LEADER:
            continue
        copied = primary.copied
        lengths = copied if isinstance(copied, dict) else {primary.partner: copied}
        for name, length in lengths.items():
            backup = state[name]
            if length and backup.epoch < primary.epoch - 1:
                return (
                    f"{primary.id}, the primary of epoch {primary.epoch}, still counts records "
                    f"that {name} confirmed in an earlier epoch, although another primary could "
                    "have replaced them since"
                )
            is_stored = length <= len(backup.log) and backup.log[:length] == primary.log[:length]
            if backup.epoch <= primary.epoch and not is_stored:
                return (
                    f"{primary.id}, the primary of epoch {primary.epoch}, counts {name} as having "
                    f"its log up to record {length}, but {name} doesn't have it, so a failover "
                    "can lose an acknowledged write"
                )
    return True


# --- a log with a controller ---------------------------------------------------------------------


@always("FetchedIsStored", reads=("role", "epoch", "log", "fetched"))
def FETCHED_IS_STORED(state: GlobalState) -> PredicateResult:
    """A follower has the records that its leader counts as replicated there."""
    for leader in state.having("fetched", "log"):
        for name, length in leader.fetched.items() if leader.role == LEADER else ():
            follower = state[name]
            if follower.epoch <= leader.epoch and follower.log[:length] != leader.log[:length]:
                return (
                    f"{leader.id}, the leader of epoch {leader.epoch}, counts {name} as having its "
                    f"log up to record {length}, but {name} doesn't have it, so a record can be "
                    "committed without a majority"
                )
    return True


@always_step("CommitsOwnEpoch")
def COMMITS_OWN_EPOCH(before: NodeView, after: NodeView) -> PredicateResult:
    """As in Raft's Figure 8, a majority commits only a record of the leader's own epoch."""
    if not hasattr(after, "counts") or after.role != LEADER:
        return True
    if not before.counts < after.counts <= len(after.log):
        return True
    epoch = after.log[after.counts - 1].epoch
    holders = 1 + sum(length >= after.counts for length in after.fetched.values())
    return (epoch == after.epoch or holders >= len(after.members)) or (
        f"{after.id}, the leader of epoch {after.epoch}, commits record {after.counts} from epoch "
        f"{epoch} by counting its copies. A later leader can still overwrite it, until a record of "
        "the current epoch is on a majority"
    )


# --- sharding ------------------------------------------------------------------------------------


class Executions(NamedTuple):
    """The value of `EXECUTIONS`."""

    values: dict[NodeId, Any]
    """Each server's data after its latest step."""
    servers: dict[tuple[NodeId, int], NodeId]
    """The server at which each client's request first changed the data."""
    repeated: str = ""


def _track_executions(ghost: Executions, node: NodeId, name: str, step: Any) -> Executions:
    if name != STEP_NOTE or "values" not in step.fields:
        return ghost
    values, request = dict(step.fields["values"]), step.received
    if values == ghost.values.get(node):
        return ghost
    ghost = ghost._replace(values={**ghost.values, node: values})
    has_replied = any(type(m).__name__ == "Reply" for _, m in step.sent)
    if type(request).__name__ != "Request" or not has_replied:  # a crash may undo a silent step
        return ghost
    if first := ghost.servers.get((step.src, request.serial)):
        return ghost._replace(
            repeated=f"{node} executed a retry of {step.src}'s {request.operation!r}, which "
            f"{first} had already executed. A slot's owner must know which requests were answered, "
            "even by an earlier owner"
        )
    return ghost._replace(servers={**ghost.servers, (step.src, request.serial): node})


EXECUTIONS = StepGhost(Executions({}, {}), _track_executions, fields=("values",))


@always("RetryRunsOnce", ghost=EXECUTIONS, reads=(), preconditions=(has_field("values"),))
def RETRY_RUNS_ONCE(state: GlobalState) -> PredicateResult:
    """A request changes the data at most once, even if its slot moves before the retry."""
    return state.ghost.repeated or True
