"""The folder for the sockets, logs and node disks of clusters on this machine."""

import os
import subprocess
import sys
import tempfile
from pathlib import Path

from clusterlab._runtime import cleanup_process
from clusterlab.core.errors import EngineUnavailable

PATH_LENGTH_MAX = 13 if sys.platform == "darwin" else 17
"""The maximum length of the folder's path.

The limit is needed because the paths of Unix sockets in the folder must be short: 107 bytes on
Linux, and 103 on macOS.
"""

NO_FOLDER_ADVICE = (
    f"Set TMPDIR to a writable folder whose path has at most {PATH_LENGTH_MAX} characters"
)
"""The advice that error messages give if there is no suitable folder."""


def root() -> Path:
    """Return `/tmp`, or TMPDIR if `/tmp` isn't writable.

    Raises:
        EngineUnavailable: Neither folder is usable.
    """
    if os.name != "posix":
        return Path(tempfile.gettempdir())
    for folder in ("/tmp", os.environ.get("TMPDIR", "")):
        if len(os.fsencode(folder)) <= PATH_LENGTH_MAX and os.access(folder, os.W_OK | os.X_OK):
            return Path(folder)
    raise EngineUnavailable(
        f"Live clusters keep their sockets in /tmp, but it isn't writable. {NO_FOLDER_ADVICE}, or "
        "use engine='sim', which writes nothing."
    )


class TemporaryFolder:
    """A temporary folder.

    When this process exits, the folder is removed and any processes running in it are killed.
    """

    def __init__(self, prefix: str) -> None:
        self.path = Path(tempfile.mkdtemp(prefix=prefix, dir=root())).resolve()
        self._cleaner = subprocess.Popen(
            [sys.executable, cleanup_process.__file__, str(self.path)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            cwd="/",
            start_new_session=True,
        )

    def remove(self) -> None:
        """Kill the processes that are running in the folder, then remove the folder."""
        if self._cleaner.returncode is None:
            # Closing the pipe isn't enough, because a forked child may also have it open.
            self._cleaner.communicate(b"\n")
