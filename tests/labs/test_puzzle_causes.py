"""However a core puzzle is won, it ends with a cause that the nodes' states bear out."""

import random
import re
from contextlib import suppress

import pytest

from clusterlab.core.errors import ScenarioError
from clusterlab.notebook.playing.network_game import Move
from clusterlab.replay.explaining.disclosure import Disclosure
from clusterlab.replay.explaining.explainer import Explainer
from clusterlab.replay.explaining.step_history import StepHistory
from clusterlab.views.feeds.lab_game_feed import position_message
from tests.effort import THOROUGH
from tests.labs.test_puzzles import PUZZLES, play, start

CORE = [one for one in PUZZLES if one.id[:2] in ("09", "12", "14", "15", "16") and one.values[3]]
PLAYS = 200 if THOROUGH else 4


def random_move(game, rng):
    moves = {Move("fire", timer.number): 2 for timer in game.timers}
    faults = game.position()["actions"][1:]
    for number, src, *_ in game.messages:
        moves[Move("deliver", number)] = 12
        if src in game._sim.servers:
            moves |= {Move(fault, number): 1 for fault in faults}
    for node in game._sim.servers if game.crashes else ():
        is_down = game._sim.health(node) == "dead"
        moves[Move("restart" if is_down else "kill", node)] = 50 if is_down else 2
    if moves and not game.reached:
        game.play(*rng.choices(list(moves), list(moves.values())))


def wins(game, steps):
    """Play the solution, and then ever less of it. Yield the states after each move of a win."""
    states = []

    def record():
        if not (states and states[-1]["reached"]):
            states.append({"reached": game.reached} | {n: game.state(n) for n in game._sim.servers})

    game.listeners.append(record)
    for seed in range(PLAYS):
        rng = random.Random(seed)
        states.clear()
        game.reset()
        for step in steps[: len(steps) - seed % (len(steps) + 1)]:
            if seed and rng.random() < 0.2:
                random_move(game, rng)
            with suppress(AssertionError, ScenarioError):  # a random move may prevent this step
                play(game, step)
        for _ in range(60):
            random_move(game, rng)
        if game.reached:
            yield states
        assert game.reached or seed


def has_ada(state):
    return "Ada" in repr(state["log"])


def votes(states, node):
    return {(str(vote.ballot), vote.value) for s in states if (vote := s[node]["accepted"])}


def ballots_for(states, voter, candidate):
    """The states in which a server had just voted for a candidate."""
    backing = (s for s in reversed(states) if s[voter]["voted_for"] == candidate)
    return {s[voter]["current_term"]: s for s in backing}.values()


def late_vote(states, node, proposer, value, ballot, higher):
    heard = [s[proposer] for s in states if str(s[proposer].get("ballot")) == higher]
    return (ballot, value) in votes(states, node) and ballot < higher and heard


def forgotten_promise(states, node, higher, value, ballot):
    promised = [str(s[node].get("promised")) for s in states]
    crash = promised.index("None", promised.index(higher))
    return ballot < higher and (ballot, value) in votes(states[crash:], node)


def overtaken(states, *ballots):
    acceptors = ("a1", "a2", "a3")
    voted = [ballot for node in acceptors for ballot, _ in votes(states, node)]
    highest = max(states[-1][node]["promised"] for node in acceptors)
    return all(voted.count(ballot) < 2 and int(ballot[:-3]) < highest.round for ballot in ballots)


def old_term(states, voter, candidate, term):
    return any(
        has_ada(s[voter]) and s[voter]["log"][-1].term < s[candidate]["log"][-1].term == int(term)
        for s in ballots_for(states, voter, candidate)
    )


def two_leaders(states, old, old_term, new_term, new):
    terms = [states[-1][node]["current_term"] for node in (old, new)]
    return terms == sorted(terms) == [int(old_term), int(new_term)]


def reported(state, node):
    return getattr(state["p2"]["promises"][node], "value", None)


CLAIMS = {
    r"from (n.)'s old lease after (n.) had taken over, so (\w+)'s": lambda ss, old, new, who: (
        old != new and who not in repr(ss[-1]["disk"]["blocks"])
    ),
    r"with token (\d+), because it had already seen token (\d+)": lambda ss, old, new: (
        int(old) < int(new) <= ss[-1]["disk"]["newest"]
    ),
    r"n3 answered 'free' from its own replica": lambda ss: "Ada" not in repr(ss[3]["n3"]),
    r"instead of a stale one": lambda ss: sum(has_ada(ss[-1][f"n{i}"]) for i in (1, 2, 3)) >= 2,
    r"n1 voted for (\w+) and n2 for (\w+)": lambda ss, *names: (
        (ss[-1]["n1"]["vote"], ss[-1]["n2"]["vote"]) == names
    ),
    r"without asking about earlier votes, so (a.).* voted for both": lambda ss, node: (
        {value for _, value in votes(ss, node)} == {"Ada", "Bob"}
    ),
    r"(a.) told (p.) .* then accepted (\w+) in the lower ballot (\S+)\. .* (\S+)\.$": late_vote,
    r"(a.) forgot its promise for ballot (\S+) .* accepted (\w+) .* (\S+)\. A": forgotten_promise,
    r"p2 proposed (\w+) .*because (a.).* reported a vote": lambda ss, value, node: (
        reported(ss[-1], node) == value == ss[-1]["p2"]["proposed"].value
    ),
    r"because a2 and a3 reported no vote": lambda ss: any(
        s["p2"]["promises"] == {"a2": None, "a3": None} for s in ss
    ),
    r"ballots (\S+), (\S+) and (\S+) arrived, but a higher ballot overtook each": overtaken,
    r"(n.) leads term (\d+) .* of term (\d+), which (n.)": two_leaders,
    r"n2 voted for n3, although n3 lacked Ada's": lambda ss: any(
        has_ada(s["n2"]) and not has_ada(s["n3"]) for s in ballots_for(ss, "n2", "n3")
    ),
    r"n3 asked with a log that lacked Ada's": lambda ss: any(
        s["n3"]["role"] == "candidate" and not has_ada(s["n3"]) for s in ss
    ),
    r"had Ada's order for seat 7 by then": lambda ss: has_ada(ss[-1]["n3"]),
    r"so (n.) still voted for (n.), whose log ended in the newer term (\d+)": old_term,
}
"""Each closing sentence, and what it claims about the states of the run."""


@pytest.mark.long
@pytest.mark.parametrize(("code", "steps"), [pytest.param(*p.values[:2], id=p.id) for p in CORE])
def test_a_win_ends_with_its_cause_which_is_also_the_first_answer(code, steps):
    game = start(code)
    for states in wins(game, steps):
        text = game.position()["explanation"]
        found = [(match, holds) for key, holds in CLAIMS.items() if (match := re.search(key, text))]
        assert found, text
        assert all(holds(states, *match.groups()) for match, holds in found), text
        if "Ada's order" in text:
            logs = (states[-1][f"n{i}"]["log"] for i in (1, 2, 3))
            index = position_message(game)["game"]["evidence"]["entry"]
            assert any("Ada" in repr(log[index - 1 : index]) for log in logs)
        explainer = Explainer(StepHistory(game.trace), Disclosure())
        assert explainer.reply({"ask": "latest", "seq": len(game.trace)}).parts[0]["text"] == text
    game.reset()
    assert not game.position()["explanation"]
