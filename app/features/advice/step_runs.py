"""Expects the steps of a planned workflow to run as they did last week, counted from its start."""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Sequence

from engine.core.ids import Instant
from engine.history.queries.job_patterns import RunSpan


def coming_step_runs(
    step_runs: Sequence[RunSpan],
    workflow_runs: Sequence[RunSpan],
    fires: Sequence[Instant],
    week_us: int,
) -> list[RunSpan] | None:
    """Return a step's runs after a workflow's coming fire times, or None if it also runs alone.

    Each fire time repeats the past run that was nearest to its time of the week.
    """
    past = sorted(workflow_runs, key=lambda run: run.start_us)
    starts = [run.start_us for run in past]
    by_run: list[list[RunSpan]] = [[] for _ in past]
    for run in step_runs:
        index = bisect_right(starts, run.start_us) - 1
        if index >= 0 and run.start_us <= starts[index] + past[index].length_us:
            by_run[index].append(run)
        elif index >= 0 or not past:  # an earlier one may belong to a run before this week
            return None

    def nearest(fire: Instant) -> int:
        following = bisect_right(starts, starts[0] + (fire - starts[0]) % week_us) % len(starts)
        is_nearer = (starts[following] - fire) % week_us < (fire - starts[following - 1]) % week_us
        return following if is_nearer else following - 1

    coming = []
    for fire in fires if past else ():
        index = nearest(fire)
        coming += [
            run._replace(start_us=fire + run.start_us - starts[index]) for run in by_run[index]
        ]
    return sorted(coming, key=lambda run: run.start_us)
