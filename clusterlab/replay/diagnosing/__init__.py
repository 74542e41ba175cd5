"""Diagnose a failing run, by rerunning its recorded steps.

| question | module |
|---|---|
| Which step was wrong, and which others are worth reading? | `clues`, `log_clues` |
| Which node is stuck, and why? | `stalls`, `stall_story`, `overrides` |
| Which lines of a step are shown? | `suspects` |
| What does the user see? | `diagnosis`, with `walkthrough` |
"""
