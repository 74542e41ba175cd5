"""Runs a command under Linux's Landlock: `python landlock.py PROGRAM ARGUMENTS...`.

The command can't create, change or remove any file. On recent kernels it also can't use TCP or send
signals to other processes. If the kernel doesn't support Landlock, the command runs without these
restrictions. See https://docs.kernel.org/userspace-api/landlock.html.

This is a separate program so that `ctypes`, which gives access to raw memory, is never loaded into
the process that runs a student's code.
"""

import ctypes
import os
import struct
import sys

_CREATE_RULESET, _RESTRICT_SELF = 444, 446
_GET_VERSION = 1
_PR_SET_NO_NEW_PRIVS = 38
_EXECUTE_AND_READ = 0b1101
_FILE_RIGHTS_BY_VERSION = {1: 13, 2: 14, 3: 15, 4: 15}
"""The number of file system access rights in each Landlock version.

Later versions have at least 16.
"""


def version() -> int:
    """The Landlock version that the kernel supports, or 0 if Landlock isn't available."""
    if sys.platform != "linux":
        return 0
    return max(0, _system_call(_CREATE_RULESET, None, 0, _GET_VERSION))


def warnings() -> list[str]:
    """A warning for the lecturer if the sandbox has to run without Landlock."""
    cause = (
        "This kernel or container doesn't offer it"
        if sys.platform == "linux"
        else "Only Linux has it"
    )
    warning = (
        f"The sandbox runs without Landlock. {cause}. Python's audit hook still restricts the "
        "students' code, but an exploit of Python itself could change this account's files. If "
        "that matters, grade on Linux with Landlock enabled, or in a disposable container."
    )
    return [] if version() else [warning]


def _system_call(*arguments: int | bytes | None) -> int:
    words = [ctypes.c_long(value) if isinstance(value, int) else value for value in arguments]
    return int(ctypes.CDLL(None, use_errno=True).syscall(*words))


def restrict() -> None:
    """Restrict this process and the programs that it runs. Raises OSError if that fails."""
    available = version()
    if not available:
        return
    files = ((1 << _FILE_RIGHTS_BY_VERSION.get(available, 16)) - 1) & ~_EXECUTE_AND_READ
    tcp = 0b11 if available >= 4 else 0
    signals_and_sockets = 0b11 if available >= 6 else 0
    # A ruleset without rules denies every right that it lists.
    rights = struct.pack("QQQ", files, tcp, signals_and_sockets)
    ruleset = _system_call(_CREATE_RULESET, rights, len(rights), 0)
    options = map(ctypes.c_ulong, (1, 0, 0, 0))
    if (
        ruleset < 0
        or ctypes.CDLL(None, use_errno=True).prctl(_PR_SET_NO_NEW_PRIVS, *options)
        or _system_call(_RESTRICT_SELF, ruleset, 0)
    ):
        raise OSError(ctypes.get_errno(), "Landlock could not be enabled")
    os.close(ruleset)


def restricted_command(command: list[str]) -> list[str]:
    """The command line that runs `command` under Landlock, if Landlock is available."""
    return [sys.executable, "-I", "-S", __file__, *command] if version() else command


if __name__ == "__main__":
    restrict()
    os.execv(sys.argv[1], sys.argv[1:])
