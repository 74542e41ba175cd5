"""Scenarios: short scripts that you can read, edit and replay. Each line is one event.

A scenario controls a cluster manually. A `#` starts a comment. These are the commands:

    nodes n1 n2 n3                list the nodes (this must come first)
    failures crash-stop           from here on, properties see a crashed node's last state
    deliver n1 n2 RequestVote     deliver the oldest RequestVote in flight from n1 to n2
    deliver n1 n2 RequestVote 2   deliver the second oldest
    deliver n1 n2 rb.beb.Data     deliver a message that names the component that it is for
    copy n1 n2 RequestVote        deliver a duplicate, and leave the original in flight
    settle n1 n2                  deliver messages between these nodes until none are left
    lose n1 n2                    drop all messages in flight from n1 to n2
    fire n1 ElectionTimeout       fire a timer; you can add its fields, as in Retry(number=2)
    invoke c1 Put('x', 1)         submit an operation to c1
    suspect n2 n1                 n2's failure detector suspects n1; `restore` and `trust` are alike
    kill n1                       crash n1
    kill n1 2                     crash n1 during its next step, after two effects
    restart n1                    restart n1 with its disk
    restart n1 lose               restart n1 with an empty disk
    corrupt n1 log -1             flip a bit in the last item of that field on n1's disk
    choose 2 1                    in the next step, pick the second option and then the first
    clock 1500                    set all clocks to 1500 ms

`settle` without names applies to all nodes, and `lose n1` drops all in-flight messages from n1.
Nothing happens on its own: timers fire and messages arrive only when the scenario says so. A
scenario names its nodes but doesn't define them, so you can replay it against another
implementation, such as a fixed version of your class.
"""

import ast
import re
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any, cast

from clusterlab.check.model.faults import Faults
from clusterlab.check.model.model import PropertyLike, resolve_properties
from clusterlab.check.search.moves import Move, outside_move
from clusterlab.core.detectors import (
    DetectorEvent,
    DetectorRestores,
    DetectorSuspects,
    DetectorTrusts,
)
from clusterlab.core.display.words import pluralize
from clusterlab.core.errors import NodeError, ScenarioError
from clusterlab.core.files.text import read_text
from clusterlab.core.naming.lookup import LISTED_NAMES_MAX, check_name
from clusterlab.core.node import Message, Node, NodeId, message_classes
from clusterlab.core.node_support.components import qualified_name
from clusterlab.core.result import Result, Violation
from clusterlab.core.trace import Trace
from clusterlab.fuzz.shrinker.step_replay import (
    MessageId,
    ReplayStep,
    StepReplayer,
    run_monitored,
    scenario_names,
    trace_of_steps,
)

MOVE_COMMANDS = ("deliver", "fire", "invoke", "kill", "restart", "corrupt")
"""The kinds of moves that a scenario lists. A lost message is simply never delivered."""

DETECTOR_COMMANDS: dict[str, type[DetectorEvent]] = {
    "suspect": DetectorSuspects,
    "restore": DetectorRestores,
    "trust": DetectorTrusts,
}

COMMANDS = (
    *MOVE_COMMANDS,
    *DETECTOR_COMMANDS,
    "copy",
    "choose",
    "clock",
    "settle",
    "lose",
    "failures",
)
"""The commands that may follow the `nodes` line."""

SETTLE_MAX = 10_000
"""The maximum number of messages that one `settle` command delivers."""

_BEFORE_COMMENT = re.compile(r"""(?:'[^']*'|"[^"]*"|[^#'"])*""")
"""Matches a line up to its comment, allowing for `#` inside strings."""


@dataclass
class Scenario(Result):
    """The result of playing a scenario."""

    steps: tuple[ReplayStep, ...]
    violation: Violation | None
    trace: Trace = field(repr=False)
    """The run as a trace, which you can replay or open in the player."""

    @property
    def ok(self) -> bool:
        """Whether the scenario ran to its end without a violation."""
        return self.violation is None

    @property
    def coverage(self) -> tuple[str, ...]:
        """The length of the scenario."""
        return (pluralize(len(self.steps), "step"),)

    @property
    def path(self) -> tuple[Move, ...]:
        """The run, event by event."""
        return tuple(step.move for step in self.steps)


