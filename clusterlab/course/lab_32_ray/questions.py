"""Observations for the prediction questions in lab 32.

Each public function returns the name of the option that matches a run. A result of None means that
the run doesn't answer the question.
"""

from clusterlab.course.lab_32_ray.transcript import RayRun


def busy(run: RayRun) -> str | None:
    """Report the roles, if the learner's backup keeps its role while the primary is idle."""
    roles = run.reported("role of n2")
    if len(roles) < 2 or roles[0] != "backup":
        return None
    return "two" if roles[-1] == "primary" else None


def retry(run: RayRun) -> str | None:
    outcome = "error" if run.reported("error") else "receipt"
    options = {("error", 1): "error", ("receipt", 1): "once", ("receipt", 2): "twice"}
    return options.get((outcome, len(run.charged)))


def restart(run: RayRun) -> str | None:
    seats = run.reported("seat")
    return {"1": "first", "3": "third"}.get(seats[2]) if len(seats) == 3 else None


def lineage(run: RayRun) -> str | None:
    winners = run.reported("winners")
    return None if len(winners) != 2 else "same" if winners[0] == winners[1] else "different"


def owner(run: RayRun) -> str | None:
    return "error" if run.reported("error") else "same" if run.reported("winners") else None
