"""Diagnose a failing run, by rerunning its recorded steps.

| question | module |
|---|---|
| Which step was wrong, and which others are worth reading? | `clues`, `log_clues` |
| Which node is stuck, and since when? | `stalls` |
| What repeats, and what led there? | `stall_loop`, `stall_way_in`, `stall_story`, `stall_state` |
| Which code explains a stall? | `stall_code`, `stalled_log`, `overrides` |
| Which lines of a step are shown? | `suspects`, `handler_listings` |
| What does the user see? | `diagnosis`, with `walkthrough` |
"""
