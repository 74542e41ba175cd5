"""The analysis board, which answers questions about given Raft logs or Paxos votes.

A "yes" comes with a run of the protocol's class. A "no" comes from an argument or from a complete
search. Anything else is undecided. The arguments about the future are the protocols' own, in
`raft/safe_entries.py` and `paxos_outcomes.py`, which also answer "What can still happen?".

| module | job |
|---|---|
| `rows`, `notations` | read typed or pasted rows, and the log or vote in each |
| `raft_history`, `paxos_history` | could this position happen? |
| `raft_future` | how can an entry that isn't safe be overwritten? |
| `raft_runs`, `paxos_runs` | carry out a plan on the protocol's class |
| `raft_position`, `paxos_position` | word the answers |
| `position`, `reading` | what both protocols share, and the entry point |
"""
