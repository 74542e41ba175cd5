"""Readers for histories that other tools recorded: Jepsen, Porcupine, OpenTelemetry and more.

| step | module |
|---|---|
| Read a file as a history | `jepsen`; `preview` samples large files first |
| Split the text into entries | `forms`, `edn`, `tables`, and `telemetry` for spans |
| Pair calls with returns | `events` and `timed`; `stamps` parses the times |
| Interpret fields, statuses and values | `told`, `statuses`, `spellings` |
| Convert entries to the operations of a model | `words`, `conversion`, `plausibility` |
| Record each assumption for the user | `report` |
| Read the entries of a transactional history | `transactional` |
| Find the initial value | `initial` |
"""
