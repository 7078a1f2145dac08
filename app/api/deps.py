"""Shared route dependencies: services, the caller, idempotency keys and parameter parsing."""

from __future__ import annotations

import contextlib
import hashlib
import re
from collections.abc import Iterable, Sequence
from datetime import datetime
from typing import TYPE_CHECKING, Annotated, Final, Literal

import orjson
from fastapi import Depends, Header, Query
from starlette.requests import Request

from app.api.body import body_of
from app.api.middleware.paths import original_path
from app.api.problems import Refusal, invalid
from app.auth.scoped.capabilities import may_ping
from app.writes.refused import refused
from engine.core import limits
from engine.core.clock import from_datetime
from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import IdempotentRequestId, Instant, new_request_id
from engine.guard.caller import Caller, access_of
from engine.model.jobs.canary import Canary
from engine.model.jobs.job import Document, Job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.tags import split_tag
from engine.model.jobs.target_document import heartbeat_with_key
from engine.model.pause import Pause, ScopeKind
from engine.model.pause_document import pause_document
from engine.model.targets.heartbeat import key_of
from engine.state.machine import IDEMPOTENCY_KEY_REUSED
from engine.timing.zones import find_zone

if TYPE_CHECKING:
    from app.node.context import NodeContext
    from app.node.services import Services

_IDEMPOTENCY_KEY: Final = re.compile(r"[\x21-\x7e]{1,200}")
_ETAG: Final = re.compile(r'(?:W/)?"?(\d{1,18})(?:-[0-9a-f]+)?"?')

Limit = Annotated[
    int, Query(ge=1, le=limits.LIST_ROWS.maximum, description="Maximum number of rows to return.")
]
Cursor = Annotated[str | None, Query(description="The `next_cursor` value from the previous page.")]


def rows_to_skip(
    offset: Annotated[
        int,
        Query(
            ge=0,
            le=2**31,
            description=(
                "Number of rows to skip. Prefer `cursor`, which is not affected by added or "
                "deleted rows."
            ),
        ),
    ] = 0,
    cursor: Cursor = None,
) -> int:
    """Return the `offset` parameter. Unlike a cursor, it shifts when rows are added or removed."""
    if offset and cursor is not None:
        raise invalid("offset", "cannot be combined with cursor", "use either offset or cursor")
    return offset


Offset = Annotated[int, Depends(rows_to_skip)]


def services_of(request: Request, namespace: str | None = None) -> Services:
    """Return the node's services, limited to what the caller may see and do, and to `namespace`."""
    access = access_of(actor_of(request))
    services: Services = request.app.state.visible.scoped_to(access, namespace or "")
    return services


def node_services(request: Request) -> Services:
    """Return the node's services without permission checks.

    This is for health probes, peer nodes and URLs that contain their own secret.
    """
    services: Services = request.app.state.visible.unscoped
    return services


def node_of(request: Request) -> NodeContext:
    """Return the node's internal components, which are not limited to what the caller may see."""
    return node_services(request).context


def actor_of(request: Request) -> str:
    """Return the request's caller, as identified by the authentication middleware."""
    actor: Caller = request.scope["chronos.actor"]
    return actor


async def confirm_read(
    request: Request,
    consistency: Annotated[
        Literal["local", "linearizable"],
        Query(
            description=(
                "Read consistency. `linearizable` confirms with the leader that this node is up "
                "to date before reading."
            )
        ),
    ] = "local",
) -> None:
    """For a linearizable read, wait until this node has applied all earlier commits."""
    if consistency == "linearizable":
        await services_of(request).gate.proposer.barrier()


async def request_key(
    request: Request,
    idempotency_key: Annotated[
        str | None,
        Header(
            description=(
                "Unique key for this write. Repeating the request with the same key takes effect "
                "only once."
            )
        ),
    ] = None,
) -> str:
    """Return a write's request ID, derived from `Idempotency-Key` or newly generated.

    The key is scoped to the caller, method and path, so the same key sent to two endpoints
    identifies two writes. Reusing a key with a different body is rejected with 422.
    """
    if idempotency_key is None:
        return new_request_id()
    if not _IDEMPOTENCY_KEY.fullmatch(idempotency_key):
        raise invalid(
            "Idempotency-Key",
            "is not a valid idempotency key",
            "1 to 200 visible ASCII characters, no spaces",
        )
    parts = (actor_of(request), request.method, original_path(request.scope), idempotency_key)
    digest = hashlib.blake2b("\x1f".join(parts).encode(), digest_size=16).hexdigest()
    key = IdempotentRequestId(f"req_{digest}", await _digest_of_body(request))
    # The state machine checks this too, but a route may respond to a repeat without consulting it.
    if services_of(request).view.request_digest(key) not in ("", key.sent):
        raise refused(IDEMPOTENCY_KEY_REUSED)
    return key


async def _digest_of_body(request: Request) -> str:
    """Hash the request body, ignoring the order of JSON keys."""
    body = await body_of(request)
    with contextlib.suppress(orjson.JSONDecodeError):
        body = orjson.dumps(orjson.loads(body), option=orjson.OPT_SORT_KEYS)
    return hashlib.blake2b(body, digest_size=8).hexdigest()


Key = Annotated[str, Depends(request_key)]


