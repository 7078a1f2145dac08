"""How the on-call services that Apprise supports follow an incident."""

from __future__ import annotations

from typing import Final, NamedTuple
from urllib.parse import urlsplit


class OnCallService(NamedTuple):
    """A service whose messages page people.

    Attributes:
        key: the parameter of Apprise's address that identifies an alert. Without one, every
            message opens another alert, which Chronos cannot close.
        closing: the parameters with which Apprise's message type `success` closes the alert.
        takes_notices: whether messages that are no alerts are delivered by default.
    """

    key: str = ""
    closing: str = "action=map"
    takes_notices: bool = False


_SPLUNK: Final = OnCallService("entity_id", takes_notices=True)
SERVICES: Final = {
    "betterstack": OnCallService(takes_notices=True),
    "firehydrant": OnCallService("dedup"),
    "goalert": OnCallService("dedup"),
    "goalerts": OnCallService("dedup"),
    "ilert": OnCallService("dedup"),
    "incidentio": OnCallService("dedup"),
    "jira": OnCallService("alias"),
    "opsgenie": OnCallService("alias"),
    "opsimate": OnCallService("dedup"),
    "opsimates": OnCallService("dedup"),
    "pagertree": OnCallService("tid", takes_notices=True),
    "signl4": OnCallService("external_id", "status=resolved", takes_notices=True),
    "spike": OnCallService(takes_notices=True),
    "splunk": _SPLUNK,
    "squadcast": OnCallService("dedup"),
    "victorops": _SPLUNK,
    "xmatters": OnCallService(takes_notices=True),
}


def on_call_service(address: str) -> OnCallService | None:
    """Return the on-call service of a channel's address, or None if it is of another kind."""
    scheme = address.strip().partition(":")[0].lower()
    is_log = scheme == "betterstack" and "@" in urlsplit(address).netloc
    return None if is_log else SERVICES.get(scheme)


def takes_only_alerts(where: str) -> bool:
    """Return whether a channel refuses successes, given the public part of its address."""
    service = SERVICES.get(where)
    return not service.takes_notices if service else where.startswith("alertmanager+")
