"""Readers for histories that other tools recorded: Jepsen, Porcupine, OpenTelemetry and more.

| step | module |
|---|---|
| Read a file, for any check | `reader`; `sampling` samples large files first |
| Split the text into entries | `formats`, `edn`, `tables`, and `telemetry` for spans |
| Pair calls with returns | `events` and `timed`; `chronology` and `timestamps` order them |
| Interpret fields, statuses and values | `fields`, `statuses`, `normalization`, `lookalikes` |
| Convert entries to the operations of a model | `models`, `conversion`, `plausibility` |
| Convert them to transactions instead | `clusterlab.histories.isolation.conversion` |
| Record each assumption for the user | `report` |
| Find the initial value | `initial` |
"""
