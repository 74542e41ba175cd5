"""The `clusterlab lecture` command."""

import argparse
import sys
from contextlib import ExitStack
from functools import partial
from pathlib import Path

from rich.console import Console

from clusterlab._runtime.prompts import ask_yes_or_no
from clusterlab.cli.share import add_address_arguments
from clusterlab.core.errors import ScenarioError

SUMMARY = "give a 50-minute lecture, with polls and a cluster to attack"
RETURN_S = 6.0
"""How long the private page has to reconnect after a restart, before another one is opened."""


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument("name", help="failover, cap, paxos, raft, or the path of your own notebook")
    instead = parser.add_mutually_exclusive_group()
    instead.add_argument(
        "--edit", action="store_true", help="open your own copy of the lecture in JupyterLab"
    )
    instead.add_argument(
        "--list", action="store_true", help="list the questions and decisions, with their names"
    )
    instead.add_argument(
        "--save",
        metavar="QUESTION",
        help="save a question or a decision as one HTML file, which needs no Python or network",
    )
    instead.add_argument(
        "--handout",
        action="store_true",
        help="save the lecture as a printable HTML file, with the answers but without the notes",
    )
    parser.add_argument(
        "--output",
        "-o",
        type=Path,
        help="the new file for --save or --handout, or its folder (default: the current folder)",
    )
    parser.add_argument(
        "--no-browser", action="store_true", help="print the URL instead of opening a browser"
    )
    parser.add_argument(
        "--resume",
        action=argparse.BooleanOptionalAction,
        help="continue where the lecture stopped, with its votes and links (default: ask, if that "
        "was within three hours; without a terminal, continue unless you have edited the notebook)",
    )
    add_address_arguments(parser)


def run(options: argparse.Namespace) -> int:
    """Give the lecture, or list or save its parts."""
    saves = options.save is not None or options.handout
    if options.output and not saves:
        raise ScenarioError("--output needs something to save. Add --handout or --save QUESTION.")
    if saves or options.list:
        _export(options)
    else:
        _give(options)
    return 0


def _export(options: argparse.Namespace) -> None:
    """List the lecture's moments, or save one of them or the handout."""
    from clusterlab.classroom.sharing import lecture_file
    from clusterlab.classroom.sharing.handout import handout_page
    from clusterlab.classroom.sharing.moments import HANDOUT, find_moments, moment_page
    from clusterlab.core.files.text import explain_write_errors, save_text
    from clusterlab.core.naming.lookup import check_name

    say = partial(Console(file=sys.stdout, highlight=False, markup=False).print, soft_wrap=True)
    path = lecture_file.find_lecture(options.name)
    slides = lecture_file.load_slides(path, say)
    moments = find_moments(slides)
    if not moments and not options.handout:
        raise ScenarioError(f"{path} has no questions. End a cell with a Vote or a decision.")
    if options.list:
        for name, moment in moments.items():
            say(f"{name}\n    {moment.question.slide}\n    {moment.summary}")
        say("To save one, replace --list with --save and its name.")
        return
    if not options.handout:
        check_name(options.save, moments, "question")
    target = options.output or Path()
    with explain_write_errors("the page", target):
        if target.is_dir():
            target /= f"{path.stem}-{options.save or HANDOUT}.html"
        if target.suffix.lower() not in (".html", ".htm"):
            raise ScenarioError(f"--output must end in .html, or be a folder that exists: {target}")
        if target.exists():
            raise ScenarioError(f"{target} already exists. Delete it, or choose another --output.")
    page = handout_page(slides) if options.handout else moment_page(moments[options.save])
    save_text("the page", target, [page])
    use = "print it" if options.handout else "use the arrow keys or a clicker"
    say(f"Saved {target}. Open it in a browser, and {use}.")


def _give(options: argparse.Namespace) -> None:
    """Give the lecture until the lecturer stops the command."""
    import threading
    import webbrowser

    from clusterlab._runtime.cells import in_folder
    from clusterlab.classroom.sharing import Address, codes, lecture_file, open_room, terminal
    from clusterlab.classroom.sharing.bookmark import Bookmark
    from clusterlab.classroom.sharing.lecture import Lecture
    from clusterlab.classroom.sharing.room import Room, stage_of
    from clusterlab.workspace.my_labs import open_lab

    if options.edit:
        copy = lecture_file.copy_lecture(options.name)
        open_lab(copy, port=options.port or None, browser=not options.no_browser)
    console = Console(file=sys.stdout, highlight=False, markup=False)  # cells get another stdout
    path = lecture_file.find_lecture(options.name)
    address = Address(options.host, options.port, options.code, options.public_url)
    say = partial(console.print, soft_wrap=True)
    bookmark, resumes = Bookmark(path, say), options.resume
    if resumes is None and bookmark.is_recent:
        if sys.stdin and sys.stdin.isatty() and console.is_terminal:
            resumes = ask_yes_or_no(console, f"Resume at {bookmark.summary}?", default=True)
        else:
            resumes = not bookmark.is_edited
    resumes = bool(resumes and bookmark.summary)
    with ExitStack() as cleanup:
        say(f"Preparing {path}")
        room = Room()
        screens = stage_of(room).screens
        with console.status("Recording the runs"):
            lecture = Lecture(lecture_file.load_slides(path, screens.warnings.append), room)
            cleanup.enter_context(in_folder(path.parent))  # for the attacks
            cleanup.callback(lecture.stop)
            screens.warnings += lecture.try_attacks()
        for warning in screens.warnings:
            say(warning)
        if not resumes:
            bookmark.keep_votes()
        earlier = bookmark.resume(lecture) if resumes else codes.Access(codes.short_code())
        cleanup.callback(open_room(address, room, earlier).close)
        cleanup.callback(bookmark.save, lecture, is_final=True)
        if resumes:
            pages = "reconnect by themselves" if screens.access == earlier else "need the new links"
            say(f"Resumed at slide {lecture.route.place.slide + 1}. Open pages {pages}.")
        terminal.invite(console, room, with_qr_code=False)
        say("To end the lecture, press Ctrl-C. The same command resumes it, with the votes.")
        say("To keep the students' names as well, press Save votes before you end it.")

        def open_private_page() -> None:
            if not any(screen.is_private for screen in list(screens.open.values())):
                webbrowser.open(screens.teacher_link)

        if not options.no_browser:  # some browsers block the call until they are closed
            opener = threading.Timer(RETURN_S if resumes else 0, open_private_page)
            opener.daemon = True
            opener.start()
        lecture.serve(partial(bookmark.save, lecture))
