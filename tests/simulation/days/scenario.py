"""Generates a few dependent jobs with `covers`, around a clock change or the end of a month."""

from __future__ import annotations

import random
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta

from tests.simulation.mixes.scenario import HOST, Document

TURNING_POINTS = (
    ("2027-03-14", "America/New_York"),
    ("2027-03-28", "Europe/Berlin"),
    ("2027-04-04", "America/Santiago"),  # the hour before midnight repeats
    ("2027-09-05", "America/Santiago"),  # midnight is left out
    ("2027-10-03", "Australia/Sydney"),
    ("2027-10-31", "Europe/Berlin"),
    ("2027-11-07", "America/New_York"),
)
MONTH_STARTS = (
    ("2027-03-01", "UTC"),
    ("2027-04-01", "Europe/Berlin"),
    ("2027-11-01", "Europe/Berlin"),
    ("2028-01-01", "Australia/Sydney"),
    ("2028-03-01", "America/New_York"),
)
ZONES = ("UTC", "Europe/Berlin", "America/New_York", "America/Santiago", "Australia/Sydney")
TIMES = ((0, 0), (0, 30), (1, 30), (2, 0), (2, 30), (6, 0), (12, 59), (18, 5), (23, 0), (23, 59))
"""Times of day, most near midnight or a clock change. With few, their validation is cached."""
SHAPES = (
    {"a": "", "b": "a"},
    {"a": "", "b": "a", "c": "b"},
    {"a": "", "b": "a", "c": "b", "d": "c"},
    {"a": "", "b": "a", "c": "ab"},
    {"a": "", "b": "a", "c": "a", "d": "bc"},
)
"""Chains and diamonds. Each job has the letters of its upstream jobs."""
_QUERY = "date=${{ run.period.date }}&start=${{ run.period.start }}&end=${{ run.period.end }}"


@dataclass(eq=False)
class Link:
    """A job as its owner has last saved it. `time` is (hour, minute), or None for a follower."""

    key: str
    name: str
    covers: str
    upstreams: list[Link]
    time: tuple[int, int] | None
    zone: str
    waits_for_repair: bool

    @property
    def unit(self) -> str:
        return self.covers.removeprefix("previous-")

    def document(self) -> Document:
        document: Document = {
            "name": self.name,
            "enabled": True,
            "guarantee": "at_least_once",
            "retry_policy": {"max_attempts": 1},
            "webhook": {"url": f"{HOST}/{self.key}?{_QUERY}"},
        }
        if self.time or all(other.unit != self.unit for other in self.upstreams):
            document["covers"] = self.covers
        if self.time:
            hour, minute = self.time
            fields = {"hour": "* *", "day": f"{hour} *", "month": f"{hour} 1"}[self.unit]
            document |= {"schedule": f"{minute} {fields} * *", "timezone": self.zone}
        if self.upstreams:
            document["dependencies"] = {
                "depends_on": [other.name for other in self.upstreams],
                "wait_for_repair": self.waits_for_repair,
                "timeout": "20d",  # no run times out, whatever the times and zones
            }
        return document


@dataclass
class Scenario:
    """Jobs that are created at `start`, and have trouble from `trouble_start` to `trouble_end`."""

    links: list[Link]
    start: datetime
    trouble_start: datetime
    trouble_end: datetime


def generate(rng: random.Random) -> Scenario:
    shape = rng.choice(SHAPES)
    kind = rng.choices(("daily", "hourly", "monthly"), (7, 1.5, 1.5))[0]
    day, zone = rng.choice(MONTH_STARTS if kind == "monthly" else TURNING_POINTS + MONTH_STARTS[:2])
    covers = dict.fromkeys(shape, "previous-day")
    if kind == "hourly":
        covers["a"] = "previous-hour"
    elif kind == "monthly":
        covers[max(shape)] = "previous-month"
    elif rng.random() < 0.25:
        covers = dict.fromkeys(shape, "day")

    links: dict[str, Link] = {}
    for key, upstreams in shape.items():
        is_follower = bool(upstreams) and rng.random() < 0.6
        # Otherwise its later runs would queue behind one that waits for the upstream's repair.
        must_wait = any(links[other].waits_for_repair for other in upstreams)
        links[key] = Link(
            key=key,
            name=key,
            covers=covers[key],
            upstreams=[links[other] for other in upstreams],
            time=None if is_follower else rng.choice(TIMES),
            zone=zone if rng.random() < 0.85 else rng.choice(ZONES),
            waits_for_repair=bool(upstreams) and (must_wait or rng.random() < 0.2),
        )

    turning_point = datetime.fromisoformat(day).replace(tzinfo=UTC)
    margin = timedelta(days=1 if kind == "hourly" else 3)
    lead = timedelta(days=31 if kind == "monthly" else 0, minutes=rng.randrange(24 * 60))
    first, last = turning_point - margin, turning_point + margin
    return Scenario([*links.values()], first - lead, first, last)
