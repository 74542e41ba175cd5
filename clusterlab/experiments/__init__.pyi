from .base import Check as Check
from .base import Experiment as Experiment
from .base import Outcome as Outcome
from .base import RunContext as RunContext
from .catalog import compare as compare
from .catalog import known as known
from .catalog import run_experiment as run_experiment
