"""Leader task that re-sends alerts to Alertmanager, which forgets them when it restarts.

It derives the alerts from the replicated incidents and writes nothing, so any leader can continue.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from typing import Final

import structlog

from app.features.notifications import may_be_alertmanager
from app.features.notifications.channels.alertmanager import send_incidents
from app.features.notifications.sender import Sender
from app.features.notifications.sending import NotificationContent, Undelivered
from app.features.notifications.wiring import sender
from app.node.context import NodeContext
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained
from engine.core.ids import Instant
from engine.model.incident import Incident, Message, NotificationReason
from engine.state.view import View

RESEND_INTERVAL_S: Final = 60.0
RESOLVED_RESEND_US: Final = 300 * SECOND_US
"""How long a resolution is re-sent, as Alertmanager expects of its clients."""
log = structlog.get_logger(__name__)


class AlertmanagerResender:
    """Repeats the latest message of each open or just resolved incident to Alertmanager."""

    def __init__(self, view: View, clock: Clock, sender: Sender):
        self._view = view
        self._clock = clock
        self._sender = sender
        self._notes: dict[str, NotificationContent] = {}
        """Rendered messages by ID, because rendering reads the history."""

    async def run(self) -> None:
        """Re-send the alerts at once and then every minute, until cancelled."""
        while True:
            await self.resend()
            await asyncio.sleep(RESEND_INTERVAL_S)

    async def resend(self) -> None:
        """Re-send the alerts once. A slow channel does not delay the others."""
        current = await asyncio.to_thread(self._current_messages, self._clock.now_us())
        needed = {message.id for pairs in current.values() for _, message in pairs}
        self._notes = {key: note for key, note in self._notes.copy().items() if key in needed}
        await asyncio.gather(
            *(asyncio.to_thread(self._resend_to, *entry) for entry in current.items())
        )

    def _current_messages(self, now: Instant) -> dict[str, list[tuple[Incident, Message]]]:
        """Return the messages to repeat, by the key of their Alertmanager channel."""
        channels = {
            channel.key
            for channel in self._view.resources("channel")
            if may_be_alertmanager(channel) and self._view.is_active(channel)
        }
        current = defaultdict(list)
        for incident in self._view.incidents():
            latest = {message.channel: message for message in incident.messages}
            for channel in channels & latest.keys():
                message = latest[channel]
                if message.news is not NotificationReason.RESOLVED:
                    is_current = incident.is_open
                else:
                    is_current = not incident.is_open and now - message.made_us < RESOLVED_RESEND_US
                if is_current:
                    current[channel].append((incident, message))
        return current

    def _resend_to(self, channel: str, messages: list[tuple[Incident, Message]]) -> None:
        with contained("channel", channel):
            try:
                with self._sender.opened(channel) as address:
                    if address.lower().startswith("alertmanager+"):
                        send_incidents(address, [self._note(*pair) for pair in messages])
            except Undelivered as error:
                log.warning("alerts not re-sent to Alertmanager", channel=channel, error=str(error))

    def _note(self, incident: Incident, message: Message) -> NotificationContent:
        note = self._notes.get(message.id) or self._sender.note(incident, message)
        self._notes[message.id] = note
        return note


def alertmanager_resender(node: NodeContext) -> AlertmanagerResender:
    return AlertmanagerResender(node.view, node.clock, node.get(sender))
