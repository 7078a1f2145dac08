"""Recorded and generated schedules in words."""

from __future__ import annotations

from datetime import UTC, datetime
from pathlib import Path
from random import Random

from engine.timing.parse import parse_schedule

PHRASES = Path(__file__).parents[2] / "data" / "phrases"
NOW = int(datetime(2027, 3, 10, 12, tzinfo=UTC).timestamp()) * 1_000_000
URL = "https://example.com/run"


def phrases(name: str) -> list[tuple[str, str, str]]:
    lines = (PHRASES / name).read_text("utf-8").splitlines()
    rows = [line.split("\t") for line in lines if not line.startswith("#")]
    return [(phrase, schedule, zone[0] if zone else "") for phrase, schedule, *zone in rows]


def fires(schedule: str, zone: str) -> list[int]:
    """Return the next 30 fire times. The phase of `@every` depends on the job."""
    fire_times, fire_us = [], NOW
    read = parse_schedule(schedule, zone or "UTC")
    for _ in range(30):
        next_us = read.next_after(fire_us)
        if next_us is None:
            break
        fire_us = next_us
        fire_times.append(fire_us)
    return fire_times


DAYS = ("Sunday", "Monday", "Tuesday", "Wednesday", "Thursday", "Friday", "Saturday")


def listed(random: Random, items: list[str]) -> str:
    *others, last = items
    return (
        f"{', '.join(others)}{random.choice([' and ', ', and ', ' & '])}{last}" if others else last
    )


def ordinal(number: int) -> str:
    suffix = "th" if 10 < number < 14 else {1: "st", 2: "nd", 3: "rd"}.get(number % 10, "th")
    return f"{number}{suffix}"


def clock(random: Random, hour: int, minute: int) -> str:
    dial, half = hour % 12 or 12, "am" if hour < 12 else "pm"
    forms = [f"{dial}:{minute:02} {half.upper()}"]
    forms += [] if 10 <= hour <= 12 else [f"{hour:02}:{minute:02}"]  # "3pm to 11:00" ends at 11pm
    forms.append(f"{dial}.{minute:02}{half}" if minute else f"{dial} {half[0]}.m.")
    return random.choice(forms)
