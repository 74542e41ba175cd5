"""Observations for the prediction questions in lab 08.

Each public function returns the name of the option that matches a run. If the run doesn't answer
the question, it returns None or raises `NoResult`.
"""

from clusterlab.course.lab_08_leader_election.games import STORE, Break, ElectionGame, SplitOff


def cut_off(game: ElectionGame) -> str | None:
    """Report what happened after the first holder of the lease lost its link to the store."""
    if game.moves != [Break(("n1", STORE))]:
        return None
    return "overlap" if game.reached else "keeps" if game.leaders() == ["n1"] else "steps-down"


def even_split(game: ElectionGame) -> str | None:
    """Report how many leaders there are if the first move splits the servers into pairs."""
    match game.moves:
        case [SplitOff(group=(_, _))]:
            return ("none", "one", "two")[len(game.leaders())]
    return None


def old_leader(game: ElectionGame) -> str | None:
    """Report whether two servers consider themselves the leaders of different terms."""
    terms = {game.state(name)["current_term"] for name in game.leaders()}
    return "older-term" if len(terms) > 1 else None
