"""Relates alarms to the incidents about them."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from app.features.notifications.alerts import Alert
from engine.core.alarms import Alarm, AlarmCode
from engine.core.ids import Instant
from engine.model.incident import AlertKind, Incident
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.state.view import View


def alarm_alerts(
    view: View, alarms: Iterable[Alarm], now: Instant, local: Iterable[Incident] = ()
) -> Iterator[Alert]:
    """Yield an alert for each alarm. `local` are the incidents that are not in the view.

    Releases up to 0.1.2 derive an incident's key from the alarm's text. That key is used while such
    a node may become the leader, and for an incident that is already open under it.
    """
    for alarm in alarms:
        identity = IncidentIdentity(
            topic=Topic.ALARM_TEXT, alarm_code=str(alarm.code), subject=alarm.text_without_numbers
        )
        key = identity.key
        is_open = any(old.key == key and old.is_open for old in (*view.incidents(), *local))
        if alarm.code != AlarmCode.OTHER and view.rules().keys_alarms_by_code and not is_open:
            identity = identity.replace(
                topic=Topic.ALARM, namespace=alarm.namespace, subject=alarm.subject
            )
        title, _, cause = alarm.message.partition(": ")
        yield Alert(
            AlertKind.ALARM, identity, now, now, title, cause or title, namespace=alarm.namespace
        )
