"""Give a step that runs again the same time and the same results of `choose`, or every result."""

from collections.abc import Callable, Iterator, Sequence

from clusterlab.core.effects import Clock, Env, local_time
from clusterlab.core.trace_events import AnyEvent


def clock_at(event: AnyEvent, clock: Clock) -> int:
    """Return the time in ms on a node's clock when it handled this event."""
    if event.kind in ("start", "deliver", "fire") and "now_ms" in event.data:
        return int(event.data["now_ms"])
    return local_time(event.at_ms, clock)


class ScriptEnv(Env):
    """An Env with a fixed time and scripted choices.

    It records the number of options in each call to `choose`.
    """

    __slots__ = ("_jumps_ms", "options", "script")

    def __init__(self, now_ms: int, script: Sequence[int], jumped_ms: int = 0) -> None:
        super().__init__(now_ms)
        self._jumps_ms = jumped_ms
        self.script = script
        self.options: list[int] = []

    def jumped_ms(self) -> int:
        """Return the sum of the clock's jumps."""
        return self._jumps_ms

    def choose[T](self, options: Sequence[T]) -> T:
        """Return the scripted option, or the first option once the script has run out."""
        index = len(self.options)
        self.options.append(len(options))
        # Another version of the node may have fewer options than the recorded one.
        return options[self.script[index] % len(options) if index < len(self.script) else 0]


def each_choice_sequence[Scripted: ScriptEnv, T](
    make: Callable[[Sequence[int]], Scripted], run: Callable[[Scripted], T]
) -> Iterator[tuple[tuple[int, ...], T]]:
    """Run a step once for every combination of choices.

    Args:
        make: A function that creates an environment from a script of option indexes.
        run: A function that runs the step in that environment.

    Yields:
        The option indexes that were chosen, and the result of `run`.
    """
    script: tuple[int, ...] = ()
    while True:
        env = make(script)
        result = run(env)
        script = (*script, *[0] * len(env.options))[: len(env.options)]
        yield script, result
        # Backtrack to the last choice that has an untried option, and move on to that option.
        while script and script[-1] + 1 >= env.options[len(script) - 1]:
            script = script[:-1]
        if not script:
            return
        script = (*script[:-1], script[-1] + 1)
