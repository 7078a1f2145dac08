"""Audit log routes: search, export, verification and Merkle proofs."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import TYPE_CHECKING, Annotated, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response, StreamingResponse

from app.api.body import read_model
from app.api.deps import (
    Cursor,
    Key,
    Limit,
    actor_of,
    confirm_read,
    instant,
    node_of,
    node_services,
    services_of,
)
from app.api.envelope import documents, errors, json_body
from app.api.job_lookup import find_job_id, lookup_job_id
from app.api.problems import Refusal, Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter
from app.auth.audit_events import AccessEvent
from app.features.audit.formats import EXPORT_FORMATS, ExportFormat, public_record
from app.features.audit.schemas import (
    AuditRecords,
    AuditState,
    AuditVerdict,
    ConsistencyProof,
    InclusionProof,
    ResolveAuditAlarm,
    SignedHead,
)
from app.features.audit.wiring import audit_tree, audit_verifier
from engine.core import limits
from engine.core.clock import rfc3339
from engine.core.errors import NotReady, Problem
from engine.guard.caller import access_of, address_of
from engine.guard.visibility import visibility_of
from engine.history.audit.queries import AuditFilter, audit_record_pages, latest_audit_records
from engine.history.audit.tree import AuditPosition
from engine.proof.head import AuditHead, fingerprint
from engine.proof.record import BLOCK, RESOLUTION
from engine.state.messages import audit as commands

if TYPE_CHECKING:
    from app.node.services import Services

router = ApiRouter(
    prefix="/api/v1/audit",
    needs="admin:audit",
    tags=["audit"],
    dependencies=[Depends(confirm_read)],
)
PROOF: Final = "proof"
_JOB_NAME: Final = re.compile(r"(?![a-z]+_[0-9a-f]{16})[\w.-]+(?:/[\w.-]+)?")
"""A reference that can be a job's name, unlike an ID or a key such as `secret/shop/token`."""
HISTORY_WAIT_S: Final = 60.0
_RECORD_ID: Final = re.compile(r"(\d{1,18})-(\d{1,9})")
_NDJSON: Final = "application/x-ndjson"


async def audit_filter(
    request: Request,
    user_id: Annotated[
        str, Query(description="Only records of actions by this user or API key.")
    ] = "",
    action: Annotated[
        str, Query(description="Only records of this action, such as update_job.")
    ] = "",
    resource: Annotated[
        str,
        Query(
            description=(
                "Only records about this resource: a job's ID or namespace/name, or an execution "
                "ID."
            )
        ),
    ] = "",
    namespace: str = "",
    ip_address: str = "",
    success: Annotated[
        bool | None,
        Query(
            description="Set to false for refused actions only, or true for successful ones only."
        ),
    ] = None,
    start_time: Annotated[
        str | None, Query(description="Only records at or after this time (RFC 3339).")
    ] = None,
    end_time: Annotated[
        str | None, Query(description="Only records before this time (RFC 3339).")
    ] = None,
    q: Annotated[
        str, Query(max_length=500, description="Only records that contain all of these words.")
    ] = "",
) -> AuditFilter:
    """Build the audit record filter from a request's query parameters."""
    return AuditFilter(
        user=user_id,
        action=action,
        resource=await _audit_subject(services_of(request), resource, namespace),
        namespace=namespace,
        address=ip_address,
        success=success,
        since_us=instant(start_time, "start_time") if start_time else None,
        until_us=instant(end_time, "end_time") if end_time else None,
        words=tuple(q.split()[:20]),
    )


async def _audit_subject(services: Services, ref: str, namespace: str) -> str:
    """Return how audit records name a job or another resource.

    Raises:
        Refusal: NOT_FOUND for a job's name that no job had and no record mentions.
    """
    if not _JOB_NAME.fullmatch(ref):
        return ref
    if job_id := await lookup_job_id(services, ref, namespace):
        return job_id
    anywhere = AuditFilter(resource=ref)
    total, _ = await run_in_threadpool(latest_audit_records, services.history, anywhere, None, 0)
    if total:
        return ref
    try:
        return await find_job_id(services, ref, namespace)
    except Refusal as error:
        hint = "for a resource that is not a job, write its kind too, as in trigger/default/push"
        problems = [*error.problems, Problem("resource", "is in no audit record", hint)]
        raise Refusal(error.code, error.message, problems) from None


AuditFilterParameter = Annotated[AuditFilter, Depends(audit_filter)]


