"""Problems about Raft: who can be elected, which entries are safe, and what a follower does."""

from collections.abc import Callable, Iterator, Mapping
from random import Random
from typing import Any

from clusterlab.core.display.words import join_with_and
from clusterlab.problems.figures import log_table
from clusterlab.problems.kinds.raft_runs import Delivery, Log, RaftRun
from clusterlab.problems.problem import Kind, Misconception, Problem, choice, integers, selection
from clusterlab.problems.prose import agreeing, subject
from clusterlab.protocols.raft.safe_entries import rank as _last

ENTRIES_MAX = 8
LONGEST_LOG = Misconception(
    "The longer log is more up-to-date",
    "Voters compare the terms of the last entries first. The length only breaks a tie.",
)
LAST_TERM_ONLY = Misconception(
    "Only the last term matters",
    "If two logs end in the same term, the longer one is more up-to-date.",
)
BEST_LOG_WINS = Misconception(
    "Only the most up-to-date server can win",
    "A candidate needs a majority, not every vote, so it may be behind some of the servers.",
)
SMALLER_MAJORITY = Misconception(
    "A crash makes the majority smaller",
    "A majority is counted among all members of the cluster, whether or not they are running.",
)
MAJORITY_IS_SAFE = Misconception(
    "An entry on a majority is safe",
    "A server that lacks the entry can still be elected if its log ends in a later term. This is "
    "Figure 8 of the Raft paper.",
)
NEEDS_EVERY_SERVER = Misconception(
    "An entry is safe only when every server has it",
    "It is enough that no server without the entry can get votes from a majority.",
)
INDEX_ONLY = Misconception(
    "The consistency check looks only at the index",
    "The follower's entry at prevLogIndex must also have the term prevLogTerm.",
)
APPENDS_AT_END = Misconception(
    "New entries go at the end of the log",
    "They belong directly after prevLogIndex, and only if the follower has that entry.",
)
ALWAYS_TRUNCATES = Misconception(
    "A follower replaces everything after prevLogIndex",
    "It truncates only at a conflict. Otherwise a late message would delete acknowledged entries.",
)
REJECTS_CONFLICTS = Misconception(
    "A follower rejects entries that conflict with its own",
    "Only the entry at prevLogIndex is checked. After that point, the leader's log wins.",
)


def _board(logs: Mapping[str, Log]) -> tuple[str, ...]:
    return "raft", *(f"{name}: {' '.join(map(str, log))}" for name, log in logs.items())


def _voters(logs: Mapping[str, Log], name: str, rank: Callable[[Log], Any] = _last) -> list[str]:
    return [voter for voter, log in logs.items() if rank(logs[name]) >= rank(log)]


def _electable(
    logs: Mapping[str, Log], votes: int, rank: Callable[[Log], Any] = _last
) -> list[str]:
    return [name for name in logs if len(_voters(logs, name, rank)) >= votes]


def _states(run: RaftRun, lonely_terms: int = 0) -> Iterator[dict[str, Log]]:
    for logs in run.logs(lonely_terms):
        if max(map(len, logs.values())) <= ENTRIES_MAX:
            yield logs


# --- Who can win the election? ---


def _election(random: Random, difficulty: int, _: None) -> Problem | None:
    run = RaftRun(random, 5, entries_max=1)
    if difficulty > 0:
        run.strand_a_leader()
    for logs in _states(run):
        down = random.choice([*logs]) if difficulty == 2 else None
        running = {name: log for name, log in logs.items() if name != down}
        winners = _electable(running, 3)
        by_length = _electable(running, 3, len)
        by_term = _electable(running, 3, lambda log: log[-1])
        longest_loser = max((len(running[s]) for s in running if s not in winners), default=0)
        is_tricky = any(len(running[name]) < longest_loser for name in winners)
        if longest_loser < 2 or is_tricky != (difficulty > 0) or len({*running.values()}) < 4:
            continue
        part = selection("Which servers could win the next election?", [*logs], winners)
        crash = f" {down} has crashed, and stays down." if down else " All servers are running."
        return Problem(
            "The figure shows the logs of a Raft cluster with five servers. The number in each box "
            f"is the entry's term.{crash} There is no leader. Any running server may become a "
            "candidate, in a term that is higher than any so far.",
            log_table(logs),
            (
                part.mistaken_as(
                    (by_length, LONGEST_LOG),
                    (by_term, LAST_TERM_ONLY),
                    (_electable(running, len(running)), BEST_LOG_WINS),
                    (_electable(running, 2) if down else (), SMALLER_MAJORITY),
                ),
            ),
            tuple(_explain_election(running, winners, down)),
            {"down": down},
            _board(logs),
        )
    return None