def play_scenario(
    text: str | Path, nodes: Iterable[Node], properties: PropertyLike | Iterable[PropertyLike] = ()
) -> Scenario:
    """Run a scenario, and check the properties after each step and each loss.

    Args:
        text: The scenario's text, or the `Path` of a scenario file.
        nodes: The servers and clients. Nodes that the scenario doesn't list are ignored.
        properties: The properties to check, or their names. The first violation ends the scenario.

    Returns:
        A `Scenario` with the steps that ran, the trace, and the violation, if there was one.

    Raises:
        ScenarioError: If a line is invalid or its event is not possible. The message includes the
            line number.
    """
    if not isinstance(nodes, Iterable):
        raise ScenarioError("Pass a list of the scenario's servers and clients as `nodes`.")
    name = "the scenario"
    if isinstance(text, Path):
        name = text.name
        try:
            text = read_text(text)
        except UnicodeDecodeError as error:
            raise ScenarioError(f"Cannot read {name}: {error}.") from error
        except OSError as error:
            raise ScenarioError(
                f"Cannot read {name} ({error}). Pass the path of a scenario file."
            ) from error
    properties = resolve_properties(properties)
    player = _ScenarioPlayer(name, list(nodes))
    lines = [
        (line_number, _split_line(line))
        for line_number, line in enumerate(text.removeprefix("\ufeff").splitlines(), 1)
    ]
    lines = [(line_number, words) for line_number, words in lines if words]
    replayer = player.start(*lines[0]) if lines else player.start(1, [])

    def play() -> None:
        for line_number, words in lines[1:]:
            player.run_line(line_number, words)

    violation = run_monitored(replayer, properties, play)
    steps = tuple(replayer.executed)
    trace = trace_of_steps(player.nodes, steps, clock=replayer.env.clock_was_read)
    return Scenario(steps, violation, trace)


def node_names(text: str) -> tuple[NodeId, ...]:
    """Return the names in a scenario's `nodes` line.

    The result is empty if the scenario doesn't begin with such a line.
    """
    lines = map(_split_line, text.removeprefix("\ufeff").splitlines())
    first = next(filter(None, lines), [])
    return tuple(dict.fromkeys(first[1:])) if first[:1] == ["nodes"] else ()


def _split_line(line: str) -> list[str]:
    """Split a line into words, dropping any comment. The operation in `invoke` is one word."""
    code = _BEFORE_COMMENT.match(line)
    if code is None or not code[0].strip():
        return []
    command = code[0].split()[0].lower()
    return [command, *code[0].split(maxsplit=2 if command == "invoke" else -1)[1:]]


def _match_case(word: str, names: Iterable[str]) -> str:
    """If exactly one name differs from `word` only in case, return that name."""
    names = list(names)
    matches = [name for name in names if name.lower() == word.lower()]
    return matches[0] if len(matches) == 1 and word not in names else word


