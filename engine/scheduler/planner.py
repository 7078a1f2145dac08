"""The planner: a pure function from the state and the current time to a proposal.

A paused job's fire times are recorded as skipped, in batches. The first is recorded immediately so
that users see it, and later ones once a minute and when the pause ends.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from types import MappingProxyType

from msgspec import structs

from engine.core import limits
from engine.core.clock import HOUR_US
from engine.core.durations import format_duration
from engine.core.ids import ExecutionId, Instant, JobId
from engine.federation.turns import RunElsewhere
from engine.guard.policy.runs import Denial, RunPolicies, describe_hold
from engine.model.jobs.job import Concurrency, Job, MissedRunPolicy
from engine.model.pause import Pause, pause_of
from engine.model.runs.execution import Execution, Status
from engine.model.runs.reason import Reason
from engine.model.targets.heartbeat import heartbeat_of, period_of
from engine.scheduler.backlog import OVERLAP, Backlog, backlog_of, runs_backlog_serially
from engine.scheduler.regions import RegionRouter
from engine.state.messages.executions import Fire, Skip, StartExecutions
from engine.state.run_queue import waits_in_turn
from engine.state.view import View
from engine.timing.interval import shortest_interval
from engine.timing.misfire import split_missed
from engine.timing.parse import is_reboot
from engine.timing.schedule import Schedule, Span

GRACE_US = 10_000_000
"""Fire times within this period before a takeover are late, not missed, so failovers skip none."""

PING_RETRY_US = 60_000_000
"""The longest that a new leader waits for clients to send overdue pings again."""

LONG_PING_GRACE_US = 60_000_000
"""The shortest heartbeat grace period for which a failover does not excuse a missing ping."""

PAUSED_STRETCH_US = 60_000_000
"""The period over which a paused job's fire times are combined into one skip."""

OTHER_REGION_RECHECK_US = 1_000_000
"""How long to wait before rechecking a fire time that another region has not decided yet."""

CHAIN_RECHECK_US = 200_000
"""How often a late period checks whether its chain has finished the earlier ones."""

CATCH_UP_MAX = 1000
"""The most fire times of one job in one log entry; the rest follow in the next."""

ALWAYS_LISTED_FIRES = 12
LISTED_FIRES_MAX = 200
"""A skip lists its fire times if it has only a few, or up to this many of at most one an hour."""

FAULT_PAUSE_US = 60_000_000
"""How long to wait before retrying a job that could not be planned."""


@dataclass(frozen=True, slots=True)
class Plan:
    """The planner's result: the command to propose, and the jobs that it postponed or failed on.

    `postponed` holds (wake-up time, job, fire time) tuples. `lines` holds the backlog of each job
    that must be checked again when its run ends, or None if the job no longer has one.
    """

    command: StartExecutions
    postponed: tuple[tuple[Instant, JobId, Instant], ...] = ()
    errors: tuple[tuple[JobId, Exception], ...] = ()
    lines: dict[JobId, Backlog | None] = field(default_factory=dict)


