"""Predicts which fire times of jobs pauses, policies and dependencies will let run."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from engine.core.clock import rfc3339
from engine.core.ids import Instant, JobId
from engine.guard.policy.runs import describe_hold
from engine.model.jobs.dependencies import Condition, sort_by_dependencies
from engine.model.jobs.job import Job
from engine.model.jobs.requirements import LISTED_DEPENDENCIES_MAX
from engine.model.runs.execution import Status
from engine.model.runs.work import WorkRecord
from engine.state.job_graph import upstream_of, with_upstream
from engine.state.view import View
from engine.timing.parse import MANUALLY, REBOOT
from engine.timing.schedule import Schedule, Span, excluding_spans

_NEVER: Final = 1 << 62


def is_scheduled(job: Job) -> bool:
    """Return whether a job runs at fire times, rather than only when something starts it."""
    return job.spec.schedule.strip().lower() not in ("", MANUALLY, REBOOT)


def runnable_fires(
    view: View, jobs: Sequence[Job], since_us: Instant, until_us: Instant
) -> dict[JobId, Schedule]:
    """Return each job's schedule without the fire times that will be skipped in a period."""
    prediction = SkipPrediction(view, jobs, since_us, until_us)
    return {job.id: prediction.schedule(job) for job in jobs}


def unmet_dependencies_at(view: View, job: Job, fire_us: Instant) -> str:
    """Return why a stored job's dependencies rule out a future fire time, or "" if they do not."""
    if known := view.unmet_dependencies(job, fire_us):
        return known
    return SkipPrediction(view, [job], fire_us, fire_us).unmet_dependencies(job, fire_us)


