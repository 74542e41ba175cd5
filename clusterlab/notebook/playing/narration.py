"""Describe how the nodes of a game reacted to a move, in one short sentence per reaction."""

from collections.abc import Iterator, Mapping, Sequence

from clusterlab.core.display.words import join_with_and
from clusterlab.core.node import Node, NodeId
from clusterlab.core.trace_events import AnyEvent
from clusterlab.core.values import equal


def describe_reactions(
    before: Mapping[NodeId, Node],
    after: Mapping[NodeId, Node],
    events: Sequence[AnyEvent],
    changed_at: Mapping[tuple[NodeId, str], int],
) -> list[str]:
    """Return a sentence for each thing that happened. Nodes that did the same share a sentence.

    `changed_at` has the number of the event that last changed each field of each node. It puts the
    sentences in order, so that a cause comes before its effect.
    """
    actors: dict[str, list[NodeId]] = {}
    first: dict[str, int] = {}
    for name, old in before.items():
        # An unchanged field's phrase describes other fields, so it takes the node's last change.
        latest = max((seq for (node, _), seq in changed_at.items() if node == name), default=0)
        phrases = {
            phrase: changed_at.get((name, field), latest)
            for field, phrase in _changes(old, after[name])
        }
        phrases |= {remark: e.seq for e in events if e.node == name and (remark := _remark(e))}
        for phrase, seq in phrases.items():
            actors.setdefault(phrase, []).append(name)
            first[phrase] = min(seq, first.get(phrase, seq))
    return [
        f"{'Each of ' if len(names) > 1 else ''}{join_with_and(names)} {phrase}."
        for phrase, names in sorted(actors.items(), key=lambda item: first[item[0]])
    ]


def _changes(before: Node, after: Node) -> Iterator[tuple[str, str]]:
    """Yield each changed field that the protocol considers worth mentioning, with a verb phrase."""
    old, new = before.state(), after.state()
    for name in sorted(old, key=lambda field: field != "role"):  # mention a new role first
        phrase = after.describe_change(name, before)
        if phrase is None and not equal(old[name], new[name]):
            phrase = f"changes {name}"
        if phrase:
            yield name, phrase


def _remark(event: AnyEvent) -> str:
    if event.kind == "note" and event.data["name"] == "rejects":
        return f"rejects it, because {event.data['data']}"
    if event.kind == "return" and event.data["outcome"] == "ok":
        return "gets an answer"
    if event.kind == "error":
        return f"crashes: {event.data['error'].split('. ')[0]}"
    return ""
