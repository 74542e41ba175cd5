"""The commands that start this package's modules, and the certificate that all servers share."""

import subprocess
import sys
from pathlib import Path

from clusterlab.core.errors import EngineUnavailable
from clusterlab.real.ports import HOST

HERE = Path(__file__).parent
BOOT = f"""\
import sys, types
folders = {{"clusterlab": {str(HERE.parents[1])!r}, "clusterlab.real": {str(HERE.parent)!r}}}
for name, folder in {{**folders, "clusterlab.real.kubernetes": {str(HERE)!r}}}.items():
    sys.modules[name] = types.ModuleType(name)
    sys.modules[name].__path__ = [folder]
"""


def lean_python(module: str, *arguments: str) -> list[str]:
    """Return a command that runs the `main` function of a module in this package.

    The command imports the module without the rest of clusterlab, which saves 40 MB per process.
    """
    run = f"{BOOT}from clusterlab.real.kubernetes.{module} import main; main()"
    return [sys.executable, "-I", "-S", "-c", run, *arguments]


def make_certificate(openssl: Path, folder: Path) -> None:
    """Write the files `key` and `cert` to a directory.

    Both ends of a connection use this pair and trust no other certificate.

    Raises:
        EngineUnavailable: If openssl fails. The exception contains openssl's output.
    """
    command: list[str | Path] = [openssl, "req", "-x509", "-nodes", "-days", "3650"]
    command += ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1"]
    command += ["-subj", "/CN=clusterlab", "-addext", f"subjectAltName=IP:{HOST}"]
    command += ["-keyout", folder / "key", "-out", folder / "cert"]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    if result.returncode:
        raise EngineUnavailable(
            f"{openssl} could not create a certificate: {result.stderr.strip()}"
        )