def _explain_election(logs: dict[str, Log], winners: list[str], down: str | None) -> Iterator[str]:
    ranks = sorted({_last(log) for log in logs.values()}, reverse=True)
    groups = [[name for name, log in logs.items() if _last(log) == rank] for rank in ranks]
    ranking = (
        f"{join_with_and(group)} (term {term}, index {index})"
        for group, (term, index) in zip(groups, ranks, strict=True)
    )
    yield (
        "A server votes only for a candidate whose log is at least as up-to-date as its own. It "
        "compares the terms of the last entries, and their indexes if the terms are equal. From "
        f"most to least up-to-date, the order is: {', then '.join(ranking)}."
    )
    weakest = min(winners, key=lambda name: _last(logs[name]))
    losers = [name for name in logs if name not in winners]
    closest = max(losers, key=lambda name: _last(logs[name]))
    others = [name for name in _voters(logs, closest) if name != closest]
    still = f", even though {down} is down" if down else ""
    yield (
        f"A candidate needs three of the five votes, including its own{still}. {weakest} can get "
        f"the votes of {join_with_and(_voters(logs, weakest))}, so it can win, and so can any "
        "running server "
        f"that is at least as up-to-date. {closest} gets only its own vote"
        f"{f' and that of {join_with_and(others)}' if others else ''}. So the possible winners are "
        f"{join_with_and(winners)}."
    )
    longer = [(a, b) for a in losers for b in winners if len(logs[a]) > len(logs[b])]
    for loser, winner in longer[:1]:
        yield (
            f"Notice that {loser} has a longer log than {winner}. That doesn't help, because its "
            f"log ends in term {logs[loser][-1]} and the log of {winner} ends in term "
            f"{logs[winner][-1]}."
        )


# --- Which entries are certain to survive? ---


def _holders(logs: Mapping[str, Log], prefix: Log) -> list[str]:
    return [name for name, log in logs.items() if log[: len(prefix)] == prefix]


def _is_protected(logs: Mapping[str, Log], prefix: Log) -> bool:
    """Whether a majority has these entries, and every other log is behind them and so stays."""
    holders = _holders(logs, prefix)
    are_behind = (_last(log) < _last(prefix) for name, log in logs.items() if name not in holders)
    return len(holders) > len(logs) // 2 and all(are_behind)


def _survival(random: Random, difficulty: int, _: None) -> Problem | None:
    size = (3, 5, random.choice((3, 5)))[difficulty]
    for logs in _states(RaftRun(random, size, entries_max=1), 2 if difficulty == 2 else 0):
        majority = len(logs) // 2 + 1
        for name in random.sample([*logs], len(logs)):
            log = logs[name]
            prefixes = [log[:index] for index in range(1, len(log) + 1)]
            safe = max(len(prefix) for prefix in prefixes if _is_protected(logs, prefix))
            on_majority = sum(len(_holders(logs, prefix)) >= majority for prefix in prefixes)
            on_all = sum(len(_holders(logs, prefix)) == len(logs) for prefix in prefixes)
            threats = [
                s for s in _electable(logs, majority) if logs[s][: safe + 1] != log[: safe + 1]
            ]
            if safe == len(log) or not threats or (on_majority > safe) != (difficulty == 2):
                continue
            part = integers(
                (
                    f"What is the highest index in the log of {name} whose entry every future "
                    "leader must have?"
                ),
                safe,
            )
            return Problem(
                f"The figure shows the logs of a Raft cluster with {len(logs)} servers. The number "
                "in each box is the entry's term. All servers have just restarted, so there is no "
                "leader, and no message is in flight. From now on, servers may crash and restart "
                "and messages may be lost, but disks don't fail.",
                log_table(logs),
                (
                    part.mistaken_as(
                        ([on_majority], MAJORITY_IS_SAFE), ([on_all], NEEDS_EVERY_SERVER)
                    ),
                ),
                tuple(_explain_survival(logs, log, safe, threats[0])),
                {"server": name},
                _board(logs),
            )
    return None


def _explain_survival(logs: dict[str, Log], log: Log, safe: int, threat: str) -> Iterator[str]:
    holders = _holders(logs, log[:safe])
    others = [name for name in logs if name not in holders]
    yield (
        "An entry is safe if no server that lacks it can be elected, now or later. "
        f"Entry {safe}, from term {log[safe - 1]}, is "
        + (
            f"on {join_with_and(holders)}, which are a majority. "
            f"{subject(others, 'lacks', 'lack')} it, "
            f"and {agreeing(others, 'that log is', 'those logs are')} less up-to-date than any log "
            "that contains it. The majority therefore never votes for a server without the entry."
            if others
            else "on every server, so every candidate has it."
        )
    )
    next_holders = _holders(logs, log[: safe + 1])
    is_majority = len(next_holders) > len(logs) // 2
    yield (
        f"Entry {safe + 1}, from term {log[safe]}, is on {join_with_and(next_holders)}"
        + (". That is a majority, but it isn't enough." if is_majority else " only.")
        + f" {threat} lacks the entry, and its log ends in term {logs[threat][-1]} at index "
        f"{len(logs[threat])}, so it can win with the votes of "
        f"{join_with_and(_voters(logs, threat))}. "
        f"As the leader, it would overwrite the entry. The answer is {safe}."
    )


