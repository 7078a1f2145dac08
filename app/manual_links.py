"""Decides which section of the manual helps with an alarm or an error.

A topic is the name of a page, usually followed by `#` and the anchor of a heading. The API,
`chronosctl` and the console all use this module, and import it only when they need it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

_TROUBLESHOOTING: Final = "operations/troubleshooting"

UNREACHABLE: Final = f"{_TROUBLESHOOTING}#cannot-connect-to-a-node"
MISSING_EXTRA: Final = f"{_TROUBLESHOOTING}#a-library-is-not-installed"
INVALID_SCHEDULE: Final = f"{_TROUBLESHOOTING}#a-schedule-is-invalid"
OTHER_ALARMS: Final = f"{_TROUBLESHOOTING}#alarms"
"""The topic for an alarm that `ALARMS` does not list, such as that of an extension."""

ERRORS: Final = {
    "NO_LEADER": f"{_TROUBLESHOOTING}#there-is-no-leader",
    "UNAUTHENTICATED": f"{_TROUBLESHOOTING}#authentication-fails",
    "FORBIDDEN": f"{_TROUBLESHOOTING}#permission-is-denied",
    "POLICY_VIOLATION": f"{_TROUBLESHOOTING}#a-policy-denies-a-request",
    "STORE_ERROR": f"{_TROUBLESHOOTING}#the-node-reports-an-internal-error",
    "QUOTA_EXCEEDED": "security/quotas#quotas",
    "RATE_LIMITED": f"{_TROUBLESHOOTING}#a-rate-limit-is-exceeded",
    "IDEMPOTENCY_MISMATCH": "reference/rest#idempotency",
}
"""The topic for each API error code. The messages of the other codes need no explanation."""

ALARMS: Final = {
    f"{_TROUBLESHOOTING}#there-is-no-leader": ("knows no leader",),
    f"{_TROUBLESHOOTING}#the-disk-is-full": ("no snapshot can be written",),
    f"{_TROUBLESHOOTING}#a-run-is-stuck": ("runs wait unusually long for",),
    f"{_TROUBLESHOOTING}#nodes-and-clocks": (
        "lost its data and is copying it from the leader",
        "lists this node as a peer",
        "has seen no log entry committed for",
        "has not processed the Raft log for",
        "check the node's log, then restart it",
        "this node is held",
        "a clock was ahead, so schedules wait until",
        "the clock jumped by",
        "see that node's log for the traceback",
    ),
    f"{_TROUBLESHOOTING}#disks-and-history": (
        "the history is unavailable until this node restarts",
        "the history lacks the entries",
        "serves an incomplete history",
        "retention deletes nothing on",
        "is almost full",
        "is failing: recent changes cannot be restored",
        "cannot be written to",
    ),
    f"{_TROUBLESHOOTING}#jobs-and-workers": (
        "for a worker that is not connected",
        "is not responding and still has",
        "job cannot be scheduled",
        "jobs may run on holidays",
        "is broken",
        "has no verdict",
        "is injecting a fault into this node",
    ),
    f"{_TROUBLESHOOTING}#security": (
        "resources are suspended because their owners lack permissions",
        "a TLS certificate of",
    ),
    f"{_TROUBLESHOOTING}#integrations": (
        "cannot read its source",
        "misses messages during outages",
        "no event has reached the trigger",
        "events cannot be delivered to the subscription",
        "could not be delivered to the channel",
        "did not reach all recipients of the channel",
        "Git sync of the repository",
        "plans cannot be added to pull requests",
        "some traces did not reach",
    ),
    f"{_TROUBLESHOOTING}#regions-and-fleets": (
        "is away",
        "there is no contact with",
        "scheduled runs of shared jobs are overdue",
        "do not run in the regions that their placement requires",
        "is not responding, and no other region has",
        "different jobs or resources with the same name",
        "cannot be reached",
    ),
    "monitoring/health-checks#background-tasks": (
        "it is restarted automatically",
        "cannot process some items on",
    ),
    "operations/backup-and-restore#missing-encryption-key": (
        "cannot decrypt some secrets and passwords",
    ),
    "operations/recovery#clock-skew": ("off the cluster's time",),
    "operations/recovery#damaged-files": ("a damaged file was quarantined",),
    "operations/recovery#disk-failures": (
        "cannot write to its disk",
        "has not completed a flush",
        "is slow: the last flush took",
        "cannot write its history and keeps retrying",
    ),
    "operations/membership#refused-nodes": (
        "belongs to another cluster, and is ignored",
        "has the same node ID as",
        "join it again with chronos join",
        "is waiting to be added to",
        "has not reached its new peers",
        "has the address of a member of",
    ),
    "operations/membership#add-a-node": ("is joining the cluster",),
    "operations/recovery#replace-a-lost-disk": ("lost its data and must first reach",),
    "security/audit-log#resolve-an-alarm": ("was altered",),
}
"""For each topic, the phrases that identify its alarms, as quoted on the troubleshooting page."""


def alarm_topic(alarm: str) -> str:
    """Return the topic for an alarm.

    The first phrase in the alarm decides, because the alarm may go on to quote any error.

    >>> alarm_topic("the trigger a/b cannot read its source: the pipe is broken")
    'operations/troubleshooting#integrations'
    """
    matches = [
        (alarm.index(phrase), topic)
        for topic, phrases in ALARMS.items()
        for phrase in phrases
        if phrase in alarm
    ]
    return min(matches)[1] if matches else OTHER_ALARMS


def error_topic(code: str, message: str = "", details: Iterable[Mapping[str, Any]] = ()) -> str:
    """Return the topic for an API error, or "" if the manual has nothing to add to its message."""
    if "is not installed here" in message:
        return MISSING_EXTRA
    fields = {str(detail.get("field")).rpartition(".")[2] for detail in details}
    if code == "VALIDATION_ERROR" and fields & {"schedule", "timezone"}:
        return INVALID_SCHEDULE
    return ERRORS.get(code, "")
