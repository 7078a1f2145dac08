"""External events in CloudEvents 1.0 format, which triggers match and jobs read from.

An event is an object with `id`, `source`, `type` and `data`, plus any other attributes that its
sender adds. The field names are those of the specification.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from fnmatch import fnmatchcase
from typing import Any, Final

from engine.core import limits
from engine.core.errors import InvalidDocument, Problem

Event = dict[str, Any]

STRUCTURED: Final = "application/cloudevents+json"
BATCH: Final = "application/cloudevents-batch+json"
_SPEC_VERSION: Final = re.compile(r"0\.[1-3]|1(\.\d+){0,2}")
DEFAULT_SOURCE: Final = "/api/v1/events"
DEFAULT_TYPE: Final = "untyped"
"""CloudEvents requires a source and a type, so events that are sent without them get these."""
CLUSTER_EVENT_PREFIX: Final = "chronos."
"""Type prefix of the cluster's own events. A trigger must name it explicitly to receive them."""
JOB_SUCCEEDED: Final = f"{CLUSTER_EVENT_PREFIX}job.succeeded"
RUN_STARTED: Final = f"{CLUSTER_EVENT_PREFIX}run.started"
RUN_RETRYING: Final = f"{CLUSTER_EVENT_PREFIX}run.retrying"
NODE_LEADS: Final = f"{CLUSTER_EVENT_PREFIX}cluster.leader"
NODE_JOINED: Final = f"{CLUSTER_EVENT_PREFIX}cluster.node"
ON_DEMAND_EVENT_TYPES: Final = (RUN_STARTED, RUN_RETRYING, NODE_LEADS, NODE_JOINED)
"""Cluster event types that are recorded only while something listens. Others always are."""
HOPS: Final = "chronoshops"
"""The event attribute that counts how often subscriptions have delivered the event."""
DATA: Final = ("data", "data_base64")
_TEXTS: Final = ("id", "source", "type", "subject", "time")
INTEGERS: Final = range(-(2**63), 2**64)
TOO_LARGE_INTEGER: Final = Problem(
    "data",
    "cannot be stored as JSON: an integer exceeds the 64-bit range, and would lose digits",
    "send that value as a string",
)
TOO_DEEP: Final = Problem(
    "data",
    f"is nested too deeply: an event has at most {limits.EVENT_DEPTH.amount} of arrays and objects",
    "flatten it, or send it as a string",
)


def matches_event_type(type_: str, patterns: Sequence[str]) -> bool:
    """Return whether an event type matches any of the patterns.

    The cluster's own events match only patterns that start with their prefix.

    >>> matches_event_type("order.paid", ["order.*"])
    True
    >>> matches_event_type("chronos.job.failed", ["*"])
    False
    """
    if type_.startswith(CLUSTER_EVENT_PREFIX):
        # Otherwise a listener for all events would receive the events that it causes itself.
        patterns = [pattern for pattern in patterns if pattern.startswith(CLUSTER_EVENT_PREFIX)]
    return any(fnmatchcase(type_, pattern) for pattern in patterns)


def hops_of(event: Event) -> int:
    """Return how many times subscriptions have delivered an event.

    >>> hops_of({"chronoshops": "2"}), hops_of({"chronoshops": "x"}), hops_of({})
    (2, 0, 0)
    """
    text = str(event.get(HOPS, ""))
    return int(text) if text.isdecimal() and len(text) < 9 else 0


def event_of(
    submitted: Mapping[str, Any],
    *,
    identity: str,
    now: str | None,
    source: str = "",
    type_: str = "",
) -> Event:
    """Validate a submitted event and fill in the attributes that it omits.

    Args:
        submitted: the submitted event object.
        identity: the default id.
        now: the default time.
        source: the default source.
        type_: the default type.

    Raises:
        InvalidDocument: an attribute is invalid, or the event cannot be stored.
    """
    usual = {"specversion": "1.0", "id": identity, "source": source, "type": type_, "time": now}
    event: dict[str, Any] = usual | {
        name: value for name, value in submitted.items() if value is not None
    }
    problems = [
        Problem(name, "is not a string", "write it in quotes")
        if not isinstance(event[name], str)
        else Problem(name, f"has more than {limits.EVENT_ATTRIBUTE.amount}", "put it into data")
        for name in _TEXTS
        if name in event
        and not (
            isinstance(event[name], str) and len(event[name]) <= limits.EVENT_ATTRIBUTE.maximum
        )
    ]
    version = str(event["specversion"])  # some senders write the number 1.0
    event["specversion"] = "0.3" if version == "0.3" else "1.0"  # all that CloudEvents SDKs accept
    if not _SPEC_VERSION.fullmatch(version):
        problems.append(Problem("specversion", "is not a known CloudEvents version", 'send "1.0"'))
    if not event["id"]:
        problems.append(Problem("id", "is empty"))
    if (problem := _encoding_problem(event)) is TOO_LARGE_INTEGER:
        event = json.loads(json.dumps(event, default=str), parse_int=_storable_number)
        problem = _encoding_problem(event)
    if problem:
        problems.append(problem)
    InvalidDocument.raise_if_any(problems)
    event["source"] = event["source"] or DEFAULT_SOURCE
    event["type"] = event["type"] or DEFAULT_TYPE
    return event


def identity_of(event: Event) -> tuple[str, str]:
    """Return the source and ID by which duplicates of an event are recognized.

    Earlier releases left the source empty, and the history still has the events that they received.
    """
    return "" if event["source"] == DEFAULT_SOURCE else event["source"], event["id"]


def loses_digits(integer: int) -> bool:
    """Return whether an integer fits neither in 64 bits nor in a float.

    >>> loses_digits(2**64), loses_digits(10**20)
    (True, False)
    """
    from decimal import Decimal  # few events have such numbers

    return integer not in INTEGERS and Decimal(repr(float(Decimal(integer)))) != integer


def _storable_number(digits: str) -> int | float:
    """Read a large integer as a float if that loses no digit, since JavaScript writes floats so."""
    integer = int(digits)
    return integer if integer in INTEGERS or loses_digits(integer) else float(digits)


def _encoding_problem(event: Event) -> Problem | None:
    """Return why an event cannot be stored as JSON, or None if it can."""
    import orjson  # only nodes have it, and a plain chronosctl imports this module too

    try:
        text = orjson.dumps(event)
    except orjson.JSONEncodeError as error:
        if _is_too_deep(event):
            return TOO_DEEP
        if "64-bit" in str(error):
            return TOO_LARGE_INTEGER
        return Problem("data", f"cannot be stored as JSON: {error}", "send that value as a string")
    may_be_too_deep = text.count(b"[") + text.count(b"{") > limits.EVENT_DEPTH.maximum
    return TOO_DEEP if may_be_too_deep and _is_too_deep(event) else None


def _is_too_deep(event: Event) -> bool:
    level: list[Any] = [event]
    for _ in range(limits.EVENT_DEPTH.maximum):
        level = [
            child
            for parent in level
            for child in (parent.values() if isinstance(parent, dict) else parent)
            if isinstance(child, dict | list)
        ]
    return bool(level)
