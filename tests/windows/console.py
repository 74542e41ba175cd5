"""Presses Ctrl-C for a process that a test has started, on any system."""

import signal
import subprocess
import sys

OWN_CONSOLE = getattr(subprocess, "CREATE_NO_WINDOW", 0)
"""The `creationflags` for such a process. On Windows, Ctrl-C goes to a whole console."""

_SEND = """
import ctypes, sys
kernel = ctypes.windll.kernel32
kernel.FreeConsole()
assert kernel.AttachConsole(int(sys.argv[1]))
assert kernel.SetConsoleCtrlHandler(None, True)  # this process ignores it
assert kernel.GenerateConsoleCtrlEvent(0, 0)
"""


def press_ctrl_c(process: subprocess.Popen) -> None:
    if sys.platform == "win32":
        command = [sys._base_executable, "-c", _SEND, str(process.pid)]
        subprocess.run(command, capture_output=True, check=True)
        if process.stdin:  # Python notices this Ctrl-C only after a waiting `input` has returned
            process.stdin.close()
    else:
        process.send_signal(signal.SIGINT)
