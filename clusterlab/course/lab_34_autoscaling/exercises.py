"""The exercise of lab 34: an autoscaler, judged by its failed requests and its bill."""

from dataclasses import dataclass

from clusterlab.course.lab_34_autoscaling.loads import LOADS, OVERLOADS, clock
from clusterlab.course.lab_34_autoscaling.service import DATABASE_TASKS, Service
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.protocols.systems.autoscaler import Autoscaler


@dataclass(frozen=True)
class LoadTest:
    """Runs an autoscaler for one morning."""

    load: str

    @property
    def description(self) -> str:
        """The expected behavior, as a clause."""
        return f"the shop handles the load “{self.load}” within its budget"

    def problem(self, answer: Answer, *, settles: bool = True) -> str:  # noqa: ARG002 - no duplicates
        """Run the test. Return a description of the failure, or "" if the test passed."""
        service = Service(LOADS[self.load], answer).finish()
        if service.meets_goal:
            return ""
        return f"With the load “{self.load}”, {service.describe()} {_worst_minute(service)}"


@dataclass(frozen=True)
class LimitTest:
    """Runs an autoscaler with every load, including some that need too many tasks."""

    description: str = f"the service never has more than {DATABASE_TASKS} tasks"

    def problem(self, answer: Answer, *, settles: bool = True) -> str:  # noqa: ARG002 - no duplicates
        """Run the test. Return a description of the failure, or "" if the test passed."""
        loads = {f"the load “{name}”": load for name, load in LOADS.items()} | OVERLOADS
        for name, load in loads.items():
            for at, minute in enumerate(Service(load, answer).finish().minutes):
                if minute.desired > DATABASE_TASKS:
                    return (
                        f"With {name}, the service has {minute.desired} tasks at {clock(at)}, but "
                        f"the database supports only {DATABASE_TASKS}."
                    )
        return ""


def _worst_minute(service: Service) -> str:
    """Describe the minute with the most failures or, if few requests failed, the last idle one."""
    if service.failed_percent > service.load.failed_percent_max:
        worst = max(service.minutes, key=lambda minute: minute.failed)
    else:
        worst = min(reversed(service.minutes), key=lambda minute: minute.cpu_percent)
    at = next(at for at, minute in enumerate(service.minutes) if minute is worst)
    database = ", which overloaded the database" if worst.serving > DATABASE_TASKS else ""
    return (
        f"At {clock(at)}, users sent {worst.load:,} requests per second, "
        f"and the number of serving tasks was {worst.serving}{database}."
    )


EXERCISES = (
    Exercise(
        name="34/autoscaler",
        base=Autoscaler,
        methods=("desired_count",),
        may_have_effects=("desired_count",),
        source="Application Auto Scaling User Guide, Target tracking scaling policies",
        tests=(*map(LoadTest, LOADS), LimitTest()),
        checks=(),
    ),
)
