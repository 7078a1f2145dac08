"""Computes the costs of a time window per job, per day and for idle machines."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from itertools import pairwise
from typing import Final

from analytics.cost.money import DOLLAR, exact_decimal
from analytics.cost.periods import EPOCH, day_spans
from analytics.cost.prices import PricedVersion, Rate, Service, price_versions
from engine.core.clock import DAY_US, HOUR_US, SECOND_US
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.queries.costs import (
    CostSums,
    JobVersionKey,
    JobVersionUsage,
    PoolDay,
    sum_costs,
    versions_run_in,
)
from engine.history.readable import Readable
from engine.model.calendar import iso_date
from engine.model.workflows.workflow import workflow_id
from engine.timing.zones import find_zone

UNGROUPED: Final = "(none)"


@dataclass(slots=True)
class Ledger:
    """The costs of a time window, in integer units of 10^-15 dollars.

    Attributes:
        jobs: the cost of the runs of each job version.
        ran: the details of each job version.
        prices: the latest pricing applied to each job version.
        days: the cost of each day, including idle machines.
        idle: the cost of idle machines, by rate name.
        job_days: the cost of each job version on each day, if that was requested.
        unpriced: the number of runs that no rate covers, by job.
    """

    since: Instant
    until: Instant
    zone: str
    jobs: dict[JobVersionKey, CostSums] = field(default_factory=dict)
    ran: dict[JobVersionKey, JobVersionUsage] = field(default_factory=dict)
    prices: dict[JobVersionKey, PricedVersion] = field(default_factory=dict)
    days: dict[int, int] = field(default_factory=lambda: defaultdict(int))
    idle: dict[str, int] = field(default_factory=lambda: defaultdict(int))
    job_days: list[tuple[JobVersionKey, int, CostSums]] = field(default_factory=list)
    unpriced: dict[JobId, int] = field(default_factory=lambda: defaultdict(int))

    @property
    def runs(self) -> CostSums:
        """Combined cost of all runs."""
        return total_of(self.jobs.values())

    @property
    def total(self) -> int:
        """Total cost of all runs and idle machines."""
        return self.runs.total + sum(self.idle.values())

    def sums_by(self, group: Callable[[JobVersionUsage], str]) -> dict[str, CostSums]:
        """Sum the run costs by the group that `group` assigns to each job version."""
        groups: dict[str, CostSums] = defaultdict(CostSums)
        for key, sums in self.jobs.items():
            name = group(self.ran[key]) or UNGROUPED
            groups[name] = groups[name].and_also(sums)
        return dict(groups)


def total_of(parts: Iterable[CostSums]) -> CostSums:
    """Add up several cost breakdowns."""
    return CostSums(*map(sum, zip(*parts, strict=True))) if (parts := [*parts]) else CostSums()


def ledger(
    history: Readable,
    since: Instant,
    until: Instant,
    zone: str,
    rates: Sequence[Rate],
    services: Mapping[str, Sequence[Service]],
    *,
    jobs: Sequence[JobId] | None = None,
    executions: Sequence[ExecutionId] | None = None,
    has_idle: bool = True,
    namespace: str = "",
    by_job_and_day: bool = False,
) -> Ledger:
    """Compute the cost of the runs that ended in a time window.

    A run is charged to the day on which it ended. Machines are charged for the hours of each day,
    so a day with a daylight saving change has 23 or 25.

    Args:
        history: the run history to query.
        since: the start of the window, in microseconds UTC.
        until: the exclusive end of the window. Must not be in the future.
        zone: the time zone that defines days.
        rates: all defined rates.
        services: the prices of cloud services, as in `price_versions`.
        jobs: include only these jobs and their inline steps, and omit the daily totals.
        executions: include only these runs.
        has_idle: whether to include idle machines. Pass False for callers who may see only some
            runs.
        namespace: include only the runs of this namespace, and no idle machines.
        by_job_and_day: whether to fill in `job_days`.
    """
    result = Ledger(since, until, zone)
    # all jobs share the machines
    job_filter = None if any(rate.spec.machine_hour for rate in rates) else jobs
    has_idle = has_idle and jobs is None and executions is None and not namespace
    for begin, end, shift in _constant_price_spans(since, until, zone, rates, services):
        day = iso_date(begin // DAY_US)
        versions = versions_run_in(history, begin, end, job_filter)
        if namespace:
            versions = [version for version in versions if version.namespace == namespace]
        by_key, without, pools = price_versions(versions, rates, services, day)
        for unpriced in without:
            result.unpriced[unpriced.job_id] += unpriced.runs
        paid = [*_machine_costs_by_day(pools, begin, end, zone)]
        charges = {key: pricing.charge for key, pricing in by_key.items()}
        costs = sum_costs(
            history,
            begin,
            end,
            shift,
            charges,
            paid,
            executions=executions,
            by_job_and_day=by_job_and_day,
        )
        result.job_days += [(*key, sums) for key, sums in costs.job_days.items()]
        for key, sums in costs.jobs.items():
            if jobs is not None and key[0] not in jobs and workflow_id(key[0]) not in jobs:
                continue
            result.jobs[key] = result.jobs.get(key, CostSums()).and_also(sums)
            result.ran[key], result.prices[key] = by_key[key].ran, by_key[key]
        for number, sums in costs.days.items() if jobs is None else ():
            result.days[number] += sums.total - (sums.machines if has_idle else 0)
        if has_idle:
            for part in paid:
                result.days[part.day] += part.paid
                result.idle[pools[part.pool].name] += part.paid
            for pool_index, sums in costs.pools.items():
                if pool_index >= 0:
                    result.idle[pools[pool_index].name] -= sums.machines
    return result


def _constant_price_spans(
    since: Instant,
    until: Instant,
    zone: str,
    rates: Sequence[Rate],
    services: Mapping[str, Sequence[Service]],
) -> Iterator[tuple[Instant, Instant, int]]:
    """Split a window into spans with constant prices and UTC offset.

    Yields each span's start, end and UTC offset, all in microseconds.
    """
    days = {rate.spec.since for rate in rates}
    days |= {
        service.since for rate in rates for service in services.get(rate.spec.service, ())[:-1]
    }
    changes = {(date.fromisoformat(day) - EPOCH).days * DAY_US for day in days if day}
    edges = [since, *sorted(change for change in changes if since < change < until), until]
    clock = find_zone(zone)
    for begin, end in pairwise(edges):
        for first, last, shift in clock.offset_periods(
            begin // SECOND_US, max(end - 1, begin) // SECOND_US
        ):
            opening, closing = max(begin, first * SECOND_US), min(end, last * SECOND_US)
            if opening < closing:
                yield opening, closing, shift * SECOND_US


def _machine_costs_by_day(
    pools: Sequence[Rate], since: Instant, until: Instant, zone: str
) -> Iterator[PoolDay]:
    """Yield the cost of each machine pool on each day of a time window."""
    for day, begin, end in day_spans(zone, since, until) if pools else ():
        for pool_index, rate in enumerate(pools):
            spec = rate.spec
            hour = exact_decimal(spec.machine_hour or 0) * spec.machines * DOLLAR
            room_ms = (end - begin) // 1_000 * spec.machines * spec.at_once
            yield PoolDay(pool_index, day, int(hour * (end - begin) / HOUR_US), room_ms)
