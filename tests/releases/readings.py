"""What a user gets from a stored file, as plain data.

A release's own answers are stored beside its files, and the tests compare today's with them. They
leave out explanations, which any release may reword.
"""

import shlex

from clusterlab import cli, lost_writes
from clusterlab.cli.play import fragment_for
from clusterlab.course.game_levels import GAME
from clusterlab.histories import check_staleness
from clusterlab.interviews.incidents.play import IncidentAttempt, list_incidents, unfinished
from clusterlab.interviews.mock import review_states
from clusterlab.problems.exams.exam import make_exam
from clusterlab.problems.practice import Session
from clusterlab.workspace import progress


def game_link(url):
    """Where `clusterlab play URL` ends up: the moves that win, and the last position."""
    link = fragment_for(GAME, url).removeprefix("#/replay/")
    frames = GAME.respond({"type": "link", "link": link})["frames"]
    last = frames[-1]
    return {
        "wins_at": [number for number, frame in enumerate(frames) if frame["win"]],
        "par": last["par"],
        "down": [node["id"] for node in last["nodes"] if node["down"]],
        "leaders": [node["id"] for node in last["nodes"] if node["role"] == "leader"],
        "partition": [list(side) for side in last["partition"]],
        "in_flight": len(last["messages"]),
    }


def stars(page):
    """The stars of each level that has some, on the game's map in a browser."""
    page.locator(".pl-map").wait_for()
    return {
        tile.get_attribute("href"): tile.get_by_role("img").get_attribute("aria-label")
        for tile in page.locator('.pl-tile[data-state="won"]').all()
    }


def practice():
    """What the current progress file means for problems, interviews, incidents and challenges."""
    answered_at = {name: at for at, name, _ in progress.records_of("answered")}
    next_problems = {}
    for topic in ("raft", "paxos", "quorums", "clocks"):
        next_problems[topic] = Session([topic], seed="later").next_turn().heading
    return {
        "next_problems": next_problems,
        "self_test": progress.latest_value("self-test", "self-test"),
        "reviews": {
            name: {
                "score": state.score,
                "due_after_days": (state.due - answered_at[f"22/{name}"]).days,
            }
            for name, state in review_states().items()
        },
        "incidents": {name: status for name, _, status in list_incidents() if status},
        "resumed_at": {
            name: IncidentAttempt(name, steps).stage for name, steps in unfinished().items()
        },
        "passed": sorted(progress.latest_values("passed")),
    }


def exam_command(seed_file):
    """The arguments of the command in an exam's seed.txt."""
    return shlex.split(seed_file.read_text("utf-8").splitlines()[-1])[1:]


def exam(seed_file):
    """The codes of an exam's variants, and the problems of the first one with their answers."""
    options = cli.parser().parse_args(exam_command(seed_file))
    made = make_exam(
        options.seed, options.topics, options.minutes, options.variants, options.difficulty
    )
    problems = [
        {
            "kind": slot.kind.name,
            "difficulty": slot.difficulty,
            "text": problem.text,
            "figure": problem.figure and problem.figure.text(),
            "parts": [
                {
                    "prompt": part.prompt,
                    "options": list(part.options),
                    "answers": sorted(map(part.format, part.accepted)),
                }
                for part in problem.parts
            ],
        }
        for slot, problem in zip(made.slots, made.variants[0], strict=True)
    ]
    return {"codes": [*map(made.code, range(options.variants))], "problems": problems}


def design_run(design, cluster):
    """The wrong results of a design that ran as a cluster."""
    lost = lost_writes(cluster.history, design["db"].changes(cluster))
    return {"lost_writes": [repr(write.call) for write in lost], **history(cluster.history)}


def history(operations):
    """The size of a history, and whether its reads were fresh."""
    return {"operations": len(operations), "fresh": check_staleness(operations, ms=0).ok}
