"""The cause and the hint that follow a violation in a file."""

import pytest

from clusterlab.histories.checks import check_file


@pytest.mark.parametrize(
    ("writes", "ending"),
    [
        (["2,1,2,ok"], "No operation wrote this value to this key."),
        (["2,1,11,ok"], "add --initial '1' or --initial unknown."),
        (["1,1,2,fail"], "Every write of this value was reported as failed."),
        (["1,20,21,ok"], "This value wasn't written until after the read had returned."),
        (["1,1,2,ok", "2,3,4,ok"], "overwritten before the read began: 1 Put(key='x', value=2)"),
    ],
)
def test_a_violation_has_its_cause_and_only_a_hint_that_can_help(writes, ending, tmp_path):
    rows = [f"{client},put,x,{write}" for client, write in enumerate(writes)]
    file = tmp_path / "history.csv"
    file.write_text(
        "\n".join(["client,op,key,value,start,end,outcome", *rows, "9,get,x,1,10,12,ok"])
    )
    message = check_file(file, "kv").message
    assert ending in message
    assert ("--initial" in message) == ("--initial" in ending)
