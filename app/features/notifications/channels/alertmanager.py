"""Channel for Prometheus Alertmanager, which does its own grouping, silencing and routing.

The address is `alertmanager+http://host:9093`. Alertmanager resolves alerts that are not repeated,
so each alert is sent with a distant end time, and a later message resolves it.
"""

from __future__ import annotations

from datetime import datetime, timedelta
from typing import Final

from app.features.notifications.http_delivery import post
from app.features.notifications.sending import CHANNEL_BACKENDS, NotificationContent
from engine.model.incident import NotificationReason

ALERT_LIFETIME: Final = timedelta(days=30)


@CHANNEL_BACKENDS.register("alertmanager+http")
@CHANNEL_BACKENDS.register("alertmanager+https")
def send(address: str, note: NotificationContent) -> None:
    """Raise or resolve an alert in Alertmanager."""
    incident = note.document
    begins, ends = incident["opened_at"], incident["resolved_at"]
    labels = {"alertname": f"Chronos_{incident['kind']}", "incident": incident["id"]}
    # The labels identify the alert, so they must not change when a job joins the incident.
    if incident["jobs_total"] == 1 and not note.is_shared:
        labels["job_name"] = incident["jobs"][0]
    alert = {
        "labels": labels,
        "annotations": {"summary": note.title, "description": note.text},
        "startsAt": begins,
        "endsAt": ends
        if note.news is NotificationReason.RESOLVED
        else datetime.fromisoformat(begins) + ALERT_LIFETIME,
        "generatorURL": note.link,
    }
    base = address.partition("+")[2].rstrip("/")
    post(f"{base}/api/v2/alerts", [alert])