def plan(
    view: View,
    *,
    epoch: int,
    now: Instant,
    log_now: Instant,
    since: Instant,
    jobs: Iterable[JobId],
    executions: Iterable[ExecutionId],
    lines: Mapping[JobId, Backlog] = MappingProxyType({}),
    policies: RunPolicies | None = None,
    regions: RegionRouter | None = None,
) -> Plan:
    """Decide what the leader proposes for the due `jobs` and waiting `executions`.

    Args:
        view: the current state. Due items that it has already moved past are ignored.
        epoch: the leadership epoch in which the claims are made.
        now: the current time in microseconds UTC; no later fire time is claimed.
        log_now: the log time, equal to or later than `now`; no run that is due after it is started.
        since: when this leadership began. Fire times more than the grace period before it were
            missed, and follow the job's missed run policy. All others are claimed, however late.
        jobs: the IDs of jobs with a fire time at or before `now`.
        executions: the IDs of runs whose next attempt is due.
        lines: the backlogs from earlier plans of this leadership.
        policies: the run policies, which deny fire times as a pause does; None if there are none.
        regions: decides which fire times another region runs; None without regions.
    """
    skips: list[Skip] = []
    fires: list[Fire] = []
    in_line: list[Fire] = []
    new_backlogs: dict[JobId, Backlog | None] = {}
    later: list[tuple[Instant, JobId, Instant]] = []
    errors: list[tuple[JobId, Exception]] = []
    moved: dict[JobId, dict[Instant, Instant]] = {}
    needs: dict[JobId, dict[Instant, dict[JobId, Span]]] = {}
    trials = view.canaries()
    has_pauses = bool(view.pauses())
    has_regions = regions is not None and not view.locator.is_unconstrained
    for job_id in jobs:
        job, first = view.job(job_id), view.next_us(job_id)
        if job is None or first is None or first > now:
            continue
        try:
            denials = policies.denials(job, first, now) if policies is not None else ()
            pauses = view.pauses_for(job) if has_pauses else ()
            may_move = job.spec.calendar or job.past or job.pinned or job_id in trials
            is_restricted = pauses or denials or has_regions or may_move or job_id in lines
            if not (is_restricted or job.spec.covers) and (
                fire := _single_fire(view, job, first, now, since)
            ):
                fires.append(fire)
                continue
            if regions is not None and (remote := regions.runs_elsewhere(job, first, now)):
                skip = _skip_for_other_region(view, job, first, now, remote)
                if isinstance(skip, int):
                    later.append((skip, job_id, first))
                else:
                    skips.append(skip)
                continue
            backlog, line, is_busy = lines.get(job_id), None, view.is_busy(job_id)
            is_overtaking = is_busy and _only_waits_for_repair(view, job)
            if runs_backlog_serially(job.spec):
                line = backlog_of(backlog, view.fires(job), first, now, is_busy=is_busy)
            is_late_period = line is not None and job.spec.covers is not None
            if is_late_period and (
                view.has_earlier_period_open(job, first, now)
                or (is_overtaking and view.has_run_to_recheck(job_id))
                or (is_overtaking and _is_upstream_catching_up(view, job, first, now))
            ):
                later.append((now + CHAIN_RECHECK_US, job_id, first))
                continue
            is_next = line is not None and line is backlog
            blockers = [*pauses, *denials]
            decided = _decide(view, job, first, now, since, blockers, backlog if is_next else None)
            if isinstance(decided, int):
                later.append((decided, job_id, first))
                continue
            if may_move and (
                times := moved_times(view, job_id, (fire.fire_us for fire in decided[1]))
            ):
                moved[job_id] = times
            if job.spec.covers and job.spec.depends_on and decided[1]:
                needs[job_id] = {
                    at: view.period_needs(job, at, moved.get(job_id, {}).get(at, 0))
                    for at in (fire.fire_us for fire in decided[1])
                }
            skips += [_with_fire_times(view, job, skip) for skip in decided[0]]
        except Exception as error:  # an internal error in one job must not stop the others
            errors.append((job_id, error))
            later.append((now + FAULT_PAUSE_US, job_id, first))
            continue
        if line is None:
            fires += decided[1]
        elif is_overtaking:
            fires += decided[1][:1]
        elif not is_busy:
            in_line += decided[1][:1]
        if backlog or line:
            new_backlogs[job_id] = line if is_next or decided[1] else None
    command = structs.replace(
        view.begin_command([*_due_runs(view, executions, log_now)], epoch, log_now),
        skips=tuple(skips),
        fires=tuple(fires),
        in_line=tuple(in_line),
        moved=moved,
        needs=needs,
    )
    return Plan(command, tuple(later), tuple(errors), new_backlogs)


def moved_times(view: View, job_id: JobId, fires: Iterable[Instant]) -> dict[Instant, Instant]:
    """Return the original times of those fire times that a calendar or a trial has moved."""
    job = view.job(job_id)
    originals = {fire_us: view.original_time(job, fire_us) for fire_us in fires} if job else {}
    return {
        fire_us: original_us for fire_us, original_us in originals.items() if original_us != fire_us
    }


def _only_waits_for_repair(view: View, job: Job) -> bool:
    """Return whether a job's open runs may wait for days, so that its later periods go ahead."""
    if not ((job.spec.covers or job.spec.follows_upstream) and waits_in_turn(job)):
        return False
    runs = view.open_executions(job.id)
    return len(runs) < limits.QUEUED_RUNS.maximum and all(run.after for run in runs)