class _ScenarioPlayer:
    def __init__(self, name: str, nodes: Sequence[Node]) -> None:
        self.name = name
        self.nodes = nodes
        self.step_number = 0
        self.choices: tuple[int, ...] = ()
        self.clock_ms = 0
        self.crash_after: dict[NodeId, int] = {}

    def start(self, line_number: int, words: Sequence[str]) -> StepReplayer:
        """Create the cluster from the first line, which lists the nodes."""
        if words[:1] != ["nodes"] or len(words) < 2:
            raise self._error(
                line_number, "a scenario must begin with a line such as `nodes n1 n2`"
            )
        by_name = {node.id: node for node in self.nodes}
        names = [_match_case(name, by_name) for name in words[1:]]
        for name in names:
            check_name(name, by_name)
        self.nodes = [by_name[name] for name in names]
        self.replayer = StepReplayer(self.nodes)
        return self.replayer

    def run_line(self, line_number: int, words: Sequence[str]) -> None:
        """Carry out one line."""
        command, *arguments = words
        names = [_match_case(name, self.replayer.world.servers) for name in arguments]
        if command in ("settle", "lose"):
            for name in names:
                check_name(name, self.replayer.world.servers)
            (self._settle if command == "settle" else self._lose)(line_number, names)
            return
        arguments = [*names[:2], *arguments[2:]]
        try:
            move = self._parse_move(command, arguments)
        except (ValueError, IndexError, SyntaxError) as error:
            problem = "an argument is missing" if isinstance(error, IndexError) else error
            raise self._error(
                line_number, f"`{' '.join(words)}` is not valid ({problem})"
            ) from None
        if move is None:
            return
        message_id = None
        if move.kind == "deliver":
            message_id = self._find_message(line_number, arguments)
            move = move._replace(msg=self.replayer.envelope(message_id).msg)
        if not self._run_move(move, message_id):
            health = f"{move.node} is {self.replayer.world.health(move.node)}"
            raise self._error(line_number, f"`{' '.join(words)}` is not possible, because {health}")

    def _run_move(self, move: Move, message_id: MessageId | None) -> bool:
        """Run a move, applying any pending `choose`, `kill` and `clock` commands.

        Return False if the move isn't possible.
        """
        move = move._replace(choices=self.choices, effects=self.crash_after.pop(move.node, None))
        self.step_number, self.choices = self.step_number + 1, ()
        return self.replayer.try_step(ReplayStep(self.step_number, move, message_id, self.clock_ms))

    def _settle(self, line_number: int, names: Sequence[NodeId]) -> None:
        """Deliver messages between these nodes (by default, all nodes) until none are left."""
        nodes = set(names or self.replayer.world.servers)
        for _ in range(SETTLE_MAX):
            for message_id in self.replayer.undelivered():
                src, _, msg = self.replayer.envelope(message_id)
                if {src, message_id.dst} <= nodes and self.replayer.world.health(
                    message_id.dst
                ) != "dead":
                    self._run_move(Move("deliver", message_id.dst, src, msg), message_id)
                    break
            else:
                return
        raise self._error(
            line_number,
            "these nodes never stop sending messages, so use `deliver` instead of `settle`",
        )

    def _lose(self, line_number: int, names: Sequence[NodeId]) -> None:
        """Drop the messages in flight from the first node to the others (by default, to all)."""
        if not names:
            raise self._error(line_number, "`lose` needs a sender, as in `lose n1`")
        for dst in names[1:] or self.replayer.world.servers:
            for message_id in self.replayer.undelivered_between(names[0], dst, None):
                lost = Move("drop", dst, names[0], self.replayer.envelope(message_id).msg)
                self.replayer.executed.append(
                    ReplayStep(self.step_number, lost, message_id, self.clock_ms)
                )
                self.replayer.discard(message_id)

    def _parse_move(self, command: str, arguments: Sequence[str]) -> Move | None:
        """Parse a line into a move. Return None if the line only affects a later move."""
        if command not in COMMANDS:
            raise ValueError(f"the commands are nodes, {', '.join(COMMANDS)}")
        if command == "choose":
            self.choices = tuple(int(word) - 1 for word in arguments)
            return None
        if command == "failures":
            if list(arguments) != ["crash-stop"]:
                raise ValueError("write `failures crash-stop`")
            self.replayer.assume(Faults(failures="crash-stop"))
            return None
        if command == "clock":
            self.clock_ms = int(arguments[0])
            return None
        check_name(arguments[0], self.replayer.world.servers)
        node = arguments[0]
        match command:
            case "kill" if len(arguments) > 1:
                self.crash_after[node] = int(arguments[1])
                return None
            case "kill":
                return Move("kill", node)
            case "restart":
                if arguments[1:] not in ([], ["lose"]):
                    raise ValueError(f"write `restart {node}` or `restart {node} lose`")
                return Move("restart", node, disk="lose" if arguments[1:] else "keep")
            case "corrupt":
                return Move("corrupt", node, corruption=(arguments[1], int(arguments[2])))
            case "fire":
                return Move("fire", node, msg=self._find_timer(node, " ".join(arguments[1:])))
            case "invoke":
                operation = read_message(" ".join(arguments[1:]), self.nodes)
                return Move("invoke", node, msg=operation)
        check_name(arguments[1], self.replayer.world.servers)
        if command in DETECTOR_COMMANDS:
            return outside_move(node, DETECTOR_COMMANDS[command](arguments[1]))
        return Move("deliver", arguments[1], node, is_duplicate=command == "copy")

    def _find_timer(self, node: NodeId, text: str) -> Message:
        pending = tuple(self.replayer.world.hosts[node].timers)
        prefix = (text if "(" in text else f"{text}(").lower()
        for timer in pending:
            for name in scenario_names(timer):
                if repr(timer).replace(type(timer).__name__, name, 1).lower().startswith(prefix):
                    return timer
        names = ", ".join(map(repr, pending)) or "none"
        raise ValueError(f"{node} has no such timer; its pending timers are: {names}")

    def _find_message(self, line_number: int, arguments: Sequence[str]) -> MessageId:
        src, dst, kind = arguments[0], arguments[1], arguments[2] if len(arguments) > 2 else None
        position = int(arguments[3]) if len(arguments) > 3 else 1
        matching = self.replayer.undelivered_between(src, dst, kind)
        if not 0 < position <= len(matching):
            envelopes = map(self.replayer.envelope, self.replayer.undelivered())
            in_flight = [f"{one.src} {one.dst} {qualified_name(one.msg)}" for one in envelopes]
            raise self._error(
                line_number,
                f"found {pluralize(len(matching), 'matching message')} in flight from {src} to "
                f"{dst} (all messages in flight: "
                f"{', '.join(in_flight[:LISTED_NAMES_MAX]) or 'none'})",
            )
        return matching[position - 1]

    def _error(self, line_number: int, problem: str) -> ScenarioError:
        return ScenarioError(
            f"Error in line {line_number} of {self.name}: {problem}. Fix or remove that line."
        )


