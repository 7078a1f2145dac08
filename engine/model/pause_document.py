"""Converts pauses to and from their API documents."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Annotated, Any

from pydantic import Field

from engine.core import limits
from engine.core.clock import SECOND_US, rfc3339
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.model.jobs.job import Document
from engine.model.pause import Pause, Scope, ScopeKind
from engine.model.validation.document_model import (
    DocumentModel,
    Problems,
)
from engine.model.validation.field_types import (
    Moment,
    Note,
    Text,
    duration,
    text_limit,
)
from engine.model.validation.hints import shown

_TAG = re.compile(r"[^=\s]+=\S*")
_TAG_WITH_COLON = re.compile(r"([^:\s]+):(\S*)")
_HINT = 'scope: "job:NAMESPACE/NAME", "tag:KEY:VALUE", "namespace:NAME" or "all"'


class PauseRequest(DocumentModel):
    """A request to pause jobs. Without `until` or `for`, the pause lasts indefinitely."""

    REQUIRED = ("scope",)

    scope: Text = ""
    """The jobs to pause: job:NAMESPACE/NAME, tag:KEY:VALUE, namespace:NAME or all."""
    namespace: Annotated[str, text_limit(128)] | None = None
    """Limits the pause of a tag to this namespace. If you may pause jobs in only one, that is the
    default."""
    note: Note = ""
    from_us: Moment = Field(None, alias="from")
    """Start of the pause (RFC 3339). Defaults to now."""
    until_us: Moment = Field(None, alias="until")
    """End of the pause (RFC 3339)."""
    for_us: Annotated[int, duration(SECOND_US, limits.PAUSE_DURATION.maximum)] | None = Field(
        None, alias="for"
    )
    """Duration of the pause, such as "2h"."""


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
    problems = Problems()
    request, scope = problems.read(PauseRequest, document), Scope(ScopeKind.ALL)
    if request.scope:
        with problems.collected():
            scope = parse_scope(request.scope)
    else:
        problems.add("scope", "is missing", _HINT)
    if request.namespace:
        if scope.kind is not ScopeKind.TAG:
            problems.add("namespace", "is only for the pause of a tag", "leave it out")
        scope = Scope(scope.kind, scope.value, request.namespace)
    from_us, until_us = now_us if request.from_us is None else request.from_us, request.until_us
    if request.for_us:
        if until_us is not None:
            problems.add("for", "cannot be combined with until", "remove one of the two")
        until_us = (
            -(-(from_us + request.for_us) // SECOND_US) * SECOND_US
        )  # whole seconds read better
    if from_us < now_us:
        problems.add("from", "is in the past", "give a future time, or leave it out to start now")
    if until_us is not None and until_us <= from_us:
        problems.add("until", "is not after the start of the pause", "use a later time")
    problems.raise_if_any()
    return Pause(
        id=identity, scope=scope, from_us=from_us, until_us=until_us, note=request.note, by=by
    )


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
