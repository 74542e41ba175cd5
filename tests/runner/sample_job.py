"""A job that does what its request says, for `test_jobs.py`."""

import os
import subprocess
import sys
import time
from pathlib import Path

from clusterlab.runner.connection import Connection


def main():
    os.write(1, b"printed by an import\n")
    connection = Connection()
    if connection.request == "fail early":
        sys.exit("no setup today")
    connection.announce_ready()
    if connection.request == "exit":
        sys.exit("goodbye")
    if connection.request == "sleep":
        child = subprocess.Popen(["sleep", "100"], start_new_session=True)
        connection.report([os.getpid(), child.pid, str(Path.cwd())])
        time.sleep(100)
    os.write(1, b'0 value "printed by the learner"\n')
    connection.finish([sys.stdin.read(), "\ud800"])


if __name__ == "__main__":
    main()
