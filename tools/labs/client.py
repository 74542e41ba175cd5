"""A client of kernels that runs notebooks with widgets."""

import sys
from queue import Empty
from time import monotonic
from typing import Any
from uuid import uuid4

import nbformat
from jupyter_client.asynchronous import AsyncKernelClient
from jupyter_client.channels import AsyncZMQSocketChannel
from jupyter_client.manager import AsyncKernelManager
from nbclient import NotebookClient
from traitlets import Type


class FastPollingChannel(AsyncZMQSocketChannel):
    """A channel that looks for the kernel's answer every tenth of a second.

    One that arrives while nbclient sends the state of a widget goes unnoticed, and nbclient would
    wait until the cell's limit (https://github.com/jupyter/nbclient/issues/312).
    """

    async def get_msg(self, timeout: float | None = None) -> dict[str, Any]:  # noqa: ASYNC109
        """The next message; `Empty` if none comes within `timeout` seconds."""
        end = None if timeout is None else monotonic() + timeout
        while True:
            left = 0.1 if end is None else min(0.1, max(0.0, end - monotonic()))
            try:
                return await super().get_msg(left)
            except Empty:
                if end is not None and monotonic() >= end:
                    raise


def unix_sockets() -> dict[str, Any]:
    """Return options that make a kernel manager use Unix sockets instead of TCP.

    Jupyter picks a kernel's ports seconds before the kernel binds them, so a parallel test can take
    one first. The sockets are in /tmp because macOS limits their paths to 104 bytes.
    """
    if sys.platform == "win32":
        return {}
    return {"transport": "ipc", "ip": f"/tmp/kernel-{uuid4().hex}"}


class _Client(AsyncKernelClient):
    shell_channel_class = Type(FastPollingChannel)


class _Manager(AsyncKernelManager):
    client_factory = Type(_Client)

    def __init__(self, **options: Any) -> None:
        super().__init__(**unix_sockets(), **options)


def client_of(notebook: Any = None, **options: Any) -> NotebookClient:
    """A client that runs `notebook`, or single cells, in a new kernel."""
    return NotebookClient(
        notebook or nbformat.v4.new_notebook(),
        kernel_name="python3",
        kernel_manager_class=_Manager,
        **options,
    )