@router.get("", responses=errors(400, 403, 404))
async def list_audit(
    request: Request, wanted: AuditFilterParameter, limit: Limit = 100, cursor: Cursor = None
) -> Reply[AuditRecords]:
    """List audit records of changes, refusals and reads, newest first."""
    services = services_of(request)
    await run_in_threadpool(_catch_up, services)
    before = _parse_record_id(cursor, "cursor") if cursor else None
    total, records = await run_in_threadpool(
        latest_audit_records, services.history, wanted, before, limit + 1
    )
    page = records[:limit]
    return fetched(
        request,
        {
            "records": [public_record(record) for record in page],
            "total": total,
            "next_cursor": page[-1]["id"] if len(records) > limit else None,
        },
    )


@router.get(
    "/export",
    response_class=StreamingResponse,
    responses={
        **documents(200, None, 400, 403, 404, 409),
        200: {
            "description": "The audit records, oldest first.",
            "content": {_NDJSON: {}, "text/csv": {}},
        },
    },
)
async def export_audit(
    request: Request,
    wanted: AuditFilterParameter,
    format: Annotated[  # the parameter's public name
        str,
        Query(
            description=(
                "Export format: jsonl, csv, ocsf or proof. A proof contains all records and is "
                "the input for `chronosctl access audit verify`."
            )
        ),
    ] = "jsonl",
    after: Annotated[
        int,
        Query(
            ge=0,
            description="For the proof format, the number of already verified records to skip.",
        ),
    ] = 0,
) -> Response:
    """Export all matching audit records, oldest first."""
    services = services_of(request)
    await run_in_threadpool(_catch_up, services)
    if format == PROOF:
        return await _proof(request, wanted, after)
    form = EXPORT_FORMATS.get(format)
    if form is None:
        formats = ", ".join((*EXPORT_FORMATS, PROOF))
        raise invalid("format", f"{format[:60]!r} is not a format", f"one of {formats}")
    return _download_response(_export_chunks(services, wanted, form), form.media, form.suffix)


@router.get("/head")
async def show_audit_head(request: Request) -> Reply[AuditState]:
    """Show the size and root hash of this node's audit log, and the latest signed head."""
    services = node_services(request)
    grown = await run_in_threadpool(node_of(request).get(audit_tree).now)
    head = services.view.audit_head
    root = (await run_in_threadpool(grown.root, grown.size)).hex() if grown.size else ""
    head_document = _head_document(head) if head else None
    return fetched(request, {"size": grown.size, "root": root, "head": head_document})


@router.get("/status")
async def show_audit_status(
    request: Request,
    thorough: Annotated[
        bool,
        Query(
            description=(
                "Re-read all of this node's audit records before responding, however many there "
                "are."
            )
        ),
    ] = False,
) -> Reply[AuditVerdict]:
    """Show whether the audit log passes verification on all nodes, and the reason."""
    return fetched(
        request, await run_in_threadpool(_verification_status, node_services(request), thorough)
    )


@router.post(
    "/resolve",
    responses=errors(400, 403, 409, 503),
    openapi_extra=json_body(ResolveAuditAlarm),
)
async def resolve_audit_alarm(request: Request, key: Key) -> Reply[AuditVerdict]:
    """Close the alarms about an altered audit log. Verification fails until it is repaired."""
    body = await read_model(request, ResolveAuditAlarm)
    reason, restart, accepts = body.reason, body.restart_signing, body.accept_old_erasures
    if not reason.strip():
        raise invalid("reason", "is empty", "describe what happened")
    limits.AUDIT_REASON.check(len(reason), "reason")
    services, actor = node_services(request), actor_of(request)
    verifier = node_of(request).get(audit_verifier)
    await verifier.verify()
    is_repeated = services.view.result_of_request(key) is not None
    if restart and not is_repeated and verifier.can_continue_signing():
        detail = "a node may still have the signed audit log"
        problem = Problem("restart_signing", detail, "repair the other nodes from that one")
        note_conflict(services, actor, RESOLUTION)
        raise Refusal("CONFLICT", f"signing was not restarted: {detail}", [problem])
    blanks = await run_in_threadpool(verifier.unproven_blanks) if accepts else []
    accepted = tuple((blank.record, blank.part, blank.pseudonym) for blank in blanks)
    command = commands.ResolveAuditAlarm(reason=reason, restart_signing=restart, accepted=accepted)
    await services.gate.proposer.propose(command, actor, key)
    return answer(await run_in_threadpool(_verification_status, services, accepts))


def note_conflict(services: Services, actor: str, action: str, target: str = "") -> None:
    """Audit a refusal that never reaches the Raft log as a rejected command."""
    services.attempts.note(
        AccessEvent(action, str(actor), address_of(actor), target, code="CONFLICT")
    )


