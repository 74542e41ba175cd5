"""The analysis board in a notebook."""

from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from clusterlab.core.errors import ScenarioError
from clusterlab.notebook.playing.network_game import NetworkGame
from clusterlab.problems.board.position import Position
from clusterlab.problems.board.reading import Analysis, read_position

if TYPE_CHECKING:
    from clusterlab.views.board_widget import BoardPanel


class Board:
    """The answers about a position, which `analyze` returns. Print it to read them."""

    def __init__(self, position: Position) -> None:
        self._analysis = Analysis(position)
        self._given = position.protocol, position.text

    @property
    def results(self) -> dict[str, Any]:
        """The answers about the position on the board, by the keys that the manual lists."""
        return self._analysis.position.results()

    def play(self) -> NetworkGame:
        """Return a game in which you are the network, and which starts from this position."""
        return game_from(self._analysis.position)

    def __repr__(self) -> str:
        return str(self._analysis.position)

    def _ipython_display_(self) -> None:
        board_panel(self).box._ipython_display_()


def board_panel(board: Board) -> "BoardPanel":
    """Return the widgets that show a board."""
    from clusterlab.views.board_widget import BoardPanel  # noqa: PLC0415 - widgets load slowly

    return BoardPanel(board._analysis, board.play, board._given)


def game_from(position: Position) -> NetworkGame:
    """Return a game that starts from a position."""
    if not (nodes := position.nodes()):
        raise ScenarioError(f"The protocol can't run from here. {position.answers[0].reason}")
    game = _BoardGame(nodes, None, None, None, crashes=True, seed=0)
    for server in position.down:
        game.kill(position.names[server])
    game.caveat = position.caveat
    return game


class _BoardGame(NetworkGame):
    caveat = ""

    def position(self) -> dict[str, Any]:
        return {**super().position(), "explanation": self.caveat}


def analyze(protocol: str, *rows: str | Sequence[object]) -> Board:
    """Answer questions about given Raft logs or Paxos votes, on a board that you can edit.

    For Raft: could these logs occur, who can be elected, and which entries are safe? For Paxos:
    could these votes occur, is a value chosen, and what may the next proposer propose?

    A row is an optional name, a log or a vote, and an optional note, as in `S1 (down): 1 1 2`. An
    empty log is `-`. You can also paste a numbered list, a Python list or dict, or a table.
    Anything else is refused. A Paxos ballot is a number, or a round and a proposer such as `3.1`.
    If you give only a vote, as in `(2, Ada)`, the acceptor is assumed to have promised the highest
    ballot. Terms go up to 99, and ballots up to 999.

    `results` names the servers by position: n1, n2 and so on, or a1, a2 in Paxos. If your names are
    numbered differently, such as from 0, it uses your names instead. Its `electable` and `safe` are
    None for logs that violate Log Matching, or whose terms decrease. A
    history may use later terms than those in the logs, because a leader can spread old entries
    without adding any.

    Args:
        protocol: "raft" or "paxos".
        *rows: One row for each of 2 to 7 servers, one text with a line for each, or the name of an
            example, such as "Figure 7". A Raft log is the terms of up to 15 entries. A Paxos
            acceptor is its promised ballot, its accepted ballot and its value, as in "3 2 Ada".

    Raises:
        ScenarioError: The rows can't be read, or there are too many.

    >>> analyze("raft", "1 1 2", "1 1", "").results
    {'possible': True, 'electable': ['n1', 'n2'], 'safe': [2, 2, 0]}
    """
    return Board(read_position(protocol, rows))