def _is_upstream_catching_up(view: View, job: Job, fire_us: Instant, now: Instant) -> bool:
    """Return whether upstream work for a period is overdue, and not claimed yet.

    A period that was claimed meanwhile would start as soon as that work ends, out of its turn.
    """
    needs = view.period_needs(job, fire_us, view.original_time(job, fire_us))
    return any(
        (next_us := view.next_us(upstream_id)) and next_us <= now and next_us < end_us
        for upstream_id, (_, end_us) in needs.items()
    )


def _with_fire_times(view: View, job: Job, skip: Skip) -> Skip:
    """List the fire times of a skip, so that each has its own outcome, unless that is costly."""
    hours = (skip.last_us - skip.first_us) // HOUR_US
    if skip.fires > min(LISTED_FIRES_MAX, ALWAYS_LISTED_FIRES + hours):
        return skip
    fires = [skip.first_us]
    if skip.fires > 1:
        fires += view.fires(job).between(skip.first_us, skip.last_us, skip.fires)
    times = tuple((fire_us, view.original_time(job, fire_us)) for fire_us in fires)
    is_plain = times == ((skip.first_us, skip.first_us),)
    is_complete = len(fires) == skip.fires and fires[-1] == skip.last_us
    return skip._replace(fire_times=times) if is_complete and not is_plain else skip


def _single_fire(view: View, job: Job, first: Instant, now: Instant, since: Instant) -> Fire | None:
    """Return the claim for the usual case: one fire time is due, and it was not missed.

    Return None if the job needs the full decision, which gives the same result in that case.
    """
    spec = job.spec
    is_special = spec.runs_elsewhere or runs_backlog_serially(spec)
    if is_special or spec.region_config is not None or first < since - GRACE_US:
        return None
    following = view.fires(job).next_after(first)
    if following is not None and following <= now:
        return None
    return Fire(job.id, job.generation, first, following)


def _skip_for_other_region(
    view: View, job: Job, first: Instant, now: Instant, remote: RunElsewhere
) -> Skip | Instant:
    """Skip the fire times that another region decided, or return when to check again.

    As with a pause, they are batched once an earlier skip shows users the reason.
    """
    last = view.last_run(job.id)
    is_seen = last is not None and last.status == Status.SKIPPED
    gathered = first + PAUSED_STRETCH_US
    if is_seen and now < gathered and not remote.is_own and not view.waited_for_by(job.id):
        return gathered
    if first > remote.through_us:
        return now + OTHER_REGION_RECHECK_US
    return skip_through(
        job, view.fires(job), first, min(now, remote.through_us), remote.reason, remote.code
    )


_Decision = tuple[list[Skip], list[Fire]]


def _decide(
    view: View,
    job: Job,
    first: Instant,
    now: Instant,
    since: Instant,
    pauses: Sequence[Pause],
    line: Backlog | None,
) -> _Decision | int:
    """Decide which of a job's due fire times run or are skipped, or return when to check again.

    With a backlog (`line`), only its first fire time is decided.
    """
    pause = pause_of(pauses, job, first) if pauses else None
    if pause is None and (heartbeat := heartbeat_of(job.spec)):
        deadline = first + heartbeat.grace_us
        pause = pause_of(pauses, job, deadline) if now >= deadline else None
        if pause is None:
            return _plan_missing_pings(job, view.fires(job), first, now, since, heartbeat.grace_us)
    if pause is None:
        is_made_up = line is not None or first < since - GRACE_US
        if pauses and is_made_up and (current_pause := pause_of(pauses, job, now)):
            return min(current_pause.until_us or now + PAUSED_STRETCH_US, now + PAUSED_STRETCH_US)
        until = _running_until(job, first, now, pauses) if pauses else now
        schedule = view.fires(job)
        if line is not None:
            return _next_in_line(job, schedule, first, until, now, line)
        policy = job.spec.missed_run_policy
        # Admission skips the run later if the line's machine turns out to have been down too.
        if view.runs_after_outage(job) and not _has_fire_on_time(schedule, now, since):
            policy = MissedRunPolicy.EXECUTE_ONE
        # Of several periods between pauses, `execute_one` catches up only on the latest.
        if policy is MissedRunPolicy.EXECUTE_ONE and _has_unpaused_fire_later(
            pauses, job, schedule, until, now
        ):
            policy = MissedRunPolicy.IGNORE
        return _plan_job(job, schedule, first, until, now, since, policy)
    wake = _pause_decision_time(view, pause, job, first)
    if now < wake:
        return wake
    return [_skip_paused(job, view.fires(job), pause, first, now)], []


