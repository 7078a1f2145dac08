"""Leader task that reads the sources of all triggers, and detects triggers that lose events."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Final

import structlog

from app.features.triggers.lost_events import lost_event_alarms
from app.features.triggers.source_reader import SourceContext, SourceReader
from app.node.resource_tasks import ResourceTasks
from engine.core.containment import contained
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError
from engine.core.supervisor import spawn
from engine.core.waiting import wait_for_next_poll
from engine.history.queries.events import latest_events
from engine.history.readable import Readable
from engine.model.kinds.trigger import TriggerSpec
from engine.model.resource import Resource

log = structlog.get_logger(__name__)

POLL_INTERVAL_S: Final = 1.0
"""Seconds between checks for changed triggers or connections."""
SILENCE_CHECK_INTERVAL_S: Final = 10.0
"""Seconds between checks for triggers that have stopped receiving events, or lose them."""


class SourceManager:
    """Runs a reader for each trigger's source, and detects triggers without events.

    Args:
        reading: the dependencies of the source readers.
        history: provides the time of each trigger's last event.
    """

    def __init__(self, reading: SourceContext, history: Readable):
        self._reading = reading
        self._history = history
        self._readers = ResourceTasks(
            "source-reader",
            reading.view,
            lambda trigger: SourceReader(trigger, reading, history).run(),
        )

    async def run(self) -> None:
        """Read the sources of all triggers, until cancelled."""
        listening = spawn("silent-sources", self._watch_for_silence)
        try:
            while True:
                await self._reconcile()
                await wait_for_next_poll(POLL_INTERVAL_S)
        finally:
            listening.cancel()
            await self._readers.end()
            self._reading.states.forget()

    async def _reconcile(self) -> None:
        """Start readers for new triggers, and stop those of changed or deleted triggers."""
        desired = [
            (
                trigger,
                TriggerSpec.model_construct(None, **trigger.body).connection_in(trigger.namespace),
            )
            for trigger in self._triggers()
            if trigger.body.get("connection")
        ]
        if await self._readers.follow(desired):
            self._reading.states.retain_only({_name(trigger) for trigger, _ in desired})

    def _triggers(self) -> Iterator[Resource]:
        """Yield the triggers that are enabled and not suspended."""
        for trigger in self._reading.view.resources("trigger"):
            if self._reading.view.is_active(trigger):
                yield trigger

    async def _watch_for_silence(self) -> None:
        while True:
            try:
                await self.check_silence()
                await self.check_lost_events()
            except ChronosError as error:
                log.warning("silent trigger check failed", error=str(error))
            await asyncio.sleep(SILENCE_CHECK_INTERVAL_S)

    async def check_lost_events(self) -> None:
        """Record the triggers that could not decide on a recent event, on whichever node."""
        self._reading.states.lost_events = await asyncio.to_thread(
            lost_event_alarms, self._history, [*self._triggers()], self._reading.clock.now_us()
        )

    async def check_silence(self) -> None:
        """Record the triggers that have received no event within their `silence` period."""
        silent = {}
        for trigger in self._triggers():
            if silence := trigger.body.get("silence"):
                with contained("trigger", _name(trigger)):
                    latest = await asyncio.to_thread(
                        latest_events, self._history, trigger.namespace, trigger.name, 1
                    )
                    last_us = max([trigger.updated_us, *(event.at_us for event in latest)])
                    if self._reading.clock.now_us() - last_us > parse_duration(silence):
                        silent[_name(trigger)] = silence
        self._reading.states.silent = silent


def _name(trigger: Resource) -> str:
    return f"{trigger.namespace}/{trigger.name}"