def if_match_version(
    if_match: Annotated[
        str | None,
        Header(
            description=(
                "The job's ETag or version number. The write fails if the job has changed since."
            )
        ),
    ] = None,
) -> int | None:
    """Return the job version in the `If-Match` header, or None if any version is accepted."""
    if if_match is None or if_match.strip() == "*":
        return None
    match = _ETAG.fullmatch(if_match.strip())
    if not match:
        raise invalid(
            "If-Match", f"{if_match[:60]!r} is not a job's ETag or version", '"3" or its ETag'
        )
    return int(match[1])


IfVersion = Annotated[int | None, Depends(if_match_version)]
Comment = Annotated[
    str, Query(max_length=500, description="A comment to store with the new job version.")
]


def job_response(services: Services, job: Job) -> Document:
    """Return a job's API representation, with its next and last run and any active pause."""
    view = services.view
    last = view.last_run(job.id)
    now = services.clock.now_us()
    pause = view.pause_at(job, now)
    document = job_document(
        job,
        next_us=view.next_run(job),
        last_us=last.scheduled_us if last else None,
    ) | {
        "last_status": last.status if last else None,
        "paused": pause_response(services, pause) if pause else None,
        "canary": _canary_response(canary) if (canary := view.canary(job.id)) else None,
        "ping": None,
        "waited_for_by": [
            f"{dependent.namespace}/{dependent.name}" for dependent in view.waited_for_by(job.id)
        ],
        "health": view.health(job, now).value,
    }
    if job.needs_review:
        document |= {"needs_review": True, "authored_by": list(job.authored_by)}
    elif job.approved_by:
        document["approved_by"] = job.approved_by
    if reason := view.suspension(job.id):
        document["suspended_reason"] = reason
    if job.spec.runs_elsewhere and may_ping(services.access, job):
        document |= heartbeat_with_key(job.spec) | {"ping": f"/ping/{key_of(job)}"}
    return document


def _canary_response(canary: Canary) -> Document:
    """Return a canary's two job versions and the percentage of runs that the new one gets."""
    return {"version": canary.version, "before": canary.base, "percent": canary.percent}


def pause_response(services: Services, pause: Pause) -> Document:
    """Return a pause's API representation, including the name of the paused job."""
    scope = pause.scope
    job = services.view.job(scope.value) if scope.kind is ScopeKind.JOB else None
    name = f"{job.namespace}/{job.name}" if job else ""
    return pause_document(pause, services.clock.now_us(), name)


def parse_tag_filters(given: list[str]) -> list[tuple[str, str | None]]:
    """Parse tag filters into (key, value) pairs, where a value of None matches any value.

    Raises:
        InvalidDocument: a filter has no key.
    """
    pairs = [split_tag(text) for text in given]
    if not all(key for key, _ in pairs):
        raise invalid("tag", "has no key", "tag=team:payments, or tag=team for any value")
    return pairs


def window_us(text: str, *, low: str = "1m", high: str = "31d") -> int:
    """Parse the `window` parameter into microseconds.

    Raises:
        InvalidDocument: it is not a duration, or is out of range.
    """
    value = parse_duration(text, "window")
    if not parse_duration(low) <= value <= parse_duration(high):
        raise invalid("window", f"{text!r} is out of range", f"from {low} to {high}")
    return value


def timeout_us(text: str) -> int:
    """Parse the `wait` parameter into microseconds.

    Raises:
        Refusal: INVALID_TIMEOUT if it is not a duration or exceeds 10 minutes.
    """
    hint = "a duration from 0 to 10m, such as 30s"
    try:
        value = parse_duration(text, "wait")
    except InvalidDocument as error:
        raise Refusal("INVALID_TIMEOUT", str(error), error.problems) from None
    if value > 600_000_000:
        reason = f"{text!r} is out of range"
        raise Refusal("INVALID_TIMEOUT", f"wait: {reason}", [Problem("wait", reason, hint)])
    return value


def instant(text: str, field: str) -> Instant:
    """Parse an RFC 3339 timestamp into microseconds UTC.

    Raises:
        InvalidDocument: the text is not a timestamp, or has no UTC offset.
    """
    hint = "use RFC 3339 with a UTC offset, such as 2027-01-01T09:00:00Z"
    try:
        # The "+" of an offset arrives as a space if the caller did not URL-encode it.
        return from_datetime(datetime.fromisoformat(text.strip().replace(" ", "+")))
    except ValueError, OverflowError:
        raise invalid(field, f"{text[:60]!r} is not a time", hint) from None


def check_zone(zone: str) -> None:
    """Raise InvalidDocument if the `zone` parameter is not a time zone."""
    try:
        find_zone(zone)
    except InvalidDocument as error:
        problems = [Problem("zone", problem.reason, problem.hint) for problem in error.problems]
        raise InvalidDocument(problems) from None


def parse_choices(field: str, values: Iterable[str], valid: Sequence[str], noun: str) -> list[str]:
    """Parse the values of a query parameter, each of which may be a list separated by commas.

    Raises:
        InvalidDocument: a name is not in `valid`. The message says that it "is not `noun`".
    """
    names = [name.strip() for text in values for name in text.split(",") if name.strip()]
    problems = [
        Problem(field, f"{name[:60]!r} is not {noun}", "one of " + ", ".join(valid))
        for name in names
        if name not in valid
    ]
    InvalidDocument.raise_if_any(problems)
    return names
