"""Explains why a job did or did not run at a given time.

Past decisions come from the history, the job's definition at that time from its recorded changes,
and future fire times from the cluster state. Nothing is guessed: if no record exists, the
explanation says so.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace
from datetime import date
from enum import StrEnum
from itertools import takewhile
from typing import Final

from engine.core.clock import SECOND_US, rfc3339
from engine.core.durations import format_duration
from engine.core.english import counted
from engine.core.errors import InvalidDocument
from engine.core.failure_text import with_cause
from engine.core.ids import ExecutionId, Instant, JobId
from engine.guard.policy.runs import Denial, describe_hold
from engine.history.queries.fire_times import (
    FireTimeDecision,
    JobChange,
    changes_around,
    fire_time_decisions,
)
from engine.history.queries.work import work_of
from engine.history.readable import Readable
from engine.model.jobs.document import parse_timing
from engine.model.pause_document import describe_pause
from engine.model.resource import SEMAPHORE
from engine.model.runs.context import first_context
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.scheduler.backlog import runs_backlog_serially
from engine.state.view import View
from engine.timing.parse import schedule_of
from engine.timing.schedule import Schedule
from engine.timing.zones import find_zone

DAY_SECONDS: Final = 86_400
HOLDERS_SHOWN_MAX: Final = 5


class Verdict(StrEnum):
    """What happened, or will happen, to a job at a given time."""

    RAN = "ran"
    OPEN = "open"
    SKIPPED = "skipped"
    PLANNED = "planned"
    PAUSED = "paused"
    DISABLED = "disabled"
    NO_FIRE_TIME = "no_fire_time"
    CLOSED = "closed"
    NOT_CREATED = "not_created"
    DELETED = "deleted"
    SUPERSEDED = "superseded"
    UNDECIDED = "undecided"
    UNRECORDED = "unrecorded"


@dataclass(frozen=True, slots=True)
class Fact:
    """A recorded event that supports an explanation, with its time."""

    at_us: Instant
    summary: str


@dataclass(frozen=True, slots=True, kw_only=True)
class FireTimeExplanation:
    """The explanation of whether and why a job ran at a given time.

    Attributes:
        at_us: the time in question, in microseconds UTC.
        verdict: what happened or will happen at that time.
        summary: a short explanation.
        execution_id: the ID of the run, if there is one.
        facts: the supporting records, in chronological order.
        before_us, after_us: the neighboring fire times, according to the schedule at that time.
        outcome: the outcome of the fire time, with its repeats; None if it has none.
        day: the date of the work, if the job has `covers` and the time is a fire time.
        reason: why the run waits or does not run, if there is a code for that.
    """

    at_us: Instant
    verdict: Verdict
    summary: str
    execution_id: ExecutionId = ""
    facts: tuple[Fact, ...] = ()
    before_us: Instant | None = None
    after_us: Instant | None = None
    outcome: Outcome | None = None
    day: date | None = None
    reason: Reason | None = None


@dataclass(slots=True)
class _Evidence:
    """The records about a job at a given time, from which an explanation is built."""

    job_id: JobId
    at_us: Instant
    now_us: Instant
    view: View
    decided: Sequence[FireTimeDecision]
    job_at_time: JobChange | None
    following: JobChange | None
    disabling: JobChange | None
    facts: list[Fact] = field(default_factory=list)
    schedule: Schedule | None = None

    def explanation(
        self,
        verdict: Verdict,
        words: str,
        execution_id: ExecutionId = "",
        reason: Reason | None = None,
    ) -> FireTimeExplanation:
        schedule = self.schedule
        return FireTimeExplanation(
            at_us=self.at_us,
            verdict=verdict,
            summary=words,
            reason=reason,
            execution_id=execution_id,
            facts=tuple(sorted(self.facts, key=lambda fact: fact.at_us)),
            before_us=schedule.last_before(self.at_us) if schedule else None,
            after_us=schedule.next_after(self.at_us) if schedule else None,
        )


def explain_fire_time(
    view: View,
    history: Readable,
    job_id: JobId,
    at_us: Instant,
    now_us: Instant,
    *,
    waits_for_slot: bool = False,
) -> FireTimeExplanation:
    """Explain why a job did or did not run at a past time, or whether it will in future.

    Args:
        view: the current cluster state.
        history: the finished runs and the job's earlier versions.
        job_id: the ID of an existing or deleted job.
        at_us: the time in question, in microseconds UTC.
        now_us: the current time, in microseconds UTC.
        waits_for_slot: whether the run's attempt is in the queue of the leader's dispatcher.
    """
    changes = changes_around(history, job_id, at_us)
    upto = [change for change in changes if change.at_us <= at_us]
    later = [change for change in changes if change.at_us > at_us]
    case = _Evidence(
        job_id=job_id,
        at_us=at_us,
        now_us=now_us,
        view=view,
        decided=fire_time_decisions(history, job_id, at_us),
        job_at_time=upto[0] if upto else None,
        following=later[-1] if later else None,
        disabling=_disabling(upto),
    )
    if case.job_at_time is not None:
        case.facts.append(Fact(case.job_at_time.at_us, _describe_change(case.job_at_time)))
        case.schedule = _schedule(view, case.job_at_time, job_id, at_us)
    explanation = (
        _explain_recorded(case)
        or _explain_unfinished(case, waits_for_slot=waits_for_slot)
        or _explain_not_scheduled(case)
        or _explain_future(case)
        or _explain_unrecorded(case)
    )
    explanation = _with_outcome(explanation, case, history)
    job = view.job(job_id)
    is_fire_time = case.schedule and case.schedule.next_after(at_us - 1) == at_us
    if job and job.dates.has_had_periods and is_fire_time:
        day = job.dates.date_of(at_us, view.original_time(job, at_us))
        explanation = replace(explanation, day=day)
    if job is None or job.enabled or explanation.verdict is Verdict.DISABLED:
        return explanation
    summary = f"{explanation.summary}. The job is disabled now, so its schedule starts no runs"
    return replace(explanation, summary=summary)


def _disabling(changes: Sequence[JobChange]) -> JobChange | None:
    """Return the change since which a job has been disabled, of its changes from the newest on."""
    while_disabled = [*takewhile(lambda change: not change.config.get("enabled"), changes)]
    return while_disabled[-1] if while_disabled else None


def _with_outcome(
    explanation: FireTimeExplanation, case: _Evidence, history: Readable
) -> FireTimeExplanation:
    """Add the outcome of the fire time, and the repeat that decided it."""
    job_id, at_us = case.job_id, case.at_us
    context = first_context(Trigger.SCHEDULE, job_id, "", at_us)
    if any(run.full_context.work == context.work for run in case.view.open_executions(job_id)):
        return replace(explanation, outcome=Outcome.OPEN)
    work, summary = work_of(history, job_id, context), explanation.summary
    if work is None or (work.is_range and not explanation.execution_id):  # between two fire times
        return explanation
    if any(row.id == work.run and row.trigger == Trigger.BACKFILL for row in case.decided):
        summary += f"; a backfill ran it later: {work.status}"
    elif work.is_repeated:
        summary += f"; repeated as {work.run}: {work.status}"
        summary += f" ({work.reason})" if work.reason else ""
    return replace(explanation, summary=summary, outcome=work.outcome)


def _schedule(view: View, change: JobChange, job_id: JobId, at_us: Instant) -> Schedule | None:
    try:
        spec, job = parse_timing(change.config), view.job(job_id)
        spans = [span for span in job.past if at_us <= span.until_us] if job else []
        if job and any(spec.schedule in (span.schedule, span.tried) for span in spans):
            return view.fires(job)  # it remembers the trials and moves since then
        return view.fires_of(spec, job_id)
    except InvalidDocument:
        return None  # written by a release with schedule syntax that this one does not support


def _explain_recorded(case: _Evidence) -> FireTimeExplanation | None:
    by_backfill = [row for row in case.decided if row.trigger == "backfill"]
    by_schedule = [
        row for row in case.decided if row.trigger == "schedule" and _covers_moment(case, row)
    ]
    # A backfill is mentioned, but the verdict is about what the schedule did at the time.
    for run in by_backfill:
        case.facts.append(Fact(run.completed_us, f"run by a backfill: {run.status}"))
    if not by_schedule:
        return None
    decision = by_schedule[0]
    case.facts.append(Fact(decision.completed_us, f"recorded as {decision.status}"))
    failed_before_start = decision.status == Status.FAILED and not decision.attempts
    if decision.status == Status.SKIPPED or failed_before_start:
        message = f"Did not run: {decision.reason}"
        if decision.fires > 1:
            span = f"{rfc3339(decision.scheduled_us)} to {rfc3339(decision.until_us)}"
            message += f" (one of {decision.fires:,} fire times, {span})"
        is_superseded = decision.reason_code == Reason.SUPERSEDED
        verdict = Verdict.SUPERSEDED if is_superseded else Verdict.SKIPPED
        reason = next((known for known in Reason if known == decision.reason_code), None)
        return case.explanation(verdict, message, decision.id, reason)
    late = "" if decision.started_us is None else _describe_delay(decision.started_us - case.at_us)
    attempts = counted(decision.attempts, "attempt")
    why_ended = with_cause(decision.reason or decision.error, decision.cause_line)
    message = f"Ran{late}, {attempts} on {decision.node or 'no node'}: {decision.status}"
    return case.explanation(
        Verdict.RAN, f"{message}: {why_ended}" if why_ended else message, decision.id
    )


def _covers_moment(case: _Evidence, row: FireTimeDecision) -> bool:
    """Return whether a recorded scheduling decision covers the time that is being explained."""
    if row.scheduled_us == case.at_us:
        return True
    return case.schedule is not None and case.schedule.next_after(case.at_us - 1) == case.at_us


def unfinished_run(view: View, job_id: JobId, at_us: Instant) -> Execution | None:
    """Return the open run that a job's schedule started for a fire time, if there is one."""
    for execution in view.open_executions(job_id):
        if execution.scheduled_us == at_us and execution.trigger is Trigger.SCHEDULE:
            return execution
    return None