def scenario_text(
    nodes: Sequence[Node],
    moves: Iterable[Move],
    *,
    clocks: Sequence[int] = (),
    comments: Iterable[str] = (),
    is_crash_stop: bool = False,
) -> str:
    """Write moves as a scenario.

    If the nodes read their clocks, `clocks` gives the time at each move. If a message is delivered
    more often than it was sent, as the model checker's default network allows, its earlier
    deliveries are written as `copy`.
    """
    lines = [f"# {comment}".rstrip() for comment in comments]
    lines += ["", f"nodes {' '.join(node.id for node in nodes)}"]
    moves = list(moves)
    if is_crash_stop and any(move.kind == "kill" or move.effects is not None for move in moves):
        lines.append("failures crash-stop")
    while True:
        try:
            return "\n".join([*lines, *_commands(nodes, moves, clocks)]).strip() + "\n"
        except _AlreadyDeliveredError as error:
            # Start over, because keeping a message in flight changes the numbers of later ones.
            moves[error.delivered_at] = moves[error.delivered_at]._replace(is_duplicate=True)


@dataclass
class _AlreadyDeliveredError(Exception):
    """A move needs a message that an earlier move took off the network."""

    delivered_at: int


def _commands(nodes: Sequence[Node], moves: Sequence[Move], clocks: Sequence[int]) -> Iterator[str]:
    replayer = StepReplayer(nodes)
    clock_ms = 0
    for index, move in enumerate(moves):
        if move.kind not in (*MOVE_COMMANDS, "detect"):
            continue
        before, clock_ms = clock_ms, clocks[index] if clocks else clock_ms
        if clock_ms != before:
            yield f"clock {clock_ms}"
        message_id = (
            _find_message(replayer, move, moves[:index]) if move.kind == "deliver" else None
        )
        yield from _command_lines(replayer, move, message_id)
        is_possible = False
        with suppress(NodeError):  # the exception may be what the scenario demonstrates
            is_possible = True
            is_possible = replayer.try_step(ReplayStep(index, move, message_id, clock_ms))
        if not is_possible:
            raise ScenarioError(
                f"The move `{move}` is not possible with these nodes. Pass the nodes of the "
                "original run."
            )


