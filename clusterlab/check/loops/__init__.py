"""The search for fair loops: runs that go on forever without reaching a goal.

| purpose | module |
|---|---|
| The states of a finite model, and the goals that each one misses | `graph` |
| Finding the fair loops in that graph | `fairness` |
| Deciding which loop is a violation, and reporting it | `search` |
| Finding loops in simulations, where numbers may grow | `walks`, `watching` |
| Confirming a loop with real times | `timed`, `constants` |
| The loops that need early timeouts or bad luck | `unlucky` |
"""
