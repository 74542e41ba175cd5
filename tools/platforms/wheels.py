"""Check that the locked versions install without a compiler on every supported platform."""

import argparse
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).parents[2]
PLATFORMS = (
    "x86_64-manylinux_2_28",
    "aarch64-manylinux_2_28",
    "aarch64-apple-darwin",
    "x86_64-apple-darwin",
    "x86_64-pc-windows-msvc",
    "aarch64-pc-windows-msvc",
)
PURE_PYTHON = "pysyncobj"
"""It has no wheel, but needs no compiler either."""


def problem(platform: str) -> str:
    """Return why the package's dependencies can't all come from wheels, or ""."""
    command = [sys.executable, "-m", "uv", "pip", "compile", "--quiet", "pyproject.toml"]
    command += ["--python-platform", platform, "--constraints", "requirements.lock"]
    command += ["--only-binary", ":all:", "--no-binary", PURE_PYTHON]
    resolved = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    return resolved.stderr if resolved.returncode else ""


def main() -> int:
    argparse.ArgumentParser(prog="wheels", description=__doc__).parse_args()
    problems = {platform: problem(platform) for platform in PLATFORMS}
    for platform, text in problems.items():
        print(f"{platform}: {text or 'ok'}")
    return int(any(problems.values()))


if __name__ == "__main__":
    sys.exit(main())
