"""Channel for PagerDuty's Events API v2, whose incidents open and resolve with Chronos's.

The address is `pagerduty://INTEGRATION_KEY`, or `pagerduty://KEY@events.eu.pagerduty.com` for
accounts in the EU.
"""

from __future__ import annotations

from typing import Final
from urllib.parse import urlsplit

from app.features.notifications.fitting import fitted
from app.features.notifications.http_delivery import post
from app.features.notifications.sending import CHANNEL_BACKENDS, NotificationContent, Operation

HOST: Final = "events.pagerduty.com"
SUMMARY_MAX: Final = 1_024


@CHANNEL_BACKENDS.register("pagerduty")
@CHANNEL_BACKENDS.register("pagerduty+http")
def send(address: str, note: NotificationContent) -> None:
    """Trigger or resolve a PagerDuty incident. Other messages become change events."""
    scheme = "http" if address.startswith("pagerduty+http:") else "https"
    key, _, host = urlsplit(address).netloc.rpartition("@")
    if not key:
        key, host = host, HOST
    headline = note._replace(text=note.text.partition("\n")[0], output="", link="")
    summary = _summary(fitted(headline, lambda note: len(_summary(note)) <= SUMMARY_MAX))
    payload = {"summary": summary, "source": "chronos", "custom_details": note.document}
    links = [{"href": note.link, "text": "Chronos"}] if note.link else []
    links += [{"href": url, "text": "Runbook"} for url in note.document.get("runbooks", ())]
    event = {"routing_key": key, "payload": payload, "links": links}
    if note.operation is Operation.NOTICE:
        # PagerDuty accepts and then drops the resolution of an alert that it does not have.
        post(f"{scheme}://{host}/v2/change/enqueue", event)
        return
    alert = {
        "event_action": "resolve" if note.operation is Operation.RESOLVE else "trigger",
        "dedup_key": note.thread,
        "payload": payload | {"severity": "error"},
    }
    post(f"{scheme}://{host}/v2/enqueue", event | alert)
    if note.operation is Operation.TEST:
        post(f"{scheme}://{host}/v2/enqueue", event | alert | {"event_action": "resolve"})


def _summary(note: NotificationContent) -> str:
    return f"{note.title}: {note.text}"
