from .alerts import Alarm as Alarm
from .alerts import HighCpu as HighCpu
from .alerts import OneBadMinute as OneBadMinute
from .alerts import Sample as Sample
from .alerts import WholeHour as WholeHour
from .collector import Collector as Collector
