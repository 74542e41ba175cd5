"""What the checks of lab 36 broadcast."""

from clusterlab.core.node import Message


class Order(Message, says="{text}"):
    """An order that, like the shop's own, can be compared for equality but not sorted."""

    text: str
    salt: int = 0
    """Changes the order's hash, as another process would."""

    def __repr__(self) -> str:
        return repr(self.text)

    __str__ = __repr__
