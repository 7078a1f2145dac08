"""What routes ask of a request: the services, who calls, the intention's key, a JSON body."""

from __future__ import annotations

import contextlib
import hashlib
import re
from datetime import datetime
from typing import TYPE_CHECKING, Annotated, Final, Literal

import orjson
from fastapi import Depends, Header, Query
from starlette.requests import Request

from app.api.body import body_of
from app.api.middleware.paths import asked_path
from app.api.problems import Refusal, invalid, not_found
from app.gate.refused import refused
from app.visible.capabilities import may_ping
from engine.core.clock import from_datetime
from engine.core.durations import parse_duration
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import CallersKey, Instant, new_request_id
from engine.guard.caller import Caller, access_of
from engine.model.canary import Canary
from engine.model.document import job_document
from engine.model.job import Document, Job
from engine.model.pause import Pause, ScopeKind
from engine.model.pause_document import pause_document
from engine.model.tags import split_tag
from engine.model.target_document import heartbeat_with_key
from engine.model.targets.heartbeat import key_of
from engine.state.machine import OTHER_REQUEST

if TYPE_CHECKING:
    from app.services import Services

LIMIT_MAX: Final = 1000
_KEY: Final = re.compile(r"[\x21-\x7e]{1,200}")
_TAG: Final = re.compile(r'(?:W/)?"?(\d{1,18})(?:-[0-9a-f]+)?"?')

Limit = Annotated[int, Query(ge=1, le=LIMIT_MAX, description="At most so many rows.")]
Cursor = Annotated[str | None, Query(description="`next_cursor` of the page before.")]


def rows_to_skip(
    offset: Annotated[
        int, Query(ge=0, le=2**31, description="Skip so many rows; `cursor` is steadier.")
    ] = 0,
    cursor: Cursor = None,
) -> int:
    """Where a page begins that is asked for by number; rows that come and go move it."""
    if offset and cursor is not None:
        raise invalid("offset", "stands beside cursor", "one of them says where a page begins")
    return offset


Offset = Annotated[int, Depends(rows_to_skip)]


def services_of(request: Request) -> Services:
    """The services, as whoever calls may see and use them."""
    services: Services = request.app.state.visible.to(access_of(actor_of(request)))
    return services


def node_services(request: Request) -> Services:
    """The services as they are: for supervisors, peers, and addresses that are keys themselves."""
    services: Services = request.app.state.visible.whole
    return services


def actor_of(request: Request) -> str:
    """Who calls, as the authenticating middleware found."""
    actor: Caller = request.scope["chronos.actor"]
    return actor


async def confirm_read(
    request: Request,
    consistency: Annotated[
        Literal["local", "linearizable"],
        Query(description="`linearizable` confirms with the leader before it reads."),
    ] = "local",
) -> None:
    """Wait until this node has all that was committed before the call, where that is asked."""
    if consistency == "linearizable":
        await services_of(request).gate.proposer.barrier()


async def request_key(
    request: Request,
    idempotency_key: Annotated[
        str | None,
        Header(description="Names the intention: a repeated write takes effect once."),
    ] = None,
) -> str:
    """The request id of a write: from `Idempotency-Key`, otherwise a fresh one.

    The key is bound to the caller, the method and the path, so that one key sent to two
    endpoints names two intentions. With another body it is refused (422).
    """
    if idempotency_key is None:
        return new_request_id()
    if not _KEY.fullmatch(idempotency_key):
        raise invalid(
            "Idempotency-Key", "is not a key", "1 to 200 visible ASCII characters, no spaces"
        )
    parts = (actor_of(request), request.method, asked_path(request.scope), idempotency_key)
    digest = hashlib.blake2b("\x1f".join(parts).encode(), digest_size=16).hexdigest()
    key = CallersKey(f"req_{digest}", await _digest_of_body(request))
    # The machine looks, too; but a route may know the answer to a repetition without asking it.
    if services_of(request).view.sent_under(key) not in ("", key.sent):
        raise refused(OTHER_REQUEST)
    return key


