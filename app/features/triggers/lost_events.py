"""Finds the triggers that have left out an event which they may have been meant to accept."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from engine.core.alarms import Alarm, AlarmCode
from engine.core.clock import DAY_US
from engine.core.ids import Instant
from engine.history.queries.events import event_problems
from engine.history.readable import Readable
from engine.model.resource import Resource
from engine.state.messages.events import EventProblem

ALARM_US: Final = DAY_US


def lost_event_alarms(
    history: Readable, triggers: Sequence[Resource], now_us: Instant
) -> list[Alarm]:
    """Return an alarm for each trigger with a recent problem since its last edit. This blocks."""
    problems = event_problems(history, now_us - ALARM_US) if triggers else {}
    alarms = []
    for trigger in triggers:
        namespace, name, edited_us = trigger.namespace, trigger.name, trigger.updated_us
        error_us, missing_us = (
            problems.get((namespace, name, problem), 0)
            for problem in (EventProblem.ERROR, EventProblem.MISSING_FIELD)
        )
        if error_us > edited_us:
            text = "could not process an event"
        elif missing_us > edited_us:  # the name may be misspelled, even if other events match
            text = "reads a field that an event lacks, without testing it with has()"
        else:
            continue
        # The reason may quote the event, which not every reader of alarms may see.
        ref = f"{namespace}/{name}"
        message = f"the trigger {ref} {text}; chronosctl event list {ref} says why"
        alarms.append(Alarm(AlarmCode.TRIGGER_LOST_EVENT, message, name, namespace))
    return alarms
