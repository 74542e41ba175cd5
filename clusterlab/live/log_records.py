"""Forwards the log records of live handlers to the user's program, through the journal.

The user's program owns the logging configuration, as it does in the simulator: its levels, filters
and logging handlers apply to every record, even if they change while the cluster runs. Importing
the user's module in a node's process repeats that configuration, so those copies are bypassed.
Otherwise each record would appear twice, and each process would truncate the same log file.
"""

import json
import logging
import os
import sys
from collections.abc import Callable
from functools import cache
from typing import Any
from weakref import WeakSet

STREAM = "logging"
"""The name under which logging calls travel among a handler's printed output."""
_BASIC_OPTIONS = frozenset(("level", "format", "datefmt", "style", "filename", "encoding", "force"))


class Forwarder:
    """Changes `logging` in a node's process, for the calls that the node's handlers make."""

    def __init__(self) -> None:
        self.is_in_step: Callable[[], bool] = lambda: False
        self.record: Callable[[str, str], object] = lambda *_: None
        self._local: WeakSet[logging.Handler] = WeakSet()
        """The logging handlers that were added during a step. They exist only in this process."""
        self._configured: list[dict[str, Any]] = []
        self._replace(logging.Logger, "isEnabledFor", lambda *_: True)
        self._replace(logging.Logger, "handle", self._handle)
        self._replace(logging.Logger, "addHandler", self._add_handler)
        self._replace(logging.Logger, "setLevel", self._set_level)
        self._replace(logging, "basicConfig", self._configure)
        open_file = logging.FileHandler._open
        logging.FileHandler._open = lambda handler: (  # type: ignore[method-assign,assignment]
            open_file(handler) if self.is_in_step() else open(os.devnull, "w")  # noqa: PTH123, SIM115
        )

    def _replace(self, owner: Any, name: str, replacement: Callable[..., Any]) -> None:
        """During a step, call `replacement` instead of a function, and pass it that function."""
        original = getattr(owner, name)

        def call(*arguments: Any, **options: Any) -> Any:
            if self.is_in_step():
                return replacement(original, *arguments, **options)
            return original(*arguments, **options)

        setattr(owner, name, call)

    def _send(self, action: str, **fields: Any) -> None:
        self.record(STREAM, json.dumps([action, fields], default=str, skipkeys=True))

    def _handle(self, _: Any, logger: logging.Logger, record: logging.LogRecord) -> None:
        is_handled = False
        current: logging.Logger | None = logger
        while current is not None:
            for handler in current.handlers:
                if handler not in self._local:
                    continue
                is_handled = True
                if record.levelno >= max(handler.level, logger.getEffectiveLevel()):
                    handler.handle(record)
            current = current.parent if current.propagate else None
        fields = {**vars(record), "exc_info": None, "args": None}
        del fields["relativeCreated"]
        try:
            fields["msg"] = record.getMessage()
        except Exception as error:  # noqa: BLE001 - logging never raises for a wrong format either
            fields["msg"] = f"{record.msg!r} can't be formatted with {record.args!r}: {error}"
        if record.exc_info:
            fields["exc_text"] = logging.Formatter().formatException(record.exc_info)
        self._send("record", fields=fields, is_handled=is_handled)

    def _add_handler(self, add: Any, logger: logging.Logger, hdlr: logging.Handler) -> None:
        self._local.add(hdlr)
        add(logger, hdlr)

    def _set_level(self, set_level: Any, logger: logging.Logger, level: int | str) -> None:
        set_level(logger, level)
        self._send("level", name=logger.name, level=logger.level)

    def _configure(self, configure: Any, **options: Any) -> None:
        if "handlers" in options:
            configure(**options)
            return
        basic = {name: value for name, value in options.items() if name in _BASIC_OPTIONS}
        basic["to_stdout"] = options.get("stream") is sys.stdout
        if basic not in self._configured:  # `logging.info` calls this for every record
            self._configured.append(basic)
            self._send("configure", **basic)


@cache
def forwarder() -> Forwarder:
    """Return this process's forwarder. Call this before the user's modules are imported."""
    return Forwarder()


def receive(text: str) -> None:
    """Repeat a handler's logging call in the user's program."""
    action, arguments = json.loads(text)
    if action == "configure":
        stream: dict[str, Any] = {"stream": sys.stdout} if arguments.pop("to_stdout") else {}
        logging.basicConfig(**arguments, **stream)
    elif action == "level":
        logging.getLogger(arguments["name"]).setLevel(arguments["level"])
    else:
        record = logging.makeLogRecord(arguments["fields"])
        logger = logging.getLogger(record.name)
        if logger.isEnabledFor(record.levelno) and (
            logger.hasHandlers() or not arguments["is_handled"]
        ):
            logger.handle(record)
