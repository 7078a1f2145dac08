"""Runs the background tasks and threads of a node, and restarts those that fail.

Start every long-lived task with `spawn` and every long-lived thread with `supervised_thread` or
`critical_thread`. They find the node's supervisor in a context variable, which tasks and these
threads inherit from whatever started them, so several nodes can share a process.

Names appear in metrics and in the unauthenticated `/health`. They must be fixed words, never a
user's; tasks that run once per resource share a name and differ in `item`, which is only logged.
"""

from __future__ import annotations

import asyncio
import contextlib
import contextvars
import threading
import time
from collections import Counter
from collections.abc import Callable, Coroutine, Iterator
from dataclasses import dataclass
from typing import Any, Final, Literal

import structlog

from engine.core.containment import ItemFailures, item_failures

log = structlog.get_logger(__name__)

FIRST_DELAY_S: Final = 0.1
DELAY_S_MAX: Final = 30.0
URGENT_DELAY_S_MAX: Final = 5.0
"""The longest backoff for tasks without which no job runs."""
STABLE_S: Final = 60.0
"""A restarted task has recovered, and its backoff is reset, once it has run this long."""
RECURRENCE_S: Final = 1800.0
"""A task that fails again within this time must run twice that gap to count as recovered."""
STOP_POLL_S: Final = 0.05

Work = Callable[[], Coroutine[Any, Any, None]]
State = Literal["running", "recovering", "restarting"]


class UnexpectedExitError(Exception):
    """A loop returned although it should run until it is stopped."""


@dataclass(frozen=True, slots=True)
class TaskStatus:
    """The status of the background tasks or threads that share one name.

    Attributes:
        state: "restarting" during the backoff, then "recovering" until the task is stable.
        restarts: the number of restarts since the node started.
        error: the exception's type, until the task has recovered. Never its message.
        failing_items: how many jobs, runs, files or resources the task cannot process.
    """

    name: str
    state: State
    restarts: int
    error: str
    failing_items: int

    @property
    def is_failing(self) -> bool:
        """Whether the task has failed or has failing items, which raises an alarm."""
        return self.state != "running" or self.failing_items > 0


class _Task:
    """One supervised task or thread, across its restarts."""

    def __init__(self, name: str, item: str, now: Callable[[], float]):
        self.name = name
        self.item = item
        self.items = ItemFailures(name, now)
        self.error = ""
        self._now = now
        self._delay_s = 0.0
        self._resumed = 0.0
        self._recurrence_s = 0.0

    @property
    def state(self) -> State:
        if not self.error:
            return "running"
        ran_s = self._now() - self._resumed
        if ran_s < 0:
            return "restarting"
        return "recovering" if ran_s < max(STABLE_S, 2 * self._recurrence_s) else "running"

    def fail(self, error: BaseException, delay_s_max: float) -> float:
        """Record a failure, and return the seconds to wait before the restart."""
        ran_s = self._now() - self._resumed
        is_first = self.state == "running"
        self._delay_s = FIRST_DELAY_S if is_first else min(2 * self._delay_s, delay_s_max)
        # Otherwise the alarm would flap for a task that runs rarely and fails every time.
        self._recurrence_s = ran_s if self.error and ran_s < RECURRENCE_S else 0.0
        self._resumed = self._now() + self._delay_s
        self.error = type(error).__name__
        return self._delay_s


class Supervisor:
    """Thread-safe tracker of a node's background tasks and their failures.

    Args:
        on_fatal: called with the reason when a critical thread fails, in that thread.
        now: returns the monotonic time in seconds.
    """

    def __init__(
        self,
        on_fatal: Callable[[str], None] = lambda _: None,
        now: Callable[[], float] = time.monotonic,
    ):
        self.on_fatal = on_fatal
        self._now = now
        self._lock = threading.Lock()
        self._tasks: set[_Task] = set()
        self._restarts: Counter[str] = Counter()

    def activate(self) -> None:
        """Make this the supervisor of all tasks that the calling task or thread starts."""
        _current.set(self)

    def statuses(self) -> list[TaskStatus]:
        """Return the status of the current background tasks, sorted by name."""
        by_name: dict[str, list[_Task]] = {}
        with self._lock:
            for task in self._tasks:
                by_name.setdefault(task.name, []).append(task)
        return [self._status(name, by_name[name]) for name in sorted(by_name)]

    def restarts(self) -> dict[str, int]:
        """Return the restart count of every task that has run on this node, by name."""
        with self._lock:
            return dict(self._restarts)

    def _status(self, name: str, tasks: list[_Task]) -> TaskStatus:
        failed = [(state, task.error) for task in tasks if (state := task.state) != "running"]
        state, error = max(failed) if failed else ("running", "")
        items = sum(len(task.items.current()) for task in tasks)
        return TaskStatus(name, state, self._restarts[name], error, items)

    @contextlib.contextmanager
    def _track(self, name: str, item: str = "") -> Iterator[_Task]:
        task = _Task(name, item, self._now)
        item_failures.set(task.items)
        with self._lock:
            self._tasks.add(task)
            self._restarts.setdefault(name, 0)
        try:
            yield task
        finally:
            with self._lock:
                self._tasks.remove(task)

    def _report(self, task: _Task, error: BaseException, delay_s_max: float) -> float:
        """Log and count a failure, and return the seconds to wait before the restart."""
        delay_s = task.fail(error, delay_s_max)
        log.error(
            "background task failed and will be restarted",
            task=task.name,
            **({"item": task.item} if task.item else {}),
            delay_s=delay_s,
            exc_info=error,
        )
        with self._lock:
            self._restarts[task.name] += 1
        return delay_s


