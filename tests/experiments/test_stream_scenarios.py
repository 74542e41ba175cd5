"""The text of lab 30 agrees with its plots and tables."""

import pytest

from clusterlab.experiments.streams.scenarios import lag_plot, order_table


def final_lag(workers, partitions):
    return lag_plot(workers, partitions).points[-1][1]


@pytest.mark.long
def test_the_number_of_partitions_limits_what_more_workers_achieve():
    assert final_lag(4, 4) == final_lag(8, 4)
    assert abs(final_lag(4, 4) - (50 - 40) * 10) < 15
    assert final_lag(6, 6) < 15
    assert final_lag(6, 8) > 45


def test_only_round_robin_lets_a2_overtake_a1():
    rows = order_table().rows
    assert rows["by key"]["order a"] == "a1 a2 a3 a4"
    assert rows["round robin"]["order a"] == "a2 a1 a4 a3"
