"""Finds the orders that start times imply, and that an owner may want to declare as dependencies.

A night has far too many ordered pairs to offer all, so each job gets its one likeliest upstream.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from statistics import median
from typing import Final

from analytics.planning.night import FEW_RUNS, NightJob
from engine.model.jobs.job import Job

NAMESAKES_MAX: Final = 10
"""A word in more names than this, such as "export", relates no two jobs."""
NAMESAKE_GAP_MAX: Final = 6 * 60
NEIGHBOR_GAP_MAX: Final = 2 * 60


def likely_upstreams(planned: Sequence[NightJob], jobs: Mapping[str, Job]) -> dict[str, str]:
    """Return for some jobs the one that they probably rely on, among those of the same days.

    That is the latest earlier job whose name shares a rare word, or else the only job that starts
    shortly before. It must usually have ended by then.
    """
    groups = defaultdict(list)
    for job in sorted(planned, key=lambda job: job.fires[0]):
        if job.is_ordered and job.has_runs and len(job.fires) <= FEW_RUNS:
            spec, days = jobs[job.name].spec, tuple(fire - job.fires[0] for fire in job.fires)
            groups[spec.namespace, spec.timezone, spec.covers, spec.calendar, days].append(job)
    return {job: upstream for group in groups.values() for job, upstream in _pairs(group)}


def _pairs(group: Sequence[NightJob]) -> Iterator[tuple[str, str]]:
    """Yield jobs with their likely upstream. The group is sorted by fire time."""
    fires, namesakes = [job.fires[0] for job in group], defaultdict(list)
    for job in group:
        for word in _words(job):
            namesakes[word].append(job)
    for job in group:
        related = {
            other.name: other
            for word in _words(job)
            if len(namesakes[word]) <= NAMESAKES_MAX
            for other in namesakes[word]
            if other.fires[0] < job.fires[0]
        }
        # Two earlier jobs are enough to see whether the latest is the only one at its time.
        position = bisect_left(fires, job.fires[0])
        earlier = [*related.values()] or group[max(0, position - 2) : position]
        latest = max((other.fires[0] for other in earlier), default=0)
        nearest = [other for other in earlier if other.fires[0] == latest]
        gap_max = NAMESAKE_GAP_MAX if related else NEIGHBOR_GAP_MAX
        if len(nearest) == 1 and median(nearest[0].durations) <= job.fires[0] - latest <= gap_max:
            yield job.name, nearest[0].name


def _words(job: NightJob) -> set[str]:
    return set(re.findall(r"[a-z]+|\d+", job.name.partition("/")[2].lower()))
