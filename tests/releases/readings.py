"""What a user gets from a stored file, as plain data.

A release's own answers are stored beside its files, and the tests compare today's with them. They
leave out explanations, which any release may reword.
"""

import csv
import json
import re
import shlex
from collections import Counter
from contextlib import closing
from html import unescape
from urllib.parse import parse_qsl, urlsplit

from clusterlab import History, cli, lost_writes
from clusterlab.classroom.sharing.bookmark import Bookmark
from clusterlab.classroom.sharing.lecture import Lecture
from clusterlab.classroom.sharing.lecture_file import load_slides
from clusterlab.classroom.sharing.room import Room
from clusterlab.classroom.sharing.slides import Vote, contents_of
from clusterlab.cli.play import fragment_for
from clusterlab.course.game_levels import GAME
from clusterlab.game.sandbox_links import DURATION_MS_MAX
from clusterlab.histories import check_staleness
from clusterlab.interviews.challenges.challenge import find_challenge
from clusterlab.interviews.design_round.workbench import Workbench
from clusterlab.interviews.incidents.play import IncidentAttempt, list_incidents, unfinished
from clusterlab.interviews.mock import review_states
from clusterlab.notebook.overview import progress as course_map
from clusterlab.problems.board.reading import read_position
from clusterlab.problems.exams.exam import generate
from clusterlab.problems.exams.exam_file import read_plan
from clusterlab.problems.exams.markdown import markdown_html
from clusterlab.problems.exams.plan import OpenQuestion
from clusterlab.problems.practice import Session
from clusterlab.workspace import progress
from tests.problems.exam_from_topics import make_exam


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


def sandbox_link(url):
    """The state of the sandbox at the end of a shared run."""
    link = fragment_for(GAME, url).removeprefix("#/sandbox/")
    request = {"type": "sandbox", "session": "", "link": link, "seek_ms": DURATION_MS_MAX}
    frame = GAME.respond(request)
    servers = frame["nodes"][:5]
    return {
        "link": frame["link"],
        "elapsed_ms": frame["elapsed_ms"],
        "roles": [node["role"] for node in servers],
        "terms_and_commits": [[value for _, value in node["facts"]] for node in servers],
        "damage": frame["damage"] and frame["damage"]["name"],
    }


def challenge_link(url):
    """The level and the number of moves that a challenge opens, and the par that it is held to."""
    _, page, level, moves = fragment_for(GAME, url).split("/")
    par = GAME.respond({"type": "play", "level": level})["par"]
    return {"page": page, "level": level, "moves": int(moves), "par": par}


def board_link(url):
    """The position that a link to the analysis board opens, and the answers about it."""
    ((protocol, text),) = parse_qsl(urlsplit(url).fragment)
    position = read_position(protocol, [text])
    return {"names": [*position.names], "cells": position.cells(), **position.results()}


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


def labs(names):
    """What the course map counts for these labs, without the totals, which may grow."""
    rows = course_map().rows
    return {
        name: [str(rows[name][column]).split()[0] for column in ("predictions", "exercises passed")]
        for name in names
    }


def backup(path, host):
    """What the practice page's overview and its editors show after a backup is restored."""
    files = {name: file["content"] for name, file in json.loads(path.read_bytes()).items()}
    request = {"type": "standing", "progress": [files["my-labs/progress-practice.jsonl"]]}
    new = host.respond({**request, "progress": []})["standing"]
    return {
        "started": [
            route for route, one in host.respond(request)["standing"].items() if one != new[route]
        ],
        "designs": {
            name: saved_design(code, find_challenge(name))
            for name, code in files["practice-designs.json"].items()
        },
        "levels": [level for level in files["break-the-cluster.json"] if level in GAME.levels],
    }


def saved_design(code, challenge=None):
    """The parts of the design that a saved program defines, and its machines."""
    design = Workbench(code, challenge).load(code).design
    return {
        part.name: [type(part).__name__, *design.machines_in(part.name)] for part in design.parts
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
    problems = [*map(_problem, made.slots, made.variants[0])]
    return {"codes": [*map(made.code, range(options.variants))], "problems": problems}


def exam_file(path):
    """The codes of the variants that an exam file describes, and everything that they ask."""
    made = generate(read_plan(path, {}))
    items = [
        [item.title, markdown_html(item.question), markdown_html(item.marking), item.points]
        if isinstance(item, OpenQuestion)
        else [list(item.shares), *(_problem(item.slot, problem) for problem in item.problems)]
        for item in made.items
    ]
    return {
        "codes": [*map(made.code, range(made.plan.variants))],
        "head": [made.plan.title, made.plan.minutes, markdown_html(made.plan.instructions)],
        "items": items,
    }


def _problem(slot, problem):
    return {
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


def shop_trace(trace):
    """The number of events of each kind in a trace, and how each of its orders ended."""
    return {
        "events": dict(Counter(event.kind for event in trace)),
        "orders": [[op.call.seat, op.call.customer, op.value] for op in History.of(trace).ok()],
    }


def design_run(design, cluster):
    """The wrong results of a design that ran as a cluster."""
    lost = lost_writes(cluster.history, design["db"].changes(cluster))
    return {"lost_writes": [repr(write.call) for write in lost], **history(cluster.history)}


def history(operations):
    """The size of a history, and whether its reads were fresh."""
    return {"operations": len(operations), "fresh": check_staleness(operations, ms=0).ok}


def lecture(path):
    """The words, pictures and questions on each slide of a lecture, and its notes."""
    return [
        {
            "heading": _words(slide.heading),
            "minutes": slide.minutes,
            "text": _words(slide.body),
            "images": slide.body.count("<img"),
            "notes": _words(slide.notes),
            "content": slide.content and type(slide.content).__name__,
            "vote": _vote(slide.content) if isinstance(slide.content, Vote) else None,
        }
        for slide in load_slides(path)
    ]


def resumed_lecture(notebook, saved):
    """The slide, the votes and the links with which a lecture resumes from a saved file."""
    path = Bookmark(notebook, print).path
    path.parent.mkdir(exist_ok=True)
    path.write_bytes(saved.read_bytes())
    with closing(Room()) as room:
        resumed = Lecture(load_slides(notebook), room)
        access = Bookmark(notebook, print).resume(resumed)
        resumed.stop()
        return {
            "slide": resumed.route.place.slide,
            "votes": [[poll.question, *poll.choices.values()] for poll in room.votes],
            "access": list(access),
        }


def _words(html):
    return " ".join(unescape(re.sub("<[^>]+>", " ", html)).split())


def _vote(vote):
    poll, _ = contents_of(vote)
    return poll.name or [poll.question, *poll.options, poll.answer]


def rows(path):
    """The rows of a file of votes or grades."""
    return list(csv.DictReader(path.read_text("utf-8-sig").splitlines()))