_current: Final = contextvars.ContextVar("supervisor", default=Supervisor())  # noqa: B039
"""The active supervisor. Outside a node, a default one restarts and logs failed tasks."""


def spawn(
    name: str,
    work: Work,
    *,
    item: str = "",
    may_return: bool = False,
    is_urgent: bool = False,
    loop: asyncio.AbstractEventLoop | None = None,
) -> asyncio.Task[None]:
    """Start a task that calls `work` again, with exponential backoff, whenever it fails.

    Args:
        name: a fixed name, never user input, because it appears in metrics and `/health`.
        work: must be safe to call again after it failed at any point.
        item: the resource that this task serves, if there is one task per resource.
        may_return: whether `work` is finite. Otherwise returning counts as a failure.
        is_urgent: whether jobs cannot run without it, which limits the backoff.
        loop: needed only if the calling thread's event loop is not running yet.
    """
    supervisor = _current.get()
    delay_s_max = URGENT_DELAY_S_MAX if is_urgent else DELAY_S_MAX

    async def attempt() -> None:
        await work()
        if not may_return:
            raise UnexpectedExitError(name)

    async def supervise() -> None:
        with supervisor._track(name, item) as task:
            while True:
                try:
                    # In its own task, so that `cancelling` below counts only our owner's requests.
                    await asyncio.create_task(attempt(), name=name)
                except (Exception, asyncio.CancelledError) as error:
                    if not outer.cancelling():
                        delay_s = supervisor._report(task, error, delay_s_max)
                    elif isinstance(error, asyncio.CancelledError):
                        raise
                    else:
                        log.exception("background task failed while stopping", task=name)
                        raise asyncio.CancelledError from error
                else:
                    return
                await asyncio.sleep(delay_s)

    outer = (loop or asyncio.get_running_loop()).create_task(
        supervise(), name=f"supervisor of {name}"
    )
    return outer


def supervised_thread(
    name: str, work: Callable[[], None], *, is_stopped: Callable[[], bool] | None = None
) -> threading.Thread:
    """Return an unstarted daemon thread that calls `work` again whenever it fails.

    Args:
        name: a fixed name, never user input, because it appears in metrics and `/health`.
        work: must be safe to call again after it failed at any point.
        is_stopped: returns whether the owner has asked `work` to end. Returning before that counts
            as a failure. None if `work` is finite.
    """
    supervisor = _current.get()
    stopped = is_stopped or (lambda: False)

    def attempt() -> None:
        work()
        if is_stopped is not None and not is_stopped():
            raise UnexpectedExitError(name)

    def supervise() -> None:
        with supervisor._track(name) as task:
            while True:
                try:
                    attempt()
                except BaseException as error:  # `SystemExit` would end a thread silently
                    supervisor._report(task, error, DELAY_S_MAX)
                else:
                    return
                while task.state == "restarting" and not stopped():
                    time.sleep(STOP_POLL_S)
                if stopped():
                    return

    return _thread(name, supervise)


def critical_thread(name: str, work: Callable[[], None]) -> threading.Thread:
    """Return an unstarted daemon thread that is never restarted: its failure stops the node."""
    supervisor = _current.get()

    def supervise() -> None:
        with supervisor._track(name):
            try:
                work()
            except BaseException as error:
                log.critical("critical thread failed", task=name, exc_info=error)
                supervisor.on_fatal(f"the {name} thread failed with {type(error).__name__}")

    return _thread(name, supervise)


def _thread(name: str, work: Callable[[], None]) -> threading.Thread:
    context = contextvars.copy_context()
    return threading.Thread(target=context.run, args=(work,), name=name, daemon=True)