def _explain_unfinished(case: _Evidence, *, waits_for_slot: bool) -> FireTimeExplanation | None:
    execution = unfinished_run(case.view, case.job_id, case.at_us)
    if execution is None:
        return None
    case.facts += _permit_holders(case.view, execution)
    summary = _describe_unfinished(execution, waits_for_slot=waits_for_slot)
    return case.explanation(Verdict.OPEN, summary, execution.id, execution.wait_reason)


def _permit_holders(view: View, execution: Execution) -> Iterator[Fact]:
    """Yield the runs that hold the semaphore permits for which a run is waiting."""
    for key in execution.permits if execution.is_waiting_for_permits else ():
        for holder in view.use_of(key, HOLDERS_SHOWN_MAX).holders:
            job = view.job(holder.job_id)
            if job is not None and key.startswith(SEMAPHORE):
                name = key.partition("/")[2]
                message = f"{job.namespace}/{job.name} holds a permit of {name} ({holder.id})"
                yield Fact(holder.started_us, message)


def _describe_unfinished(execution: Execution, *, waits_for_slot: bool) -> str:
    if execution.status is Status.RUNNING:
        started = rfc3339(execution.attempt_started_us)
        if waits_for_slot:
            return (
                f"Waits for a slot on {execution.node} since {started}: a limit in "
                "dispatcher.concurrency, or that of its target, is reached"
            )
        return f"Running: attempt {execution.attempt} on {execution.node} since {started}"
    if execution.wait_reason is Reason.PREPARATION:
        return "Waits for its inputs and request to be evaluated"
    if execution.wait_reason in (Reason.TARGET, Reason.DEPENDENCY):
        return f"Waits for {execution.waited}, until {rfc3339(execution.due_us)} at the latest"
    if execution.waits_for:
        return f"Waits for {execution.waits_for}"
    if execution.failures:
        why_waits = "after a failure"
    elif execution.attempt > 1:
        why_waits = "the node that was running it was lost"
    else:
        why_waits = "its start was randomly delayed within its window"
    return f"Waits until {rfc3339(execution.due_us)}: {why_waits}"


