"""Channel for Prometheus Alertmanager, which does its own grouping, silencing and routing.

The address is `alertmanager+http://host:9093`. Alertmanager identifies an alert by its labels and
keeps it only in memory, so `AlertmanagerResender` sends every alert again at regular intervals.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from typing import Final
from urllib.parse import urlencode

import msgspec

from app.features.notifications.http_delivery import post, request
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
BATCH_MAX: Final = 20
"""Alerts per request, so that the list of existing ones fits the limit on a response's size."""

_Labels = dict[str, str]


class _FiringAlert(msgspec.Struct):
    labels: _Labels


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
    url = _alerts_url(address)
    for start in range(0, len(notes), BATCH_MAX):
        batch = notes[start : start + BATCH_MAX]
        firing = _firing_labels(url, [note.thread for note in batch])
        alerts = [
            _alert(note, labels) | _period(note)
            for note in batch
            for labels in firing.get(note.thread) or [_labels(note)]
        ]
        post(url, alerts)


def _alerts_url(address: str) -> str:
    server, separator, query = address.partition("+")[2].partition("?")
    return f"{server.rstrip('/')}/api/v2/alerts{separator}{query}"


def _firing_labels(url: str, incidents: list[str]) -> dict[str, list[_Labels]]:
    """Return the labels under which Alertmanager already has alerts, by incident ID.

    Earlier releases did not record the labels that they sent, and changed them as jobs joined an
    incident. Such alerts can be extended and resolved only under the labels that they have.
    """
    query = urlencode({"filter": f'incident=~"{"|".join(incidents)}"'})
    try:
        response = request(f"{url}{'&' if '?' in url else '?'}{query}", None, {})
        alerts = msgspec.json.decode(response, type=list[_FiringAlert])
    except msgspec.DecodeError:
        return {}
    except Undelivered as error:
        if not error.is_final:
            raise
        return {}  # a proxy may allow only POST
    firing = defaultdict(list)
    for alert in alerts:
        if alert.labels.get("alertname", "").startswith("Chronos_"):
            firing[alert.labels.get("incident", "")].append(alert.labels)
    return firing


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
