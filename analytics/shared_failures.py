"""Detects jobs that fail together more often than chance, and names their common cause."""

from __future__ import annotations

import math
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from analytics.models.formatting import format_with_unit
from engine.core.ids import ExecutionId, Instant, JobId, finding_id
from engine.model.finding import Finding, FindingState

NAME: Final = "shared_failure"
TITLE: Final = "Shared failure"
EXPLANATION: Final = (
    "Several jobs that share a target or a dependency failed in the same 15-minute "
    "intervals, far more often than chance would explain."
)
LOOKBACK_US: Final = 30 * 86_400_000_000
BIN_US: Final = 900_000_000
QUIET_BINS: Final = 2
"""Number of 15-minute intervals without a shared failure after which an episode ends."""

CHANCE_MAX: Final = 1e-9
RATE_MIN: Final = 0.005
"""Minimum assumed failure rate of a job: one in 200 runs."""

_HOST: Final = re.compile(
    r"(?<![\w.>-])[a-z0-9][a-z0-9-]*(?:\.[a-z0-9-]+)*\.[a-z][a-z0-9-]+\b(?![.<]\w)"
)


class Failure(NamedTuple):
    """A scheduled run that failed. `host` is its job's target host, or empty if it has none."""

    job_id: JobId
    execution_id: ExecutionId
    at_us: Instant
    cause: str
    host: str = ""


@dataclass(frozen=True, slots=True)
class _Episode:
    key: str
    group: int
    jobs: frozenset[JobId]
    failures: tuple[Failure, ...]
    log_chance: float

    @property
    def is_cause(self) -> bool:
        return self.key == self.failures[0].cause

    @property
    def first_us(self) -> Instant:
        return self.failures[0].at_us

    @property
    def last_us(self) -> Instant:
        return self.failures[-1].at_us


def shared_failures(
    failures: Sequence[Failure],
    rates: Mapping[JobId, float],
    names: Mapping[JobId, str],
    now_us: Instant,
    namespaces: Mapping[JobId, str],
) -> Iterator[tuple[Finding, frozenset[JobId]]]:
    """Yield one anomaly for each episode of shared failures, with the affected jobs.

    Args:
        failures: the failed runs of the last 30 days.
        rates: each job's overall failure rate.
        names: job names by ID. Jobs that are not listed are ignored.
        now_us: the current time. An episode is over one hour after its last failure.
        namespaces: the namespace of each named job. An anomaly names its jobs and their causes, so
            it never spans namespaces.
    """
    groups: dict[tuple[str, str], list[Failure]] = defaultdict(list)
    for failure in sorted(failures, key=lambda item: (item.at_us, item.job_id)):
        if failure.job_id in names:
            for key in _grouping_keys(failure):
                groups[namespaces[failure.job_id], key].append(failure)
    episodes = [
        episode
        for (_, key), members in groups.items()
        for episode in _episodes(key, members, rates)
    ]
    # Prefer the most specific key: the cause of two jobs explains more than a host that all use.
    episodes.sort(key=lambda item: (item.group, item.log_chance, item.is_cause, item.key))
    reported: list[_Episode] = []
    for episode in episodes:
        if not any(_is_same_episode(episode, other) for other in reported):
            reported.append(episode)
            namespace = namespaces[episode.failures[0].job_id]
            yield _finding(episode, namespace, names, now_us), episode.jobs


def _grouping_keys(failure: Failure) -> set[str]:
    """Return what a failure can share with others: its cause, its target and the hosts it names."""
    return {failure.cause, failure.host, *_HOST.findall(failure.cause)} - {""}


def _episodes(
    key: str, failures: Sequence[Failure], rates: Mapping[JobId, float]
) -> Iterator[_Episode]:
    group = len({failure.job_id for failure in failures})
    bins: dict[int, list[Failure]] = defaultdict(list)
    for failure in failures:
        bins[failure.at_us // BIN_US].append(failure)
    together = [
        index for index, in_bin in bins.items() if len({failure.job_id for failure in in_bin}) > 1
    ]
    start = 0
    for end in range(1, len(together) + 1):
        if end < len(together) and together[end] - together[end - 1] <= QUIET_BINS:
            continue
        episode_bins = [bins[index] for index in together[start:end]]
        start = end
        chance = sum(
            _log_chance({failure.job_id for failure in in_bin}, group, rates)
            for in_bin in episode_bins
        )
        if chance <= math.log(CHANCE_MAX):
            flat = tuple(failure for in_bin in episode_bins for failure in in_bin)
            yield _Episode(key, group, frozenset(failure.job_id for failure in flat), flat, chance)


def _log_chance(jobs: set[JobId], group: int, rates: Mapping[JobId, float]) -> float:
    """Return the log probability that this many of a group's jobs fail in one interval.

    Failures are assumed to be independent, and the result is a union bound.
    """
    alone = sum(math.log(max(RATE_MIN, rates.get(job, 1.0))) for job in jobs)
    return min(0.0, alone + math.log(math.comb(group, len(jobs))))


def _is_same_episode(episode: _Episode, other: _Episode) -> bool:
    overlaps = (
        episode.first_us <= other.last_us + BIN_US and other.first_us <= episode.last_us + BIN_US
    )
    return overlaps and bool(episode.jobs & other.jobs)


def _finding(
    episode: _Episode, namespace: str, names: Mapping[JobId, str], now_us: Instant
) -> Finding:
    first = episode.failures[0]
    over = now_us - episode.last_us > 4 * BIN_US
    jobs = sorted(names[job] for job in episode.jobs)
    named = ", ".join(jobs[:-1]) + f" and {jobs[-1]}"
    lasted = format_with_unit((episode.last_us - episode.first_us + BIN_US) / 1e6, "s")
    runs = len(episode.failures)
    return Finding(
        id=finding_id(f"{namespace}/{episode.key}", NAME, str(first.at_us // BIN_US)),
        job_id=first.job_id,
        detector=NAME,
        signal="failures",
        first_us=episode.first_us,
        last_us=episode.last_us,
        runs=runs,
        score=round(episode.log_chance / math.log(CHANCE_MAX), 3),
        value=float(len(jobs)),
        low=0.0,
        high=1.0,
        unit="jobs",
        execution_id=first.execution_id,
        evidence=f"{episode.key}: {named} failed together, {runs} runs in {lasted}",
        state=FindingState.RESOLVED if over else FindingState.OPEN,
        by="analyst" if over else "",
        note="no shared failures for an hour" if over else "",
    )
