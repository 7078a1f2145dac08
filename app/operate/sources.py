"""The sources of all triggers: which are read while this node leads, and which fell silent."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator
from typing import Final

import structlog

from app.operate.source_reader import Reading, SourceReader
from app.operate.tended import Tended
from engine.core.containment import contained
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError
from engine.core.supervisor import spawn
from engine.history.events import latest_events
from engine.history.readable import Readable
from engine.model.kinds.trigger import TriggerSpec
from engine.model.resource import Resource

log = structlog.get_logger(__name__)

LOOK_S: Final = 1.0
"""So often it looks whether triggers or connections have changed."""
LISTEN_S: Final = 10.0
"""So often it looks whether one has fallen silent."""


class Sources:
    """See the module.

    Args:
        reading: what they are read with.
        history: knows when the last event came.
    """

    def __init__(self, reading: Reading, history: Readable):
        self._reading = reading
        self._history = history
        self._readers = Tended(
            "source-reader", reading.view, lambda one: SourceReader(one, reading).run()
        )

    async def run(self) -> None:
        """Read until cancelled."""
        listening = spawn("silent-sources", self._listen)
        try:
            while True:
                await self._follow()
                await asyncio.sleep(LOOK_S)
        finally:
            listening.cancel()
            await self._readers.end()
            self._reading.states.forget()

    async def _follow(self) -> None:
        """Begin to read what is new, and end what was changed or is gone."""
        wanted = [
            (one, TriggerSpec.model_construct(None, **one.body).connection_in(one.namespace))
            for one in self._triggers()
            if one.body.get("connection")
        ]
        if await self._readers.follow(wanted):
            self._reading.states.keep({_name(one) for one, _ in wanted})

    def _triggers(self) -> Iterator[Resource]:
        """Those that are on."""
        for one in self._reading.view.resources("trigger"):
            if self._reading.view.is_active(one):
                yield one

    async def _listen(self) -> None:
        while True:
            try:
                await self.listen()
            except ChronosError as error:
                log.warning("silent sources not looked for", error=str(error))
            await asyncio.sleep(LISTEN_S)

    async def listen(self) -> None:
        """Note the triggers to which nothing came for as long as they say."""
        found = {}
        for one in self._triggers():
            if silence := one.body.get("silence"):
                with contained("trigger", _name(one)):
                    heard = await asyncio.to_thread(
                        latest_events, self._history, one.namespace, one.name, 1
                    )
                    last_us = max([one.updated_us, *(event.at_us for event in heard)])
                    if self._reading.clock.now_us() - last_us > parse_duration(silence):
                        found[_name(one)] = silence
        self._reading.states.silent = found


def _name(trigger: Resource) -> str:
    return f"{trigger.namespace}/{trigger.name}"
