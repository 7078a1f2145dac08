"""Pure functions that check the records of a torture test and yield the violations.

Each fire time is decided once: it is run, or skipped with a recorded reason. The expected fire
times follow from each job's versions in the log, and each must appear exactly once.
"""

from __future__ import annotations

from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field
from itertools import groupby, pairwise
from typing import Any

from engine.core.clock import rfc3339
from engine.core.ids import execution_id
from engine.model.jobs.document import parse_timing
from engine.timing.schedule import Schedule
from tests.torture.records import PAUSE_S, Attempt, Change, Evidence, Finding, Run, Write

SECOND_US = 1_000_000
SWITCHED_OFF_US = 60 * SECOND_US
"""Time after the end of the test by which all jobs are disabled."""
LEFT_US = 3 * SECOND_US
"""In a healthy cluster, a fire time is decided well within this time."""
PAUSE_S_MAX = PAUSE_S + 1
"""Longest duration of a pause that is not resumed. Pauses end on a whole second."""
LATE_S = 45.0
"""No fault stalls the cluster for this long."""


@dataclass(frozen=True, slots=True)
class EnabledPeriod:
    """A period between two writes in which a job stays enabled with the same timing.

    Fire times within `must_us` must be decided, and those within `may_us` may be. `edited` is true
    if an edit ended the period, rather than the end of the test.
    """

    generation: int
    schedule: Schedule
    must_us: tuple[int, int]
    may_us: tuple[int, int]
    edited: bool


@dataclass
class Fires:
    """Counts of how the fire times were decided."""

    decided: int = 0
    run: int = 0
    skipped: Counter[str] = field(default_factory=Counter)
    findings: list[Finding] = field(default_factory=list)


def check(evidence: Evidence) -> tuple[Fires, list[Finding]]:
    """Run all checks and return the fire time counts and the findings."""
    fires = decided_once(evidence)
    findings = [
        *fires.findings,
        *histories_differ(evidence),
        *success_without_arrival(evidence),
        *strange_arrivals(evidence),
        *overlaps(evidence),
        *lost_writes(evidence),
        *unknown_ends(evidence),
        *pauses_that_do_not_hold(evidence),
        *late_arrivals(evidence),
        *negative_durations(evidence),
    ]
    return fires, findings


# ---- fire times ---------------------------------------------------------------------------------


def stretches(
    changes: list[Change], writes: list[Write], evidence: Evidence
) -> list[EnabledPeriod]:
    """Return the periods in which a job was enabled, given its changes and writes in order.

    Log time is not used, because it stands still for as long as it was once ahead. A fire time must
    be decided if it falls after the response that enabled the job and before the request that ended
    the period.
    """
    periods: list[EnabledPeriod] = []
    generation, timing, begun = 0, None, None
    write_times = _write_times(changes, writes)
    for change in changes:
        is_deleted = change.change == "deleted"
        spec = parse_timing(change.config)
        fresh = (spec.timing, spec.calendar, spec.on_closed if spec.calendar else None)
        moved, enabled = fresh != timing, bool(change.config["enabled"]) and not is_deleted
        moments = write_times.get(change.index, (change.recorded_us, change.recorded_us))
        if begun is not None and (moved or not enabled):
            edited = change.index <= evidence.end_index
            periods.append(_stretch(begun, moments if edited else None, evidence))
            begun = None
        if moved:
            generation, timing = generation + 1, fresh
        if enabled and begun is None:
            begun = (generation, spec.fires(change.job_id, None), moments)
    if begun is not None:
        periods.append(_stretch(begun, None, evidence))
    return periods


def _stretch(
    begun: tuple[int, Schedule, tuple[int, int]], ended: tuple[int, int] | None, evidence: Evidence
) -> EnabledPeriod:
    generation, schedule, (requested, acknowledged) = begun
    until = ended or (evidence.end_us, evidence.end_us + SWITCHED_OFF_US)
    may = (requested - evidence.skew_us, until[1] + evidence.skew_us)
    return EnabledPeriod(generation, schedule, (acknowledged, until[0]), may, ended is not None)


