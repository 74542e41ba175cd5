"""The levels of "Break the cluster". `chapters.py` puts them in order.

`GAME` answers the requests of the game's page. `make tool ARGS=game` generates `answers.json`.

>>> GAME.respond({"type": "play", "level": "crash", "moves": ["crash-the-shop"]})["sentence"]
'The shop crashes.'
"""

from pathlib import Path

from clusterlab.course.game_levels import (
    cap_explainers,
    failover_explainers,
    paxos_explainers,
    raft_explainers,
)
from clusterlab.course.game_levels.chapters import CHAPTERS
from clusterlab.course.game_levels.sandbox_flaws import FLAWS
from clusterlab.game.game import Game

EXPLAINERS = (
    *failover_explainers.ALL,
    *cap_explainers.ALL,
    *raft_explainers.ALL,
    *paxos_explainers.ALL,
)
GAME = Game(CHAPTERS, Path(__file__).with_name("answers.json"), FLAWS, EXPLAINERS)
