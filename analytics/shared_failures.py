"""Detects jobs that fail with one cause at the same time, however far apart they start."""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final, NamedTuple

from analytics.anomaly_groups import by_job
from analytics.feedback import is_same_episode
from analytics.findings import resolved
from engine.core.clock import DAY_US, HOUR_US
from engine.core.ids import Instant, JobId, finding_id
from engine.model.finding import Finding, FindingState
from engine.model.runs.vague_text import names_nothing

if TYPE_CHECKING:
    from engine.history.export.reader import FailureRow

NAME: Final = "shared_failure"
TITLE: Final = "Shared failure"
EXPLANATION: Final = "Several jobs were failing with the same cause at the same time."
LOOKBACK_US: Final = 30 * DAY_US
QUIET_US: Final = HOUR_US
"""A job that fails again within this time has not recovered."""
CHANCE_MAX: Final = 1e-9
RATE_MIN: Final = 0.005
"""Minimum assumed failure rate of a job: one in 200 runs."""


class _Streak(NamedTuple):
    """A job's failures with one cause up to its next success, and how often it fails otherwise."""

    failures: list[FailureRow]
    usual_rate: float


def shared_failures(
    failures: Sequence[FailureRow],
    run_counts: Mapping[JobId, int],
    namespaces: Mapping[JobId, str],
    servers: Mapping[JobId, str],
    now_us: Instant,
) -> Iterator[Finding]:
    """Yield an anomaly for each job of each outage. Those of one outage have the same `group`.

    Args:
        failures: the failed runs of a period, oldest first.
        run_counts: the number of each job's runs in that period.
        namespaces: each job's namespace. Jobs that are not listed are ignored.
        servers: the server of each job that calls one.
        now_us: the current time.
    """
    failure_counts = Counter(failure.job_id for failure in failures)
    by_streak: dict[tuple[str, JobId, Instant | None], list[FailureRow]] = defaultdict(list)
    for failure in failures:
        job, server = failure.job_id, servers.get(failure.job_id, "")
        is_symptom = failure.has_only_status or names_nothing(failure.cause)
        if job in namespaces and failure.cause and (server or not is_symptom):
            key = f"{namespaces[job]}/{server}/{failure.cause}"
            by_streak[key, job, failure.recovered_us].append(failure)
    by_cause: dict[str, list[_Streak]] = defaultdict(list)
    for (key, job, _), own in by_streak.items():
        rate = (failure_counts[job] - len(own)) / max(run_counts[job], failure_counts[job])
        by_cause[key].append(_Streak(own, max(RATE_MIN, rate)))
    for key, streaks in by_cause.items():
        for outage in _outages(streaks):
            yield from _findings(key, outage, now_us)


def _outages(streaks: Sequence[_Streak]) -> Iterator[list[FailureRow]]:
    """Yield the failures of each period in which too many streaks overlap to be chance."""
    jobs = len({streak.failures[0].job_id for streak in streaks})
    outages: list[set[int]] = []
    last_us = 0
    for indexes in _overlapping(streaks):
        together = [streaks[index] for index in indexes]
        if len(together) > 1 and _log_chance(together, jobs) <= math.log(CHANCE_MAX):
            first_us = min(streak.failures[0].at_us for streak in together)
            if not outages or first_us > last_us + QUIET_US:
                outages.append(set())
            outages[-1] |= indexes
            last_us = max(last_us, *(streak.failures[-1].at_us for streak in together))
    for outage in outages:
        yield [failure for index in sorted(outage) for failure in streaks[index].failures]


def _overlapping(streaks: Sequence[_Streak]) -> Iterator[set[int]]:
    """Yield the indexes of each largest set of simultaneous streaks, which are sorted by start."""
    ends_us = [streak.failures[0].recovered_us or math.inf for streak in streaks]
    current: set[int] = set()
    first_end_us = math.inf
    for index, streak in enumerate(streaks):
        if (start_us := streak.failures[0].at_us) >= first_end_us:
            yield current
            current = {other for other in current if ends_us[other] > start_us}
            first_end_us = min((ends_us[other] for other in current), default=math.inf)
        current.add(index)
        first_end_us = min(first_end_us, ends_us[index])
    yield current


def _log_chance(streaks: Sequence[_Streak], jobs: int) -> float:
    """Return a bound on the log probability of these streaks, among `jobs` independent jobs."""
    # One broken job must not turn every stray failure of another into an outage.
    runs_max = sorted(len(streak.failures) for streak in streaks)[-2]
    alone = sum(min(len(failures), runs_max) * math.log(rate) for failures, rate in streaks)
    return alone + math.log(max(1, math.comb(jobs, len(streaks))))


def _findings(key: str, outage: Sequence[FailureRow], now_us: Instant) -> Iterator[Finding]:
    """Yield an anomaly for each job of an outage, and another whenever it relapses."""
    episodes: dict[JobId, list[list[FailureRow]]] = defaultdict(list)
    for failure in outage:
        own = episodes[failure.job_id]
        if not own or _has_recovered(own[-1][-1], failure.at_us):
            own.append([])
        own[-1].append(failure)
    for failures in (episode for own in episodes.values() for episode in own):
        first, last = failures[0], failures[-1]
        finding = Finding(
            id=finding_id(first.job_id, NAME, first.execution_id),
            job_id=first.job_id,
            detector=NAME,
            signal="failures",
            first_us=first.at_us,
            last_us=last.at_us,
            runs=len(failures),
            score=float(len(episodes)),
            value=float(len(episodes)),
            low=0.0,
            high=1.0,
            unit="jobs",
            execution_id=last.execution_id,
            evidence=last.cause_line,
            group=finding_id(key, NAME, str(outage[0].at_us)),
        )
        is_over = _has_recovered(last, now_us) or last.at_us < now_us - LOOKBACK_US
        yield resolved(finding) if is_over else finding


def _has_recovered(failure: FailureRow, at_us: Instant) -> bool:
    return max(failure.recovered_us or math.inf, failure.at_us + QUIET_US) <= at_us


def without_repeats(
    findings: Iterable[Finding],
    shared: Sequence[Finding],
    recorded: Mapping[JobId, Sequence[Finding]],
) -> Iterator[Finding]:
    """Put each job's failure spike into the group of the shared failure with which it ends.

    A spike with no other failures is left out or, if it is already recorded, ends with that one.
    """
    outages = by_job(shared)
    for finding in findings:
        own = outages[finding.job_id] if finding.detector == "failure_spike" else ()
        outage = next((o for o in own if o.first_us <= finding.last_us <= o.last_us), None)
        if outage is None:
            yield finding
        elif finding.first_us < outage.first_us:
            yield replace(finding, group=outage.group)
        elif any(is_same_episode(old, finding) for old in recorded.get(finding.job_id, ())):
            is_over = outage.state is FindingState.RESOLVED
            yield replace(resolved(finding) if is_over else finding, group=outage.group)
