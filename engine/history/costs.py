"""What runs used and cost, summed in SQL: by version of a job, by day, and by shared machines."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from typing import Any, Final, NamedTuple

import orjson

from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.readable import Readable
from engine.history.sqlfiles import sql
from engine.model.job import Document

LONGEST_US: Final = 7 * 86_400_000_000
"""Attempts are looked for so long before their runs ended."""
APART_US: Final = 3_600_000_000
Key = tuple[JobId, int]
"""A job and the version of it that ran; 0 where that was imported."""


class Ran(NamedTuple):
    """A version of a job that ran, with all that a price may go by."""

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
        """How its target is reached."""
        return str(self.dispatch.get("type") or "http")


class Charge(NamedTuple):
    """What a use costs, in 10^-15 dollars.

    Attributes:
        per_ms: of work, which is rounded up to whole `step_ms`, and `least_ms` at least.
        per_call: of each attempt.
        per_out: of what each attempt sends out.
        per_late_ms: of waiting, for its moment or between attempts.
        pool: the machines that it shares, by their place among the pools; -1 for none.
    """

    per_ms: int = 0
    per_call: int = 0
    per_out: int = 0
    per_late_ms: int = 0
    step_ms: int = 1
    least_ms: int = 0
    pool: int = -1


class PoolDay(NamedTuple):
    """What machines cost on a day since 1970, used or not, and how much work they could do."""

    pool: int
    day: int
    paid: int
    room_ms: int


class Sums(NamedTuple):
    """What runs used, and what that cost in 10^-15 dollars.

    `machines` is what of `compute` and `retries` is a share of machines that are paid anyway.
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
        """All that the runs cost."""
        return self.compute + self.invocations + self.egress + self.retries + self.waiting

    def and_also(self, other: Sums) -> Sums:
        """Both together."""
        return Sums(*(one + two for one, two in zip(self, other, strict=True)))


@dataclass(frozen=True, slots=True)
class Costs:
    """The same sums three times: by version of a job, by day since 1970, and by pool."""

    jobs: Mapping[Key, Sums]
    days: Mapping[int, Sums]
    pools: Mapping[int, Sums]


def ran_in(
    history: Readable, since: Instant, until: Instant, jobs: Sequence[JobId] | None = None
) -> list[Ran]:
    """The versions that ran and ended in a window; of all jobs, or of some."""
    values = {"since": since, "until": until, "jobs": jobs}
    with history.cursor() as db:
        rows = db.execute(sql("cost_versions"), values).fetchall()
    return [
        Ran(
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
    """The runs that steps of these workflows started; the SQL form of `governing_workflows`."""
    values = {"since": since, "workflows": workflows}
    with history.cursor() as db:
        return [row[0] for row in db.execute(sql("cost_step_runs"), values).fetchall()]


def sums_of(
    history: Readable,
    since: Instant,
    until: Instant,
    shift: int,
    charges: Mapping[Key, Charge],
    pools: Sequence[PoolDay] = (),
    *,
    executions: Sequence[ExecutionId] | None = None,
) -> Costs:
    """What the runs cost that ended in a window; those without a charge are left out.

    Args:
        history: where they are looked up.
        since: microseconds UTC.
        until: the first instant that is not in it.
        shift: what to add for the wall clock whose days count.
        charges: by version of a job.
        pools: what shared machines cost, by day.
        executions: only these.
    """
    if since >= until or not charges:
        return Costs({}, {}, {})
    values = {
        "since": since,
        "until": until,
        "since_attempts": since - LONGEST_US,
        "until_attempts": until + APART_US,
        "shift": shift,
        **_charged(charges),
        **_columns(("pools", "days", "paid", "room_ms"), pools),
    }
    only_some = ""
    if executions is not None:  # as one string, because DuckDB converts long lists slowly
        values["executions"] = ",".join(executions)
        only_some = "AND id IN (SELECT unnest(string_split($executions, ',')))"
    query = sql("cost_sums").format(only_some=only_some)
    jobs, days, by_pool = {}, {}, {}
    with history.cursor() as db:
        rows: list[tuple[Any, ...]] = db.execute(query, values).fetchall()
    for job_id, version, day, pool, *numbers in rows:
        found = Sums(*map(int, numbers))
        if job_id is not None:
            jobs[job_id, version] = found
        elif day is not None:
            days[day] = found
        else:
            by_pool[pool] = found
    return Costs(jobs, days, by_pool)


def _charged(charges: Mapping[Key, Charge]) -> dict[str, list[Any]]:
    """Each charge once, and which of them each version has."""
    places = {charge: place for place, charge in enumerate(dict.fromkeys(charges.values()))}
    return {
        "jobs": [job_id for job_id, _ in charges],
        "versions": [version for _, version in charges],
        "charges": [places[charge] for charge in charges.values()],
        **_columns(Charge._fields, [*places]),
    }


def _columns(names: Sequence[str], rows: Sequence[tuple[Any, ...]]) -> dict[str, list[Any]]:
    return {name: [row[place] for row in rows] for place, name in enumerate(names)}
