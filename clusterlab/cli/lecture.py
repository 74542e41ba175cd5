"""The `clusterlab lecture` command."""

from __future__ import annotations

import argparse
from contextlib import ExitStack

from rich.console import Console

from clusterlab.cli.share import add_address_arguments

SUMMARY = "give a 50-minute lecture, with polls and a cluster to attack"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument("name", help="failover, cap, paxos, raft, or the path of your own notebook")
    parser.add_argument(
        "--edit", action="store_true", help="open your own copy of the lecture in JupyterLab"
    )
    parser.add_argument(
        "--no-browser", action="store_true", help="print the URL instead of opening a browser"
    )
    add_address_arguments(parser)


def run(options: argparse.Namespace) -> int:
    """Give the lecture until the lecturer stops the command."""
    import threading
    import webbrowser

    from clusterlab.classroom.sharing import Address, codes, lecture_file, open_room, terminal
    from clusterlab.classroom.sharing.lecture import Lecture
    from clusterlab.classroom.sharing.room import stage_of
    from clusterlab.workspace.my_labs import open_lab

    if options.edit:
        copy = lecture_file.copy_lecture(options.name)
        open_lab(copy, port=options.port or None, browser=not options.no_browser)
    console = Console(highlight=False, markup=False)
    path = lecture_file.find_lecture(options.name)
    address = Address(options.host, options.port, options.code, options.public_url)
    with ExitStack() as cleanup:
        room = open_room(address, default_code=codes.short_code())
        cleanup.callback(room.close)
        console.print(f"Preparing {path}", soft_wrap=True)
        with console.status("Recording the runs"):
            lecture = Lecture(lecture_file.load_slides(path), room)
        cleanup.callback(lecture.stop)
        terminal.invite(console, room, with_qr_code=False)
        console.print("To end the lecture, press Ctrl-C. If you want the votes, save them first.")
        if not options.no_browser:  # some browsers block the call until they are closed
            link = stage_of(room).screens.teacher_link
            threading.Thread(target=webbrowser.open, args=[link], daemon=True).start()
        lecture.serve()
