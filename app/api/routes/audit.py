"""The audit: search, exports, proofs, and whom it forgets."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from app.api.body import read_object
from app.api.deps import (
    Cursor,
    Key,
    Limit,
    actor_of,
    confirm_read,
    instant,
    node_services,
    services_of,
)
from app.api.problems import Refusal, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.api.schemas.audit import (
    AuditRecords,
    AuditState,
    AuditVerdict,
    ConsistencyProof,
    ErasePerson,
    InclusionProof,
    PersonErased,
    ResolveAuditAlarm,
)
from app.api.schemas.envelope import Envelope, documents, takes
from app.audit.attempts import Noted
from app.audit.forms import FORMS, Form, public
from engine.core.clock import rfc3339
from engine.core.errors import NotReady, Problem
from engine.core.ids import part_of
from engine.guard.caller import OF_KEYS, access_of, address_of
from engine.guard.sight import sight_of
from engine.history.audit import Wanted, latest, pages
from engine.history.audit_tree import Place
from engine.model.job import Document
from engine.model.kinds import KINDS
from engine.proof.head import AuditHead, fingerprint
from engine.proof.record import BLOCK, ERASURE, RESOLUTION

if TYPE_CHECKING:
    from app.services import Services

router = ApiRouter(
    prefix="/api/v1/audit",
    needs="admin:audit",
    tags=["audit"],
    dependencies=[Depends(confirm_read)],
)
PROOF: Final = "proof"
REASON_MAX: Final = 2_000
RESOLVE_FLAGS: Final = ("restart_signing", "accept_old_erasures")
ERASURES_MAX: Final = 20
"""The most erasures that one request makes for one name."""
PATIENCE_S: Final = 60.0
_PLACE: Final = re.compile(r"(\d{1,18})-(\d{1,9})")
_LINES: Final = "application/x-ndjson"


def wanted_records(
    request: Request,
    user_id: Annotated[str, Query(description="Who did it.")] = "",
    action: Annotated[str, Query(description="Such as update_job.")] = "",
    resource: Annotated[
        str,
        Query(description="What it was about: a job, by id or namespace/name; an execution."),
    ] = "",
    namespace: str = "",
    ip_address: str = "",
    success: Annotated[bool | None, Query(description="false: what was refused.")] = None,
    start_time: Annotated[str | None, Query(description="RFC 3339; from then on.")] = None,
    end_time: Annotated[str | None, Query(description="RFC 3339; before then.")] = None,
    q: Annotated[str, Query(max_length=500, description="Words that all stand in it.")] = "",
) -> Wanted:
    """Which records a caller asks for."""
    job = services_of(request).view.job(resource) if resource else None
    return Wanted(
        user=user_id,
        action=action,
        resource=job.id if job else resource,
        namespace=namespace,
        address=ip_address,
        success=success,
        since_us=instant(start_time, "start_time") if start_time else None,
        until_us=instant(end_time, "end_time") if end_time else None,
        words=tuple(q.split()[:20]),
    )


Wants = Annotated[Wanted, Depends(wanted_records)]


@router.get("", responses=documents(200, Envelope[AuditRecords], 400, 403))
async def list_audit(
    request: Request, wanted: Wants, limit: Limit = 100, cursor: Cursor = None
) -> Response:
    """List what was done, refused or read, the latest first."""
    services = services_of(request)
    await run_in_threadpool(_catch_up, services)
    before = _place(cursor, "cursor") if cursor else None
    total, found = await run_in_threadpool(latest, services.history, wanted, before, limit + 1)
    page = found[:limit]
    return fetched(
        request,
        {
            "records": [public(one) for one in page],
            "total": total,
            "next_cursor": page[-1]["id"] if len(found) > limit else None,
        },
    )


@router.get(
    "/export",
    response_class=StreamingResponse,
    responses={
        **documents(200, None, 400, 403, 409),
        200: {"description": "Records, the oldest first.", "content": {_LINES: {}, "text/csv": {}}},
    },
)
async def export_audit(
    request: Request,
    wanted: Wants,
    format: Annotated[  # the API's word
        str, Query(description="jsonl, csv, ocsf; or proof: all, for `chronosctl audit verify`.")
    ] = "jsonl",
    after: Annotated[
        int, Query(ge=0, description="Of a proof: leave out so many, which were checked before.")
    ] = 0,
) -> Response:
    """Export records, the oldest first, however many there are."""
    services = services_of(request)
    await run_in_threadpool(_catch_up, services)
    if format == PROOF:
        return await _proof(request, wanted, after)
    form = FORMS.get(format)
    if form is None:
        known = ", ".join((*FORMS, PROOF))
        raise invalid("format", f"{format[:60]!r} is not a format", f"one of {known}")
    return _file(_written(services, wanted, form), form.media, form.suffix)


@router.get("/head", responses=documents(200, Envelope[AuditState]))
async def show_audit_head(request: Request) -> Response:
    """Show how many records this node has, and what was signed last."""
    services = node_services(request)
    grown = await run_in_threadpool(services.audit_tree.now)
    head = services.view.audit_head
    root = (await run_in_threadpool(grown.root, grown.size)).hex() if grown.size else ""
    shown = _head(head) if head else None
    return fetched(request, {"size": grown.size, "root": root, "head": shown})


@router.get("/status", responses=documents(200, Envelope[AuditVerdict]))
async def show_audit_status(
    request: Request,
    thorough: Annotated[
        bool, Query(description="Read all of this node's records first, however many there are.")
    ] = False,
) -> Response:
    """Show whether the audit log verifies on all nodes, and why."""
    return fetched(request, await run_in_threadpool(_verdict, node_services(request), thorough))


@router.post(
    "/resolve",
    responses=documents(200, Envelope[AuditVerdict], 400, 403, 409, 503),
    openapi_extra=takes(ResolveAuditAlarm),
)
async def resolve_audit_alarm(request: Request, key: Key) -> Response:
    """Close the alarms about an altered audit log, which verifies again only if it is repaired."""
    body = await read_object(request)
    reason = body.get("reason")
    if not isinstance(reason, str) or not reason.strip() or len(reason) > REASON_MAX:
        raise invalid("reason", f"must have 1 to {REASON_MAX:,} characters", "say what happened")
    for flag in RESOLVE_FLAGS:
        if not isinstance(body.get(flag, False), bool):
            raise invalid(flag, "is not a boolean", "true or false")
    fields = ("reason", *RESOLVE_FLAGS)
    if unknown := next((field for field in body if field not in fields), None):
        raise invalid(unknown, "is not a known field", ", ".join(fields))
    restart, accepts = (body.get(flag, False) for flag in RESOLVE_FLAGS)
    services, actor = node_services(request), actor_of(request)
    await services.audit_keeper.look()
    is_repeated = services.view.answer_to(key) is not None
    if restart and not is_repeated and services.audit_keeper.can_continue_signing():
        why = "a node may still have the log that was signed"
        problem = Problem("restart_signing", why, "repair the other nodes from that one")
        _note_conflict(services, actor, RESOLUTION)
        raise Refusal("CONFLICT", f"signing was not restarted: {why}", [problem])
    blanks = await run_in_threadpool(services.audit_keeper.unproven_blanks) if accepts else []
    accepted = tuple((blank.record, blank.part, blank.pseudonym) for blank in blanks)
    await services.gate.audit.resolve(
        reason, accepted, restart_signing=restart, actor=actor, request_id=key
    )
    return answer(await run_in_threadpool(_verdict, services, accepts))


def _note_conflict(services: Services, actor: str, action: str, target: str = "") -> None:
    """Record a refusal that does not reach the log as a rejected command."""
    services.attempts.note(Noted(action, str(actor), address_of(actor), target, code="CONFLICT"))


def _verdict(services: Services, is_thorough: bool) -> Document:
    verified, reason = services.audit_keeper.status(is_thorough=is_thorough)
    return {"verified": verified, "reason": reason, "alarms": [*services.audit_keeper.alarms()]}


@router.get("/inclusion", responses=documents(200, Envelope[InclusionProof], 400, 404))
async def prove_inclusion(
    request: Request,
    record: Annotated[str, Query(description="The id of a record.")],
    size: Annotated[
        int | None, Query(ge=1, description="In the tree of so many; else what was signed last.")
    ] = None,
) -> Response:
    """Prove that a record stands in the tree."""
    from engine.history.audit_export import number_of  # rarely used

    services = node_services(request)
    grown = await run_in_threadpool(services.audit_tree.now)
    place = _place(record, "record")
    number = await run_in_threadpool(number_of, services.history, grown, place)
    if number is None:
        raise not_found("record", record, "an id of GET /api/v1/audit")
    head = services.view.audit_head
    if size is None:
        size = head.size if head and number < head.size <= grown.size else grown.size
    if not number < size <= grown.size:
        raise invalid("size", f"{size} does not cover it", f"{number + 1} to {grown.size}")
    path = await run_in_threadpool(grown.inclusion, number, size)
    return fetched(
        request,
        {
            "id": record,
            "number": number,
            "size": size,
            "leaf": grown.leaf(number).hex(),
            "path": [part.hex() for part in path],
            "root": (await run_in_threadpool(grown.root, size)).hex(),
        },
    )


@router.get("/consistency", responses=documents(200, Envelope[ConsistencyProof], 400))
async def prove_consistency(
    request: Request,
    before: Annotated[int, Query(ge=1, description="The size of the earlier tree.")],
    size: Annotated[int | None, Query(ge=1, description="Of the later one; else all.")] = None,
) -> Response:
    """Prove that nothing of an earlier tree was changed since."""
    grown = await run_in_threadpool(node_services(request).audit_tree.now)
    size = grown.size if size is None else size
    if not before <= size <= grown.size:
        raise invalid("size", f"{size} is not the size of a later tree", f"up to {grown.size}")
    path = await run_in_threadpool(grown.consistency, before, size)
    return fetched(
        request,
        {
            "before": before,
            "size": size,
            "path": [part.hex() for part in path],
            "old_root": grown.root(before).hex(),
            "root": grown.root(size).hex(),
        },
    )


@router.post(
    "/erase",
    responses=documents(200, Envelope[PersonErased], 400, 403, 409, 503),
    openapi_extra=takes(ErasePerson),
)
@needs("admin:users")
async def erase_person(request: Request, key: Key) -> Response:
    """Erase the name and addresses of a person who is no longer a user, and of their API keys."""
    from engine.history.erasure import count_mentions, keys_of  # rarely used
    from engine.model.erasure import REMAINS  # rarely used

    body = await read_object(request)
    name = body.get("person")
    if not isinstance(name, str) or not 1 <= len(name) <= 320:
        raise invalid("person", "is missing or no name", "as the audit shows it")
    if unknown := next((field for field in body if field != "person"), None):
        raise invalid(unknown, "is not a known field", "person")
    services, actor = node_services(request), actor_of(request)
    await services.attempts.flush(whole=True)
    await _written_down(services)
    keys = await run_in_threadpool(keys_of, services.history, name)
    gone = [OF_KEYS + own for own in keys if services.view.resource(KINDS["key"].key(own)) is None]
    if hold := await run_in_threadpool(services.holds.hold_blocking_erasure, [name, *gone]):
        message = f"the legal hold {hold.name} keeps records that name {name}"
        # With the account as its target, a later erasure covers this record too.
        kind = "key" if name.startswith(OF_KEYS) else "user"
        _note_conflict(services, actor, ERASURE, f"{kind}//{name.removeprefix(OF_KEYS)}")
        raise Refusal("CONFLICT", message, [Problem("person", message, "lift the hold first")])
    matched = await run_in_threadpool(count_mentions, services.history, [name, *gone])
    person = await _erase(services, name, actor, key)
    for own in gone:  # a key that exists has a new owner
        await _erase(services, own, actor, part_of(key, own.removeprefix(OF_KEYS)))
    return answer(
        {"person": person, "matched_records": matched, "matched_keys": gone, "remains": REMAINS}
    )


async def _erase(services: Services, name: str, actor: str, request_id: str) -> str:
    """Erase until no audit record has the name, and return the first pseudonym.

    An erasure changes only the records that it lists, and more may be written while it is proposed.
    """
    from engine.history.erasure import Plan, plan  # rarely used

    person = ""
    for number in range(ERASURES_MAX):
        previous = next(reversed([*services.view.erased()]), "")
        await _written_down(services)
        rest = await run_in_threadpool(plan, services.history, name)
        if person and rest == Plan():
            return person
        part = part_of(request_id, f"again {number}") if number else request_id
        pseudonym = await services.gate.audit.erase(
            name, *rest, previous=previous, actor=actor, request_id=part
        )
        person = person or pseudonym
    raise Refusal("CONFLICT", "some audit records still have the name; erase it again")


async def _written_down(services: Services) -> None:
    index = services.view.applied_index
    if not await run_in_threadpool(services.history.wait_for, index, PATIENCE_S):
        raise NotReady("this node's history is behind the log; try again, or ask another node")


def _catch_up(services: Services) -> None:
    """Have the records of what this node knows by now."""
    services.history.wait_for(services.view.applied_index, 2.0)


def _place(text: str, field: str) -> Place:
    found = _PLACE.fullmatch(text)
    if found is None:
        raise invalid(field, f"{text[:60]!r} is not the id of a record", "such as 120-0")
    return Place(int(found[1]), int(found[2]))


def _head(head: AuditHead) -> Document:
    return {
        "size": head.size,
        "root": head.root,
        "signed_at": rfc3339(head.at_ms * 1000),
        "key": head.key,
        "fingerprint": fingerprint(head.key),
        "signature": head.signature,
    }


def _written(services: Services, wanted: Wanted, form: Form) -> Iterator[bytes]:
    yield form.head
    for page in pages(services.history, wanted):
        yield form.write(page)


async def _proof(request: Request, wanted: Wanted, after: int) -> Response:
    """All records with their hashes; those of other namespaces than one may see as hashes alone."""
    from engine.history.audit_export import proof_lines  # rarely used

    if wanted != Wanted():
        raise invalid("format", "a proof has all records", "leave out the filters")
    if after % BLOCK:
        raise invalid("after", f"{after} is not a number of full blocks", f"a multiple of {BLOCK}")
    services = node_services(request)
    size = (await run_in_threadpool(services.audit_tree.now)).size
    if after > size:
        problem = Problem("after", f"only {size} records are on this node", "compare its alarms")
        raise Refusal("CONFLICT", f"{after} records were checked, and {size} are here", [problem])
    places = sight_of(access_of(actor_of(request))).audit

    def is_shown(namespace: str) -> bool:
        return namespace in places if namespace else places.is_everywhere

    head = services.view.audit_head
    await _written_down(services)
    lines = proof_lines(services.history, services.audit_tree, after, is_shown, head)
    return _file(lines, _LINES, "proof")


def _file(parts: Iterator[bytes], media: str, suffix: str) -> Response:
    headers = {
        "Content-Disposition": f'attachment; filename="chronos-audit.{suffix}"',
        "Cache-Control": "no-store",
    }
    return StreamingResponse(parts, media_type=media, headers=headers)
