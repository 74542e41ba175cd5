"""Response times from queueing theory, with which tests compare the simulation.

The formulas assume Poisson arrivals and exponential service times, and `load` is the utilization.
Each formula gives the mean response time as a multiple of the mean service time, so 1.0 means no
queueing. The sources are Erlang 1917 and Kendall 1953 for M/M/c, and Mitzenmacher, "The Power of
Two Choices in Randomized Load Balancing", 2001, for d choices. Mitzenmacher's result assumes a
large number of servers.
"""

NEGLIGIBLE_TERM = 1e-12
"""When summing a series, terms smaller than this are ignored."""


def shared_queue_response_time(load: float, servers: int = 1) -> float:
    """The mean response time of an M/M/c queue, as a multiple of the mean service time."""
    # Compute Erlang's loss formula recursively, and derive the probability of waiting from it.
    offered, lost = load * servers, 1.0
    for count in range(1, servers + 1):
        lost = offered * lost / (count + offered * lost)
    waits = lost / (1 - load * (1 - lost))
    return round(1 + waits / (servers * (1 - load)), 12)


def power_of_choices_response_time(load: float, count: int) -> float:
    """The relative response time if each request joins the shortest of `count` random queues.

    The formula assumes a large number of servers.
    """
    if count == 1:
        return shared_queue_response_time(load)
    stay, exponent, step = 0.0, 0, count
    while (term := load**exponent) > NEGLIGIBLE_TERM:
        stay += term
        exponent, step = exponent + step, step * count
    return stay