async def _digest_of_body(request: Request) -> str:
    """Equal for bodies that say the same, whatever the order of their keys."""
    body = await body_of(request)
    with contextlib.suppress(orjson.JSONDecodeError):
        body = orjson.dumps(orjson.loads(body), option=orjson.OPT_SORT_KEYS)
    return hashlib.blake2b(body, digest_size=8).hexdigest()


Key = Annotated[str, Depends(request_key)]


def version_wanted(
    if_match: Annotated[
        str | None, Header(description="The ETag of the job, or its version.")
    ] = None,
) -> int | None:
    """The job version that `If-Match` names; None when any will do."""
    if if_match is None or if_match.strip() == "*":
        return None
    found = _TAG.fullmatch(if_match.strip())
    if not found:
        raise invalid("If-Match", f"{if_match[:60]!r} is not an ETag of a job", '"3" or its ETag')
    return int(found[1])


IfVersion = Annotated[int | None, Depends(version_wanted)]


def find_job(services: Services, ref: str) -> Job:
    """The job with an id or `namespace/name`.

    Raises:
        Refusal: NOT_FOUND.
    """
    job = services.view.job(ref)
    if job is None:
        raise not_found("job", ref, "its id, or namespace/name such as default/nightly-backup")
    return job


def shown_job(services: Services, job: Job) -> Document:
    """A job as the public sees it, with its next and last run, and the pause that holds it."""
    view = services.view
    last = view.last_run(job.id)
    pause = view.pause_at(job, services.clock.now_us())
    document = job_document(
        job,
        next_us=view.next_run(job),
        last_us=last.scheduled_us if last else None,
    ) | {
        "last_status": last.status if last else None,
        "paused": shown_pause(services, pause) if pause else None,
        "canary": _shown_canary(canary) if (canary := view.canary(job.id)) else None,
        "ping": None,
        "waited_for_by": [f"{one.namespace}/{one.name}" for one in view.waited_for_by(job.id)],
    }
    if reason := view.suspension(job.id):
        document["suspended_reason"] = reason
    if job.spec.runs_elsewhere and may_ping(services.access, job):
        document |= heartbeat_with_key(job.spec) | {"ping": f"/ping/{key_of(job)}"}
    return document


def _shown_canary(canary: Canary) -> Document:
    """Which versions are in use, and what share the new one takes."""
    return {"version": canary.version, "before": canary.base, "percent": canary.percent}


def shown_pause(services: Services, pause: Pause) -> Document:
    """A pause as the public sees it, with the name of the job that it is about."""
    scope = pause.scope
    job = services.view.job(scope.value) if scope.kind is ScopeKind.JOB else None
    name = f"{job.namespace}/{job.name}" if job else ""
    return pause_document(pause, services.clock.now_us(), name)


def tags_wanted(given: list[str]) -> list[tuple[str, str | None]]:
    """The tags of a filter: key, and value where not any will do.

    Raises:
        InvalidDocument: one has no key.
    """
    pairs = [split_tag(text) for text in given]
    if not all(key for key, _ in pairs):
        raise invalid("tag", "has no key", "tag=team:payments, or tag=team for any value")
    return pairs


def window_us(text: str, *, low: str = "1m", high: str = "31d") -> int:
    """The length of a window in microseconds.

    Raises:
        InvalidDocument: not a duration, or out of range.
    """
    value = parse_duration(text, "window")
    if not parse_duration(low) <= value <= parse_duration(high):
        raise invalid("window", f"{text!r} is out of range", f"from {low} to {high}")
    return value


def timeout_us(text: str) -> int:
    """How long a caller wants to wait, in microseconds.

    Raises:
        Refusal: INVALID_TIMEOUT.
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
    """An RFC 3339 time in microseconds UTC.

    Raises:
        InvalidDocument: not a time, or one without its offset from UTC.
    """
    hint = "RFC 3339 with its offset, such as 2027-01-01T09:00:00Z"
    try:
        # A "+" of an offset arrives as a space where the caller did not escape it.
        return from_datetime(datetime.fromisoformat(text.strip().replace(" ", "+")))
    except (ValueError, OverflowError):
        raise invalid(field, f"{text[:60]!r} is not a time", hint) from None
