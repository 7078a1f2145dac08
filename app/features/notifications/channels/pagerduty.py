"""Channel for PagerDuty's Events API v2, whose incidents open and resolve with Chronos's.

The address is `pagerduty://INTEGRATION_KEY`, or `pagerduty://KEY@events.eu.pagerduty.com` for
accounts in the EU.
"""

from __future__ import annotations

from typing import Final
from urllib.parse import urlsplit

from app.features.notifications.http_delivery import post
from app.features.notifications.sending import CHANNEL_BACKENDS, NotificationContent
from engine.model.incident import NotificationReason

HOST: Final = "events.pagerduty.com"
SUMMARY_MAX: Final = 1_024


@CHANNEL_BACKENDS.register("pagerduty")
@CHANNEL_BACKENDS.register("pagerduty+http")
def send(address: str, note: NotificationContent) -> None:
    """Trigger or resolve a PagerDuty incident."""
    scheme = "http" if address.startswith("pagerduty+http:") else "https"
    key, _, host = urlsplit(address).netloc.rpartition("@")
    if not key:
        key, host = host, HOST
    event = {"routing_key": key, "event_action": "trigger", "dedup_key": note.thread}
    if note.news is NotificationReason.RESOLVED:
        event["event_action"] = "resolve"
    summary = f"{note.title}: {note.text.partition(chr(10))[0]}"[:SUMMARY_MAX]
    payload = {
        "summary": summary,
        "source": "chronos",
        "severity": "error",
        "custom_details": note.document,
    }
    links = [{"href": note.link, "text": "Chronos"}] if note.link else []
    post(f"{scheme}://{host}/v2/enqueue", event | {"payload": payload, "links": links})
