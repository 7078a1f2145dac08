"""State machine rules for anomalies: detection by the leader, triage by users, expiry."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace

from engine.core import limits
from engine.core.ids import Instant, JobId
from engine.model.finding import Finding, FindingState
from engine.state.messages import Accepted, Rejected
from engine.state.messages.findings import (
    ChangeFinding,
    FindingChanged,
    FindingsDeleted,
    FindingsForgotten,
    GiveFeedback,
    RecordFindings,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State

ANOMALY_RETENTION_US = 30 * 86_400_000_000
"""How long a resolved anomaly is stored after its last run, so it is not reported again."""
CROWDED_RETENTION_US = 8 * 86_400_000_000
"""The same near `FINDINGS_MAX`, as after outages of many jobs. Detectors report the last 7 days."""

FINDINGS_MAX = 10_000
WORSENING_FACTOR = 1.25
UPDATE_INTERVAL_US = 3_600_000_000


@decides(RecordFindings)
def record(state: State, command: RecordFindings, context: Context) -> Decision:
    """Record new and changed anomalies, preserving users' decisions about existing ones."""
    changed = 0
    by_detector: dict[tuple[JobId, str], list[Finding]] = defaultdict(list)
    for finding in state.findings.values():
        by_detector[finding.job_id, finding.detector].append(finding)
    for reported in command.findings:
        job = state.jobs.get(reported.job_id)
        stored = _find_episode(
            state.findings.get(reported.id),
            by_detector[reported.job_id, reported.detector],
            reported,
        )
        # The job was deleted. An imported job is not in the state either, but it has a name.
        if job is None and not reported.job_name:
            continue
        # At the limit, known anomalies are still updated, but new ones are left out.
        if stored is None and len(state.findings) >= FINDINGS_MAX:
            continue
        if stored is None or _has_changed_enough(stored, reported):
            finding = _merged(stored, reported) if stored else reported
            if job is None:
                finding = replace(finding, recorded_us=context.at)
            changed += 1
            yield FindingChanged(finding=finding, job=job)
        elif reported.group != stored.group:
            changed += 1
            yield FindingChanged(finding=replace(stored, group=reported.group), job=job)
    # Old anomalies are forgotten sooner near the limit, so that new ones find room.
    is_crowded = context.rules.groups_anomalies and len(state.findings) > 0.9 * FINDINGS_MAX
    before = state.expiry_cutoff(CROWDED_RETENTION_US if is_crowded else ANOMALY_RETENTION_US)
    if any(_is_old(finding, before) for finding in state.findings.values()):
        yield FindingsForgotten(before_us=before)
    return Accepted(value=changed)


def _find_episode(
    same: Finding | None, candidates: list[Finding], reported: Finding
) -> Finding | None:
    """Return the stored anomaly that already covers the reported episode, if any.

    An episode's first run is not stable, because the detector only examines recent runs and sees
    fewer of the early ones each time. Anomalies that overlap in time are therefore the same
    episode, whatever their ids.
    """
    overlapping = (
        candidate
        for candidate in candidates
        if candidate.metric == reported.metric
        and candidate.first_us <= reported.last_us
        and reported.first_us <= candidate.last_us
    )
    return same or next(overlapping, None)


def _has_changed_enough(stored: Finding, reported: Finding) -> bool:
    """Return whether an anomaly, which grows with each run, changed enough to report again."""
    if stored.state is FindingState.RESOLVED:
        return False
    return (
        reported.state is FindingState.RESOLVED
        or reported.runs >= 2 * stored.runs
        or reported.score >= WORSENING_FACTOR * stored.score
        or reported.last_us >= stored.last_us + UPDATE_INTERVAL_US
    )


def _merged(stored: Finding, reported: Finding) -> Finding:
    """Combine an anomaly's new evidence with the state that users set, unless it has ended."""
    merged = replace(
        reported,
        id=stored.id,
        first_us=min(stored.first_us, reported.first_us),
        runs=max(stored.runs, reported.runs),
    )
    if reported.state is FindingState.RESOLVED:
        return merged
    return replace(merged, state=stored.state, by=stored.by, note=stored.note)


@decides(ChangeFinding)
def change(state: State, command: ChangeFinding, context: Context) -> Decision:
    """Acknowledge, mute, resolve or reopen an anomaly on a user's request."""
    finding = state.findings.get(command.id)
    if finding is None:
        return _not_found(command.id)
    changed = replace(finding, state=command.state, by=context.actor, note=command.note)
    if command.state is not FindingState.RESOLVED:
        changed = replace(changed, feedback=None, repeats=None)
    yield FindingChanged(finding=changed, job=state.jobs.get(finding.job_id))
    return Accepted(value=finding.id)


@decides(GiveFeedback)
def give_feedback(state: State, command: GiveFeedback, context: Context) -> Decision:
    """Resolve an anomaly with a user's feedback, replacing any earlier feedback."""
    finding = state.findings.get(command.id)
    if finding is None:
        return _not_found(command.id)
    count = sum(stored.feedback is not None for stored in state.findings.values())
    if finding.feedback is None and count >= (most := limits.ANOMALY_FEEDBACK.maximum):
        return Rejected(
            code="CONFLICT",
            message=f"{most} anomalies have feedback, which is the limit",
            field="finding",
            hint="reopen some to remove their feedback, or lower their jobs' anomaly_sensitivity",
        )
    changed = replace(
        finding,
        state=FindingState.RESOLVED,
        by=context.actor,
        note=command.note,
        feedback=command.feedback,
        repeats=command.repeats,
    )
    yield FindingChanged(finding=changed, job=state.jobs.get(finding.job_id))
    return Accepted(value=finding.id)


def _not_found(finding_id: str) -> Rejected:
    message = f"there is no finding {finding_id}"
    hint = "it may have expired: resolved anomalies are removed 30 days after their last run"
    return Rejected(code="NOT_FOUND", message=message, field="finding", hint=hint)


@evolves(FindingChanged)
def changed(state: State, event: FindingChanged) -> None:
    """Store a new or updated anomaly."""
    state.findings[event.finding.id] = event.finding


@evolves(FindingsDeleted)
def deleted(state: State, event: FindingsDeleted) -> None:
    """Remove anomalies, so that they can be recorded anew if their runs are imported again."""
    for finding_id in event.ids:
        del state.findings[finding_id]


@evolves(FindingsForgotten)
def forgotten(state: State, event: FindingsForgotten) -> None:
    """Remove long-resolved anomalies from the state. They remain in the history."""
    for finding in list(state.findings.values()):
        if _is_old(finding, event.before_us):
            del state.findings[finding.id]


def _is_old(finding: Finding, before: Instant) -> bool:
    return finding.feedback is None and finding.ended_before(before)
