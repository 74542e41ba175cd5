"""Turns the tests' messages, timers and entries into those that `my_raft.py` defines.

A handler can then use `match`, `isinstance` and `==`, as it does in a cluster.
"""

from collections.abc import Mapping
from typing import Any

from clusterlab.core.display.words import join_with_and
from clusterlab.core.errors import ClusterlabError
from clusterlab.core.node import Message, NodeId, Timer
from clusterlab.core.signatures import signature_of
from clusterlab.exercises.exercise import Answer
from clusterlab.protocols.raft import messages

FIELDS: dict[type, tuple[str, ...]] = {
    ours: tuple(signature_of(ours).parameters)
    for ours in (
        messages.Entry,
        messages.RequestVote,
        messages.VoteReply,
        messages.AppendEntries,
        messages.AppendReply,
        messages.ElectionTimeout,
        messages.HeartbeatDue,
    )
}


def with_own_classes(replica: Answer, names: Mapping[str, Any]) -> Answer:
    """Return a subclass whose handlers see only the classes among the file's global `names`.

    Raises:
        ClusterlabError: One of those classes has other fields than the tests can fill.
    """
    classes = {ours: names[ours.__name__] for ours in FIELDS}
    for ours, theirs in classes.items():
        if set(signature_of(theirs).parameters) != set(FIELDS[ours]):
            wanted = join_with_and(f"`{name}`" for name in FIELDS[ours])
            raise ClusterlabError(
                f"The tests create each `{ours.__name__}` themselves, so it must keep "
                f"{f'exactly the fields {wanted}' if wanted else 'having no fields'}. "
                "A handler gets the sender as `src`. In the term project, you can add fields."
            )

    def own(value: Any) -> Any:
        if (kind := type(value)) in classes:
            return classes[kind](**{name: own(getattr(value, name)) for name in FIELDS[kind]})
        return tuple(map(own, value)) if kind is tuple else value

    class Replica(replica):  # type: ignore[misc]
        def on_message(self, src: NodeId, m: Message) -> None:
            self.log: Any = own(self.log)
            super().on_message(src, own(m))

        def on_timer(self, t: Timer) -> None:
            self.log = own(self.log)
            super().on_timer(own(t))

    return Replica