# --- What does the follower do? ---


def _case_of(delivery: Delivery) -> str:
    before, message, after = delivery
    index = message.prev_log_index
    if not message.entries or index == 0 or max(len(before), len(after)) > ENTRIES_MAX:
        return ""
    if index > len(before):
        return "gap"
    if before[index - 1] != message.prev_log_term:
        return "mismatch"
    if after[: len(before)] != before:
        return "conflict"
    return "late" if len(before) > index + len(message.entries) else ""


def _append(random: Random, difficulty: int, outcome: str) -> Problem | None:
    cases = {"accept": ("conflict", "conflict", "late"), "reject": ("gap", "mismatch", "mismatch")}
    case = cases[outcome][difficulty]
    run = RaftRun(random, 3, entries_max=2)
    list(run.logs())
    matching = [d for d in run.deliveries if _case_of(d) == case and len(d.before) > 2]
    if not matching:
        return None
    before, message, after = delivery = random.choice(matching)
    index, entries = message.prev_log_index, tuple(entry.term for entry in message.entries)
    reply = choice("Does the follower accept or reject the message?", ("accept", "reject"), outcome)
    log = integers("List the terms in the follower's log afterward, starting at index 1.", *after)
    mistakes = {
        "gap": [(before + entries, APPENDS_AT_END)],
        "mismatch": [(before[:index] + entries, INDEX_ONLY)],
        "conflict": [(before + entries, APPENDS_AT_END), (before, REJECTS_CONFLICTS)],
        "late": [(before[:index] + entries, ALWAYS_TRUNCATES), (before + entries, APPENDS_AT_END)],
    }[case]
    wrong_reply = {
        "mismatch": [(["accept"], INDEX_ONLY)],
        "conflict": [(["reject"], REJECTS_CONFLICTS)],
    }
    carried = (
        f"two entries, from the terms {join_with_and(entries)}"
        if len({*entries}) == 2
        else f"{agreeing(entries, 'one entry,', 'two entries, both')} from term {entries[0]}"
    )
    return Problem(
        f"A Raft follower in term {message.term} has the log below, in which each number is an "
        f"entry's term. It receives an AppendEntries message from the leader of term "
        f"{message.term}, with prevLogIndex = {index} and prevLogTerm = {message.prev_log_term}. "
        f"The message carries {carried}.",
        log_table({"follower": before}),
        (reply.mistaken_as(*wrong_reply.get(case, ())), log.mistaken_as(*mistakes)),
        tuple(_explain_append(delivery, case)),
        {"index": index, "term": message.prev_log_term, "entries": entries},
    )


def _explain_append(delivery: Delivery, case: str) -> Iterator[str]:
    before, message, after = delivery
    index = message.prev_log_index
    check = (
        f"The follower first looks for an entry from term {message.prev_log_term} at index {index}."
    )
    if case in ("gap", "mismatch"):
        found = (
            f"Its log ends at index {len(before)}"
            if case == "gap"
            else f"Its entry there is from term {before[index - 1]}"
        )
        yield f"{check} {found}, so the consistency check fails and it rejects the message."
        yield (
            "A rejected message changes nothing in the log. The leader retries from an "
            "earlier index."
        )
        return
    yield f"{check} It has that entry, so it accepts the message."
    if case == "late":
        yield (
            "The follower already has everything that the message carries, with the same terms, so "
            "this is a duplicate or a delayed message. Since nothing conflicts, it "
            "deletes nothing. "
            f"It may already have acknowledged entry {len(before)}, and the leader relies on that."
        )
        return
    first = next(i for i, (old, new) in enumerate(zip(before, after, strict=False)) if old != new)
    rest = " and everything after it" if len(before) > first + 1 else ""
    yield (
        f"At index {first + 1}, the follower has term {before[first]} and the message has term "
        f"{after[first]}. That is a conflict, so the follower deletes its entry {first + 1}{rest}, "
        f"and appends the leader's version. The log is now {' '.join(map(str, after))}."
    )


KINDS = (
    Kind(
        "raft-election",
        "Raft: the next leader",
        "raft",
        "15",
        4,
        "Compares the last terms before the lengths, and counts three votes out of five.",
        _election,
    ),
    Kind(
        "raft-survival",
        "Raft: safe entries",
        "raft",
        "16",
        5,
        "Argues that no server without the safe entry can win, and names one that could overwrite "
        "the next entry.",
        _survival,
    ),
    Kind(
        "raft-append",
        "Raft: handling AppendEntries",
        "raft",
        "16",
        3,
        (
            "Checks both the index and the term of the previous entry, and truncates only at "
            "a conflict."
        ),
        _append,
        ("accept", "reject"),
    ),
)
