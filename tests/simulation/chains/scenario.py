"""Generates a chain of dependent jobs, and the closures of their calendar.

The first fire time is never closed, and no closure reaches from one fire time of a job to the
next. So all work can be done in the end, and no fire times merge.
"""

from __future__ import annotations

import random
from typing import NamedTuple

from engine.core.clock import SECOND_US, rfc3339
from engine.core.ids import Instant
from engine.model.calendar import Calendar, ClosedSpan
from tests.simulation.mixes.scenario import HOST, Document
from tests.simulation.node import START
from tests.simulation.repairs.scenario import DEFAULT_SHOP, SCHEDULED_S, declared_inputs

CALENDAR = "bank"
CLOSED_S_MAX = 3
OPTIONS = ("wait_for_repair", "every_fire_time", "wait_for_previous")


class Link(NamedTuple):
    """A job of the chain, with its original fire times."""

    document: Document
    originals: list[Instant]


def generate(rng: random.Random) -> dict[str, Link]:
    """Return the jobs by name. Each depends on earlier ones."""
    links: dict[str, Link] = {}
    has_calendar = rng.random() < 0.5
    for number in range(rng.choice((2, 2, 3, 3, 4))):
        name = f"job{number}"
        seconds = [1, *range(rng.randint(5, 8), SCHEDULED_S + 1, rng.choice((4, 4, 6, 9)))]
        document = {
            "name": name,
            "enabled": True,
            "schedule": f"{','.join(map(str, seconds))} 0 8 * * *",
            "ends_at": rfc3339(START + 60 * SECOND_US),
            "concurrency": rng.choice(("allow", "forbid", "queue")),
            "missed_run_policy": rng.choice(("ignore", "execute_one", "execute_all")),
            "retry_policy": {"max_attempts": rng.choice((1, 1, 1, 2)), "initial_interval": "1s"},
            "timeout": "5s",
            "inputs": declared_inputs(DEFAULT_SHOP),
            "webhook": {"url": HOST + "/job?time=${{ run.original_time }}&shop=${{ inputs.shop }}"},
        }
        if has_calendar and rng.random() < 0.6:
            document |= {"calendar": CALENDAR, "on_closed": rng.choice(("next", "previous"))}
        if links:
            document["dependencies"] = {
                "depends_on": sorted({rng.choice([*links][-2:]) for _ in range(2)}),
                "timeout": rng.choice(("2s", "8s")),
                **{option: True for option in OPTIONS if rng.random() < 0.3},
            }
        links[name] = Link(document, [START + second * SECOND_US for second in seconds])
    return links


def edited_calendar(rng: random.Random, now_us: Instant) -> Calendar:
    """Return the calendar with one closure near the present, or with none."""
    start = START + max(3, (now_us - START) // SECOND_US + rng.randint(-2, 3)) * SECOND_US
    span = ClosedSpan(start, start + rng.randint(1, CLOSED_S_MAX) * SECOND_US, "closed")
    return Calendar(name=CALENDAR, spans=(span,) if rng.random() < 0.8 else ())
