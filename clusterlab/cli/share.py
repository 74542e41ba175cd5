"""The `clusterlab share` command."""

import argparse

SUMMARY = "let a class vote on an experiment, watch it and inject faults"


def add_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the command's arguments."""
    parser.add_argument(
        "name",
        nargs="?",
        default="raft-failover",
        help="the experiment to share; a comparison shows all its runs (default: raft-failover)",
    )
    add_address_arguments(parser)
    parser.add_argument(
        "--may",
        choices=("look", "vote", "act"),
        default="vote",
        help="what guests may do: only watch; vote, and inject faults after the experiment "
        "(default); or also inject faults from the start",
    )
    parser.add_argument(
        "--engine",
        choices=("live", "sim"),
        help="processes on Ray, or the simulator (default: CLUSTERLAB_ENGINE, or else live if Ray "
        "can run)",
    )
    parser.add_argument("--seed", type=int, default=0, help="the random seed (default: 0)")
    parser.add_argument(
        "--speed",
        type=float,
        default=0.2,
        help="seconds of cluster time per second of real time (default: 0.2, or faster if a "
        "simulated run would take more than five minutes)",
    )


def add_address_arguments(parser: argparse.ArgumentParser) -> None:
    """Declare the arguments that say where guests find a room."""
    parser.add_argument(
        "--host",
        default="127.0.0.1",
        help="the address to listen on; 0.0.0.0 admits other devices (default: 127.0.0.1)",
    )
    parser.add_argument(
        "--port",
        type=int,
        default=0,
        help="the port to listen on (default: any free port, or 8642 with --code or --public-url)",
    )
    parser.add_argument(
        "--code",
        help="the last part of the link, if you want to keep one link for the term: 6 to 32 "
        "letters, digits or hyphens (default: a random code)",
    )
    parser.add_argument(
        "--public-url",
        metavar="URL",
        help="the address of your own proxy or tunnel, which forwards to the port",
    )


def run(options: argparse.Namespace) -> int:
    """Share the experiment with a class until the teacher stops the command."""
    from clusterlab.classroom.sharing import terminal

    settings = options.seed, options.speed, options.engine
    link = {"code": options.code, "public_url": options.public_url}
    terminal.run(options.name, options.host, options.port, options.may, *settings, **link)
    return 0
