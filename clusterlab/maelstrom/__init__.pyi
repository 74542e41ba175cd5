from .cluster import ProgramCluster as ProgramCluster
from .options import Options as Options
from .process import Limits as Limits
from .process import ProgramError as ProgramError
from .report import Report as Report
from .report import check_history as check_history
from .runner import run_test as run_test