def _write_times(changes: list[Change], writes: list[Write]) -> dict[int, tuple[int, int]]:
    """Return when each log entry's write was requested and acknowledged, by log index."""
    times: dict[int, tuple[int, int]] = {}
    remaining = list(changes)
    for write in writes:
        for position, change in enumerate(remaining):
            if _applies(change, write):
                spans = (write.asked, write.acknowledged)
                times[change.index] = (int(spans[0] * SECOND_US), int(spans[1] * SECOND_US))
                del remaining[: position + 1]
                break
    return times


def _applies(change: Change, write: Write) -> bool:
    if write.kind in ("describe", "retime"):
        return change.config["description"] == write.proof["description"] and (
            change.change == "updated"
        )
    return change.change == f"{write.kind}d"


def decided_once(evidence: Evidence) -> Fires:
    """Check that each fire time of an enabled job is in the history once, as a run or skip."""
    result = Fires()
    history = evidence.agreed
    runs: dict[str, list[Run]] = defaultdict(list)
    for run in history.runs:
        if run.trigger == "schedule":
            runs[run.job_id].append(run)
    writes: dict[str, list[Write]] = defaultdict(list)
    for write in evidence.writes:
        writes[write.job].append(write)
    for job_id, rows in groupby(sorted(history.changes, key=_by_job), key=lambda row: row.job_id):
        changes = list(rows)
        enabled = stretches(changes, writes[changes[0].job_name], evidence)
        _check_job(changes, enabled, runs.pop(job_id, []), result)
    for job_id, strays in runs.items():
        result.findings.append(Finding("unexplained", f"{len(strays)} runs of no job {job_id}"))
    return result


def _by_job(change: Change) -> tuple[str, int, int]:
    return change.job_id, change.index, change.position


def _check_job(
    changes: list[Change], enabled: list[EnabledPeriod], runs: list[Run], result: Fires
) -> None:
    name = changes[0].job_name
    schedules = {stretch.generation: stretch.schedule for stretch in enabled}
    ways: dict[int, list[tuple[int, Run]]] = defaultdict(list)
    for run in runs:
        generation = _generation(run, schedules)
        if generation is None:
            text = f"{name}: {run.id} at {rfc3339(run.scheduled_us)} is of no schedule of the job"
            result.findings.append(Finding("unexplained", text))
            continue
        schedule = schedules[generation]
        times = schedule.between(run.scheduled_us - 1, run.last_us)
        result.findings += _row_findings(name, run, times)
        for at in times:
            ways[at].append((generation, run))
        if run.status == "skipped":
            result.skipped[_reason(run)] += len(times)
        else:
            result.run += 1
    result.decided += len(ways)
    result.findings += _twice(name, ways)
    result.findings += _outside(name, enabled, ways)
    for stretch in enabled:
        _missed(name, stretch, ways, result)


def _generation(run: Run, schedules: dict[int, Schedule]) -> int | None:
    for generation in schedules:
        if execution_id(run.job_id, generation, run.scheduled_us) == run.id:
            return generation
    return None


def _reason(run: Run) -> str:
    """Return the first word of a skip's reason, such as "concurrency" or "paused"."""
    return (run.reason.split() or ["no reason"])[0].rstrip(":")


def _row_findings(name: str, run: Run, times: list[int]) -> Iterator[Finding]:
    label = f"{name}: {run.id} at {rfc3339(run.scheduled_us)}"
    if not times or times[0] != run.scheduled_us or len(times) != run.fires:
        yield Finding("unexplained", f"{label} stands for {run.fires} fires, there are {times}")
    if run.status == "skipped" and not run.reason:
        yield Finding("unexplained", f"{label} is skipped without a reason")
    if run.status != "skipped" and run.until_us is not None:
        yield Finding("unexplained", f"{label} ran, but stands for a stretch")


