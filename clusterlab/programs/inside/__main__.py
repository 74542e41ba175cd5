"""The fork server: loads a program once, and forks a process whenever one of its nodes starts.

Its standard input is a Unix socket. The simulator first sends the `Settings`, and then one message
for each new process, which consists of the node's folder, its disk's seed and the line to the
simulator.
"""

import _socket
import array
import gc
import os
import signal
import sys
import tempfile
from collections.abc import Iterator
from os import close
from pathlib import Path
from typing import NoReturn

from clusterlab.programs import wire
from clusterlab.programs.inside import hashes, listings, output, replacements
from clusterlab.programs.inside.kernel import Kernel
from clusterlab.programs.inside.limits import Limits
from clusterlab.programs.wire import Boot, Output, Settings


def main() -> None:
    """Serve until the simulator closes the socket."""
    control = _socket.socket(fileno=os.dup(0))
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    settings: Settings = wire.receive(control.fileno())
    sys.path[:] = settings.import_path
    kernel = Kernel(settings, control.fileno())
    replacements.install(kernel)
    from clusterlab.programs.inside import adapter, pools  # noqa: PLC0415 - after the replacements

    pools.install(kernel)
    limits = Limits(kernel)
    output.use_utf8()
    kernel.before_waiting = lambda: kernel.end(Output(refusal=_WAITS_AT_IMPORT))
    limits.folder = Path.cwd()
    try:
        adapter_class = hashes.unpickle(settings.adapter)
    except BaseException as error:  # noqa: BLE001 - importing a script may call `sys.exit`
        kernel.end(Output(refusal=f"can't be loaded: {adapter.describe_exception(error)}."))
    pools.end_threads(kernel)
    limits.folder = None
    classes = hashes.all_classes()
    _publish_copied_classes(classes)
    hashes.replace_default_hashes(classes)
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # so children don't become zombies
    gc.freeze()
    kernel.send(Output())
    for folder, disk_seed, channel in _requests(control):
        if os.fork() == 0:
            os.dup2(channel, kernel.channel)  # descriptors have the same numbers in every process
            close(channel)
            listings.seed(disk_seed)
            boot = _boot(kernel, limits, folder)
            adapter.RunningAdapter(kernel, limits, adapter_class, boot).run()
        close(channel)


_WAITS_AT_IMPORT = (
    "waits while it is being imported. Start the server in the adapter's `run`, and put a script's "
    'main part under `if __name__ == "__main__":`.'
)


def _requests(control: _socket.socket) -> Iterator[tuple[Path, int, int]]:
    descriptors = array.array("i")
    while True:
        request, ancillary, _, _ = control.recvmsg(64, _socket.CMSG_LEN(descriptors.itemsize))
        if not request:
            _exit()
        descriptors.frombytes(ancillary[0][2])
        control.send(b"!")
        name, disk_seed = request.decode().split()
        yield Path(name).resolve(), int(disk_seed), descriptors.pop()


def _exit() -> NoReturn:
    os._exit(0)  # the program's `atexit` handlers are not meant for this process


def _boot(kernel: Kernel, limits: Limits, folder: Path) -> Boot:
    now_ms, boot, _, jumped_ms = kernel.receive()
    assert isinstance(boot, Boot)
    kernel.capture.start(folder.with_suffix(".output"))
    os.chdir(folder)
    tempfile.tempdir = str(folder)
    limits.folder = folder
    kernel.before_waiting = lambda: None
    kernel.clock.boot(boot.seed, now_ms, jumped_ms)
    kernel.network.boot(boot.name, boot.seed)
    replacements.seed(boot.seed)
    gc.collect()  # later collections then happen at the same points in every run
    return boot


def _publish_copied_classes(classes: list[type]) -> None:
    """Let the program pickle objects of classes that came from a notebook or a script."""
    for cls in classes:
        if getattr(cls, "__module__", None) == "__main__":
            globals().setdefault(cls.__name__, cls)


if __name__ == "__main__":
    main()
