"""Whether a target is called, as a fuse says it.

closed ──► open ──► half-open ──► closed      after each failure of a probe it is open for longer
             ▲──────────┘

What opens it is how many of its jobs fail, and not how many calls: a job that fails for a reason of
its own counts once, however often it calls, and a handful of jobs never opens its target.

An open breaker holds back only the jobs whose own latest attempt at the target failed. Other jobs
may call a path that works, so they are sent as usual.
"""

from __future__ import annotations

from collections import OrderedDict
from typing import Final

from engine.core.clock import SECOND_US
from engine.core.ids import ExecutionId, JobId
from engine.model.circuit import State

WINDOW_US: Final = 60 * SECOND_US
KEPT: Final = 2
"""So many successes, or failures, of a job count against what follows."""
CALLS_MIN: Final = 10
JOBS_MIN: Final = 5
"""So many calls, and jobs that fail, it takes at least. Fewer jobs harm nobody, and often share a
fault that others behind the same gateway do not have."""
REST_US: Final = 5 * SECOND_US
REST_US_MAX: Final = 30 * SECOND_US
"""How long it is open at first, and at most, until it is tried again: a run that waits until the
next minute is there when that happens."""
PROBE_US: Final = 30 * SECOND_US
"""Probes that have had no answer for so long have failed; one that comes later still counts."""
UNASKED_US: Final = 3600 * SECOND_US
"""Where nobody has called it for so long, what was wrong with it is old news."""
FAILURE_TTL_US: Final = 300 * SECOND_US
"""How long a failed attempt lets the breaker hold back its job. This bounds how long a job that has
recovered can be held back by jobs that keep failing."""


class Window:
    """What came of the calls of a minute: of each job, whether its latest ones failed."""

    __slots__ = ("balances", "calls", "failing", "failures", "until_us")

    def __init__(self, now: int):
        self.until_us = now + WINDOW_US
        self.balances: dict[JobId, int] = {}
        self.calls = self.failures = self.failing = 0

    def add(self, job: JobId, *, has_failed: bool) -> None:
        """Count a call; a job that did well is failing once two calls in a row failed."""
        before = self.balances.get(job)
        after = min(KEPT, (before or 0) + 1) if has_failed else max(-KEPT, (before or 0) - 1)
        self.balances[job] = after
        self.failing += (after >= 0) - (before is not None and before >= 0)
        self.calls += 1
        self.failures += has_failed


class Breaker:
    """The fuse of one target. All times are monotonic microseconds.

    Args:
        probes: so many attempts are let through when it is half-open.
        errors: the share of its jobs that must fail for it to open.
        now: the time.
    """

    __slots__ = (
        *("_left", "_probes", "_rounds", "_unasked_us", "_until_us", "_well", "_window"),
        *("closed_us", "errors", "failed_jobs", "probes", "reason", "state"),
    )

    def __init__(self, probes: int, errors: float, now: int):
        self.probes, self.errors = probes, errors
        self.state, self.reason = State.CLOSED, ""
        self.closed_us: int | None = None
        """When it was well again."""
        self.failed_jobs: OrderedDict[JobId, int] = OrderedDict()
        """The jobs whose latest attempt failed, with the time of that failure, oldest first."""
        self._window = Window(now)
        self._rounds = self._left = self._well = self._until_us = self._unasked_us = 0
        self._probes: set[ExecutionId] = set()

    @property
    def left(self) -> int:
        """How many probes may still leave."""
        return self._left if self.state is State.HALF_OPEN else 0

    @property
    def takes(self) -> bool:
        """Whether an attempt of a failing job may be sent now."""
        return self.state is State.CLOSED or self.left > 0

    def record_failure(self, job: JobId, now: int) -> None:
        """Remember that the latest attempt of a job failed."""
        self.failed_jobs[job] = now
        self.failed_jobs.move_to_end(job)

    def begun(self, identity: ExecutionId, now: int) -> None:
        """An attempt has left."""
        if self.left > 0:
            self._left -= 1
            self._probes.add(identity)
            self._until_us = self._until_us or now + PROBE_US

    def ended(self, identity: ExecutionId, job: JobId, fault: str, now: int) -> None:
        """What came of an attempt; `fault` says what was wrong with the target, if anything."""
        if fault:
            self.record_failure(job, now)
        else:
            self.failed_jobs.pop(job, None)
        if identity in self._probes:
            self._probes.remove(identity)
            if not fault:
                self._well += 1
                if self.state is State.OPEN or self._well >= self.probes:
                    self.close(now)
            elif self.state is State.HALF_OPEN:
                self._probes.clear()  # what its others say by now is of the same trouble
                self.open(f"a probe failed with {fault}", now)
        elif self.state is State.CLOSED:
            self._count(job, fault, now)

    def _count(self, job: JobId, fault: str, now: int) -> None:
        if now >= self._window.until_us:
            self._window = Window(now)
        window = self._window
        window.add(job, has_failed=bool(fault))
        if (
            fault
            and window.calls >= CALLS_MIN
            and window.failing >= JOBS_MIN
            and window.failing >= self.errors * len(window.balances)
        ):
            failed = f"{window.failures:,} of {window.calls:,} calls failed"
            self.open(f"{failed}, the last with {fault}", now)

    def tick(self, now: int) -> None:
        """Time goes by: it is tried again, its probes were silent, or nobody called it any more."""
        while self.failed_jobs and now - next(iter(self.failed_jobs.values())) >= FAILURE_TTL_US:
            self.failed_jobs.popitem(last=False)
        if self.state is State.OPEN and now >= self._until_us:
            self.state, self._left = State.HALF_OPEN, self.probes
            self._well, self._until_us, self._unasked_us = 0, 0, now + UNASKED_US
        elif self.state is State.HALF_OPEN and now >= (self._until_us or self._unasked_us):
            if self._well or not self._until_us:
                self.close(now)
            else:
                self.open(f"a probe got no answer within {PROBE_US // SECOND_US}s", now)

    def open(self, reason: str, now: int) -> None:
        """Send nothing for a while, each time for longer."""
        rest_us = min(REST_US << min(self._rounds, 10), REST_US_MAX)
        self.state, self.reason = State.OPEN, reason
        self._until_us, self._left = now + rest_us, 0
        self._rounds += 1

    def close(self, now: int) -> None:
        """It is called as usual, and what came of it before is forgotten."""
        self.state, self.reason, self.closed_us = State.CLOSED, "", now
        self._rounds = self._left = self._well = self._until_us = 0
        self._probes.clear()
        self._window = Window(now)