def _twice(name: str, ways: dict[int, list[tuple[int, Run]]]) -> Iterator[Finding]:
    for at, decisions in ways.items():
        if len(decisions) < 2:
            continue
        details = ", ".join(
            f"{run.status} {run.id} (generation {generation}, entry {run.index}"
            f", recorded {rfc3339(run.recorded_us)})"
            for generation, run in decisions
        )
        ids = {run.id for _, run in decisions if run.status != "skipped"}
        kind = "two ids" if len(ids) > 1 else "doubly claimed"
        yield Finding(kind, f"{name} at {rfc3339(at)}: {details}")


def _outside(
    name: str, enabled: list[EnabledPeriod], ways: dict[int, list[tuple[int, Run]]]
) -> Iterator[Finding]:
    for at, decisions in ways.items():
        for generation, run in decisions:
            if not any(
                stretch.generation == generation and stretch.may_us[0] <= at <= stretch.may_us[1]
                for stretch in enabled
            ):
                text = f"{name} at {rfc3339(at)}: {run.status} {run.id}, but it was not enabled"
                yield Finding("unexplained", text)


def _missed(
    name: str, stretch: EnabledPeriod, ways: dict[int, list[tuple[int, Run]]], result: Fires
) -> None:
    expected = stretch.schedule.between(*stretch.must_us, 1_000_000)
    decided = [any(g == stretch.generation for g, _ in ways.get(at, ())) for at in expected]
    last = max((position for position, done in enumerate(decided) if done), default=-1)
    for position, at in enumerate(expected):
        if decided[position] or ways.get(at):
            continue
        # A fire time that is due during an edit is superseded, which also counts as a decision.
        if position < last or stretch.edited or stretch.must_us[1] - at > LEFT_US:
            text = f"{name} at {rfc3339(at)}, generation {stretch.generation}: not in the history"
            result.findings.append(Finding("missed", text))


# ---- nodes and arrivals -------------------------------------------------------------------------


def histories_differ(evidence: Evidence) -> Iterator[Finding]:
    """Check that all nodes have the same history once they have settled."""
    (first, reference), *others = evidence.histories.items()
    for name, other in others:
        for table in ("runs", "attempts", "changes"):
            expected, actual = getattr(reference, table), getattr(other, table)
            if expected == actual:
                continue
            expected_rows = {(row.index, row.position): row for row in expected}
            its = {(row.index, row.position): row for row in actual}
            apart = [
                at for at in sorted({*expected_rows, *its}) if expected_rows.get(at) != its.get(at)
            ]
            details = "; ".join(f"{expected_rows.get(at)} / {its.get(at)}" for at in apart[:3])
            extra = f"{len(expected)} / {len(actual)} rows, {len(apart)} differ: {details}"
            yield Finding("histories differ", f"{table} of {first} / {name}: {extra}")


def success_without_arrival(evidence: Evidence) -> Iterator[Finding]:
    """Check that successful runs reached the target, and failed ones did or have a reason."""
    arrived = {arrival.key for arrival in evidence.arrivals}
    attempts: dict[str, list[Attempt]] = defaultdict(list)
    for attempt in evidence.agreed.attempts:
        attempts[attempt.execution_id].append(attempt)
    for run in evidence.agreed.runs:
        if run.id in arrived or run.status not in ("success", "failed"):
            continue
        outcomes = {attempt.outcome for attempt in attempts[run.id]}
        if run.status == "success" or not outcomes & {"timeout", "lost", "failed"}:
            text = f"{run.job_name}: {run.id} is {run.status} after {sorted(outcomes)}"
            yield Finding("never arrived", text)


def strange_arrivals(evidence: Evidence) -> Iterator[Finding]:
    """Check that arrivals are in the history, with one id per fire time and no duplicates."""
    keys: dict[tuple[str, int], set[str]] = defaultdict(set)
    sent: Counter[tuple[str, int]] = Counter()
    asked_for = {run.id for run in evidence.agreed.runs if run.trigger != "schedule"}
    for arrival in evidence.arrivals:
        if arrival.key not in asked_for:
            keys[arrival.job, arrival.scheduled_us].add(arrival.key)
        sent[arrival.key, arrival.attempt] += 1
    for (job, at), ids in keys.items():
        if len(ids) > 1:
            yield Finding("two ids", f"{job} at {rfc3339(at)} arrived as {sorted(ids)}")
    for (key, attempt), count in sent.items():
        if count > 1:
            yield Finding("sent twice", f"attempt {attempt} of {key} arrived {count} times")
    run_ids = {run.id for run in evidence.agreed.runs}
    for key in sorted({arrival.key for arrival in evidence.arrivals} - run_ids):
        first = next(arrival for arrival in evidence.arrivals if arrival.key == key)
        text = (
            f"{first.job} at {rfc3339(first.scheduled_us)} arrived as {key}, which no history has"
        )
        yield Finding("unexplained", text)