def _has_fire_on_time(schedule: Schedule, now: Instant, since: Instant) -> bool:
    """Return whether a fire time has come that is too recent to count as missed."""
    fire_us = schedule.next_after(since - GRACE_US - 1)
    return fire_us is not None and fire_us <= now


def _plan_missing_pings(
    job: Job, schedule: Schedule, first: Instant, now: Instant, since: Instant, grace_us: int
) -> _Decision | int:
    """Skip the fire times of a heartbeat job that got no ping, or return when to check again.

    Pings cannot arrive without a leader. So a new leader first gives clients time to ping again,
    and does not count a fire time as missed if its grace period ended during an outage. The last
    seconds before a takeover may be just a failover, which does not excuse a ping that had a long
    grace period.
    """
    deadline = first + grace_us
    if first < since:
        next_ping_us = grace_us + (shortest_interval(schedule) or PING_RETRY_US)
        deadline = max(deadline, since + min(PING_RETRY_US, next_ping_us))
    if now < deadline:
        return deadline
    end, code = now - grace_us, Reason.TOO_LATE
    reason = f"missed: no ping came within {format_duration(grace_us)}"
    outage_end = since - GRACE_US if grace_us >= LONG_PING_GRACE_US else since
    if first + grace_us < outage_end:
        end, code = outage_end - grace_us, Reason.NOT_MONITORED
        reason = "not monitored: the cluster was down when the ping was due"
    elif first < since:
        reason += "; the cluster restarted or changed its leader meanwhile"
    skip = skip_through(job, schedule, first, end, reason, code)
    if period_us := period_of(job.spec, schedule):
        fires = (end - first) // period_us + 1
        last = first + (fires - 1) * period_us
        skip = skip._replace(last_us=last, fires=fires, next_us=last + period_us)
    return [skip], []


def _next_in_line(
    job: Job, schedule: Schedule, first: Instant, until: Instant, now: Instant, line: Backlog
) -> _Decision:
    """Plan the next fire time in a job's backlog, skipping earlier ones that would overlap."""
    skips, fire = [], first
    runs_every_period = job.spec.covers and job.spec.concurrency is Concurrency.QUEUE
    if line.should_skip(first, now) and not runs_every_period:
        skip = skip_through(
            job, schedule, first, min(line.free_us - 1, until), OVERLAP, Reason.OVERLAP
        )
        if skip.next_us is None or skip.next_us > until:
            return [skip], []
        skips, fire = [skip], skip.next_us
    return skips, [Fire(job.id, job.generation, fire, schedule.next_after(fire))]


def _running_until(job: Job, first: Instant, now: Instant, pauses: Sequence[Pause]) -> Instant:
    """Return the time up to which the fire times from `first` onward are not paused."""
    starts = [pause.from_us for pause in pauses if pause.scope.covers(job)]
    return min((start - 1 for start in starts if first < start <= now), default=now)


def _has_unpaused_fire_later(
    pauses: Sequence[Pause], job: Job, schedule: Schedule, until: Instant, now: Instant
) -> bool:
    """Return whether a job has an unpaused fire time after `until` and up to now."""
    fire_us = schedule.next_after(until) if until < now else None
    while fire_us is not None and fire_us <= now:
        pause = pause_of(pauses, job, fire_us)
        if pause is None:
            return True
        fire_us = None if pause.until_us is None else schedule.next_after(pause.until_us - 1)
    return False


def _pause_decision_time(view: View, pause: Pause, job: Job, first: Instant) -> Instant:
    """Return when to record the skip of a fire time that falls within a pause."""
    last = view.last_run(job.id)
    if last is None or last.status != Status.SKIPPED or last.scheduled_us < pause.from_us:
        return first
    # Dependent jobs wait for the decision, and another region that took over would run it.
    if view.waited_for_by(job.id) or view.replicated.handoff(job.id):
        return first
    gathered = first + PAUSED_STRETCH_US
    return gathered if pause.until_us is None else min(gathered, pause.until_us)


def _skip_paused(job: Job, schedule: Schedule, pause: Pause, first: Instant, now: Instant) -> Skip:
    end = now if pause.until_us is None else min(now, pause.until_us - 1)
    code = pause.code if isinstance(pause, Denial) else Reason.PAUSE
    return skip_through(job, schedule, first, end, describe_hold(pause), code)


