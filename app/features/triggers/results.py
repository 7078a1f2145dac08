"""Describes how triggers handled an event, for API responses."""

from __future__ import annotations

from collections.abc import Iterable

from app.api.problems import Refusal
from app.features.triggers.schemas import EventResults
from app.features.triggers.writes import TriggerOutcome
from engine.model.events.event import EVENTS_PER_REQUEST_MAX, Event


def event_results(event: Event, outcomes: Iterable[TriggerOutcome]) -> EventResults:
    return {
        "id": event["id"],
        "source": event["source"],
        "results": [
            {"trigger": trigger, "execution_id": run, "repeated": repeated, "reason": reason}
            for trigger, run, repeated, reason, _ in outcomes
        ],
    }


def check_event_count(events: list[Event]) -> None:
    """Refuse a request that has too many events."""
    if len(events) > EVENTS_PER_REQUEST_MAX:
        message = (
            f"the request has {len(events):,} events, but the limit is {EVENTS_PER_REQUEST_MAX:,}"
        )
        raise Refusal("TOO_LARGE", message)
