"""Converts pauses to and from their API documents."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.model.jobs.job import Document
from engine.model.pause import Pause, Scope, ScopeKind
from engine.model.validation.reader import Reader, shown

_TAG = re.compile(r"[^=\s]+=\S*")
_TAG_WITH_COLON = re.compile(r"([^:\s]+):(\S*)")
_HINT = 'scope: "job:NAMESPACE/NAME", "tag:KEY:VALUE", "namespace:NAME" or "all"'


def parse_scope(text: str) -> Scope:
    """Parse a pause's scope. A job reference (ID or namespace/name) is left as written.

    >>> str(parse_scope("tag:team:data")), str(parse_scope("tag:team=data"))
    ('tag:team=data', 'tag:team=data')

    Raises:
        InvalidDocument: with one problem, on the field "scope".
    """
    kind, _, value = text.strip().partition(":")
    value = value.strip()
    if kind not in list(ScopeKind) or (kind == "all") == bool(value):
        raise InvalidDocument([Problem("scope", f"{shown(text)} is not a scope", _HINT)])
    if kind == "tag" and not _TAG.fullmatch(value):
        pair = _TAG_WITH_COLON.fullmatch(value)
        if pair is None:
            problem = Problem("scope", f"{shown(value)} is not a tag", "tag:KEY:VALUE")
            raise InvalidDocument([problem])
        value = f"{pair[1]}={pair[2]}"
    return Scope(ScopeKind(kind), value)


def parse_pause(document: Mapping[str, Any], identity: str, by: str, now_us: Instant) -> Pause:
    """Parse and validate a user's request for a pause.

    Args:
        document: has `scope`, and optionally `namespace`, `from`, `until` or `for`, and `note`.
        identity: the ID to give the pause.
        by: the user who requests it.
        now_us: the start of the pause unless `from` is given, in microseconds UTC.

    Raises:
        InvalidDocument: lists every problem in the document.
    """
    problems: list[Problem] = []
    reader = Reader(document, "", problems)
    text, scope = reader.text("scope"), Scope(ScopeKind.ALL)
    if not text:
        reader.add_problem("scope", "is missing", _HINT)
    else:
        try:
            scope = parse_scope(text)
        except InvalidDocument as error:
            problems += error.problems
    if namespace := reader.text("namespace", most=128):
        if scope.kind is not ScopeKind.TAG:
            reader.add_problem("namespace", "is only for the pause of a tag", "leave it out")
        scope = Scope(scope.kind, scope.value, namespace)
    start, until = reader.moment("from"), reader.moment("until")
    from_us = now_us if start is None else start
    length = reader.duration("for", 0, low=1_000_000, high=limits.PAUSE_DURATION.maximum)
    if length and until is not None:
        reader.add_problem("for", "cannot be combined with until", "remove one of the two")
    if length:
        # round up: whole seconds read better
        until = -(-(from_us + length) // 1_000_000) * 1_000_000
    if start is not None and start < now_us:
        reader.add_problem(
            "from", "is in the past", "give a future time, or leave it out to start now"
        )
    if until is not None and until <= from_us:
        reader.add_problem("until", "is not after the start of the pause", "use a later time")
    note = reader.text("note", most=limits.NOTE.maximum)
    reader.close()
    InvalidDocument.raise_if_any(problems)
    return Pause(id=identity, scope=scope, from_us=from_us, until_us=until, note=note, by=by)


def pause_document(pause: Pause, now_us: Instant, job_name: str = "") -> Document:
    """Return a pause's API document; `job_name` names the job if the scope is one job."""
    state = (
        "over" if pause.has_ended(now_us) else "active" if pause.from_us <= now_us else "planned"
    )
    return {
        "id": pause.id,
        "scope": str(pause.scope),
        "namespace": pause.scope.covered_namespace or job_name.partition("/")[0],
        "job_name": job_name,
        "from": rfc3339(pause.from_us),
        "until": rfc3339(pause.until_us),
        "note": pause.note,
        "by": pause.by,
        "state": state,
    }


def describe_pause(pause: Pause) -> str:
    """Describe a pause as the reason why a fire time was skipped.

    >>> describe_pause(Pause(id="p", scope=Scope(ScopeKind.ALL), from_us=0, until_us=10**15,
    ...     note="upgrade", by="ann"))
    'paused by ann (all) until 2001-09-09T01:46:40Z: upgrade'
    """
    scope = "" if pause.scope.kind is ScopeKind.JOB else f" ({pause.scope})"
    until = f" until {rfc3339(pause.until_us)}" if pause.until_us is not None else ""
    note = f": {pause.note}" if pause.note else ""
    return f"paused by {pause.by}{scope}{until}{note}"
