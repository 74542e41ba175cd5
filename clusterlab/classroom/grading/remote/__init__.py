"""Proxies for a student's classes, and the sandboxed hosts that run the real ones.

A proxy is a node class whose methods call the sandbox, so the simulator, the model checker and the
fuzzer can use it like any other. `nodes` has what all proxies and hosts share.

| for | checker | sandbox | one call is | test for hidden state |
|---|---|---|---|---|
| exercises, hunts | `exercise_proxy` | `exercise_host` | a method, with all fields | `call_cache` |
| the project | `project_proxy` | `project_host` | an event, with the changes | `spot_check` |

An exercise replaces a few methods of one of clusterlab's classes, whose other methods run in the
checker and read the same fields. A project's nodes are entirely the student's, and their fields are
too large to send each time.
"""
