"""Relates alarms to the incidents about them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import Final

from app.features.notifications.alerts import Alert
from engine.core.alarms import Alarm, AlarmCode
from engine.core.ids import Instant
from engine.model.incident import AlertKind, Incident
from engine.state.view import View

_TEXT_KEY_STARTS: Final = {
    AlarmCode.RESOURCES_SUSPENDED: "alarm:resources are suspended because their owners",
    AlarmCode.CHANNEL_FAILING: "alarm:a notification ",
}
"""How the stored keys of incidents start, if they were opened before alarms had codes."""


def alarm_alerts(
    view: View, alarms: Iterable[Alarm], now: Instant, local: Iterable[Incident] = ()
) -> Iterator[Alert]:
    """Yield an alert for each alarm. `local` are the incidents that are not in the view.

    Releases up to 0.1.2 derive an incident's key from the alarm's text. That key is used while such
    a node may become the leader, and for an incident that is already open under it.
    """
    for alarm in alarms:
        key = alarm.text_key
        is_open = any(old.key == key and old.is_open for old in (*view.incidents(), *local))
        if alarm.code != AlarmCode.OTHER and view.rules().keys_alarms_by_code and not is_open:
            key = alarm.key
        title, _, cause = alarm.message.partition(": ")
        yield Alert(
            AlertKind.ALARM, key, now, now, title, cause or title, namespace=alarm.namespace
        )


def is_about(incident: Incident, code: AlarmCode) -> bool:
    """Return whether an incident is about an alarm with this code."""
    prefix = f"alarm:{code}:"
    return incident.key.startswith((prefix, _TEXT_KEY_STARTS.get(code, prefix)))
