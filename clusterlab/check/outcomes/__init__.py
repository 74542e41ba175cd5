"""Answers "What can still happen?" for any moment of a run.

`position.py` rebuilds the cluster from the trace, and `search.py` looks for a future in which an
outcome occurs. `playback.py` confirms that future in the simulator. `answers.py` puts them together
with the protocol's arguments (`core/outcomes.py`).
"""

from clusterlab.check.outcomes.answers import Outlook, Prospect, what_can_happen
from clusterlab.check.outcomes.position import situation_of

__all__ = ["Outlook", "Prospect", "situation_of", "what_can_happen"]
