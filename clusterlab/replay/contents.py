"""Find and name the content of a message, inside the envelopes that layers have put around it."""

from collections.abc import Iterator, Mapping
from collections.abc import Set as AbstractSet
from functools import lru_cache
from itertools import islice
from typing import Any

from clusterlab.core.display.envelopes import is_envelope, layers_of, unwrapped
from clusterlab.core.display.sentences import declared_sentence, is_vector, sentence
from clusterlab.core.display.words import truncate
from clusterlab.core.message import Message, snake_case
from clusterlab.core.node_support.components import ToComponent
from clusterlab.core.node_support.instances import Instance, ToInstance
from clusterlab.core.values import sort_key
from clusterlab.replay.changes import VALUE_CHARS_MAX, abbreviate, fields_of
from clusterlab.replay.figures import TEXT_MAX, one_line

PARTS_MAX = 200
"""How many of a message's parts are looked at."""


def name_of_class(message: Any) -> str:
    """Return the name of a message's class as words, such as `Place bid`."""
    return _words(type(message).__name__)


@lru_cache(maxsize=1_024)
def _words(class_name: str) -> str:
    return snake_case(class_name).replace("_", " ").strip().capitalize()


def content_label(content: Any, depth: int = 4) -> str:
    """Return a few words that tell one content from another, from its outer `depth` levels.

    >>> class Sale(Message):
    ...     seat: int
    ...     customer: str
    >>> content_label(Sale(7, "Ada")), content_label("refund"), content_label((1, 0))
    ('Sale 7 Ada', 'refund', '(1, 0)')
    """
    if not depth:
        return "…"
    content = unwrapped(content)
    if is_vector(content):
        return one_line(str(tuple(content)))
    if type(content) is tuple or isinstance(content, list):
        return one_line([content_label(item, depth - 1) for item in content[:TEXT_MAX]])
    if not isinstance(content, Message):
        return one_line(content)
    values = (value for value in fields_of(content).values() if not is_vector(value))
    words = [name_of_class(content), *(content_label(value, depth - 1) for value in values)]
    return one_line(declared_sentence(content) or " ".join(words))


def kind_of_message(message: Any) -> str:
    """Return the name of a message's class, after that of its component if it names one."""
    layer, message = _addressee(message)
    return f"{layer}{type(message).__name__}"


def describe_message(message: Any, *, exact: bool = False, most: int = VALUE_CHARS_MAX) -> str:
    """Like `abbreviate`, but a layered message starts with its layer and its innermost content.

    >>> class Data(Message):
    ...     payload: object
    >>> class Numbered(Message):
    ...     number: int
    ...     payload: object
    >>> describe_message(ToInstance("epoch", Data(Numbered(2, "sale")), 5))
    "epoch[5].Data 'sale' (number=2)"
    """
    layer, message = _addressee(message)
    content, headers = _opened(message)
    text = abbreviate(content, exact=exact or content is not message, most=most)
    if content is not message:
        listed = ", ".join(f"{name}={abbreviate(value, exact=True)}" for name, value in headers)
        text = f"{type(message).__name__} {text}{f' ({listed})' if listed else ''}"
    return truncate(f"{layer}{text}", most)


def message_sentence(message: Any) -> str:
    """Like `sentence`, but a layered message says only its layer and its innermost content."""
    layer, message = _addressee(message)
    content, _ = _opened(message)
    text = declared_sentence(message) or sentence(content)
    return f"{layer.removesuffix('.')}: {text}" if layer else text


def _addressee(message: Any) -> tuple[str, Any]:
    """Return the path of the component that a message names, as in "rb.beb.", and what it gets."""
    path = ""
    while isinstance(message, ToComponent):
        name = message.component
        path += f"{Instance(name, message.key) if isinstance(message, ToInstance) else name}."
        message = message.message
    return path, message


def _opened(message: Any) -> tuple[Any, list[tuple[str, Any]]]:
    """Return the content of a message's envelopes, and their other fields.

    A single envelope with other fields stays whole, because they may be all that matters.
    """
    layers = layers_of(message)
    depth = next((n for n, layer in enumerate(layers[:-1]) if not is_envelope(layer)), -1)
    envelopes, content = layers[:depth], layers[depth]
    headers = [
        (name, value)
        for envelope, inner in zip(envelopes, layers[1:], strict=False)
        for name, value in fields_of(envelope).items()
        if value is not inner
    ]
    return (message, []) if len(envelopes) == 1 and headers else (content, headers)


def parts_of(message: Any) -> Iterator[Any]:
    """Yield a message and the values in it, at any depth, unless they are only acknowledged.

    >>> list(parts_of(("DATA", {1: "sale"}))), list(parts_of(("ACK", "sale")))
    ([('DATA', {1: 'sale'}), 'DATA', {1: 'sale'}, 1, 'sale'], [('ACK', 'sale')])
    """
    parts = [message]
    for part in islice(parts, PARTS_MAX):
        yield part
        if not _is_acknowledgment(part):
            parts += islice(_items_in(part), PARTS_MAX)


def _is_acknowledgment(value: Any) -> bool:
    is_tagged = type(value) is tuple and len(value) > 1 and isinstance(value[0], str)
    if is_tagged:
        return value[0] in ("ACK", "NACK", "ack", "nack")
    return type(value).__name__.endswith(("Ack", "Nack"))


def _items_in(value: Any) -> Iterator[Any]:
    if isinstance(value, ToComponent):  # its other fields are an address
        return iter([value.message])
    if isinstance(value, Mapping):
        return (item for pair in value.items() for item in pair)
    if isinstance(value, AbstractSet):
        return iter(sorted(value, key=sort_key))
    return iter(value if isinstance(value, tuple | list) else fields_of(value).values())


def is_distinctive(value: Any) -> bool:
    """Whether a value is unlikely to occur in a message by chance, as a number or None may."""
    return value is not None and not isinstance(value, int | float)
