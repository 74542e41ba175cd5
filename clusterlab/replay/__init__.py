"""Replay a recorded run, and reconstruct the state of its nodes.

| question | module |
|---|---|
| Does the code reproduce the trace? | `replay`, with `node_replay`, `agreement` and `choices` |
| What did `choose` return, if an old file doesn't say? | `old_choices` |
| What was each node's state at each point? | `reconstruct`, with `checkpoints` |
| What did each node draw? | `drawings`, with `figures` |
| What led to the violation? | `story`, with `changes` |
| What did one step do, line by line? | `steps`, `source_lines`, with `procedures` |
| Which line caused a failure? | `diagnosing/` |
| Why did something happen? | `explaining/` |
"""
