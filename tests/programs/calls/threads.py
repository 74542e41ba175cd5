"""Locks, queues and the jobs of thread pools."""

import _thread
import asyncio
import contextvars
import copy
import decimal
import os
import queue
import signal
import socket
import sqlite3
import threading
import time
from concurrent import futures
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

from tests.programs.calls.support import SHORT_S, fill, outcome, pair, timed

VARIABLE = contextvars.ContextVar("variable", default="unset")
USED_AT_IMPORT = ThreadPoolExecutor(1)
AT_IMPORT = USED_AT_IMPORT.submit(int, "7").result()


def held(lock):
    lock.acquire()
    return lock


def case_timed_waits():
    full, condition = queue.Queue(1), held(threading.Condition())
    full.put(1)
    waits = [
        held(threading.Lock()).acquire,
        held(_thread.allocate_lock()).acquire,
        held(threading.BoundedSemaphore()).acquire,
        threading.Event().wait,
        threading.Barrier(2).wait,
        condition.wait,
        lambda timeout: condition.wait_for(bool, timeout),
        lambda timeout: full.put(2, timeout=timeout),
        *(kind().get for kind in (queue.SimpleQueue, queue.Queue, queue.PriorityQueue)),
        futures.Future().result,
        lambda timeout: signal.sigtimedwait([signal.SIGUSR1], timeout),
        lambda timeout: len(futures.wait([futures.Future()], timeout).done),
        lambda timeout: next(futures.as_completed([futures.Future()], timeout)),
    ]
    return [timed(wait, timeout=SHORT_S) for wait in waits]


def case_locks():
    lock, reentrant = threading.Lock(), threading.RLock()
    seen = [outcome(lock.release), lock.acquire(), lock.locked(), lock.acquire(False)]
    seen += [outcome(lock.acquire, False, 1), outcome(lock.acquire, timeout=-2), lock.release()]
    seen += [outcome(copy.deepcopy, each) for each in (lock, reentrant)]
    with reentrant, reentrant, lock as value:
        seen += [value, isinstance(lock, _thread.LockType)]
    return [*seen, outcome(reentrant.release), outcome(threading.Condition(lock).notify)]


def case_simple_queues():
    items = queue.SimpleQueue[int]()
    seen = [items.empty(), outcome(items.get_nowait), outcome(items.get, False)]
    seen += [outcome(items.get, timeout=-1), items.put(1), items.put_nowait(2), items.qsize()]
    return [*seen, items.get(), items.get(timeout=1)]


def case_a_job_has_a_thread_of_its_own():
    def identity():
        thread = threading.current_thread()
        return thread.name, thread is threading.main_thread(), threading.get_ident() == main

    main, before = threading.get_ident(), threading.active_count()
    with ThreadPoolExecutor(1, "named") as pool:
        seen = [pool.submit(identity).result(), threading.active_count() - before]
        seen.append(len({pool.submit(threading.get_ident).result() for _ in range(3)}))
        seen.append(outcome(pool.submit(signal.signal, signal.SIGUSR1, signal.SIG_DFL).result))
    return [*seen, threading.active_count() - before, outcome(pool.submit, int)]


def case_initializers_and_thread_locals():
    local, calls = threading.local(), []
    local.value = "main"

    def initialize(value):
        calls.append(vars(local).copy())
        local.value = value

    with ThreadPoolExecutor(1, initializer=initialize, initargs=("worker",)) as pool:
        seen = [pool.submit(lambda: local.value).result() for _ in range(2)]
    with ThreadPoolExecutor(1, initializer=int, initargs=("x",)) as broken:
        seen += [outcome(broken.submit(int).result), outcome(broken.submit, int)]
    return seen, calls, local.value


async def case_context_variables():
    VARIABLE.set("caller")
    decimal.getcontext().prec = 5
    loop = asyncio.get_running_loop()
    seen = [await asyncio.to_thread(VARIABLE.get), await loop.run_in_executor(None, VARIABLE.get)]
    await loop.run_in_executor(None, VARIABLE.set, "job")
    return seen, VARIABLE.get(), await loop.run_in_executor(None, lambda: decimal.getcontext().prec)


