"""Finds the start times with which jobs, and those that depend on them, meet their deadlines."""

from __future__ import annotations

from collections import defaultdict

import numpy as np
from msgspec.structs import replace

from analytics.planning.night import Night
from analytics.planning.replay import WEEKS, awaited_runs, sample_index


def within_deadlines(night: Night) -> tuple[Night, list[str]]:
    """Drop the delays that miss a deadline in a replayed night in which an earlier start meets it.

    Also returns a conflict for each job that is usually late, or more often than now, at any delay.
    """
    jobs, conflicts = {job.name: job for job in night.jobs}, []
    latest_ends = {job.name: np.full((len(job.fires), WEEKS), np.inf) for job in night.jobs}
    names: dict[str, set[str]] = defaultdict(set)
    for job in reversed(night.jobs):
        names[job.name].update(job.deadlines)
        if not names[job.name]:
            continue
        ends = latest_ends[job.name]
        for times in job.deadlines.values():
            ends = np.minimum(ends, np.c_[times])
        runs = range(len(job.fires))
        nights = [[sample_index(job, run, week) for week in range(WEEKS)] for run in runs]
        latest_starts = ends - np.take(job.durations, nights, mode="wrap")
        is_met = is_met_now = np.c_[job.starts] <= latest_starts
        if job.delays:
            slack = latest_starts - np.c_[job.fires]
            is_met = job.delays[0] <= slack
            most = slack[is_met].min(initial=np.inf)
            jobs[job.name] = replace(job, delays=[delay for delay in job.delays if delay <= most])
            if is_met.mean() < max(0.5, is_met_now.mean()):
                conflicts.append(
                    f"{job.name} cannot start early enough for the deadline "
                    f"{' and '.join(sorted(names[job.name]))}."
                )
        if not job.is_follower:  # whose present start is no limit, because it moves too
            latest_starts[~is_met] = np.inf  # its upstream cannot save these nights
        for run, starts in enumerate(latest_starts):
            for name, index in awaited_runs(job, run, jobs):
                latest_ends[name][index] = np.minimum(latest_ends[name][index], starts)
                names[name] |= names[job.name]
    return replace(night, jobs=[*jobs.values()]), conflicts
