"""The outcomes of jobs' fire times, taking every kind of repeat into account."""

from __future__ import annotations

from bisect import bisect_left, bisect_right
from collections import defaultdict
from collections.abc import Collection, Iterator
from operator import attrgetter
from typing import NamedTuple

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable
from engine.history.storage.sqlfiles import sql
from engine.model.runs.outcome import Outcome, is_decisive, outcome_of


class FireTimeOutcome(NamedTuple):
    """The run or skip that decides the outcome of the fire times from `first_us` to `last_us`."""

    first_us: Instant
    last_us: Instant
    run: ExecutionId
    trigger: str
    status: str
    reason: str
    completed_us: Instant

    @property
    def outcome(self) -> Outcome:
        """The outcome of these fire times."""
        return outcome_of(self.status, self.reason)


def fire_time_outcomes(
    history: Readable,
    jobs: Collection[JobId],
    since_us: Instant,
    until_us: Instant,
    *,
    omits_usual: bool = False,
) -> dict[JobId, list[FireTimeOutcome]]:
    """Return the outcomes of each job's fire times in [since, until), in ascending order.

    Open runs are in the state, and not considered. With `omits_usual`, fire times that succeeded
    and were never repeated are left out.
    """
    parameters = {"jobs": [*jobs], "since": since_us, "until": until_us, "omits_usual": omits_usual}
    runs = defaultdict[JobId, list[FireTimeOutcome]](list)
    with history.cursor() as db:
        for job_id, *row in db.execute(sql("fire_time_runs"), parameters).fetchall():
            runs[job_id].append(FireTimeOutcome(*row))
    return {
        job_id: [
            decided
            for decided in sorted(_deciding(runs[job_id]), key=attrgetter("first_us"))
            if decided.last_us >= since_us and decided.first_us < until_us
        ]
        for job_id in jobs
    }


def latest_successes(
    history: Readable, jobs: Collection[JobId], since_us: Instant
) -> dict[JobId, Instant]:
    """Return each job's latest fire time or request after `since_us` whose work has succeeded."""
    with history.cursor() as db:
        rows = db.execute(sql("latest_successes"), {"jobs": [*jobs], "since": since_us})
        return dict(rows.fetchall())


def partly_repaired(history: Readable, workflow: JobId, fires: list[Instant]) -> list[Instant]:
    """Return those fire times of a workflow in which a user repaired or marked a single step."""
    with history.cursor() as db:
        rows = db.execute(sql("repaired_steps"), {"job": workflow, "fires": fires}).fetchall()
    return [fire_us for (fire_us,) in rows]


def with_effects(
    history: Readable, workflow: JobId, fires: list[Instant], steps: list[str]
) -> list[Instant]:
    """Return those fire times of a workflow in which one of `steps` may have had its effect."""
    with history.cursor() as db:
        rows = db.execute(sql("effective_steps"), {"job": workflow, "fires": fires, "steps": steps})
        return [fire_us for (fire_us,) in rows.fetchall()]


def _deciding(runs: list[FireTimeOutcome]) -> Iterator[FireTimeOutcome]:
    """Yield the run that decides each fire time, and what repeats have left of skipped ranges."""
    single: dict[Instant, FireTimeOutcome] = {}
    ranges = []
    for run in runs:
        before = single.get(run.first_us)
        if run.first_us < run.last_us:
            ranges.append(run)
        elif (before is None and run.trigger == "schedule") or is_decisive(
            before.outcome if before else Outcome.OPEN, run.status, run.reason, run.trigger
        ):
            single[run.first_us] = run
    yield from single.values()
    decided = sorted(single)
    for skip in ranges:
        first_us = skip.first_us
        within = decided[bisect_left(decided, first_us) : bisect_right(decided, skip.last_us)]
        for end_us in (*within, skip.last_us + 1):
            if first_us < end_us:
                yield skip._replace(first_us=first_us, last_us=end_us - 1)
            first_us = end_us + 1