def _explain_not_scheduled(case: _Evidence) -> FireTimeExplanation | None:
    """Explain a time at which no run was scheduled, or return None if one was."""
    then = case.job_at_time
    if then is None:
        first = case.following
        creation = f": it was created at {rfc3339(first.at_us)} by {first.by}" if first else ""
        return case.explanation(
            Verdict.NOT_CREATED, f"Did not run: the job did not exist yet{creation}"
        )
    no_run = "Will not run" if case.at_us > case.now_us else "Did not run"
    if then.change == "deleted":
        since = f"since {rfc3339(then.at_us)}, by {then.by}"
        return case.explanation(Verdict.DELETED, f"{no_run}: the job is deleted {since}")
    if case.disabling:
        since = f"since {rfc3339(case.disabling.at_us)}, by {case.disabling.by}"
        return case.explanation(Verdict.DISABLED, f"{no_run}: the job was disabled {since}")
    if case.schedule is not None and case.schedule.next_after(case.at_us - 1) != case.at_us:
        # The schedule has no fire time here. It may have had one that was moved, closed or cut off.
        if _was_moved(case, then):
            message = f"{no_run} then: a trial or a move gave this run another time"
            return case.explanation(Verdict.NO_FIRE_TIME, message)
        if label := _closure(case.view, then, case.job_id, case.at_us):
            return case.explanation(Verdict.CLOSED, f"{no_run} then: {label}")
        if bound := _exceeded_bound(then, case.at_us):
            return case.explanation(Verdict.NO_FIRE_TIME, f"{no_run}: the job's {bound}")
        message = f"Not a fire time of {then.config['schedule']} in {then.config['timezone']}"
        return case.explanation(Verdict.NO_FIRE_TIME, message)
    return None


