"""Raises an exception inside a running task or thread, without any hook in the product."""

import asyncio
import linecache
import sys
import threading
from contextlib import contextmanager


class InjectedError(Exception):
    """A simulated bug. Its message must appear only in the log."""

    def __init__(self):
        super().__init__("confidential detail")


def fail_task(task):
    """Raise in a task that is waiting for a timer, event or task; otherwise return False."""
    coroutine = task.get_coro()
    while asyncio.iscoroutine(inner := coroutine.cr_await) and hasattr(inner, "cr_await"):
        coroutine = inner
    waiter = task._fut_waiter
    is_idle = coroutine.__qualname__ in {"sleep", "Event.wait", "_wait", "FeatureHost._wait_until"}
    if not is_idle or waiter is None or waiter.done():
        return False
    waiter.set_exception(InjectedError())
    return True


@contextmanager
def traceable_threads():
    """Let `fail_thread` work on the supervised threads that are started in this block."""
    previous = threading.gettrace()
    threading.settrace(lambda *_: None)
    try:
        yield
    finally:
        threading.settrace(previous)


def fail_thread(thread):
    """Raise at the top of a supervised thread's loop, when the thread next gets there."""
    frames = [sys._current_frames()[thread.ident]]
    while frames[-1].f_code.co_name != "attempt":
        frames.append(frames[-1].f_back)

    def trace(frame, event, _argument):
        line = linecache.getline(frame.f_code.co_filename, frame.f_lineno)
        if event == "line" and line.lstrip().startswith("while "):
            raise InjectedError
        return trace

    frames[-2].f_trace = trace
