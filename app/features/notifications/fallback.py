"""Sends a node's alarms straight to the channels when the leader's notifier does not.

That happens when there is no leader, when the notifier or leadership itself is a failing task, or
when the leader cannot reach this node. The alert rules apply as usual, but the incidents exist only
in this node's memory.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Final

from msgspec import structs

from app.features.notifications.alarm_incidents import alarm_alerts
from app.features.notifications.alerts import Alert
from app.features.notifications.notifier import Send, attempt_delivery
from app.features.notifications.planning import ENDED_US, plan
from app.features.notifications.rules import rules_of
from engine.core.alarms import Alarm
from engine.core.clock import Clock
from engine.core.ids import Instant
from engine.core.waiting import wait_for_next_poll
from engine.model.incident import Incident
from engine.state.view import View

POLL_INTERVAL_S: Final = 2.0
GRACE_US: Final = 25_000_000
"""Microseconds that the leader's notifier gets to send an alarm. It normally needs up to 15 s."""


class FallbackNotifier:
    """Runs on every node, and sends the alarms that the leader's notifier has not sent.

    Args:
        alarms: returns the alarms for this node's failing tasks, and for a missing leader.
        send: delivers a message; called in a thread.
    """

    def __init__(self, view: View, clock: Clock, alarms: Callable[[], list[Alarm]], send: Send):
        self._view = view
        self._clock = clock
        self._alarms = alarms
        self._send = send
        self._first_seen: dict[str, Instant] = {}
        self._incidents: dict[str, Incident] = {}

    async def run(self) -> None:
        """Check this node's alarms periodically, until cancelled."""
        while True:
            await wait_for_next_poll(POLL_INTERVAL_S)
            await self.check()

    async def check(self) -> None:
        """Update local incidents for the alarms that the leader has not sent, and notify."""
        now = self._clock.now_us()
        alerts = self._overdue_alerts(now)
        self._incidents = {
            key: incident
            for key, incident in self._incidents.items()
            if incident.is_open or now - incident.resolved_us < ENDED_US
        }
        if not alerts and not self._incidents:
            return
        existing = list(self._incidents.values())
        changed = plan(self._view, rules_of(self._view), alerts, now, incidents=existing)
        self._incidents |= {incident.key: incident for incident in changed}
        for key in list(self._incidents):
            await self._deliver(key, now)

    def _overdue_alerts(self, now: Instant) -> list[Alert]:
        alerts = list(alarm_alerts(self._alarms(), now))
        self._first_seen = {alert.key: self._first_seen.get(alert.key, now) for alert in alerts}
        if not alerts:
            return []
        sent_by_leader = {incident.key for incident in self._view.incidents() if _is_sent(incident)}
        sent_here = {key for key, incident in self._incidents.items() if _is_sent(incident)}
        return [
            alert
            for alert in alerts
            if now - self._first_seen[alert.key] >= GRACE_US
            and (alert.key in sent_here or alert.key not in sent_by_leader)
        ]

    async def _deliver(self, key: str, now: Instant) -> None:
        for due in list(self._incidents[key].due(now)):
            incident = self._incidents[key]
            sent = await asyncio.to_thread(attempt_delivery, self._send, self._clock, incident, due)
            messages = tuple(sent if old.id == sent.id else old for old in incident.messages)
            self._incidents[key] = structs.replace(incident, messages=messages)


def _is_sent(incident: Incident) -> bool:
    """Return whether an incident is open and a delivery was attempted since it opened."""
    return incident.is_open and any(
        message.attempts and message.id == incident.message(message.channel, message.news, 0).id
        for message in incident.messages
    )
