"""Sums the usage and cost of runs in SQL, by job version, by day and by machine pool."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

import orjson

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable, fetch_all
from engine.history.storage.sqlfiles import sql
from engine.model.jobs.job import Document

ATTEMPT_LOOKBACK_US: Final = 7 * 86_400_000_000
"""How long before a run's end its attempts are searched for when costs are summed."""
ATTEMPT_LOOKAHEAD_US: Final = 3_600_000_000
JobVersionKey = tuple[JobId, int]
"""A job id and the job version that ran. The version is 0 for imported runs."""


class JobVersionUsage(NamedTuple):
    """A job version that has run, with all attributes that its price may depend on."""

    job_id: JobId
    version: int
    name: str
    namespace: str
    tags: Mapping[str, str]
    url: str
    method: str
    runs: int
    dispatch: Document

    @property
    def protocol(self) -> str:
        """The protocol with which the job calls its target."""
        return str(self.dispatch.get("type") or "http")


class Charge(NamedTuple):
    """The unit prices that apply to a job version, in 10^-15 dollars.

    Attributes:
        per_ms: per millisecond of work, which is rounded up to `step_ms` and is at least
            `least_ms`.
        per_call: per attempt.
        per_out: for the data that each attempt sends.
        per_late_ms: per millisecond of waiting, before the start or between attempts.
        pool: the index of the pool of machines that the job shares, or -1 for none.
    """

    per_ms: int = 0
    per_call: int = 0
    per_out: int = 0
    per_late_ms: int = 0
    step_ms: int = 1
    least_ms: int = 0
    pool: int = -1


class PoolDay(NamedTuple):
    """A machine pool's fixed cost and capacity on one day, which is counted from 1970."""

    pool: int
    day: int
    paid: int
    capacity_ms: int


class CostSums(NamedTuple):
    """Total usage of some runs, and its cost in 10^-15 dollars.

    `machines` is the part of `compute` and `retries` that is a share of machines that are paid for
    whether used or not.
    """

    runs: int = 0
    attempts: int = 0
    busy_ms: int = 0
    again_ms: int = 0
    late_ms: int = 0
    compute: int = 0
    invocations: int = 0
    egress: int = 0
    retries: int = 0
    waiting: int = 0
    machines: int = 0

    @property
    def total(self) -> int:
        """The total cost of the runs."""
        return self.compute + self.invocations + self.egress + self.retries + self.waiting

    def and_also(self, other: CostSums) -> CostSums:
        """Return the sum of these totals and another set of totals."""
        return CostSums(*(left + right for left, right in zip(self, other, strict=True)))


@dataclass(frozen=True, slots=True)
class Costs:
    """Cost totals grouped in three ways: by job version, by day since 1970, and by pool."""

    jobs: Mapping[JobVersionKey, CostSums]
    days: Mapping[int, CostSums]
    pools: Mapping[int, CostSums]
    job_days: Mapping[tuple[JobVersionKey, int], CostSums]
    """Empty unless it was requested."""


class RunCounts(NamedTuple):
    """A job's runs in a window, those that were imported or steps, and their mean duration."""

    runs: int = 0
    imported: int = 0
    as_step: int = 0
    mean_ms: float = 0.0


def count_runs(history: Readable, since: Instant, until: Instant) -> dict[JobId, RunCounts]:
    """Count the runs of each job that finished in a window, whether or not they have a price."""
    rows = fetch_all(history, sql("cost_run_counts"), {"since": since, "until": until})
    return {job_id: RunCounts(*counts) for job_id, *counts in rows}


def versions_run_in(
    history: Readable, since: Instant, until: Instant, jobs: Sequence[JobId] | None = None
) -> list[JobVersionUsage]:
    """Return the job versions with runs that finished in a window, for all or some jobs."""
    values = {"since": since, "until": until, "jobs": jobs}
    rows = fetch_all(history, sql("cost_versions"), values)
    return [
        JobVersionUsage(
            job_id=row[0],
            version=row[1],
            name=row[2],
            namespace=row[3],
            tags=orjson.loads(row[4] or "{}"),
            url=row[5],
            method=row[6],
            runs=row[7],
            dispatch=orjson.loads(row[8] or "{}"),
        )
        for row in rows
    ]


def step_runs(history: Readable, since: Instant, workflows: Sequence[JobId]) -> list[ExecutionId]:
    """Return the ids of the runs that were started by steps of these workflows.

    This is the SQL equivalent of `governing_workflows`.
    """
    values = {"since": since, "workflows": workflows}
    return [row[0] for row in fetch_all(history, sql("cost_step_runs"), values)]


def sum_costs(
    history: Readable,
    since: Instant,
    until: Instant,
    shift: int,
    charges: Mapping[JobVersionKey, Charge],
    pools: Sequence[PoolDay] = (),
    *,
    executions: Sequence[ExecutionId] | None = None,
    by_job_and_day: bool = False,
) -> Costs:
    """Sum the cost of the runs that finished in a window, omitting those without a price.

    Args:
        history: the history to query.
        since: the start of the window, in microseconds UTC.
        until: the exclusive end of the window.
        shift: the offset to add to UTC for the time zone in which days are counted.
        charges: the prices, by job version.
        pools: the cost of shared machines, by day.
        executions: if given, only these runs are counted.
        by_job_and_day: whether to sum each day of each job version too.
    """
    if since >= until or not charges:
        return Costs({}, {}, {}, {})
    values = {
        "since": since,
        "until": until,
        "since_attempts": since - ATTEMPT_LOOKBACK_US,
        "until_attempts": until + ATTEMPT_LOOKAHEAD_US,
        "shift": shift,
        **_charge_parameters(charges),
        **_columns(("pools", "days", "paid", "room_ms"), pools),
    }
    only_some = ""
    if executions is not None:  # as one string, because DuckDB converts long lists slowly
        values["executions"] = ",".join(executions)
        only_some = "AND id IN (SELECT unnest(string_split($executions, ',')))"
    query = sql("cost_sums").format(
        only_some=only_some, job_days=", (job_id, job_version, day)" * by_job_and_day
    )
    jobs, days, by_pool, job_days = {}, {}, {}, {}
    rows: list[tuple[Any, ...]] = fetch_all(history, query, values)
    for job_id, version, day, pool, *numbers in rows:
        sums = CostSums(*map(int, numbers))
        if job_id is not None and day is not None:
            job_days[(job_id, version), day] = sums
        elif job_id is not None:
            jobs[job_id, version] = sums
        elif day is not None:
            days[day] = sums
        else:
            by_pool[pool] = sums
    return Costs(jobs, days, by_pool, job_days)


def _charge_parameters(charges: Mapping[JobVersionKey, Charge]) -> dict[str, list[Any]]:
    """Return query parameters with each distinct price once, and each version's index to it."""
    indexes = {charge: index for index, charge in enumerate(dict.fromkeys(charges.values()))}
    return {
        "jobs": [job_id for job_id, _ in charges],
        "versions": [version for _, version in charges],
        "charges": [indexes[charge] for charge in charges.values()],
        **_columns(Charge._fields, [*indexes]),
    }


def _columns(names: Sequence[str], rows: Sequence[tuple[Any, ...]]) -> dict[str, list[Any]]:
    return {name: [row[index] for row in rows] for index, name in enumerate(names)}
