"""Reports a scheduler outage as one anomaly instead of one per job that missed runs."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from analytics.findings import ANALYST, resolved
from analytics.models.detector import Signal
from analytics.models.formatting import format_with_unit
from engine.core.english import abridged_list
from engine.core.ids import Instant, JobId, finding_id
from engine.model.finding import Finding, FindingState

NAME: Final = "shared_gap"
TITLE: Final = "Scheduler gap"
EXPLANATION: Final = "Several jobs missed their runs at the same time."
NAMED_MAX: Final = 5


def shared_gaps(
    job_findings: Sequence[Finding],
    known: Sequence[Finding],
    names: Mapping[JobId, str],
    scopes: Mapping[JobId, str],
) -> Iterator[Finding]:
    """Yield the anomalies to report, merging the gaps of jobs that paused at the same time.

    Args:
        job_findings: the anomalies of individual jobs, for any signal. Those that are not gaps pass
            through unchanged.
        known: the anomalies reported earlier, including users' changes to them.
        names: job names by ID.
        scopes: each job's namespace, or a narrower scope. An anomaly names its jobs, so only those
            of one scope are merged. A job that is not listed is merged with no other.
    """
    new_gaps: dict[str, list[Finding]] = defaultdict(list)
    for finding in job_findings:
        if _is_gap(finding) and finding.job_id in scopes:
            new_gaps[scopes[finding.job_id]].append(finding)
        else:
            yield finding
    known_by_scope: dict[str | None, list[Finding]] = defaultdict(list)
    for finding in known if new_gaps else ():
        known_by_scope[scopes.get(finding.job_id)].append(finding)
    for scope, gaps in new_gaps.items():
        yield from _merge_gaps(scope, gaps, known_by_scope[scope], names)


def _merge_gaps(
    scope: str, new_gaps: Sequence[Finding], known: Sequence[Finding], names: Mapping[JobId, str]
) -> Iterator[Finding]:
    """Yield the anomalies to report for the new gaps of one scope."""
    known_ids = {finding.id for finding in known}
    shared = [finding for finding in known if finding.detector == NAME]
    new_ids = {gap.id for gap in new_gaps}
    since_us = min(_gap_start(gap) for gap in new_gaps)
    gaps = [*new_gaps] + [
        finding
        for finding in known
        if _is_gap(finding) and finding.id not in new_ids and finding.last_us >= since_us
    ]
    for group in _overlapping_gaps(gaps):
        jobs = {gap.job_id for gap in group}
        new_in_group = [gap for gap in group if gap.id in new_ids]
        if len(jobs) == 1:
            yield from (
                gap for gap in new_in_group if gap.id in known_ids or not _is_part_of(gap, shared)
            )
        elif new_in_group:
            yield _merged_finding(scope, group, shared, names)
            still_open = {
                finding.id
                for finding in known
                if _is_gap(finding) and finding.state is not FindingState.RESOLVED
            }
            for gap in group:
                if gap.id in still_open:
                    yield resolved(gap, "merged into a scheduler gap")


def _is_gap(finding: Finding) -> bool:
    return (
        finding.signal == Signal.CADENCE
        and finding.detector != NAME
        and finding.value > finding.high
    )


def _is_part_of(gap: Finding, shared: Sequence[Finding]) -> bool:
    return any(
        _gap_start(gap) < other.last_us and other.first_us < gap.first_us for other in shared
    )


def _gap_start(gap: Finding) -> Instant:
    """Return the time of the job's last run before a gap in which it missed runs."""
    return gap.first_us - int(gap.value * 1e6)


def _overlapping_gaps(gaps: Sequence[Finding]) -> Iterator[list[Finding]]:
    """Group the periods in which jobs missed runs, if they overlap in time.

    Grouping starts with the shortest period, which is the most precise.
    """
    remaining = sorted(gaps, key=lambda gap: (gap.value, gap.id))
    while remaining:
        shortest = remaining[0]
        group = [
            gap
            for gap in remaining
            if _gap_start(gap) < shortest.first_us and _gap_start(shortest) < gap.first_us
        ]
        yield group
        grouped = {gap.id for gap in group}
        remaining = [gap for gap in remaining if gap.id not in grouped]


def _merged_finding(
    scope: str, group: Sequence[Finding], known: Sequence[Finding], names: Mapping[JobId, str]
) -> Finding:
    """Merge several jobs' missed-run gaps into one anomaly, keeping its ID if already reported."""
    first = group[0]
    begin_us, end_us = max(map(_gap_start, group)), min(gap.first_us for gap in group)
    before = [
        finding
        for finding in known
        if finding.detector == NAME and finding.first_us <= end_us and begin_us <= finding.last_us
    ]
    jobs = sorted({names.get(gap.job_id, gap.job_id) for gap in group})
    named = abridged_list(jobs, NAMED_MAX)
    lasted = format_with_unit((end_us - begin_us) / 1e6, "s")
    over = all(gap.state is FindingState.RESOLVED for gap in group)
    return Finding(
        id=before[0].id if before else finding_id(scope, NAME, str(begin_us)),
        job_id=before[0].job_id if before else first.job_id,
        detector=NAME,
        signal=Signal.CADENCE.value,
        first_us=begin_us,
        last_us=end_us,
        runs=len(group),
        score=max(gap.score for gap in group),
        value=float(len(jobs)),
        low=0.0,
        high=1.0,
        unit="jobs",
        execution_id=first.execution_id,
        evidence=f"{len(jobs)} jobs missed their runs for {lasted}: {named}",
        state=FindingState.RESOLVED if over else FindingState.OPEN,
        by=ANALYST if over else "",
        note="all jobs are running again" if over else "",
    )
