"""Channel for Prometheus Alertmanager, which does its own grouping, silencing and routing.

The address is `alertmanager+http://host:9093`. Alertmanager identifies an alert by its labels and
keeps it only in memory, so `AlertmanagerResender` sends every alert again at regular intervals.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from app.features.notifications.http_delivery import post
from app.features.notifications.sending import (
    CHANNEL_BACKENDS,
    NotificationContent,
    Operation,
    Undelivered,
)
from engine.core.clock import SECOND_US, SystemClock, rfc3339
from engine.model.jobs.job import Document

ALERT_LIFETIME_US: Final = 86_400 * SECOND_US
"""How long an alert fires unless it is re-sent. An outage of Chronos must not resolve it."""

_Labels = dict[str, str]


@CHANNEL_BACKENDS.register("alertmanager+http")
@CHANNEL_BACKENDS.register("alertmanager+https")
def send(address: str, note: NotificationContent) -> None:
    """Raise or resolve an alert in Alertmanager."""
    if note.is_about_incident:
        send_incidents(address, [note])
    elif note.operation is Operation.NOTICE:
        raise Undelivered(
            "Alertmanager accepts only incidents and urgent notifications; use another channel",
            is_final=True,
        )
    else:  # without an end time, Alertmanager resolves it after its `resolve_timeout`
        labels = {"alertname": "Chronos_notification", "message": note.id}
        post(_alerts_url(address), [_alert(note, labels | {"job_name": note.document["job"]})])


def send_incidents(address: str, notes: Sequence[NotificationContent]) -> None:
    """Raise, extend or resolve the alerts of incidents, given one notification for each."""
    post(_alerts_url(address), [_alert(note, _labels(note)) | _period(note) for note in notes])


def _alerts_url(address: str) -> str:
    server, separator, query = address.partition("+")[2].partition("?")
    return f"{server.rstrip('/')}/api/v2/alerts{separator}{query}"


def _labels(note: NotificationContent) -> _Labels:
    labels = {"alertname": f"Chronos_{note.document['kind']}", "incident": note.thread}
    return labels | ({"job_name": note.job_name} if note.job_name else {})


def _alert(note: NotificationContent, labels: _Labels) -> Document:
    annotations = {"summary": note.title, "description": note.text}
    if runbooks := note.document.get("runbooks"):
        annotations["runbook_url"] = runbooks[0]
    return {"labels": labels, "annotations": annotations, "generatorURL": note.link}


def _period(note: NotificationContent) -> Document:
    incident, now = note.document, SystemClock().now_us()
    if note.operation in (Operation.RESOLVE, Operation.TEST):
        ends = incident["resolved_at"] or rfc3339(now)  # it may have been reopened since
    else:
        ends = rfc3339(now + ALERT_LIFETIME_US)
    return {"startsAt": incident["opened_at"], "endsAt": ends}