class SkipPrediction:
    """The fire times of stored jobs that are known to be skipped in a period.

    Those are the fire times that a pause or a policy blocks, or whose dependencies cannot be met.
    Until a dependency's next fire time, the outcome that the scheduler has recorded for it counts.
    From then on, every run that it starts is assumed to succeed. Periods are excluded as a whole,
    so the time does not depend on how often a job fires.

    Args:
        view: the cluster state.
        jobs: the jobs to predict, which are treated as enabled.
        since_us: the start of the period.
        until_us: the end of the period, inclusive.
        all_enabled: whether their dependencies are treated as enabled too.
    """

    def __init__(
        self,
        view: View,
        jobs: Sequence[Job],
        since_us: Instant,
        until_us: Instant,
        *,
        all_enabled: bool = False,
    ):
        self._view = view
        by_id = {job.id: job for job in with_upstream(view, jobs)}
        self._upstream = {job.id: upstream_of(view, job) for job in by_id.values()}
        waits = {name: [other.id for other in others] for name, others in self._upstream.items()}
        ordered = [by_id[job_id] for job_id in sort_by_dependencies(waits)[0]]
        periods = self._periods(ordered, {job.id: (since_us, until_us) for job in jobs})
        awaited = {job_id for upstream_ids in waits.values() for job_id in upstream_ids}
        self._blocked: dict[JobId, list[Span]] = {}
        # For each dependency, the periods in which its latest fire time has no successful run.
        self._recorded: dict[JobId, list[tuple[Span, WorkRecord]]] = {}
        self._predicted: dict[JobId, list[Span]] = {}
        for job in ordered:
            held = [
                (hold.from_us, until_us + 1 if hold.until_us is None else hold.until_us)
                for hold in view.holds_between(job, *periods[job.id])
            ]
            self._blocked[job.id] = [*held, *self._prevented(job)]
            if job.id in awaited:
                self._add_dependency(job, until_us + 1, all_enabled=all_enabled)

    def schedule(self, job: Job) -> Schedule:
        """Return a job's schedule without the fire times that are skipped in the period."""
        fires, blocked = self._view.fires(job), self._blocked[job.id]
        return excluding_spans(fires, (*_overlaps(blocked),)) if blocked else fires

    def first_prevented(self, job: Job, fires: Iterable[Instant]) -> Instant | None:
        """Return the first of some fire times that a job's dependencies rule out, or None."""
        prevented = self._prevented(job)
        return next((fire_us for fire_us in fires if _covers(prevented, fire_us)), None)

    def unmet_dependencies(self, job: Job, fire_us: Instant) -> str:
        """Return why a job's dependencies rule out a fire time, or "" if they do not."""
        if not _covers(self._prevented(job), fire_us):
            return ""
        unmet = self._unmet_at(job, fire_us)
        causes = [self._describe(other, fire_us) for other in unmet[:LISTED_DEPENDENCIES_MAX]]
        more = f" and {len(unmet) - len(causes)} more" if len(unmet) > len(causes) else ""
        return f"dependencies: {', '.join(causes)}{more}"

    def _periods(self, ordered: Sequence[Job], periods: dict[JobId, Span]) -> dict[JobId, Span]:
        """Extend the periods of jobs to the earlier fire times that other jobs wait for."""
        for job in reversed(ordered):
            for other in self._upstream[job.id]:
                fires = self._view.fires(other)
                times = [fires.last_before(at_us + 1) or at_us for at_us in periods[job.id]]
                times += periods.get(other.id, ())
                periods[other.id] = (min(times), max(times))
        return periods

    def _add_dependency(self, job: Job, end_us: Instant, *, all_enabled: bool) -> None:
        """Work out when a job that others depend on has no successful run, before `end_us`."""
        view, fires = self._view, self._view.fires(job)
        if job.enabled:
            next_us = view.next_us(job.id) or fires.next_after(view.now_us) or _NEVER
        else:
            next_us = view.now_us if all_enabled else _NEVER
        if job.enabled or not all_enabled:
            self._recorded[job.id] = [*_unsuccessful_outcomes(view, job, next_us)]

        def first_fire_from(at_us: Instant) -> Instant:
            at_us = max(at_us, next_us)
            return end_us if at_us >= end_us else min(end_us, fires.next_after(at_us - 1) or end_us)

        spans = (
            (first_fire_from(start), first_fire_from(end)) for start, end in self._blocked[job.id]
        )
        self._predicted[job.id] = [*_overlaps(spans)]

    def _prevented(self, job: Job) -> list[Span]:
        """Return the periods in which a job is skipped because of its dependencies."""
        dependencies = job.spec.dependencies
        if dependencies is None or dependencies.condition is Condition.ALL_COMPLETE:
            return []
        if dependencies.wait_for_repair or not dependencies.depends_on:
            return []
        unmet = (span for other in self._upstream[job.id] for span in self._unmet(job, other))
        needs_all = dependencies.condition is Condition.ALL_SUCCESS
        return [*_overlaps(unmet, 1 if needs_all else len(dependencies.depends_on))]

    def _unmet(self, job: Job, upstream: Job) -> list[Span]:
        """Return the periods in which one dependency does not meet a job's condition."""
        assert job.spec.dependencies is not None
        accepts_failure = job.spec.dependencies.condition is Condition.ANY_COMPLETE
        return [
            span
            for span, outcome in self._recorded.get(upstream.id, ())
            if outcome.status is Status.SKIPPED or not accepts_failure
        ] + self._predicted[upstream.id]

    def _unmet_at(self, job: Job, fire_us: Instant) -> list[Job]:
        upstream = self._upstream[job.id]
        return [other for other in upstream if _covers(self._unmet(job, other), fire_us)]

    def _describe(self, upstream: Job, at_us: Instant) -> str:
        """Describe why a dependency is not met, following its own dependencies to the cause."""
        job, first = upstream, ""
        while True:
            name = f"{job.namespace}/{job.name}"
            for span, outcome in self._recorded.get(job.id, ()):
                if _covers([span], at_us):
                    verb = "was not run" if outcome.status is Status.SKIPPED else "did not succeed"
                    reason = f" ({outcome.reason})" if outcome.reason else ""
                    return f"{first}{name} {verb}{reason}"
            at_us = self._view.fires(job).last_before(at_us + 1) or at_us
            skipped = f"{name} of {rfc3339(at_us)} will not run"
            if hold := self._view.held_at(job, at_us):
                return f"{first}{skipped} ({describe_hold(hold)})"
            if not (unmet := self._unmet_at(job, at_us)):  # a pause has just been ended
                return f"{first}{skipped}"
            job, first = unmet[0], first or f"{skipped} because "


def _unsuccessful_outcomes(
    view: View, job: Job, next_us: Instant
) -> Iterator[tuple[Span, WorkRecord]]:
    """Yield a job's recorded outcomes without success that apply between now and `next_us`."""
    while (outcome := view.dependency_outcome(job.id, next_us - 1)) is not None:
        if outcome.status not in (Status.SUCCESS, Status.PENDING):
            yield (outcome.fire_us, next_us), outcome
        if outcome.fire_us <= view.now_us:
            return
        next_us = outcome.fire_us


def _covers(spans: Iterable[Span], at_us: Instant) -> bool:
    return any(start <= at_us < end for start, end in spans)


def _overlaps(spans: Iterable[Span], least: int = 1) -> Iterator[Span]:
    """Yield the periods that at least `least` of the spans cover, in ascending order.

    >>> [*_overlaps([(1, 3), (2, 5), (5, 6), (8, 8)])], [*_overlaps([(1, 3), (2, 5)], 2)]
    ([(1, 6)], [(2, 3)])
    """
    changes = Counter[Instant]()
    for start, end in spans:
        if start < end:
            changes[start] += 1
            changes[end] -= 1
    depth, opened = 0, 0
    for at_us, change in sorted(changes.items()):
        if depth < least <= depth + change:
            opened = at_us
        elif depth + change < least <= depth:
            yield opened, at_us
        depth += change
