from .base import Check as Check
from .base import Experiment as Experiment
from .base import Outcome as Outcome
from .base import Prediction as Prediction
from .base import RunContext as RunContext
from .catalogue import compare as compare
from .catalogue import known as known
from .catalogue import run_experiment as run_experiment