def overlaps(evidence: Evidence) -> Iterator[Finding]:
    """Check that a job that disallows concurrency has one open run at a time, in log time."""
    changes = evidence.agreed.changes
    alone = {
        c.job_id for c in changes if c.config.get("concurrency") in ("forbid", "replace", "queue")
    }
    runs = [
        run for run in evidence.agreed.runs if run.job_id in alone and run.started_us is not None
    ]
    runs.sort(key=lambda run: (run.job_id, run.started_us, run.index))
    for before, after in pairwise(runs):
        if before.job_id == after.job_id and (after.started_us or 0) < before.recorded_us:
            text = f"{after.job_name}: {after.id} began before {before.id} had ended"
            yield Finding("overlap", text)


def lost_writes(evidence: Evidence) -> Iterator[Finding]:
    """Check that every acknowledged write is in the history."""
    changes: dict[str, list[Change]] = defaultdict(list)
    for change in evidence.agreed.changes:
        changes[change.job_name].append(change)
    runs = {run.id for run in evidence.agreed.runs}
    for write in evidence.writes:
        proof, rows = write.proof, changes[write.job]
        if write.kind in ("describe", "retime"):
            matches = sum(row.config["description"] == proof["description"] for row in rows)
            versions = {
                row.version for row in rows if row.config["description"] == proof["description"]
            }
            if len(versions) != 1 or not matches:
                yield Finding("lost write", f"{write}: found as versions {sorted(versions)}")
        elif write.kind == "trigger" and proof["execution"] not in runs:
            yield Finding("lost write", f"{write}: no such execution")
        elif write.kind == "pause" and proof["pause"] not in evidence.pauses:
            yield Finding("lost write", f"{write}: no such pause")
        elif write.kind == "create" and not rows:
            yield Finding("lost write", f"{write}: no such job")
    yield from _lost_switches(evidence, changes)


def _lost_switches(evidence: Evidence, changes: dict[str, list[Change]]) -> Iterator[Finding]:
    """Check that acknowledged enables and disables are in the history, in order."""
    by_job: dict[str, list[str]] = defaultdict(list)
    for write in evidence.writes:
        if write.kind in ("enable", "disable"):
            by_job[write.job].append(f"{write.kind}d")
    for job, switches in by_job.items():
        rows = iter(row.change for row in changes[job])
        if lost := [switch for switch in switches if switch not in rows]:
            yield Finding("lost write", f"{job}: {lost[0]}, though it was acknowledged")


def unknown_ends(evidence: Evidence) -> Iterator[Finding]:
    """Check that no run ended as unknown, unless its job was disabled before a retry.

    Otherwise a run only ends as unknown after more than ten lost attempts, which this test does not
    cause.
    """
    for run in evidence.agreed.runs:
        if run.status == "unknown" and "the job is disabled" not in run.reason:
            yield Finding("unexplained", f"{run.job_name}: {run.id} ended as unknown: {run.reason}")


def _pauses(evidence: Evidence) -> Iterator[tuple[Write, Write]]:
    """Yield each acknowledged pause with the acknowledged write that ended it."""
    ends = {write.proof["pause"]: write for write in evidence.writes if write.kind == "resume"}
    for write in evidence.writes:
        if write.kind == "pause" and write.proof["pause"] in ends:
            yield write, ends[write.proof["pause"]]


