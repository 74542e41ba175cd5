"""Warn a visitor on Binder that their work will be lost, and say how to keep it."""

import os
from contextlib import suppress
from pathlib import Path
from typing import Any

from clusterlab.core.errors import ScenarioError

VARIABLES = (
    "BINDER_LAUNCH_HOST",
    "BINDER_REPO_URL",
    "BINDER_REF_URL",
    "BINDER_REQUEST",
    "BINDER_PERSISTENT_REQUEST",
    "BINDER_SERVICE_HOST",
)
"""BinderHub sets these in `BinderSpawnerMixin.get_env`, except the last, which Kubernetes sets."""

NOTICE = (
    "**Binder deletes your work when this server stops.** To keep it, save and download your "
    "notebooks and `my-labs/progress.jsonl` (right-click them in the file browser). To continue "
    "later, put those files in `my-labs`."
)


def is_on_binder() -> bool:
    """Whether Binder started this process."""
    return any(os.environ.get(name) for name in VARIABLES)


def warn_once(cell: Any) -> None:
    """Show the notice in the cell that is about to run, unless any notebook has shown it.

    This also creates `my-labs`. Without it, progress goes to a folder that the file browser hides.
    """
    from IPython.display import display  # noqa: PLC0415 - most kernels never get here

    from clusterlab.workspace import my_labs, progress  # noqa: PLC0415 - likewise

    shown = Path.home() / ".clusterlab" / "binder-notice-shown"
    if not cell.store_history or shown.exists():  # an extension's code has no cell to show it in
        return
    with suppress(OSError, ScenarioError):  # the warning matters even if nothing can be written
        (my_labs.create_workspace(my_labs.labs_folder()) / progress.FILE).touch()
        shown.parent.mkdir(exist_ok=True)
        shown.touch()
    display({"text/markdown": NOTICE, "text/plain": NOTICE}, raw=True)  # type: ignore[no-untyped-call]
