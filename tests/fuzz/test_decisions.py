"""A diagnosis shows an early decision, however many steps follow it."""

from clusterlab import Faults, Message, Model, Node, always, explore, volatile


class Tally(Message):
    left: int


class Counting(Node):
    """Node a decides in its first step, and b after a long exchange."""

    seen: int = volatile(0)
    decided: str | None = volatile(None)

    def on_start(self):
        if self.id == "b":
            self.send("a", Tally(61))

    def on_tally(self, src, m):
        self.seen += 1
        if m.left in (0, 61):
            self.decided = self.id
        if m.left:
            self.send(src, Tally(m.left - 1))

    def status(self):
        return {"role": "voter", "epoch": 0}


def test_an_early_decision_is_not_hidden():
    agreement = always("Agreement", lambda s: len({n.decided for n in s.nodes} - {None}) < 2)
    nodes = [Counting("a"), Counting("b")]
    report = explore(
        Model(nodes, properties=agreement, faults=Faults(links="reliable", failures="none"))
    )
    text = str(report.diagnose())
    assert "other steps not shown" in text
    assert "1. a receives Tally(left=61) from b: seen=1, decided='a'" in text
    assert "Step 1: a receives Tally(left=61) from b.\n  This step sets `decided` too." in text
