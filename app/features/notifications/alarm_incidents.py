"""Relates alarms to the incidents about them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from app.features.notifications.alerts import Alert
from engine.core.alarms import Alarm, AlarmCode
from engine.core.ids import Instant
from engine.model.incident import AlertKind
from engine.model.incident_identity import IncidentIdentity, Topic


def alarm_alerts(alarms: Iterable[Alarm], now: Instant) -> Iterator[Alert]:
    """Yield an alert for each alarm. One without a code is identified by its text."""
    for alarm in alarms:
        identity = IncidentIdentity(
            topic=Topic.ALARM_TEXT, alarm_code=str(alarm.code), subject=alarm.text_without_numbers
        )
        if alarm.code != AlarmCode.OTHER:
            identity = identity.replace(
                topic=Topic.ALARM, namespace=alarm.namespace, subject=alarm.subject
            )
        title, _, cause = alarm.message.partition(": ")
        yield Alert(
            AlertKind.ALARM, identity, now, now, title, cause or title, namespace=alarm.namespace
        )