def _unended(evidence: Evidence) -> list[Write]:
    """Return the pauses without an acknowledged resume. They last for their full duration."""
    ended = {pause.proof["pause"] for pause, _ in _pauses(evidence)}
    return [
        write
        for write in evidence.writes
        if write.kind == "pause" and write.proof["pause"] not in ended
    ]


def pauses_that_do_not_hold(evidence: Evidence) -> Iterator[Finding]:
    """Check that nothing runs during a pause, and that nothing is skipped for it afterwards."""
    runs: dict[str, list[Run]] = defaultdict(list)
    for run in evidence.agreed.runs:
        if run.trigger == "schedule":
            runs[run.job_name].append(run)
    skew_s = evidence.skew_us / SECOND_US
    unended = _unended(evidence)
    for pause, end in _pauses(evidence):
        for run in runs[pause.job]:
            first, last = run.scheduled_us / SECOND_US, run.last_us / SECOND_US
            label = f"{pause.job} at {rfc3339(run.scheduled_us)}: {run.id}"
            until = min(end.asked, pause.asked + PAUSE_S)
            is_paused = pause.acknowledged + skew_s < first < until - skew_s
            if run.status != "skipped" and is_paused:
                yield Finding("ran in a pause", f"{label} in {pause}")
            over = last > end.acknowledged + skew_s and first < end.acknowledged
            has_other_pause = any(
                unended_pause.job == pause.job
                and unended_pause.asked <= last <= unended_pause.acknowledged + PAUSE_S_MAX
                for unended_pause in unended
            )
            if _reason(run) == "paused" and over and not has_other_pause:
                yield Finding("paused too long", f"{label} to {rfc3339(run.last_us)}, {end}")


def is_in_line(job: dict[str, Any]) -> bool:
    """Return whether a job catches up on all missed runs sequentially."""
    return job.get("missed_run_policy") == "execute_all" and job.get("concurrency") != "allow"


def late_arrivals(evidence: Evidence) -> Iterator[Finding]:
    """Check that an attempt arrives soon after its fire time, request or previous attempt.

    Jobs that catch up sequentially are exempt, because their runs wait for each other.
    """
    in_line = {c.job_name for c in evidence.agreed.changes if is_in_line(c.config)}
    due = {write.proof.get("execution"): write.acknowledged for write in evidence.writes}
    for arrival in evidence.arrivals:
        since = due.get(arrival.key, arrival.scheduled_us / SECOND_US)
        waited = arrival.at - since
        if waited > LATE_S and arrival.job not in in_line:
            text = f"{arrival.job}: attempt {arrival.attempt} of {arrival.key}"
            yield Finding(
                "late", f"{text} at {_clock(arrival.at)}, {waited:.0f} s after it was due"
            )
        due[arrival.key] = arrival.at


def _clock(seconds: float) -> str | None:
    return rfc3339(int(seconds * SECOND_US))


def negative_durations(evidence: Evidence) -> Iterator[Finding]:
    """Check that no run ends before it starts."""
    runs = [run for run in evidence.agreed.runs if run.completed_us < (run.started_us or 0)]
    if runs:
        worst = max(runs, key=lambda run: (run.started_us or 0) - run.completed_us)
        lacks = ((worst.started_us or 0) - worst.completed_us) / SECOND_US
        text = f"{len(runs)} runs, {worst.job_name}: {worst.id} ended {lacks:.1f} s before it began"
        yield Finding("ends before it began", text)


# ---- statistics ---------------------------------------------------------------------------------


def waits_after(evidence: Evidence, moments: list[float]) -> list[float]:
    """Return the seconds from each moment until a later fire time first arrived."""
    waits = []
    times = [arrival.at for arrival in evidence.arrivals]
    for moment in moments:
        for arrival in evidence.arrivals[bisect_right(times, moment) :]:
            if arrival.scheduled_us >= moment * SECOND_US:
                waits.append(arrival.at - moment)
                break
    return waits


def repeated(evidence: Evidence) -> int:
    """Return the number of repeated arrivals of a run, due to retries or failovers."""
    return len(evidence.arrivals) - len({arrival.key for arrival in evidence.arrivals})
