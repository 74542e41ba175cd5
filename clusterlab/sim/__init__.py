"""The deterministic simulator, which runs a cluster in a single thread on virtual time.

| module | what it holds |
|---|---|
| `world.py` | the state of a run and its event loop; start reading here |
| `host.py`, `disk.py`, `event_queue.py`, `links.py`, `recording.py` | the parts of a world |
| `engine.py`, `rewind.py`, `checkpoints.py` | the inputs from which a run can be repeated |
| `player.py`, `pace.py` | the lock, the calls that wait, and playback in real time |
| `simulation.py` | the handle that users call |
"""

from clusterlab.core.snapshot import InFlight, PendingTimer
from clusterlab.sim.simulation import Simulation

__all__ = ["InFlight", "PendingTimer", "Simulation"]
