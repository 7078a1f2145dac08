"""Describes how triggers handled an event, for API responses."""

from __future__ import annotations

from collections.abc import Iterable

from app.features.triggers.schemas import EventResults
from app.features.triggers.writes import TriggerOutcome
from engine.model.events.event import Event


def event_results(event: Event, outcomes: Iterable[TriggerOutcome]) -> EventResults:
    return {
        "id": event["id"],
        "source": event["source"],
        "results": [
            {"trigger": trigger, "execution_id": run, "repeated": repeated, "reason": reason}
            for trigger, run, repeated, reason, *_ in outcomes
        ],
    }
