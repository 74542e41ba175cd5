"""Clocks, the standard streams and directory listings."""

import asyncio
import datetime as dt
import faulthandler
import glob
import io
import os
import resource
import shutil
import signal
import sys
import time
from pathlib import Path

from tests.programs.calls.support import SHORT_S, outcome, pair, timed

CLOCKS = ("REALTIME", "MONOTONIC", "MONOTONIC_RAW", "BOOTTIME", "TAI")


def case_clocks_advance_during_a_sleep():
    def read():
        named = [time.clock_gettime(getattr(time, f"CLOCK_{name}")) for name in CLOCKS]
        return [*named, time.time(), time.monotonic(), time.perf_counter_ns() / 1e9]

    before = read()
    time.sleep(5 * SHORT_S)
    return [(b - a > SHORT_S, b > 1.5e9) for a, b in zip(before, read(), strict=True)]


def case_cpu_time_stands_still_during_a_sleep():
    def read():
        own = time.clock_gettime(time.CLOCK_THREAD_CPUTIME_ID)
        usage = resource.getrusage(resource.RUSAGE_SELF).ru_utime
        return time.process_time(), time.thread_time(), own, os.times().user, usage

    before = read()
    time.sleep(20 * SHORT_S)
    return [b - a < 15 * SHORT_S for a, b in zip(before, read(), strict=True)]


def case_a_loop_that_watches_the_cpu_time_ends():
    end = time.process_time() + 0.001
    while time.process_time() < end:
        pass


def case_invalid_times():
    seen = [outcome(time.sleep, value) for value in (None, "1", -1, float("nan"), 0)]
    return [*seen, outcome(time.clock_gettime, 999), time.get_clock_info("monotonic").adjustable]


def case_asyncio_timers():
    async def expire():
        async with asyncio.timeout_at(asyncio.get_running_loop().time() + SHORT_S):
            await asyncio.Event().wait()

    return timed(asyncio.run, expire()), timed(asyncio.run, asyncio.sleep(SHORT_S))


def case_standard_streams():
    streams = sys.stdin, sys.stdout, sys.stderr
    seen = [(each.fileno(), each.name, each.isatty(), each.readable()) for each in streams]
    wrapper = io.TextIOWrapper(sys.stdout.buffer, "utf-8")
    return seen, sys.stdout is sys.__stdout__, wrapper.detach().write(b""), sys.stdin.read()


def case_redirecting_the_output():
    saved = os.dup(1)
    with Path("log").open("w") as log:
        os.dup2(log.fileno(), 1)
    print("redirected", flush=True)
    os.dup2(saved, 1)
    os.close(saved)
    return Path("log").read_text()


def case_faulthandler():
    faulthandler.enable()
    return faulthandler.is_enabled(), faulthandler.dump_traceback(), faulthandler.disable()


def case_listings():
    Path("tree/sub").mkdir(parents=True)
    Path("tree/file").touch()
    fd = os.open("tree", os.O_RDONLY)
    seen = [sorted(os.listdir(path)) for path in ("tree", b"tree", Path("tree"), fd)]
    with os.scandir(path="tree") as entries:
        seen += [sorted((each.path, each.is_dir()) for each in entries), next(entries, None)]
    seen += [
        outcome(each, path) for each in (os.listdir, os.scandir) for path in ("x", "tree/file")
    ]
    seen += [sorted(glob.glob("tree/**", recursive=True)), sorted(Path("tree").rglob("*"))]
    seen += [[name for name, *_ in os.fwalk("tree")], os.scandir in os.supports_fd, os.close(fd)]
    return [
        *seen,
        shutil.rmtree.avoids_symlink_attacks,
        shutil.rmtree("tree"),
        Path("tree").exists(),
    ]


def case_dates():
    now = dt.datetime.now(dt.UTC)
    return repr(dt.datetime.fromisoformat("2020-01-02")), issubclass(type(now.min), dt.datetime)


def case_syncing():
    with Path("file").open("w") as file:
        return [outcome(os.fsync, each) for each in (file, file.fileno(), 150, "x", pair()[0])]


async def case_a_signal_that_the_program_raises():
    handled = asyncio.Event()
    asyncio.get_running_loop().add_signal_handler(signal.SIGUSR2, handled.set)
    signal.raise_signal(signal.SIGUSR2)
    return await handled.wait()
