"""The correct protocols that bug hunts are generated from. They are read as text, not imported.

The classes and constants above `EXAMPLE` go into the student's file, and so does the module's
docstring, which must state the guarantee. Each module defines:

- `Server`, the class of all three nodes. Timers stand in for client requests.
- `BOUNDS`, the bounds of each model to check.
- `EXAMPLE`, a run without faults. A planted bug must not change the outcome of this run.
- `SYNONYMS`, the other names that a student's file may use for each name.
- `guarantee(state)`, the reference invariant.
- `outcomes(state)`, the progress made so far. A fix must still be able to make the same progress.

Students' files are graded against this code, so don't change the behavior or the synonyms of a
protocol that has been released. Add a new protocol instead.
"""
