"""Fuzz every protocol for a minute, and report which features met which faults."""

import argparse
import subprocess
import sys
from pathlib import Path

from clusterlab.fuzz.targets import TARGETS


def main() -> None:
    parser = argparse.ArgumentParser(prog="fuzz", description=__doc__)
    parser.add_argument("names", nargs="*", metavar="TARGET", help="such as raft (default: all)")
    parser.add_argument("--seconds", default="60", help="for each target (default: %(default)s)")
    options = parser.parse_args()
    check = [Path(sys.executable).with_name("clusterlab"), "check"]
    failed = []
    for name in options.names or TARGETS:
        sys.stderr.write(f"{name}:\n")
        if subprocess.call([*check, name, "--seconds", options.seconds, "--pairs"]):
            failed.append(name)
    if failed:
        sys.exit(f"Failed: {' '.join(failed)}")


if __name__ == "__main__":
    main()
