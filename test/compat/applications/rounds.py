"""Helpers shared by the Python applications. See application in applications_test.go."""

import os
import sys
import time

address = os.environ["REDIS_URL"]


def again(attempt):
    """Retries an attempt until it succeeds."""
    end = time.monotonic() + 30
    while True:
        try:
            return attempt()
        except Exception:
            if time.monotonic() > end:
                raise
            time.sleep(0.05)


def jobs(round, add, result):
    """Exercises a queue. add enqueues a named job and returns a handle. result returns the job's result for a handle,
    or None while the job is pending. Every job that add accepted must run."""
    waiting = {name: again(lambda: add(name)) for name in (f"{round}-{i}" for i in range(10))}
    end = time.monotonic() + 30
    while waiting:
        for name, handle in list(waiting.items()):
            if again(lambda: result(handle)) == "did " + name:
                del waiting[name]
        assert time.monotonic() < end, f"never ran: {list(waiting)}"
        time.sleep(0.02)


def rounds(work):
    for line in sys.stdin:
        try:
            work(line.strip())
            print("ok", flush=True)
        except Exception as e:
            print("error", type(e).__name__, str(e).replace("\n", " "), flush=True)
