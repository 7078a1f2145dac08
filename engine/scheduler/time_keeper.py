"""Has the log's time set back where it was wrong, and all jobs fire by the time that is right.

The log's time follows the latest entry. After a clock was an hour ahead for some seconds it stays
there, and jobs would be silent for that hour. The leader sees it when the cluster's time is behind
the log's. A clock that is behind for some seconds looks the same: so the time is set back at once
only where it returns to a gap, through which the log had leapt a while ago; else when it has held.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Final, Protocol

import structlog

from engine.core.clock import SECOND_US, Clock
from engine.core.containment import report_item_failure
from engine.core.errors import ChronosError
from engine.core.ids import Instant, JobId, execution_id
from engine.core.version import BUILT_US
from engine.history.amend import LEAP_US
from engine.history.ran_ahead import Ahead
from engine.model.backfill import merged
from engine.model.execution import Trigger
from engine.model.job import Job
from engine.raft.store import Store, accepted
from engine.state.messages.time import Aim, AimJobs, SetTimeBack, TimeSetBack
from engine.state.view import View
from engine.timing.schedule import Span, without

log = structlog.get_logger(__name__)

LOOK_S: Final = 0.5
BEHIND_US: Final = 2 * SECOND_US
"""Clocks of nodes that agree, and the log's own pace, make up for less."""
WRONG_US_MAX: Final = 3600 * SECOND_US
"""So long a time may have been wrong that is set back at once."""
HELD_US: Final = 60 * SECOND_US
"""After so long the clock that is behind is taken for the right one in any case."""
BATCH_MAX: Final = 1000
UNANSWERED_US_MAX: Final = 60 * SECOND_US
"""So long the history is waited for, before jobs go on without its answer."""


class Past(Protocol):
    """What this node's history knows; `engine/history/ran_ahead.py` answers it."""

    def stamps_around(self, at: Instant) -> tuple[Instant | None, Instant | None]:
        """When the first entry after `at` was stamped, and before that the one before it."""
        ...

    def ran_ahead(self, index: int, at: Instant, through: int) -> Mapping[JobId, Ahead] | None:
        """What ran beyond `at`, to which entry `index` set the time back, and what it took back.

        None while this is not known up to entry `through`.
        """
        ...


class TimeKeeper:
    """Looks while this node leads.

    Args:
        node: this node's id, the actor of its proposals.
        clock: the cluster's time.
        level: up to which level all nodes understand the log.
    """

    def __init__(self, node: str, store: Store, clock: Clock, past: Past, level: Callable[[], int]):
        self._node = node
        self._store = store
        self._clock = clock
        self._past = past
        self._level = level
        self._behind_since: int | None = None
        self._is_gap = False
        self._unanswered_since = 0

    async def run(self, epoch: int) -> None:
        """Look again and again under `epoch`, until cancelled."""
        self._behind_since = None
        while True:
            try:
                await self.look(epoch)
            except ChronosError as error:
                log.warning("the time could not be set right, tried again", error=str(error))
            await asyncio.sleep(LOOK_S)

    async def look(self, epoch: int) -> None:
        """Aim what is not aimed yet, or else set the time back if it is wrong."""
        view = self._store.view
        if view.unaimed(0)[0]:
            await self._aim(epoch)
        elif await self._is_wrong() and self._level() >= SetTimeBack.LEVEL:
            now = self._clock.now_us()
            ahead_s = (view.now_us - now) / 1e6
            log.error("the log's time is wrong, and is set back", seconds=ahead_s)
            await self._store.propose(SetTimeBack(epoch=epoch, to_us=now), actor=self._node)
            self._behind_since = None
            if view.unaimed(0)[0]:
                await self._aim(epoch)

    async def _is_wrong(self) -> bool:
        now, monotonic_us = self._clock.now_us(), self._clock.monotonic_us()
        reached = self._store.view.now_us
        if reached - now <= BEHIND_US or now < BUILT_US:  # earlier than this build: the clock is
            self._behind_since = None
            return False
        if self._behind_since is None:
            self._is_gap = await asyncio.to_thread(self._in_a_gap, now, reached)
            self._behind_since = monotonic_us
        return self._is_gap or monotonic_us - self._behind_since >= HELD_US

    def _in_a_gap(self, now: Instant, reached: Instant) -> bool:
        """Whether the log leapt over this moment, and not long ago by its own time."""
        before, after = self._past.stamps_around(now)
        if before is None:  # the log is younger: its first clock may have been wrong, or this one
            return False
        after = after or reached
        return after - before > LEAP_US and reached - after <= WRONG_US_MAX

    async def _aim(self, epoch: int) -> None:
        """Aim the jobs that wait for it, in batches."""
        view = self._store.view
        set_back = view.set_back
        assert set_back is not None, "only a time that is set back leaves jobs without their aim"
        under_way = _under_way(view, set_back.to_us)  # first: what ends now is in the history then
        past = await asyncio.to_thread(self._ask, set_back, view.applied_index)
        if past is None:
            now_us = self._clock.monotonic_us()
            self._unanswered_since = self._unanswered_since or now_us
            if now_us - self._unanswered_since < UNANSWERED_US_MAX:
                return
            log.error("the history does not say what ran by the wrong time; some may run again")
            past = {}
        self._unanswered_since = 0
        while (waiting := view.unaimed(BATCH_MAX))[0]:
            left, jobs = waiting
            aims = await asyncio.to_thread(_aims, view, jobs, set_back.to_us, past, under_way)
            command = AimJobs(epoch=epoch, left=left, done=min(left, BATCH_MAX), aims=aims)
            if not accepted(await self._store.propose(command, actor=self._node)):
                return

    def _ask(self, set_back: TimeSetBack, through: int) -> Mapping[JobId, Ahead] | None:
        """What the history knows; None where it does not, or fails."""
        try:
            return self._past.ran_ahead(set_back.index, set_back.to_us, through)
        except Exception:  # its file may be damaged: jobs must go on all the same
            log.exception("the history cannot be asked what ran by the wrong time")
            return None


def _aims(
    view: View,
    jobs: Iterable[Job],
    at: Instant,
    past: Mapping[JobId, Ahead],
    under_way: Mapping[JobId, Sequence[Span]],
) -> tuple[Aim, ...]:
    """The aims of those that fire at other times, or ran ahead, since the time is `at`."""
    aims = []
    for job in jobs:
        ahead = past.get(job.id, Ahead((), ()))
        ran = merged([*ahead.ran, *under_way.get(job.id, ())])
        next_us = None
        try:
            if job.enabled:
                following = without(view.fires(job), ran).next_after(at)
                next_us = min([*_reopened(job, ahead), *_known(following)], default=None)
        except Exception as error:
            report_item_failure("job", job.id, error)
            continue
        if ran or next_us != view.next_us(job.id):
            aims.append(Aim(job.id, next_us, ran))
    return tuple(aims)


def _known(instant: Instant | None) -> list[Instant]:
    return [] if instant is None else [instant]


def _reopened(job: Job, ahead: Ahead) -> Iterator[Instant]:
    """The first fire times of skips that were taken back, of the job's present schedule."""
    for fire_us, identity in ahead.open:
        if identity == execution_id(job.id, job.generation, fire_us):
            yield fire_us


def _under_way(view: View, at: Instant) -> dict[JobId, list[Span]]:
    """The fire times after `at` whose executions are open."""
    found: dict[JobId, list[Span]] = {}
    for one in view.open_executions():
        if one.trigger is Trigger.SCHEDULE and one.scheduled_us > at:
            found.setdefault(one.job_id, []).append((one.scheduled_us, one.scheduled_us + 1))
    return found
