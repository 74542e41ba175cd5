"""Lab 24's exercises: a controller's reconciliation loop, and a UID precondition."""

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import chain, combinations, product
from typing import Any

from clusterlab.check.global_state import GlobalState
from clusterlab.check.model.bounds import Bounds
from clusterlab.check.model.model import Model
from clusterlab.check.properties import always, sometimes
from clusterlab.core.display.words import join_with_and
from clusterlab.core.effects import Effect, Send
from clusterlab.core.network import Network
from clusterlab.core.node import Deliver, Event, Node, Start, Timer
from clusterlab.exercises.assertions import Assertion, all_of, same, same_result, sends, sends_only
from clusterlab.exercises.demo import Demo
from clusterlab.exercises.exercise import Answer, Exercise
from clusterlab.exercises.searches import ModelCheck
from clusterlab.exercises.unit_tests import Case, UnitTest, in_every_case
from clusterlab.protocols.systems.controller import (
    Controller,
    Create,
    Delete,
    PodCrash,
    Pods,
    PodStore,
)
from clusterlab.protocols.systems.pod_uids import RESCALE_MS, ApiServer, DeletePod, UidController

API = "api"
POD_MESSAGES = ("Create", "Delete", "Pods")


def _desired(wanted: int, app: str = "web") -> tuple[str, ...]:
    return tuple(f"{app}-{number}" for number in range(wanted))


def _controller(app: str = "web") -> Callable[[Answer], Any]:
    return lambda answer: answer("k1", api=API, app=app)


def _two_controllers(answer: Answer) -> list[Node]:
    """Create an API server and two controller replicas. One pod is surplus and one is missing."""
    store = PodStore(API, watchers=("k1", "k2"), first=("web-0", "web-3"))
    return [store, answer("k1", api=API), answer("k2", api=API)]


def _no_unwanted_pods(state: GlobalState) -> bool | str:
    unknown = {*(state[API].pods or ())} - {*_desired(state[API].wanted), *state[API].first}
    return f"The desired state doesn't include {', '.join(sorted(unknown))}" if unknown else True


def _deletes_no_desired_pod(state: GlobalState) -> bool | str:
    ended = {item.msg.pod for item in state.messages if isinstance(item.msg, Delete)}
    wrong = ended & {*_desired(state[API].wanted)}
    return (
        f"The controller deletes {', '.join(sorted(wrong))}, which the desired state includes"
        if wrong
        else True
    )


def _converges(state: GlobalState) -> bool | str:
    """Require that the pods match the desired state whenever no pod request is in flight."""
    found, desired = state[API].pods, _desired(state[API].wanted)
    if found == desired or any(type(item.msg).__name__ in POD_MESSAGES for item in state.messages):
        return True
    actual = ", ".join(found or ()) or "no pods"
    return (
        f"The desired state is {', '.join(desired)}, but the cluster has {actual}, and the "
        "controller has stopped making changes"
    )


def _makes_progress(changes: Sequence[Create | Delete]) -> Assertion:
    """Require at least one of these changes. The others can wait for the next watch event."""

    def assertion(node: Node, effects: Sequence[Effect]) -> str:
        if any(not sends(API, change)(node, effects) for change in changes):
            return ""
        verbs = [f"{type(change).__name__.lower()} {change.pod}" for change in changes]
        return f"{node.id} should {join_with_and(verbs)}, but it makes none of these changes"

    return assertion


def _case(wanted: int, pods: tuple[str, ...], app: str = "db") -> Case:
    """Build a case with the requests that the controller should send when these pods exist."""
    desired = _desired(wanted, app)
    missing = [Create(pod) for pod in desired if pod not in pods]
    surplus = [Delete(pod) for pod in pods if pod not in desired]
    # Creating a pod that already exists is harmless, because the API server rejects it.
    allowed = (*map(Create, desired), *surplus)
    assertions = [sends_only(*(Send(API, request) for request in allowed))]
    changes: list[Create | Delete] = [*missing, *surplus]
    if changes:
        assertions.append(sends(API, changes[0]) if len(changes) == 1 else _makes_progress(changes))
    return (Deliver(API, Pods(wanted, tuple(sorted(pods)))),), assertions


