"""The files of an installed Cassandra, and the lock file that pins its jars."""

import hashlib
import sys
from dataclasses import dataclass
from importlib.util import find_spec
from pathlib import Path

from clusterlab._runtime.installing import servers_advice
from clusterlab.core.errors import EngineUnavailable

HERE = Path(__file__).parent
LOCK = HERE / "jars.lock"
"""One line per jar, with its SHA-256 and its file name, in the format of `sha256sum`."""
LAUNCHER = HERE / "Launcher.java"
HOME = Path(sys.prefix) / "cassandra"
"""The directory where `install` puts Java and Cassandra."""


def install_advice() -> str:
    """Say how to install Cassandra and its driver, starting with the word "run"."""
    return servers_advice("cassandra", ["cassandra-driver"], "clusterlab.real.cassandra.install")


@dataclass(frozen=True)
class Installation:
    """The layout of an installation in the directory `home`."""

    home: Path

    @property
    def tools(self) -> Path:
        """The conda environment that contains the JDK and Maven."""
        return self.home / "tools"

    @property
    def jdk(self) -> Path:
        """The JDK's home directory."""
        return self.tools / "lib" / "jvm"

    @property
    def lib(self) -> Path:
        """The directory of Cassandra's jars."""
        return self.home / "lib"

    @property
    def launcher(self) -> Path:
        """The jar that is compiled from `Launcher.java`."""
        return self.home / "launcher.jar"

    @property
    def archive(self) -> Path:
        """The class-data archive, which lets nodes start faster and share memory."""
        return self.home / "classes.jsa"

    @property
    def stamp(self) -> Path:
        """The file that records which lock file and launcher were installed."""
        return self.home / "installed"

    def jars(self) -> list[Path]:
        """Return the paths of the pinned jars."""
        return [self.lib / name for name in pinned()]

    def is_current(self) -> bool:
        """Return whether the installation matches this version of clusterlab."""
        return self.stamp.is_file() and self.stamp.read_text() == fingerprint()

    def check(self) -> None:
        """Raise EngineUnavailable, with instructions, if Cassandra can't be started."""
        if not self.is_current():
            problem = "was installed for another version of clusterlab"
            problem = problem if self.stamp.is_file() else "is not installed"
            raise EngineUnavailable(f"Cassandra {problem}. To fix this, {install_advice()}.")
        if find_spec("cassandra") is None:
            raise EngineUnavailable(
                f"cassandra-driver is not installed. To fix this, {install_advice()}."
            )


def pinned() -> dict[str, str]:
    """Return the SHA-256 of each jar, by file name."""
    lines = [line.split() for line in LOCK.read_text().splitlines() if not line.startswith("#")]
    return {name: checksum for checksum, name in lines}


def version() -> str:
    """Return the pinned version of Cassandra, such as `5.0.9`."""
    [name] = [name for name in pinned() if name.startswith("cassandra-all-")]
    return name.removeprefix("cassandra-all-").removesuffix(".jar")


def fingerprint() -> str:
    """Return a hash of the files that determine what is installed."""
    return hashlib.sha256(LOCK.read_bytes() + LAUNCHER.read_bytes()).hexdigest()