async def case_event_loops_in_jobs():
    loop = asyncio.get_running_loop()

    def call_back():
        return asyncio.run_coroutine_threadsafe(asyncio.sleep(SHORT_S, "outer"), loop).result()

    return [
        await asyncio.to_thread(outcome, asyncio.get_running_loop),
        await asyncio.to_thread(outcome, asyncio.get_event_loop),
        await asyncio.to_thread(timed, asyncio.run, asyncio.sleep(SHORT_S, "inner")),
        await asyncio.to_thread(timed, call_back),
    ]


async def case_sqlite_checks_the_thread():
    seen = []
    for checks in (True, False):
        with closing(sqlite3.connect(":memory:", check_same_thread=checks)) as database:
            seen += [await asyncio.to_thread(outcome, lambda: database.execute("").fetchall())]
    return seen


def case_a_job_waits_for_the_submitters_lock():
    def append(lock):
        with lock:
            order.append("job")

    order = []
    with ThreadPoolExecutor(1) as pool:
        for lock in (threading.Lock(), threading.RLock()):
            with lock:
                job = pool.submit(append, lock)
                order.append(timed(job.result, SHORT_S))
            job.result()
    return order


def case_a_job_notifies_the_submitter():
    def notify():
        with condition:
            condition.notify()

    condition = threading.Condition()
    with ThreadPoolExecutor() as pool, condition:
        pool.submit(notify)
        return condition.wait()


def case_jobs_queue_up_and_can_be_cancelled():
    started, release = threading.Event(), threading.Event()
    pool = ThreadPoolExecutor(1)
    first = pool.submit(lambda: started.set() or release.wait())
    second, third = pool.submit(int), pool.submit(int)
    seen = [started.wait(), first.running(), first.cancel(), second.done(), second.cancel()]
    pool.shutdown(wait=False, cancel_futures=True)
    release.set()
    return [*seen, first.result(), third.cancelled(), pool.shutdown()]


def case_jobs_run_side_by_side():
    barrier = threading.Barrier(3)
    with ThreadPoolExecutor(3) as pool:
        ranks = sorted(pool.map(barrier.wait, [None] * 3))
        return ranks, pool.submit(lambda: pool.submit(int, "5").result()).result()


def case_a_job_serves_a_socket():
    a, b = pair()
    with ThreadPoolExecutor() as pool:
        pool.submit(lambda: b.sendall(b.recv(9).upper()))
        a.send(b"abc")
        return a.recv(9)


def case_sendall_has_one_timeout_for_all_its_data():
    def read_slowly():
        while not is_done.wait(SHORT_S / 2):
            b.recv(200_000)

    (a, b), is_done = socket.socketpair(), threading.Event()
    fill(a)
    a.settimeout(3 * SHORT_S)
    with ThreadPoolExecutor() as pool:
        pool.submit(read_slowly)
        return outcome(a.sendall, bytes(5_000_000)), is_done.set(), a.close()


def case_a_job_can_poll():
    items, lock = [], held(threading.Lock())

    def spin():
        while not lock.acquire(blocking=False):
            pass
        items.append("done")

    with ThreadPoolExecutor() as pool:
        pool.submit(spin)
        time.sleep(SHORT_S)
        lock.release()
    return items


def case_a_loop_waits_for_its_jobs_when_it_ends():
    def job():
        time.sleep(3 * SHORT_S)
        finished.append(True)

    async def start():
        asyncio.get_running_loop().run_in_executor(None, job)

    finished = []
    asyncio.run(start())
    return finished


def case_a_pool_that_was_used_at_import():
    return AT_IMPORT, USED_AT_IMPORT.submit(int, "8").result()


def case_a_job_waits_for_a_pipe():
    reader, writer = os.pipe()
    with ThreadPoolExecutor() as pool:
        job = pool.submit(os.read, reader, 1)
        return os.write(writer, b"x"), job.result(), os.close(reader), os.close(writer)
