"""The versions of the project's tests, which keep grades reproducible.

A released test keeps its scenario, points and seeds, and changes only if it gives a wrong grade.
A new version adds tests, and may retire some. A version is therefore only a list of tests, and a
replay command needs no version. A test that is withdrawn from a released version leaves its points
to a weaker one (see `ProjectTest.replaces`), so that no score drops.
"""

from pathlib import Path
from typing import TypedDict

from clusterlab.core.errors import ScenarioError
from clusterlab.core.files.content import content_error, load

FIRST_VERSION = 1
"""The version of a folder that doesn't name one."""
LATEST_VERSION = 2
SETTINGS_FILE = "project.toml"


class _Settings(TypedDict):
    tests_version: int


def check_version(version: object) -> int:
    """Return a version of the tests, or raise ScenarioError if there is no such version."""
    if type(version) is not int or version < FIRST_VERSION:
        raise ScenarioError(
            f"{version!r} is not a version of the project's tests. Use a whole number from "
            f"{FIRST_VERSION} to {LATEST_VERSION}."
        )
    if version > LATEST_VERSION:
        raise ScenarioError(
            f"This clusterlab has the project's tests only up to version {LATEST_VERSION}. Upgrade "
            f"clusterlab to use version {version}."
        )
    return version


def folder_version(folder: str | Path) -> int:
    """Return the version of the tests that a project's folder uses."""
    path = Path(folder, SETTINGS_FILE)
    if not path.exists():
        return FIRST_VERSION
    version = load(path, _Settings)["tests_version"]
    try:
        return check_version(version)
    except ScenarioError as error:
        raise content_error(path, "tests_version", str(error)) from error


def settings_text(version: int) -> str:
    """Return the content of the settings file for a version."""
    return (
        "# Use the version that your course grades with. To switch, run this command here:\n"
        "#     clusterlab project start . --tests-version N\n"
        f"tests_version = {version}\n"
    )
