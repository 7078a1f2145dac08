"""Converts the key of an incident that was recorded below log level 7 to its identity.

No other code reads the parts of a key.
"""

from __future__ import annotations

import re
from collections.abc import Collection
from typing import Final

from engine.core.alarms import AlarmCode
from engine.core.ids import JobId
from engine.model.incident_identity import IncidentIdentity, Topic

_HASH: Final = "[0-9a-f]{16}"
_DIVISION: Final = rf"(.*?)(?:@([\w.-]+)(?:/({_HASH}))?)?(?:#([0-9]+))?"
"""Matches the problem and job, and then the namespace, route and part."""
_RULE_TOPICS: Final = (Topic.NOT_DONE, Topic.LONG, Topic.BUDGET, Topic.FORECAST)
_FINGERPRINT_TOPICS: Final = (Topic.FAILED, Topic.LOST, Topic.WARNING)
_ALARM_TEXTS: Final = {
    "resources are suspended because their owners": AlarmCode.RESOURCES_SUSPENDED,
    "a notification ": AlarmCode.CHANNEL_FAILING,
}
"""How the messages of alarms started in releases up to 0.1.2, which had no codes."""


def identity_from_key(key: str, jobs: Collection[JobId]) -> IncidentIdentity:
    """Return the identity whose key this is. `jobs` are those of the incident."""
    last_word = key.rpartition(":")[2].partition("#")[0]
    return _converted(key, last_word if last_word in jobs else "")


def _converted(key: str, job: JobId) -> IncidentIdentity:
    prefix, _, rest = key.partition(":")
    identity = _of_alarm(rest) if prefix == "alarm" else _of_jobs(key, job)
    if identity is None or identity.key != key:
        return IncidentIdentity(topic=Topic.OTHER, subject=key)
    return identity


def _of_alarm(text: str) -> IncidentIdentity:
    if coded := re.fullmatch(r"([\w.-]+):([\w.-]*):(.*)", text, re.DOTALL):
        code, namespace, subject = coded.groups()
        return IncidentIdentity(
            topic=Topic.ALARM, alarm_code=code, namespace=namespace, subject=subject
        )
    code = next((code for start, code in _ALARM_TEXTS.items() if text.startswith(start)), "")
    return IncidentIdentity(topic=Topic.ALARM_TEXT, alarm_code=str(code), subject=text)


def _of_jobs(key: str, job: JobId) -> IncidentIdentity | None:
    division = re.fullmatch(_DIVISION, key, re.DOTALL)
    assert division is not None, "every part of the pattern is optional"
    problem, namespace, route, part = division.groups("")
    prefix, *words = (problem.removesuffix(f":{job}") if job else problem).split(":")
    topic = next((topic for topic in Topic if topic == prefix), None)
    if topic is None:
        return None
    rule = words.pop(0) if topic in _RULE_TOPICS and words else ""
    # Cost alerts used the prefix of budgets, and their subject may contain colons.
    if topic is Topic.BUDGET and len(words) > 1 and words[0] == "cost":
        return IncidentIdentity(topic=Topic.COST, rule=rule, subject=key.split(":", 3)[3])
    # In these topics, a hash at the end of the key identifies the error.
    has_fingerprint = topic in _FINGERPRINT_TOPICS and words and re.fullmatch(_HASH, words[-1])
    fingerprint = words.pop() if has_fingerprint else ""
    return IncidentIdentity(
        topic=topic,
        rule=rule,
        subject=":".join(words),
        fingerprint=fingerprint,
        job=job,
        namespace=namespace,
        route=route,
        part=int(part or 1),
    )
