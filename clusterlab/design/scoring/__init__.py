"""Runs a design, and checks how fast, how available and how correct it is.

| Module | Contents |
|---|---|
| `run` | `Design.run`: a whole run, from the load and the faults to the scorecard |
| `blueprint` | What all this needs from a design, and faults that name parts, zones or regions |
| `simulation` | A simulated design, which can be resized, broken and repeated |
| `meters` | Utilization, hit rate and consumer lag |
| `pressure` | The worst second of each part, and queues that keep growing |
| `outcomes` | Latency and availability, for each group of users and over time |
| `own_rules` | The rules that a designer adds |
| `checker` | Collects the evidence for the detectors in `histories` |
| `keys` | Explains what they find for a single key |
| `wrong_results` | One wrong result, with the requests that caused it |
| `replays` | Cuts those requests out of a repetition of the run |
| `captions` | Explains each step of such a replay |
| `rows` | The rows of a scorecard, and the requirements that they must meet |
| `measurements` | The numbers of a run |
| `remarks` | The sentences below those rows |
| `scorecard` | The result of a run, and the comparison of several |
"""
