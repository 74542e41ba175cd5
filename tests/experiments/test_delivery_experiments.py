"""The delivery experiments respond correctly to different link settings and timeouts."""

import pytest

from clusterlab.experiments.delivery.strategies import DeliveryStrategies, DeliveryTimeout


@pytest.mark.long
def test_ordering_is_slower_with_message_loss_but_not_with_duplicates() -> None:
    def last_s(**link: float) -> tuple[float, float]:
        link = {"loss": 0.0, "duplicate": 0.0, "reorder": 0.0, **link}
        rows = DeliveryStrategies(**link).run().table.rows  # type: ignore[arg-type]
        numbers, order = rows["retry with keys"], rows["keys and ordering"]
        column = "total time (s)"
        return float(numbers[column] or 0), float(order[column] or 0)

    for without in (last_s(), last_s(duplicate=0.5)):
        assert without[0] == without[1]
    overtaken, lost = last_s(reorder=0.5), last_s(loss=0.5)
    assert 2 * overtaken[0] < overtaken[1] < lost[1]


def test_a_longer_timeout_helps_only_with_a_delayed_message() -> None:
    rows = DeliveryTimeout(timeout_ms=1_000).run().table.rows
    heard = [row["reply to the shop"] for row in rows.values()]
    assert heard == ["none", "none", "received"]