def _every_state(app: str) -> Iterator[Case]:
    """Yield cases with various existing and desired pods.

    The first cases cover every subset of four pods, with zero to three pods desired. The remaining
    cases use twelve pods.
    """
    names = _desired(4, app)
    subsets = [*chain.from_iterable(combinations(names, size) for size in range(5))]
    yield from (_case(wanted, pods, app) for wanted in range(4) for pods in subsets)
    # As strings, "db-10" sorts before "db-2" and contains "db-1".
    many = _desired(12, app)
    yield from (_case(12, tuple(pod for pod in many if pod != lost), app) for lost in many)
    yield from (_case(wanted, (*many[:wanted], many[-1]), app) for wanted in range(1, 12))
    yield from (_case(wanted, many[:count], app) for count in range(13) for wanted in range(13))


def _repeated_changes() -> Iterator[Case]:
    """Yield cases in which the same pod must be created or deleted two or three times."""
    one, two, six = (_desired(count, "db") for count in (1, 2, 6))
    cycles = (
        (Pods(1, ()), Pods(1, one)),  # the only pod keeps failing
        (Pods(2, one), Pods(2, two)),  # one of two pods keeps failing
        (Pods(1, two), Pods(1, one)),  # a surplus pod keeps coming back
        (Pods(2, one), Pods(2, two), Pods(1, two), Pods(1, one)),  # scaling up and down
        (Pods(6, two), Pods(6, six), Pods(2, six), Pods(2, two)),  # by several pods at once
    )
    for cycle in cycles:
        seen = 3 * cycle
        for length in range(2, len(seen) + 1):
            _, assertions = _case(seen[length - 1].wanted, seen[length - 1].pods)
            yield [Deliver(API, pods) for pods in seen[:length]], assertions


class _FailingPods(PodStore):
    """An API server that loses a pod every three seconds."""

    def on_pod_crash(self, t: PodCrash) -> None:
        super().on_pod_crash(t)
        self.set_timer(t, 3_000)

    def status(self) -> dict[str, Any]:
        return {"role": "store", "title": "API server", "epoch": 0, "label": ""}


def _demo(answer: Answer) -> Demo:
    store = _FailingPods(API, watchers=("k1", "k2"), wanted=4)
    return Demo(
        [store, answer("k1", api=API), answer("k2", api=API)],
        network=Network(delay_ms=(300, 500)),
        speed=1,
        invitation="A pod fails every three seconds, and both replicas ask for a replacement. "
        "Crash one replica, and then the other. When do the pods start to disappear? Restart a "
        "replica, and watch it repair everything that it missed.",
    )


CONTROLLER = Exercise(
    name="24/controller",
    base=Controller,
    methods=("reconcile",),
    demo=_demo,
    source="kubernetes.io, Controllers",
    tests=(
        UnitTest(
            "a missing pod is created",
            _controller(),
            (Deliver(API, Pods(2, ("web-0",))),),
            (sends(API, Create("web-1")),),
            "The desired pods are `web-0` and `web-1`.",
        ),
        UnitTest(
            "a surplus pod is deleted",
            _controller(),
            (Deliver(API, Pods(1, ("web-0", "web-1"))),),
            (sends(API, Delete("web-1")),),
            "The only desired pod is `web-0`.",
        ),
    ),
    checks=(
        *(
            in_every_case(
                f"missing pods of {app} are created, and only surplus pods are deleted",
                _controller(app),
                partial(_every_state, app),
                f"Here `self.app` is `{app}`, so the names are `{app}-0`, `{app}-1`, ... up to "
                "`replicas - 1`.",
            )
            for app in ("db", "shop-v1")
        ),
        ModelCheck(
            "every interleaving of two replicas of your controller, with one pod crash",
            lambda answer: Model(
                _two_controllers(answer),
                properties=(
                    always("NothingThatNobodyWants", _no_unwanted_pods),
                    always("WhatIsWantedStays", _deletes_no_desired_pod, messages=("Delete",)),
                    always("TheLoopEnds", _converges, messages=POD_MESSAGES),
                    sometimes(
                        "the pods match the desired state", lambda w: w[API].pods == _desired(2)
                    ),
                ),
                bounds=Bounds(network="fifo", timers={"PodCrash": 1}),
            ),
            no_progress_hint="Does your controller create the missing pods?",
        ),
        in_every_case(
            "a pod that repeatedly fails or reappears is reconciled every time",
            _controller("db"),
            _repeated_changes,
            "Decide from the pods that exist now, not from what the controller did earlier.",
        ),
    ),
)