def skip_through(
    job: Job, schedule: Schedule, first: Instant, end: Instant, reason: str, code: Reason
) -> Skip:
    """Build a skip of a job's fire times from its next one, `first`, up to `end`.

    The skip covers at least one fire time, because `first` may come from an earlier release or
    older time zone data. Times are microseconds UTC.
    """
    last = schedule.last_before(end + 1)
    return Skip(
        job.id,
        job.generation,
        first,
        first if last is None else max(first, last),
        max(1, schedule.count(first - 1, end)),
        schedule.next_after(end),
        reason,
        code,
    )


def _plan_job(
    job: Job,
    schedule: Schedule,
    first: Instant,
    until: Instant,
    now: Instant,
    since: Instant,
    policy: MissedRunPolicy,
) -> _Decision:
    """Decide which of a job's fire times from `first` to `until` run and which are skipped."""
    following = schedule.next_after(first)
    # A run at cluster startup is never missed, however long the leader election takes.
    is_late = first >= since - GRACE_US or is_reboot(job.spec.schedule)
    if is_late and (following is None or following > until):
        return [], [Fire(job.id, job.generation, first, following)]
    if schedule.next_after(first - 1) != first:
        # `first` is from an earlier release or older zone data: decide it alone, and the rest
        # later.
        if is_late:
            return [], [Fire(job.id, job.generation, first, following)]
        reason = "missed: 1 fire time while no leader could decide, of the schedule as it was read"
        return [
            Skip(job.id, job.generation, first, first, 1, following, reason, Reason.TOO_LATE)
        ], []
    stale = _skip_beyond_catch_up(
        job, schedule, first, min(until, now - (job.spec.catch_up_us or 0)), since
    )
    if stale is not None:
        return [stale], []  # newer fire times are planned after this skip
    missed = split_missed(
        schedule,
        first,
        until,
        policy.value,
        limit=CATCH_UP_MAX,
        grace_us=until - (since - GRACE_US),
    )
    run = missed.run[:CATCH_UP_MAX]
    after = missed.run[CATCH_UP_MAX] if len(missed.run) > CATCH_UP_MAX else missed.next_fire
    skips = []
    if missed.skipped:
        resume = run[0] if run else after
        plural = "s" if missed.skipped != 1 else ""
        reason = (
            f"missed: {missed.skipped} fire time{plural} while no leader could decide "
            f"(missed_run_policy {job.spec.missed_run_policy.value})"
        )
        last = missed.skipped_to if missed.skipped_to is not None else first
        skips.append(
            Skip(
                job.id, job.generation, first, last, missed.skipped, resume, reason, Reason.TOO_LATE
            )
        )
    fires = [
        Fire(job.id, job.generation, fire, later)
        for fire, later in zip(run, [*run[1:], after][: len(run)], strict=True)
    ]
    return skips, fires


def _skip_beyond_catch_up(
    job: Job, schedule: Schedule, first: Instant, bound: Instant, since: Instant
) -> Skip | None:
    """Skip the missed fire times before `bound`, where the job's catch-up window begins."""
    if job.spec.catch_up_us is None:
        return None
    end = min(bound, since - GRACE_US) - 1
    fires = schedule.count(first - 1, end)
    last = schedule.last_before(end + 1)
    if not fires or last is None:
        return None
    plural = "s" if fires != 1 else ""
    reason = (
        f"missed: {fires} fire time{plural} while no leader could decide, longer ago than the "
        f"catch-up window of {format_duration(job.spec.catch_up_us)}"
    )
    following = schedule.next_after(end)
    return Skip(job.id, job.generation, first, last, fires, following, reason, Reason.TOO_LATE)


def _due_runs(
    view: View, executions: Iterable[ExecutionId], log_now: Instant
) -> Iterable[Execution]:
    """Yield the pending runs that are due, except those whose wait reason is unchanged."""
    for run in map(view.execution, executions):
        if run is None or run.status is not Status.PENDING or run.due_us > log_now:
            continue
        if run.hold or run.wants:
            obstacle = view.obstacle(run, log_now)
            if (obstacle.reason if obstacle else Reason.WORKER) is run.wait_reason:
                continue
        yield run
