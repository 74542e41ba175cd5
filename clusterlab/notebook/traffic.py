"""`watch_traffic`, which animates the requests of a service while the learner changes it."""

from collections.abc import Callable, Iterable, Iterator
from itertools import islice
from typing import TYPE_CHECKING, Any, overload

from clusterlab.core.errors import ScenarioError
from clusterlab.core.faults import Fault
from clusterlab.core.node import Node
from clusterlab.exercises.catalog import challenges, find
from clusterlab.exercises.challenge import CustomChallenge
from clusterlab.notebook.traffic_challenge import ChallengeRun
from clusterlab.notebook.traffic_run import TrafficRun, controls_for
from clusterlab.views.controls import VALUES_MAX

if TYPE_CHECKING:
    from clusterlab.design.design import Design
    from clusterlab.design.scoring.scorecard import Scorecard
    from clusterlab.notebook.design_run import DesignRun


@overload
def watch_traffic(
    service: "Design | Scorecard | Callable[..., Design]",
    /,
    *,
    speed: float = ...,
    outage: tuple[Fault, float] | None = ...,
    seed: int = ...,
    **controls: Iterable[Any],
) -> "DesignRun": ...
@overload
def watch_traffic(
    service: Callable[..., Iterable[Node]] | str,
    /,
    *,
    speed: float = ...,
    outage: tuple[Fault, float] | None = ...,
    seed: int = ...,
    **controls: Iterable[Any],
) -> TrafficRun: ...
def watch_traffic(
    service: "Design | Scorecard | Callable[..., Design | Iterable[Node]] | str",
    /,
    *,
    speed: float = 1.0,
    outage: tuple[Fault, float] | None = None,
    seed: int = 0,
    **controls: Iterable[Any],
) -> "DesignRun | TrafficRun":
    """Animate the requests that flow through a service, with controls that change it as it runs.

    The service runs in the simulator, and only while its view is on screen. When a control moves,
    each node gets its new class and configuration but keeps its state, such as its queue. Its
    `on_start` runs again to replace its initial timers. If the function returns different node IDs,
    the run starts over. Click a node to crash or restart it. A design is shown as its architecture,
    with a live scorecard.

    That scorecard counts wrong results from the start of the run, while its other numbers cover the
    last two seconds. It doesn't count a challenge's invalid results. A machine that you add starts
    empty, and resizing a cache can itself cause stale reads.

    Rates and percentiles cover the last two seconds. Latency is measured from a request's first
    attempt, and includes late responses.

    A node is placed to the right of any node that names it in its configuration. To be animated,
    your own protocol must provide three things:

    - The users record each request in the history, with `Invoked` and `Returned`.
    - A message that carries a request has a method `drawing`, which returns `draw.Request(client,
      number)`. A response adds `kind="response"`.
    - A node that has a queue returns a `draw.Queue` from its own `drawing`.

    Example:
        >>> from clusterlab.protocols.load_balancing import Users, behind_balancer
        >>> def shop(requests_per_s=50, policy="random"):
        ...     users = Users("users", to=("lb",), requests_per_s=requests_per_s)
        ...     return [users, *behind_balancer(policy, servers=3, service_ms=20)]
        >>> run = watch_traffic(shop, requests_per_s=[50, 100], policy=["random", "two choices"])
        >>> run.set(policy="two choices")
        >>> run.values
        {'requests_per_s': 50, 'policy': 'two choices'}

    Args:
        service: A function that takes the controls' values as keyword arguments, and returns all
            nodes, including the users, or a `Design`. Or a design itself, which gets sliders for
            its load, sizes and policies. Or a scorecard, to watch its run again. Or the name of
            a lab's challenge, such as `"23/recover"`.
        speed: Milliseconds of cluster time per millisecond of real time, at first.
        outage: A fault and its duration in ms, such as `(Kill("n1"), 5000)`. A button injects it.
        seed: The seed for all random decisions.
        **controls: Arguments of the function, each with its possible values. Numbers become a
            slider. Other values become buttons, as do the values of a dict, whose keys label them.

    Returns:
        The run, which a notebook displays as the animation. Its methods `set(**values)`, `run(ms)`,
        `inject(fault)` and `begin_outage()` do from Python what the view does.

    Raises:
        ScenarioError: The controls don't match the function, or there is no such challenge.
    """
    if isinstance(service, str):
        if controls or outage:
            raise ScenarioError(
                f"A challenge has its own controls. Call watch_traffic({service!r})."
            )
        challenge = find(
            service, challenges(service.partition("/")[0]) or challenges(), "challenge"
        )
        start = challenge.start if isinstance(challenge, CustomChallenge) else ChallengeRun
        return start(challenge, seed)
    # The core course has a challenge, and must not load the design studio.
    from clusterlab.design.design import Design  # noqa: PLC0415
    from clusterlab.design.scoring.scorecard import Scorecard  # noqa: PLC0415
    from clusterlab.notebook import design_run  # noqa: PLC0415

    controls = {
        name: [*islice(v, VALUES_MAX + 1)] if isinstance(v, Iterator) else v
        for name, v in controls.items()
    }
    if isinstance(service, Scorecard):
        if controls or outage or seed:
            raise ScenarioError(
                "A scorecard has its own design, faults and seed, so you can pass only `speed`."
            )
        return design_run.ScorecardRun(service, speed=speed)
    if isinstance(service, Design):
        if controls:
            raise ScenarioError(
                "Controls are arguments of a function. Write one that returns the design, as in "
                "watch_traffic(lambda apps=3: design.replace('app', machines=apps), "
                "apps=range(1, 7))."
            )
        service, controls = design_run.default_controls(service)
    initial = {name: c.values[c.start] for name, c in controls_for(service, controls).items()}
    run = design_run.DesignRun if isinstance(service(**initial), Design) else TrafficRun
    return run(service, controls, speed=speed, outage=outage, seed=seed)
