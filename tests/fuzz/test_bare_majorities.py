"""Stalls that show only when a bare majority is left, after its members have diverged."""

import pytest

from clusterlab import deep_search
from clusterlab.fuzz import fuzz_model, run_seed
from clusterlab.fuzz.guided.search import majority_seeds
from clusterlab.fuzz.report import details_of
from clusterlab.fuzz.targets import find_models
from clusterlab.protocols.raft import Raft
from clusterlab.protocols.raft.prevote import PreVoteReply
from clusterlab.protocols.raft.production import ProductionRaft


class HidesItsTerm(ProductionRaft):
    def on_request_pre_vote(self, src, m):
        term = min(self.current_term, m.next_term - 1)
        self.send(src, PreVoteReply(term, m.next_term, self.would_vote(m)))


class WantsTermAndLength(Raft):
    def is_up_to_date(self, m):
        last = self.last_log_index
        return m.last_log_term >= self.term_at(last) and m.last_log_index >= last


class AbstainsAsLearner(ProductionRaft):
    def would_vote(self, m):
        return self.is_voter(self.id) and super().would_vote(m)


@pytest.mark.long
@pytest.mark.parametrize(
    ("bug", "base", "variants"),
    [
        pytest.param("HidesItsTerm", "raft-production", False, id="term"),
        pytest.param("WantsTermAndLength", "raft", False, id="log"),
        pytest.param("AbstainsAsLearner", "raft-production", True, id="configuration"),
    ],
)
def test_a_stall_is_found_where_the_base_class_recovers(bug, base, variants):
    models = find_models(f"{__name__}:{bug}", variants=variants)
    run = fuzz_model(models, majority_seeds(models, 20, 0), until_violation=True).run
    assert run.violation.property in ("Converges", "EveryClientIsAnswered")
    index, repeat = run.seed % len(models), {"seed": run.seed, "schedule": run.schedule}
    assert run_seed(models[index], **repeat).violations == run.violations
    assert run_seed(find_models(base, variants=variants)[index], **repeat).ok


@pytest.mark.extra(except_for=["raft-membership"])
@pytest.mark.parametrize("target", ["raft", "raft-production", "raft-membership", "multipaxos"])
def test_a_built_in_protocol_recovers_with_a_bare_majority(target):
    models = find_models(target)
    assert not fuzz_model(models, majority_seeds(models, 8, 0)).violations


@pytest.mark.long
def test_the_deep_search_leaves_a_bare_majority():
    report = deep_search(find_models("paxos")[0], 4, model_check=False)
    assert "Bare majorities: 1 more run " in details_of(report)
