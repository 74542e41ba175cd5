"""Labels are shortened as a set, so that different values never look the same."""

import json
from pathlib import Path

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from clusterlab import views
from clusterlab.views.shorten import short_names, shorten_all

SCRIPT = Path(views.__file__).parent / "js" / "topology" / "shorten.js"
# Few letters make near misses likely. The signs are those that shortened labels contain.
LABELS = st.lists(st.text("ab1=…~", max_size=14), max_size=12)
CASES = st.tuples(LABELS, st.integers(3, 8))


@pytest.mark.long
@given(CASES)
def test_different_labels_stay_different_and_fit(case):
    labels, length = case
    short = shorten_all(labels, length)
    assert short.keys() == set(labels)
    assert len(set(short.values())) == len(short)
    assert all(len(text) <= length for text in short.values())
    assert all(short[label] == label for label in labels if len(label) <= length)


@pytest.mark.parametrize(
    ("labels", "length", "expected"),
    [
        (["west=west:15", "east=east:15"], 7, ["west:15", "east:15"]),
        (["west:15", "east:15"], 6, ["wes…15", "eas…15"]),
        (["x=precious"], 8, ["precious"]),
        (["x=precious", "y=precious"], 8, ["x=preci…", "y=preci…"]),
        (["replica-a", "replica-b"], 5, ["rep…a", "rep…b"]),
        (["order5=paid", "order19=paid", "order20=paid"], 7, ["order5", "order19", "order20"]),
        (["order5=paid", "order19=paid"], 5, ["ord…5", "or…19"]),
        (["customer15=7", "customer7=8"], 10, ["custo…15=7", "custom…7=8"]),
        (["order/5/state=paid", "order/6/state=paid"], 7, ["order~a", "order~b"]),
    ],
)
def test_what_distinguishes_the_labels_is_kept(labels, length, expected):
    short = shorten_all(labels, length)
    assert [short[label] for label in labels] == expected


@pytest.mark.long
@pytest.mark.browser
def test_the_browser_shortens_labels_in_the_same_way(chromium):
    cases = [(["commander", "lieutenant2", "chunk-server"], 6), (["airline", "airport"], 6)]

    @settings(max_examples=150, database=None)
    @given(CASES)
    def collect(case):
        cases.append(case)

    collect()
    tab = chromium.new_page()
    source = SCRIPT.read_text(encoding="utf-8").replace("export ", "")
    results = tab.evaluate(
        f"""(cases) => {{ {source}
          return JSON.parse(cases).map(([labels, length]) =>
            [shortenAll, shortNames].map((f) =>
              Object.fromEntries(f([...new Set(labels)], length))));
        }}""",
        json.dumps(cases),
    )
    tab.close()
    assert results == [[shorten_all(*case), short_names(*case)] for case in cases]
