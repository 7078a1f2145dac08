"""Groups the anomalies of several jobs, and presents each group as one anomaly.

Each job keeps its own record, so its page, its alert rules and permissions need not know of groups.
"""

from __future__ import annotations

import math
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Final

from analytics.feedback import HARMS, harm, is_above, is_same_episode
from engine.core.clock import HOUR_US
from engine.core.english import counted
from engine.core.ids import JobId, finding_id
from engine.model.finding import Finding, FindingState
from engine.model.runs.report import BUILT_IN_METRICS

NIGHT_US: Final = 12 * HOUR_US
JOBS_MIN: Final = 3
CHANCE_MAX: Final = 1e-3
RATE_MIN: Final = 0.01
"""Minimum assumed probability that a job gets an anomaly of one kind in one night."""
PERIODS_MIN: Final = 60
"""The usual rate of anomalies is averaged over at least this many periods of `NIGHT_US`."""


def by_job(findings: Iterable[Finding]) -> defaultdict[JobId, list[Finding]]:
    """Return the anomalies of each job."""
    jobs = defaultdict(list)
    for finding in findings:
        jobs[finding.job_id].append(finding)
    return jobs


def by_group(findings: Iterable[Finding]) -> dict[str, list[Finding]]:
    """Return the members of each group by its ID, and each other anomaly alone by its own."""
    groups: dict[str, list[Finding]] = {}
    for finding in findings:
        groups.setdefault(finding.group or finding.id, []).append(finding)
    return groups


def with_groups(
    reports: Sequence[Finding],
    stored: Sequence[Finding],
    namespace_of: Callable[[Finding], str],
    job_counts: Mapping[str, int],
) -> list[Finding]:
    """Return the reported anomalies with their groups, and the stored ones that join those.

    `job_counts` has the number of jobs in each namespace.
    """
    changed = _with_stored_groups(reports, stored)
    alike: dict[tuple[str, object], list[Finding]] = defaultdict(list)
    for finding in ({old.id: old for old in stored} | changed).values():
        # Failures are grouped by their cause, and missed runs by `shared_gaps`.
        is_missed = finding.signal == "cadence" and finding.value >= finding.low
        if finding.signal != "failures" and not is_missed:
            kind = finding.detector, finding.metric, is_above(finding), finding.value == 0
            alike[namespace_of(finding), kind].append(finding)
    nights: dict[str, list[Sequence[Finding]]] = defaultdict(list)
    for (namespace, _), findings in alike.items():
        nights[namespace] += _unusual_nights(findings, job_counts.get(namespace, 0))
    for namespace, own in nights.items():
        for event in _events(own):
            new_id = finding_id(namespace, "night", event[0].id)
            group = next((member.group for member in event if member.group), new_id)
            for member in event:
                # Recording a live anomaly after its end would publish that event a second time.
                is_final = member.state is FindingState.RESOLVED and not member.recorded_us
                if not member.group and (member.id in changed or not is_final):
                    changed[member.id] = replace(member, group=group)
    return list(changed.values())


def _events(nights: Sequence[Sequence[Finding]]) -> list[list[Finding]]:
    """Join the unusual nights of different measures that began together. They have one cause."""
    events: list[list[Finding]] = []
    for night in sorted(nights, key=lambda night: (night[0].first_us, night[0].id)):
        if events and night[0].first_us - events[-1][0].first_us <= NIGHT_US:
            events[-1] += night
        else:
            events.append([*night])
    return events


def _with_stored_groups(
    reports: Sequence[Finding], stored: Sequence[Finding]
) -> dict[str, Finding]:
    """Return the reports by their stored IDs, with the groups that they already have."""
    of_job, merged, outages = by_job(stored), {}, {}
    for report in reports:
        old = next((old for old in of_job[report.job_id] if is_same_episode(old, report)), report)
        if (
            report.detector == "shared_failure"
            and report.group
            and old.group not in ("", report.group)
        ):
            outages[report.group] = old.group  # its first failures have left the examined period
        # A job that goes on to fail with another cause leaves its group.
        may_leave = report.detector == "failure_spike" and report.last_us > old.last_us
        group = report.group or ("" if may_leave else old.group)
        first_us = min(old.first_us, report.first_us)
        merged[old.id] = replace(report, id=old.id, first_us=first_us, group=group)
    return {
        key: replace(new, group=outages.get(new.group, new.group)) for key, new in merged.items()
    }


def _unusual_nights(findings: Sequence[Finding], job_count: int) -> Iterator[Sequence[Finding]]:
    """Yield the anomalies of each night in which more began than a Poisson process explains."""
    findings = sorted(findings, key=lambda finding: (finding.first_us, finding.id))
    starts_us = [finding.first_us for finding in findings]
    periods = max(PERIODS_MIN, (starts_us[-1] - starts_us[0]) / NIGHT_US)
    least, start = RATE_MIN * max(job_count, len(by_job(findings))), 0
    while start < len(findings):
        night = findings[start : bisect_right(starts_us, starts_us[start] + NIGHT_US)]
        jobs, usual = len(by_job(night)), max(least, (len(findings) - len(night)) / periods)
        chance = math.exp(jobs * math.log(usual) - usual - math.lgamma(jobs + 1))
        if is_unusual := jobs >= max(JOBS_MIN, usual) and chance <= CHANCE_MAX:
            yield night
        start += len(night) if is_unusual else 1


def combined(members: Sequence[Finding]) -> Finding:
    """Return a group as one anomaly, with the job, state and values of its most urgent member."""
    lead = min(members, key=_most_urgent_first)
    if len(members) == 1:
        return lead
    jobs = by_job(members)
    count = counted(len(jobs), "job")
    evidence = f"{count} in one night, for example {lead.evidence}"
    ongoing = by_job(member for member in members if member.state is not FindingState.RESOLVED)
    if 0 < len(ongoing) < len(jobs):
        evidence = f"{len(ongoing)} of {count} from one night not yet recovered: {lead.evidence}"
    if lead.signal == "failures":
        shared = (member for member in (lead, *members) if member.detector == "shared_failure")
        evidence = f"{count} failed: {next(shared, lead).evidence}"
    return replace(
        lead,
        id=lead.group,
        first_us=min(member.first_us for member in members),
        last_us=max(member.last_us for member in members),
        runs=sum(max(member.runs for member in own) for own in jobs.values()),
        evidence=evidence,
    )


def _most_urgent_first(finding: Finding) -> tuple[int | str, ...]:
    state, is_own = list(FindingState).index(finding.state), finding.detector != "shared_failure"
    is_cost = finding.metric in ("", *BUILT_IN_METRICS)
    return state, HARMS.index(harm(finding)), is_cost, is_own, finding.first_us, finding.id
