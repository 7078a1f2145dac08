"""Hands a job over to an edited calendar, so that each original fire time is decided once.

Moves do not keep the order of fire times: Sunday morning's reaches Monday before Saturday
evening's. No single instant therefore separates the decided original times from the others.
Instead, an edit pins the decided ones that are near enough to be moved past the present.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from engine.core.ids import Instant
from engine.model.jobs.canary import Handover, Pins, ScheduleSpan
from engine.model.jobs.job import Job, JobSpec
from engine.state.moved_fires import spliced_fires
from engine.timing.closures import MOVED_DAYS_MAX, ClosedRule, Closures, closed_at
from engine.timing.local_days import day_at
from engine.timing.moves import day_start
from engine.timing.originals import fire_times_by_original, original_time
from engine.timing.schedule import Schedule
from engine.timing.zones import Zone, find_zone

COMPARED_FIRES_MAX: Final = 2_000
"""A job with more fire times near the present follows the new calendar without a comparison."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CalendarEdit:
    """A change of a job's closures, or of its `on_closed` rule.

    Attributes:
        spec: the job's spec after the edit.
        spans: the job's past schedules, followed by its present one.
        pending_us: the job's next undecided fire time.
        latest_us: the fire time of its latest run or skip, or 0 if it has none.
    """

    job: Job
    spec: JobSpec
    before: Closures
    after: Closures
    spans: tuple[ScheduleSpan, ...]
    pending_us: Instant | None
    latest_us: Instant
    now_us: Instant

    def handover(self) -> Handover:
        """Return the job's next fire time, its pins, and the fire times that it has missed."""
        pinned, overdue = self._compare()
        schedule = self._new_fires(pinned)
        next_us = schedule.next_after(self._decided_us)
        is_open = not closed_at(self.after, self._zone, self.now_us)
        if overdue and is_open and schedule.next_after(overdue[-1]) == next_us:
            next_us = overdue.pop()
        return Handover(
            pending_us=self.pending_us,
            next_us=next_us,
            past=self.job.past,
            pinned=pinned,
            missed=tuple((fire, original_time(schedule, fire)) for fire in overdue),
        )

    def _compare(self) -> tuple[Pins, list[Instant]]:
        """Return the new pins, and the passed fire times to which undecided ones move."""
        job, decided_us = self.job, self._decided_us
        if (period := self._affected_period()) is None:
            return job.pinned, []
        old = spliced_fires(job.spec, job.id, self.before, self.spans, job.pinned)
        old_times = fire_times_by_original(old, *period)
        new_times = fire_times_by_original(self._new_fires(()), *period)
        pinned = self._decided(old, old_times, new_times)
        overdue = {}
        for original, fire in new_times.items():
            former = old_times.get(original)
            is_owed = original not in pinned and max(original, former or 0) > decided_us
            if job.enabled and is_owed and fire and former != fire <= decided_us:
                overdue[original] = fire
        keeps_pins = any(original in pinned for original, _ in job.pinned)
        if not (keeps_pins or overdue) and pinned.items() <= new_times.items():
            return (), []
        # Like any moved fire time, an overdue one merges with a fire time at the same instant.
        taken = {*pinned.values(), *old.between(period[0], max(self.latest_us, job.created_at))}
        overdue = {original: fire for original, fire in overdue.items() if fire not in taken}
        return tuple(sorted((pinned | overdue).items())), sorted(set(overdue.values()))

    def _decided(
        self,
        old: Schedule,
        old_times: dict[Instant, Instant | None],
        new_times: dict[Instant, Instant | None],
    ) -> dict[Instant, Instant | None]:
        """Return those of the old fire times that must not be decided again."""
        decided_us, earlier_pins = self._decided_us, dict(self.job.pinned)
        # The job may have been disabled since its latest run. Runs can also end out of order.
        active_until = day_start(self._zone, self.latest_us, 1)
        decided: dict[Instant, Instant | None] = {}
        for original, fire in old_times.items():
            at = fire or original
            was_active = self.job.created_at < at and min(original, at) < active_until
            is_pinned = original in earlier_pins
            if at > decided_us or not (was_active or is_pinned):
                continue
            if fire is None:  # it may have run before its day was closed
                if (new_times.get(original) or 0) > decided_us:
                    decided[original] = None
            elif is_pinned or original <= decided_us or original_time(old, fire) == original:
                decided[original] = fire  # one that only merged into it can still get its own run
        return decided

    def _affected_period(self) -> tuple[Instant, Instant] | None:
        """Return the period of the original times that the edit may move past the present."""
        job, zone, calendars = self.job, self._zone, (self.before, self.after)
        rules = {job.spec.on_closed, self.spec.on_closed}
        has_trial = any(span.trial for span in self.spans)
        if rules == {ClosedRule.SKIP} and not (has_trial or job.pinned):
            return None
        since_us = min(self.latest_us or self._decided_us, self._decided_us)
        start = min(_reach(closures, zone, since_us, -1) for closures in calendars) - 1
        end = max(_reach(closures, zone, self.now_us, 1) for closures in calendars)
        before, after = (_closed_between(closures, zone, start, end) for closures in calendars)
        if before == after and len(rules) == 1 and not job.pinned:
            return None
        is_dense = job.spec.fires(job.id, None).count(start, end) > COMPARED_FIRES_MAX
        return None if is_dense else (start, end)

    def _new_fires(self, pinned: Pins) -> Schedule:
        return spliced_fires(self.spec, self.job.id, self.after, self.spans, pinned)

    @property
    def _decided_us(self) -> Instant:
        return self.now_us if self.pending_us is None else min(self.now_us, self.pending_us - 1)

    @property
    def _zone(self) -> Zone:
        return find_zone(self.spec.timezone)


def _reach(closures: Closures, zone: Zone, instant: Instant, direction: int) -> Instant:
    """Return the far edge of the nearest earlier (-1) or later (1) day that no move can cross."""
    for distance in range(direction, direction * MOVED_DAYS_MAX, direction):
        edges = day_start(zone, instant, distance), day_start(zone, instant, distance + 1) - 1
        near, far = edges[::direction]
        day, span = day_at(zone, near), closures.span_at(near)
        # A timed closure passes fire times on if it lasts all day, or if a closed day's land in it.
        is_crossed = span and (span == closures.span_at(far) or closures.closes(day + direction))
        if not (closures.closes(day) or is_crossed):
            break
    return far


def _closed_between(closures: Closures, zone: Zone, start: Instant, end: Instant) -> list[object]:
    days = range(day_at(zone, start), day_at(zone, end) + 1)
    spans = (span for span in closures.spans if start < span[1] and span[0] <= end)
    return [*filter(closures.closes, days), *spans]
