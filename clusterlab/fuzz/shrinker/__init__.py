"""The shrinker, which reduces a failing fuzz run to a short counterexample.

- `pipeline` runs the stages in order and returns the `Counterexample`.
- `step_replay` splits a trace into steps, and replays any subset of them.
- `passes` removes and simplifies steps for as long as the same violation occurs.
- `step_profile` finds the steps that can be removed together, such as a whole client operation.
- `delta_debugging` is the general algorithm that shrinks a failing list.
"""