def _was_moved(case: _Evidence, change: JobChange) -> bool:
    """Return whether a time that did not fire is one of the job's schedule and calendar."""
    job, canary = case.view.job(case.job_id), case.view.canary(case.job_id)
    if not ((job and job.past) or (canary and canary.rule.trial)):
        return False
    unmoved = case.view.fires_of(parse_timing(change.config), "")
    return unmoved.next_after(case.at_us - 1) == case.at_us


def _exceeded_bound(change: JobChange, at_us: Instant) -> str:
    """Describe the start or end date that excludes a time, or return "" if neither does."""
    spec = parse_timing(change.config)
    if spec.starts_us is not None and at_us < spec.starts_us:
        return f"starts_at is {rfc3339(spec.starts_us)}"
    if spec.ends_us is not None and at_us >= spec.ends_us:
        return f"ends_at is {rfc3339(spec.ends_us)}"
    return ""


def _closure(view: View, change: JobChange, job_id: JobId, at_us: Instant) -> str:
    """Describe the calendar closure that removed a fire time, or return "" if none did."""
    spec = parse_timing(change.config)
    calendar = view.calendar(spec.calendar)
    if calendar is None or schedule_of(spec.timing, job_id).next_after(at_us - 1) != at_us:
        return ""
    zone = find_zone(spec.timezone)
    day = (at_us // SECOND_US + zone.offset_at(at_us // SECOND_US)) // DAY_SECONDS
    labels = [
        closure.label for closure in calendar.closed if closure.first_day <= day <= closure.last_day
    ]
    labels += [
        closure.label for closure in calendar.spans if closure.from_us <= at_us < closure.until_us
    ]
    label = f" ({labels[0]})" if labels else ""
    return f"{calendar.name} is closed{label}, and the job has on_closed: {spec.on_closed}"


def _explain_future(case: _Evidence) -> FireTimeExplanation | None:
    if case.at_us <= case.now_us:
        return None
    job = case.view.job(case.job_id)
    if job is None:
        return case.explanation(Verdict.DELETED, "Will not run: the job is deleted")
    if elsewhere := case.view.run_elsewhere(job):  # this cluster's pauses do not apply there
        return case.explanation(Verdict.SKIPPED, f"Will not run in this cluster: {elsewhere}")
    hold = case.view.held_at(job, case.at_us)
    if hold is not None:
        message = f"Will not run: {describe_hold(hold)}"
        if isinstance(hold, Denial):
            return case.explanation(Verdict.SKIPPED, message, reason=hold.code)
        case.facts.append(Fact(hold.from_us, describe_pause(hold)))
        return case.explanation(Verdict.PAUSED, message, reason=Reason.PAUSE)
    from app.node.runnable_fires import unmet_dependencies_at  # not loaded at startup

    if unmet := unmet_dependencies_at(case.view, job, case.at_us):
        return case.explanation(Verdict.SKIPPED, f"Will not run: {unmet}", reason=Reason.DEPENDENCY)
    names = ", ".join(job.spec.depends_on)
    condition = f" if its dependencies ({names}) are met" if names else ""
    start = job.planned_start(case.at_us)
    drawn = f", starting at {rfc3339(start)} within its window" if start != case.at_us else ""
    return case.explanation(Verdict.PLANNED, f"Will run{condition}{drawn}")


def _explain_unrecorded(case: _Evidence) -> FireTimeExplanation:
    """Explain a past fire time for which no decision is recorded."""
    job, next_us = case.view.job(case.job_id), case.view.next_us(case.job_id)
    if job is not None and next_us is not None and next_us <= case.at_us:
        # The job has not reached this fire time yet, so say what holds it up.
        if elsewhere := case.view.run_elsewhere(job):
            return case.explanation(Verdict.SKIPPED, f"Does not run in this cluster: {elsewhere}")
        pause = case.view.pause_at(job, case.at_us)
        if pause is not None:
            return case.explanation(Verdict.PAUSED, f"Does not run: {describe_pause(pause)}")
        if runs_backlog_serially(job.spec) and case.view.is_busy(job.id):
            next_time = rfc3339(next_us)
            message = (
                "Queued: missed runs are made up one at a time, and the next is the one for "
                f"{next_time}"
            )
            return case.explanation(Verdict.UNDECIDED, message)
        leader = case.view.leader_node or "nobody"
        message = f"Not decided yet: the leader ({leader}) has only reached {rfc3339(next_us)}"
        return case.explanation(Verdict.UNDECIDED, message)
    # The job is past this fire time. An edit may have removed it before it was decided.
    following = case.following
    if following is not None and _removed_fire_time(case, following):
        gap = format_duration(following.at_us - case.at_us)
        message = (
            f"Did not run: {_describe_change(following)} came {gap} later, before it was decided"
        )
        case.facts.append(Fact(following.at_us, _describe_change(following)))
        return case.explanation(Verdict.SUPERSEDED, message)
    message = "This node's history has no record of this fire time"
    calendar = case.view.calendar(job.spec.calendar) if job and job.spec.calendar else None
    if calendar is not None and calendar.updated_at > case.at_us:
        message += f"; calendar {calendar.name} was edited since, at {rfc3339(calendar.updated_at)}"
    return case.explanation(Verdict.UNRECORDED, message)


def _removed_fire_time(case: _Evidence, change: JobChange) -> bool:
    """Return whether a job edit removed the fire time. Older Raft logs did not record this."""
    if change.change in ("disabled", "deleted"):
        return True
    schedule = _schedule(case.view, change, case.job_id, case.at_us)
    return schedule is None or schedule.next_after(case.at_us - 1) != case.at_us


def _describe_change(change: JobChange) -> str:
    note = f" ({change.comment})" if change.comment else ""
    version = f"version {change.version} " if change.change in ("created", "updated") else ""
    return f"{version}{change.change} by {change.by}{note}"


def _describe_delay(us: Instant) -> str:
    return f" {max(0, us) / 1e6:.3f} s after its fire time"
