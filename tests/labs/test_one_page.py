"""The algorithms that the labs print "on one page" are safe and complete as written.

Each module in `one_page/` implements one page literally, and adds no check that the page doesn't
state. If you change a page, make the same change to the module's `PAGE` and to its code.
"""

import json
import re
from functools import partial

import pytest

from clusterlab import Cluster, explore, fuzz_model
from tests.labs.one_page import page09, page13, page14, page15, page16
from tools.labs.notebooks import NAMES, path_of

PAGES = {"09": page09, "13": page13, "14": page14, "15": page15, "16": page16}


def markdown_of(lab):
    cells = json.loads(path_of("solutions", lab).read_text(encoding="utf-8"))["cells"]
    return "\n".join("".join(cell["source"]) for cell in cells if cell["cell_type"] == "markdown")


def test_the_labs_print_the_pages_that_are_checked():
    heading = re.compile(r"^#+ .*on one page", re.MULTILINE | re.IGNORECASE)
    assert {name[:2] for name in NAMES if heading.search(markdown_of(name))} == set(PAGES)
    changed = [
        lab for lab, module in PAGES.items() if f"```text\n{module.PAGE}```" not in markdown_of(lab)
    ]
    assert not changed, "These labs print a page that differs from PAGE in tests/labs/one_page/."


@pytest.mark.parametrize("lab", PAGES)
def test_a_page_is_folded_and_warns_that_it_contains_answers(lab):
    fold = r"on one page\n\n<details><summary>[^\n]*answer[^\n]*</summary>\n\n(.*?)</details>"
    (folded,) = re.findall(fold, markdown_of(lab), re.DOTALL)
    assert PAGES[lab].PAGE in folded
    assert "\n#" not in folded, "on the site, a heading would end the folded section"


def case(make_model, *variants, finds=None, seeds=None, thorough=False, **sizes):
    """A search of `make_model(*variants, **sizes)`: `seeds` fuzz runs, or else a model check."""
    words = [make_model.__module__[-2:], make_model.__name__]
    words += [variant.__name__ for variant in variants]
    words += [f"{name}={size}" for name, size in sizes.items()]

    def search():
        model = make_model(*variants, **sizes)
        if seeds:
            return fuzz_model(model, range(seeds), until_violation=True)
        return explore(model, progress=False)

    return pytest.param(
        *((search, finds) if finds else (search,)),
        id="-".join([*words, f"seeds={seeds}" if seeds else "explore"]),
        marks=pytest.mark.extra(release_only=True) if thorough else (),
    )


larger = partial(case, thorough=True)
OWN_LENGTHS = (page09.ServerConfirmsOwnLength, page09.WitnessConfirmsOwnLength)
OLDER_EPOCHS = (page09.ServerHandlesOlderEpochs, page09.WitnessHandlesOlderEpochs)


@pytest.mark.long
@pytest.mark.parametrize(
    "search",
    [
        case(page09.model),
        case(page09.diverged),
        larger(page09.diverged, *OWN_LENGTHS),
        larger(page09.model, seeds=40),
        case(page13.model, page13.Counter),
        larger(page13.model, page13.OrSet),
        larger(page13.model, page13.Counter, size=3, seeds=10),
        larger(page13.model, page13.OrSet, size=3, seeds=10),
        case(page14.model),
        larger(page14.model, seeds=20),
        case(page15.model),
        case(page15.unequal_logs, seeds=10),
        larger(page15.unequal_logs, seeds=60),
        case(page16.diverged),
        case(page16.model, seeds=5),
        larger(page16.model, seeds=30),
        larger(page16.model, elections=1, orders=1),
        larger(page16.model, size=2, orders=1, heartbeats=1),
        larger(page16.figure_8),
        larger(page16.diverged, page16.LooseReader),
        larger(page16.model, page16.LooseReader, seeds=40),
        larger(page16.model, page16.SendsOneEntry, size=5, seeds=20),
    ],
)
def test_the_page_is_safe_and_makes_progress(search):
    search().require()


@pytest.mark.long
@pytest.mark.parametrize(
    ("search", "violated"),
    [
        case(page09.diverged, *OLDER_EPOCHS, finds="NoLostOrder"),
        case(page09.model, page09.Server, page09.WitnessForgetsEpoch, finds="OnePrimaryPerEpoch"),
        larger(
            page09.model,
            page09.Server,
            page09.WitnessForgetsPosition,
            claims=3,
            finds="NoLostOrder",
        ),
        case(page13.model, page13.CounterInMemory, finds="NoLostUpdate"),
        case(page13.model, page13.OrSetInMemory, finds="NoLostUpdate"),
        case(page13.model, page13.CounterRaisesAnyEntry, finds="NoLostUpdate"),
        case(page13.model, page13.OrSetTagsByReplica, finds="NoLostUpdate"),
        case(page13.model, page13.OrSetCountsTagsInMemory, finds="NoLostUpdate"),
        case(page14.model, page14.ProposerResumesBallot, finds="Agreement"),
        larger(page14.model, page14.Proposer, page14.AcceptorForgetsValue, finds="Agreement"),
        larger(page14.model, page14.Proposer, page14.AcceptorForgetsPromise, finds="Agreement"),
        case(page15.model, page15.ForgetsVote, finds="ElectionSafety"),
        case(page15.unequal_logs, page15.StepsDownWithoutTimer, seeds=60, finds="HasLeader"),
        case(page16.diverged, page16.ChecksOnlyIndex, elections=1, orders=0, finds="LogMatching"),
        case(page16.diverged, page16.ComparesOrders, orders=0, heartbeats=1, finds="CommitsAgree"),
        larger(page16.figure_8, page16.CommitsOlderTerms, finds="CommitsAgree"),
        case(page16.model, page16.SkipsEqualEntries, seeds=60, finds="CommitsAgree"),
        case(page16.model, page16.ForgetsLog, seeds=60, finds="CommitsAgree"),
        larger(page16.model, page16.NoOpWithoutTerm, seeds=60, finds="CommitsAgree"),
    ],
)
def test_the_search_notices_a_broken_rule(search, violated):
    report = search()
    assert report.violation, report
    assert report.violation.property == violated


def test_only_heartbeats_keep_an_idle_primary_from_being_replaced():
    def final_epoch(server):
        cluster = Cluster(page09.model(server).nodes, engine="sim")
        cluster.run(3_000)
        return cluster.state("w")["epoch"]

    assert final_epoch(page09.IdleServer) == 1
    assert final_epoch(page09.IdleServerWithoutHeartbeats) > 1
