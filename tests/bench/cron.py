"""Benchmark of next fire time computations against croniter and cronsim."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator
from datetime import UTC, datetime
from statistics import median
from zoneinfo import ZoneInfo

from croniter import croniter
from cronsim import CronSim

from engine.timing.parse import parse_schedule
from tests.bench.table import Row

EXPRESSIONS = ("*/5 * * * *", "0 3 * * *", "30 8 * * 1-5", "0 0 1 */3 *", "15,45 9-17 * * 1-5")
ZONE = "Europe/Berlin"
SECOND = 1_000_000
ROUNDS = 3
STEPS = 200
Next = Callable[[], object]


def _chronos(text: str, start: datetime) -> Next:
    schedule, fire_us = parse_schedule(text, ZONE), int(start.timestamp()) * SECOND

    def step() -> int:
        nonlocal fire_us
        next_us = schedule.next_after(fire_us)
        assert next_us is not None
        fire_us = next_us
        return fire_us

    return step


def _croniter(text: str, start: datetime) -> Next:
    fires = croniter(text, start)
    return lambda: fires.get_next(datetime)


def _cronsim(text: str, start: datetime) -> Next:
    fires = CronSim(text, start)
    return lambda: next(fires)


def _rate(engine: Callable[[str, datetime], Next], start: datetime) -> float:
    """Return fire times per CPU second, as the median of several rounds after a warm-up.

    Parsing is not timed: Chronos shares a parsed schedule between jobs, so it would count against
    the other libraries only.
    """
    rates = []
    for _ in range(ROUNDS + 1):
        steps = [engine(text, start) for text in EXPRESSIONS]
        begun = time.process_time()
        for step in steps:
            for _ in range(STEPS):
                step()
        rates.append(STEPS * len(steps) / (time.process_time() - begun))
    return median(rates[1:])


def _check_agreement(start: datetime) -> None:
    """Check that Chronos and cronsim compute the same fire times."""
    for text in EXPRESSIONS:
        schedule, fire_us = parse_schedule(text, ZONE), int(start.timestamp()) * SECOND
        fires = CronSim(text, start)
        for _ in range(STEPS):
            expected = int(next(fires).astimezone(UTC).timestamp()) * SECOND
            actual = schedule.next_after(fire_us)
            assert actual == expected, (text, actual, expected)
            fire_us = expected


def next_fires() -> Iterator[Row]:
    """Check the results, then time all three on the same expressions, zone and steps."""
    start = datetime(2026, 3, 1, tzinfo=ZoneInfo(ZONE))  # both DST changes lie ahead
    _check_agreement(start)
    chronos_rate = _rate(_chronos, start)
    name = f"next fire times in {ZONE}"
    yield Row(f"{name}: ratio to croniter", f"{chronos_rate / _rate(_croniter, start):.0f}x")
    yield Row(f"{name}: ratio to cronsim", f"{chronos_rate / _rate(_cronsim, start):.0f}x")
    yield Row(f"{name}: a CPU second", f"{chronos_rate:,.0f}")
