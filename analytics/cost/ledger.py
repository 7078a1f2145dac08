"""What a span of time cost: of each job, of each day, and of machines that had nothing to do."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from datetime import date
from itertools import pairwise
from typing import Final

from analytics.cost.money import DOLLAR, exact
from analytics.cost.periods import EPOCH, spans, written
from analytics.cost.prices import Priced, Rate, Service, priced
from engine.core.clock import SECOND_US
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.costs import Key, PoolDay, Ran, Sums, ran_in, sums_of
from engine.history.readable import Readable
from engine.model.workflow import workflow_id
from engine.timing.local_days import DAY_US
from engine.timing.zones import find_zone

HOUR_US: Final = 3_600_000_000
NOBODY: Final = "(none)"


@dataclass(slots=True)
class Ledger:
    """See the module; money is in whole 10^-15 dollars.

    Attributes:
        jobs: what the runs of each version cost.
        ran: what is known of it.
        prices: by which it was priced, the latest.
        days: what each day cost, idle machines included.
        idle: what machines cost while they had nothing to do, by their rate.
        unpriced: the runs that no rate covers, by job.
    """

    since: Instant
    until: Instant
    zone: str
    jobs: dict[Key, Sums] = field(default_factory=dict)
    ran: dict[Key, Ran] = field(default_factory=dict)
    prices: dict[Key, Priced] = field(default_factory=dict)
    days: dict[int, int] = field(default_factory=lambda: defaultdict(int))
    idle: dict[str, int] = field(default_factory=lambda: defaultdict(int))
    unpriced: dict[JobId, int] = field(default_factory=lambda: defaultdict(int))

    @property
    def runs(self) -> Sums:
        """All runs together."""
        return total_of(self.jobs.values())

    @property
    def total(self) -> int:
        """All that was paid."""
        return self.runs.total + sum(self.idle.values())

    def by(self, group: Callable[[Ran], str]) -> dict[str, Sums]:
        """The runs by what each version belongs to."""
        found: dict[str, Sums] = defaultdict(Sums)
        for key, sums in self.jobs.items():
            name = group(self.ran[key]) or NOBODY
            found[name] = found[name].and_also(sums)
        return dict(found)


def total_of(parts: Iterable[Sums]) -> Sums:
    """All together."""
    return Sums(*map(sum, zip(*parts, strict=True))) if (parts := [*parts]) else Sums()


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
) -> Ledger:
    """What the runs cost that ended in a window.

    A run counts on the day on which it ended, and machines by the hours of each day: one on which
    the clocks change has 23 or 25.

    Args:
        history: where runs are looked up.
        since: microseconds UTC.
        until: the first instant that is not in it; not in the future.
        zone: whose days count.
        rates: all that there are.
        services: what clouds take, as in `priced`.
        jobs: only these and their own steps, without sums by day.
        executions: only these runs.
        has_idle: whether machines that have nothing to do count; not for who sees only some runs.
    """
    found = Ledger(since, until, zone)
    wanted = None if any(one.spec.machine_hour for one in rates) else jobs  # all share machines
    has_idle = has_idle and jobs is None and executions is None
    for begin, end, shift in _stretches(since, until, zone, rates, services):
        day = written(begin // DAY_US)
        by_key, without, pools = priced(ran_in(history, begin, end, wanted), rates, services, day)
        for one in without:
            found.unpriced[one.job_id] += one.runs
        paid = [*_paid(pools, begin, end, zone)]
        charges = {key: one.charge for key, one in by_key.items()}
        costs = sums_of(history, begin, end, shift, charges, paid, executions=executions)
        for key, sums in costs.jobs.items():
            if jobs is not None and key[0] not in jobs and workflow_id(key[0]) not in jobs:
                continue
            found.jobs[key] = found.jobs.get(key, Sums()).and_also(sums)
            found.ran[key], found.prices[key] = by_key[key].ran, by_key[key]
        for number, sums in costs.days.items() if jobs is None else ():
            found.days[number] += sums.total - (sums.machines if has_idle else 0)
        if has_idle:
            for part in paid:
                found.days[part.day] += part.paid
                found.idle[pools[part.pool].name] += part.paid
            for place, sums in costs.pools.items():
                if place >= 0:
                    found.idle[pools[place].name] -= sums.machines
    return found


def _stretches(
    since: Instant,
    until: Instant,
    zone: str,
    rates: Sequence[Rate],
    services: Mapping[str, Sequence[Service]],
) -> Iterator[tuple[Instant, Instant, int]]:
    """The parts of a window in which neither price nor clock changes; what to add for the clock."""
    days = {one.spec.since for one in rates}
    days |= {one.since for rate in rates for one in services.get(rate.spec.service, ())[:-1]}
    changes = {(date.fromisoformat(day) - EPOCH).days * DAY_US for day in days if day}
    edges = [since, *sorted(at for at in changes if since < at < until), until]
    clock = find_zone(zone)
    for begin, end in pairwise(edges):
        for first, last, shift in clock.stretches(
            begin // SECOND_US, max(end - 1, begin) // SECOND_US
        ):
            opening, closing = max(begin, first * SECOND_US), min(end, last * SECOND_US)
            if opening < closing:
                yield opening, closing, shift * SECOND_US


def _paid(pools: Sequence[Rate], since: Instant, until: Instant, zone: str) -> Iterator[PoolDay]:
    """What machines cost on each day of a window."""
    for day, begin, end in spans(zone, since, until) if pools else ():
        for place, rate in enumerate(pools):
            spec = rate.spec
            hour = exact(spec.machine_hour or 0) * spec.machines * DOLLAR
            room_ms = (end - begin) // 1_000 * spec.machines * spec.at_once
            yield PoolDay(place, day, int(hour * (end - begin) / HOUR_US), room_ms)