def _command_lines(
    replayer: StepReplayer, move: Move, message_id: MessageId | None
) -> Iterator[str]:
    if any(move.choices):
        yield f"choose {' '.join(str(option + 1) for option in move.choices)}"
    if move.effects is not None:
        yield f"kill {move.node} {move.effects}"
    match move.kind:
        case "deliver":
            assert message_id is not None
            command = "copy" if move.is_duplicate else "deliver"
            kind = qualified_name(replayer.envelope(message_id).msg)
            position = replayer.undelivered_between(move.src, move.node, kind).index(message_id) + 1
            yield f"{command} {move.src} {move.node} {kind}" + (
                f" {position}" if position > 1 else ""
            )
        case "fire":
            yield f"fire {move.node} {repr(move.msg).removesuffix('()')}"
        case "invoke":
            yield f"invoke {move.node} {move.msg!r}"
        case "detect" if isinstance(event := move.msg, DetectorEvent):
            command = next(name for name, cls in DETECTOR_COMMANDS.items() if cls is type(event))
            yield f"{command} {move.node} {event.peer}"
        case "restart":
            yield f"restart {move.node}" + (" lose" if move.disk == "lose" else "")
        case "corrupt":
            yield f"corrupt {move.node} {' '.join(map(str, move.corruption or ()))}"
        case _:
            yield f"kill {move.node}"


def _find_message(replayer: StepReplayer, move: Move, earlier: Sequence[Move]) -> MessageId:
    """Return the oldest message in flight that matches the move."""
    kind = type(move.msg).__name__
    for message_id in replayer.undelivered_between(move.src, move.node, kind):
        if replayer.envelope(message_id).msg == move.msg:
            return message_id
    for index, other in reversed(list(enumerate(earlier))):
        if not other.is_duplicate and other[:4] == move[:4]:  # the same kind, nodes and message
            raise _AlreadyDeliveredError(index)
    raise ScenarioError(
        f"The message `{move}` is not in flight at that point. Pass the nodes of the original run."
    )


def read_message(text: str, nodes: Sequence[Node] = ()) -> Message:
    """Parse a message such as `Put(key='x', value=1)` or `Put('x', 1)`, without evaluating code.

    Several protocols may have a message with the same name. The modules of `nodes` are searched
    first, and then all other message classes, starting with the newest.

    Raises:
        ValueError: If the text is not a call of a message class.

    >>> from clusterlab.core.spec import Put
    >>> read_message("Put('x', 1)")
    Put(key='x', value=1)
    """
    tree = ast.parse(text.strip(), mode="eval").body
    if not isinstance(tree, ast.Call):
        raise ValueError(f"{text!r} is not a message such as Put('x', 1)")  # noqa: TRY004
    modules = [sys.modules.get(cls.__module__) for node in nodes for cls in type(node).__mro__]
    return cast("Message", _evaluate_literal(tree, modules))


def _evaluate_literal(tree: ast.expr, modules: Sequence[object]) -> Any:
    if not isinstance(tree, ast.Call):
        return ast.literal_eval(tree)
    if not isinstance(tree.func, ast.Name):
        raise ValueError(f"{ast.unparse(tree)} is not a message")  # noqa: TRY004
    name = tree.func.id
    kinds = [cls for cls in reversed(message_classes()) if cls.__name__ == name]
    if not kinds:
        raise ValueError(f"there is no message class {name}")
    preferred = [
        kind for module in modules for kind in kinds if getattr(module, name, None) is kind
    ]
    positional = [_evaluate_literal(argument, modules) for argument in tree.args]
    keywords = {
        keyword.arg or "": _evaluate_literal(keyword.value, modules) for keyword in tree.keywords
    }
    errors = []
    for kind in preferred or kinds:
        try:
            return kind(*positional, **keywords)
        except TypeError as error:
            errors.append(str(error))
    raise ValueError(errors[0])