def _api_server(answer: Answer) -> Any:
    return answer(API, watchers=("k1", "k2"))


def _describe_pods(api: Any, _: Sequence[Effect]) -> str:
    return join_with_and(f"{pod} (UID {uid})" for pod, uid in sorted(api.uids.items())) or "no pods"


SAME_PODS = all_of(same_result("have", "it has", _describe_pods), same("uids"))


def _request_orders() -> Iterator[Case]:
    """Yield sequences of requests, in which a controller names only pods that it can have seen."""
    requests: list[Create | DeletePod] = [
        *(Create(pod) for pod in ("web-1", "web-2")),
        *(DeletePod("web-1", uid) for uid in (2, 4)),
        *(DeletePod("web-2", uid) for uid in (3, 4)),
    ]
    for length, sender in product(range(1, 6), ("k1", "k2")):
        for order in filter(_is_possible, product(requests, repeat=length)):
            yield [Start(), *(Deliver(sender, request) for request in order)], SAME_PODS


def _other_sizes() -> Iterator[Case]:
    """Yield cases that delete the last pod, or one whose name is a prefix of another pod's."""
    pods = _desired(12)
    events: list[Event] = [Start(), *(Deliver("k1", Create(pod)) for pod in pods[3:])]
    deletes = [Deliver("k1", DeletePod(pod, uid)) for uid, pod in enumerate(pods, 1)]
    yield [Start(), *deletes[:3]], SAME_PODS
    yield from (([*events, delete], SAME_PODS) for delete in deletes)


def _is_possible(order: Sequence[Create | DeletePod]) -> bool:
    """Whether each request creates a missing pod, or deletes a pod that has existed."""
    existed = [DeletePod(pod, uid) for uid, pod in enumerate(_desired(3), 1)]
    existing = set(existed)
    for request in order:
        if isinstance(request, DeletePod):
            if request not in existed:
                return False
            existing.discard(request)
        elif any(other.pod == request.pod for other in existing):
            return False
        else:
            existed.append(DeletePod(request.pod, len(existed) + 1))
            existing.add(existed[-1])
    return True


class SendLate(Timer):
    """Fires when the slow controller gets around to sending a request."""

    request: DeletePod


class _SlowController(UidController):
    def delete(self, pod: str) -> None:
        self.set_timer(SendLate(DeletePod(pod, self.seen[pod])), RESCALE_MS + 1_200)

    def on_send_late(self, t: SendLate) -> None:
        self.send(self.api, t.request)


def _late_delete_demo(answer: Answer) -> Demo:
    api = answer(API, watchers=("k1", "k2"), sizes=(2, 3) * 100)
    return Demo(
        [api, UidController("k1", api=API), _SlowController("k2", api=API)],
        network=Network(delay_ms=(300, 400)),
        speed=1,
        invitation="The service alternates between two and three pods, and k2 sends every delete "
        "four seconds late. Does the new web-2 survive it? Then crash k1, and watch again.",
    )


OLD_POD = DeletePod("web-2", 3)
PRECONDITION = Exercise(
    name="24/late-delete",
    base=ApiServer,
    methods=("on_delete_pod",),
    demo=_late_delete_demo,
    source="kubernetes.io, Object Names and IDs",
    tests=(
        UnitTest(
            "a request that arrives in time deletes the pod",
            _api_server,
            (Start(), Deliver("k1", OLD_POD)),
            SAME_PODS,
        ),
        UnitTest(
            "a late request doesn't delete a new pod with the same name",
            _api_server,
            (
                Start(),
                Deliver("k1", OLD_POD),
                Deliver("k1", Create("web-2")),
                Deliver("k2", OLD_POD),
            ),
            SAME_PODS,
        ),
    ),
    checks=(
        in_every_case(
            "each request deletes only the pod that its sender saw", _api_server, _request_orders
        ),
        in_every_case("deleting works with one pod and with twelve", _api_server, _other_sizes),
    ),
)

EXERCISES = (CONTROLLER, PRECONDITION)