def _verification_status(services: Services, is_thorough: bool) -> AuditVerdict:
    verifier = services.context.get(audit_verifier)
    verified, reason = verifier.status(is_thorough=is_thorough)
    alarms = [alarm.message for alarm in verifier.alarms()]
    return {"verified": verified, "reason": reason, "alarms": alarms}


@router.get("/inclusion", responses=errors(400, 404))
async def prove_inclusion(
    request: Request,
    record: Annotated[str, Query(description="ID of the audit record to prove.")],
    size: Annotated[
        int | None,
        Query(
            ge=1,
            description="Size of the tree to prove against. Defaults to the latest signed size.",
        ),
    ] = None,
) -> Reply[InclusionProof]:
    """Return a Merkle proof that a record is included in the audit log."""
    from engine.history.audit.export import record_number  # rarely used

    services = node_services(request)
    grown = await run_in_threadpool(node_of(request).get(audit_tree).now)
    position = _parse_record_id(record, "record")
    number = await run_in_threadpool(record_number, services.history, grown, position)
    if number is None:
        raise not_found("record", record, "use an id listed by GET /api/v1/audit")
    head = services.view.audit_head
    if size is None:
        size = head.size if head and number < head.size <= grown.size else grown.size
    if not number < size <= grown.size:
        raise invalid(
            "size",
            f"a tree of size {size} does not include this record",
            f"{number + 1} to {grown.size}",
        )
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


@router.get("/consistency", responses=errors(400))
async def prove_consistency(
    request: Request,
    before: Annotated[int, Query(ge=1, description="Size of the earlier tree.")],
    size: Annotated[
        int | None, Query(ge=1, description="Size of the later tree. Defaults to all records.")
    ] = None,
) -> Reply[ConsistencyProof]:
    """Return a Merkle proof that an earlier state of the audit log has not been altered."""
    grown = await run_in_threadpool(node_of(request).get(audit_tree).now)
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


async def wait_for_history(services: Services) -> None:
    """Wait until the history has all entries that this node has applied, or raise `NotReady`."""
    index = services.view.applied_index
    if not await run_in_threadpool(services.history.wait_for, index, HISTORY_WAIT_S):
        raise NotReady("this node's history is behind the Raft log; try again, or use another node")


def _catch_up(services: Services) -> None:
    """Wait briefly until the history has all entries that this node has applied."""
    services.history.wait_for(services.view.applied_index, 2.0)


def _parse_record_id(text: str, field: str) -> AuditPosition:
    match = _RECORD_ID.fullmatch(text)
    if match is None:
        raise invalid(field, f"{text[:60]!r} is not the id of a record", "such as 120-0")
    return AuditPosition(int(match[1]), int(match[2]))


def _head_document(head: AuditHead) -> SignedHead:
    return {
        "size": head.size,
        "root": head.root,
        "signed_at": rfc3339(head.at_ms * 1000),
        "key": head.key,
        "fingerprint": fingerprint(head.key),
        "signature": head.signature,
    }


def _export_chunks(
    services: Services, record_filter: AuditFilter, form: ExportFormat
) -> Iterator[bytes]:
    yield form.head
    for page in audit_record_pages(services.history, record_filter):
        yield form.write(page)


async def _proof(request: Request, record_filter: AuditFilter, after: int) -> Response:
    """Export all records with their hashes, hiding the content that the caller may not see."""
    from engine.history.audit.export import proof_lines  # rarely used

    if record_filter != AuditFilter():
        raise invalid("format", "a proof must contain all records", "leave out the filters")
    if after % BLOCK:
        raise invalid(
            "after",
            f"{after} is not a whole number of blocks of audit records",
            f"a multiple of {BLOCK}",
        )
    services = node_services(request)
    size = (await run_in_threadpool(node_of(request).get(audit_tree).now)).size
    if after > size:
        problem = Problem(
            "after", f"this node has only {size} audit records", "check this node's audit alarms"
        )
        raise Refusal(
            "CONFLICT",
            f"{after} records were verified before, but this node has only {size}",
            [problem],
        )
    visible = visibility_of(access_of(actor_of(request))).audit

    def is_shown(namespace: str) -> bool:
        return namespace in visible if namespace else visible.is_everywhere

    head = services.view.audit_head
    await wait_for_history(services)
    lines = proof_lines(services.history, node_of(request).get(audit_tree), after, is_shown, head)
    return _download_response(lines, _NDJSON, "proof")


def _download_response(parts: Iterator[bytes], media: str, suffix: str) -> Response:
    headers = {
        "Content-Disposition": f'attachment; filename="chronos-audit.{suffix}"',
        "Cache-Control": "no-store",
    }
    return StreamingResponse(parts, media_type=media, headers=headers)
