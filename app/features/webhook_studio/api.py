"""Request bin routes: list, inspect, compare, diagnose, resend and convert captures."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Annotated, Any, Final, Literal, cast

import httpx
from fastapi import Depends, Query
from msgspec import structs
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request
from starlette.responses import Response

from analytics.advice.signatures import diagnose, senders_of
from app.api.body import read_fields, read_object
from app.api.deps import (
    Key,
    Limit,
    actor_of,
    confirm_read,
    node_of,
    node_services,
    services_of,
    timeout_us,
)
from app.api.envelope import documents, errors, json_body, optional_body
from app.api.job_lookup import find_job
from app.api.problems import Reply, answer, fetched, invalid, not_found
from app.api.quota import count_test_request
from app.api.resource_schemas import shapes_of
from app.api.resources import find_resource, resource_response
from app.api.routing import ApiRouter, check, needs
from app.auth.audit_events import AccessEvent
from app.auth.scoped.capabilities import may_fill
from app.features.webhook_studio.capture import Capture
from app.features.webhook_studio.conversion import CAPTURE_CONVERTERS, ConversionOptions
from app.features.webhook_studio.diff import compare
from app.features.webhook_studio.preview import preview_job_request
from app.features.webhook_studio.resend import TIMEOUT_US, ResendOptions, build_resend_request
from app.features.webhook_studio.schemas import (
    CaptureDifferences,
    CaptureDocument,
    Captures,
    DiagnosisReason,
    DiagnosisRequest,
    JobToAsk,
    SendRequest,
    SignatureDiagnosis,
    TestRequest,
    TestResponse,
    TurnedCapture,
)
from app.features.webhook_studio.studio import SINCE
from app.features.webhook_studio.wiring import capture_sender, request_bins
from app.writes.resources import new_bin_key
from engine.core.errors import NotReady
from engine.guard.caller import address_of
from engine.model.events.signatures import SCHEMES
from engine.model.jobs.job import Document, Webhook
from engine.model.kinds import KINDS
from engine.model.kinds.bin import KEY, BinSpec
from engine.model.resource import BIN, Resource

router = ApiRouter(
    prefix="/api/v1/bins",
    needs="capture:read",
    tags=["bins"],
    dependencies=[Depends(confirm_read)],
)
test_request_router = ApiRouter(prefix="/api/v1/webhooks", needs="capture:send", tags=["bins"])

_URL: Final = re.compile(r"https?://\S+")
LATEST: Final = "latest"
"""Alias for the ID of a bin's newest captured request."""
TIMEOUT_NS_MAX: Final = 300_000_000_000
_METHOD: Final = re.compile(r"[A-Za-z]{1,40}")
_CAPTURE_PATH: Final = "/{ref:jobref}/-/captures/{capture}"
Revealed = Annotated[
    bool,
    Query(description="Show credentials instead of redacting them. Requires capture:reveal."),
]


@router.get("/{ref:jobref}/-/captures", responses=errors(400, 404))
async def list_captures(
    request: Request,
    ref: str,
    limit: Limit = 100,
    after: Annotated[
        list[str] | None,
        Query(
            description=(
                "Only requests captured after these capture IDs, oldest first. Give the "
                "latest ID from each node."
            )
        ),
    ] = None,
    wait: Annotated[
        str, Query(description="How long to wait for a new request to arrive, up to 10m.")
    ] = "0s",
) -> Reply[Captures]:
    """List the requests that a bin captured on any node, newest first or after given IDs."""
    request_bin = _find_bin(request, ref)
    studio = node_of(request).get(request_bins)
    if after is None:
        result = await studio.latest(request_bin, limit)
    else:
        result = await studio.after(request_bin, after, limit, timeout_us(wait) / 1e6)
    summaries = [capture.summary() for capture in result.captures]
    return fetched(request, {"captures": summaries, "missing": result.missing})


@router.get(_CAPTURE_PATH, responses=errors(404, 503))
async def read_capture(
    request: Request, ref: str, capture: str, revealed: Revealed = False
) -> Reply[CaptureDocument]:
    """Show a request that a request bin captured."""
    captured = await _find_capture(request, ref, capture, revealed=revealed)
    return fetched(request, captured.document(revealed=revealed))


@router.get(
    f"{_CAPTURE_PATH}/raw",
    response_class=Response,
    responses={
        **documents(200, None, 404, 503),
        200: {
            "description": "The raw bytes of the captured request.",
            "content": {
                "application/octet-stream": {"schema": {"type": "string", "format": "binary"}}
            },
        },
    },
)
@needs("capture:reveal")
async def read_capture_bytes(
    request: Request,
    ref: str,
    capture: str,
    part: Annotated[Literal["all", "head", "body"], Query()] = "all",
) -> Response:
    """Download a captured request exactly as it arrived, without any chunked encoding."""
    captured = await _find_capture(request, ref, capture, revealed=True)
    data = {"all": captured.raw, "head": captured.head, "body": captured.body}[part]
    headers = {"Content-Disposition": f'attachment; filename="{captured.at_us}.{part}"'}
    return Response(data, 200, headers, media_type="application/octet-stream")


@router.get(
    f"{_CAPTURE_PATH}/differences",
    responses=errors(400, 404, 503),
)
async def compare_captures(
    request: Request,
    ref: str,
    capture: str,
    other: Annotated[str, Query(description="ID of another captured request in the same bin.")],
    revealed: Revealed = False,
) -> Reply[CaptureDifferences]:
    """Compare two captured requests by request line, headers and body."""
    left = await _find_capture(request, ref, capture, revealed=revealed)
    right = await _find_capture(request, ref, other, revealed=revealed)
    differences = await run_in_threadpool(compare, left, right, revealed=revealed)
    return fetched(
        request, {"left": left.summary(), "right": right.summary(), "differences": differences}
    )


@router.get(f"{_CAPTURE_PATH}/as/{{form}}", responses=errors(400, 404, 503))
async def turn_capture(
    request: Request,
    ref: str,
    capture: str,
    form: Literal["job", "trigger", "curl", "pytest"],
    name: Annotated[
        str,
        Query(
            description="Name of the generated job, trigger or test. Defaults to the bin's name."
        ),
    ] = "",
    url: Annotated[
        str, Query(description="URL that the generated request calls. Defaults to the bin's URL.")
    ] = "",
    job: Annotated[str, Query(description="Job that a generated trigger starts.")] = "",
) -> Reply[TurnedCapture]:
    """Convert a captured request to a job, trigger, curl command or test. Nothing is saved."""
    request_bin = _find_bin(request, ref)
    captured = await _find_capture(request, ref, capture)
    address = (
        BinSpec.address(request_bin)
        if may_fill(services_of(request).access, request_bin)
        else "/BIN"
    )
    aim = ConversionOptions(
        name=name or request_bin.name,
        namespace=request_bin.namespace,
        url=url or _base_url(request) + address + captured.path,
        job=job,
        sender=str(request_bin.body.get("webhook", "")),
    )
    return fetched(request, CAPTURE_CONVERTERS[form](captured, aim))


@router.post(
    f"{_CAPTURE_PATH}/diagnosis",
    responses=errors(400, 404, 503),
    openapi_extra=optional_body(DiagnosisRequest),
)
async def diagnose_capture(request: Request, ref: str, capture: str) -> Reply[SignatureDiagnosis]:
    """Verify a captured request's webhook signature, and explain what is wrong if it fails."""
    fields = await read_fields(request, (*DiagnosisRequest.model_fields,))
    request_bin = _find_bin(request, ref)
    captured = await _find_capture(request, ref, capture)
    services = node_services(request)
    sender, secret = (
        fields.get("sender") or request_bin.body.get("webhook", ""),
        fields.get("secret"),
    )
    signing_secret = (
        secret
        if isinstance(secret, str)
        else services.context.get(request_bins).secret(request_bin)
    )
    if fields.get("trigger"):
        trigger = find_resource(services_of(request), KINDS["trigger"], str(fields["trigger"]))
        if not (sender := trigger.body.get("webhook", "")):
            raise invalid(
                "trigger", "does not receive webhooks", "choose a trigger that has a webhook URL"
            )
        signing_secret = services.keyring.open(trigger.sealed["secret"], f"{trigger.key}.secret")
    sender = sender or next(iter(senders_of(captured.hook)), "")
    sender = (
        "standard"
        if sender == "gitlab" and captured.hook.get_header("webhook-signature")
        else sender
    )
    if sender not in SCHEMES:
        hint = "one of " + ", ".join(SCHEMES)
        raise invalid(
            "sender", "is missing, and the request's headers match no known signature scheme", hint
        )
    if not signing_secret:
        raise invalid(
            "secret", "is missing", "send the webhook's signing secret, as shown by its sender"
        )
    computed = str(fields.get("computed") or "")
    diagnosis = await run_in_threadpool(
        diagnose, sender, signing_secret, captured.hook, captured.at_us, computed=computed
    )
    return answer(
        {
            "sender": sender,
            "title": SCHEMES[sender].title,
            "signed": diagnosis.is_signed,
            "reasons": [cast(DiagnosisReason, reason._asdict()) for reason in diagnosis.reasons],
            "expected": (diagnosis.expected or None) if secret else None,
            "age_s": diagnosis.age_s,
        }
    )


@router.post(
    f"{_CAPTURE_PATH}/send",
    responses=errors(400, 404, 503),
    openapi_extra=json_body(SendRequest),
)
@needs("capture:send")
async def send_capture(request: Request, ref: str, capture: str) -> Reply[TestResponse]:
    """Resend a captured request, optionally with changes and a new signature."""
    fields = await read_fields(request, (*SendRequest.model_fields,))
    request_bin = _find_bin(request, ref)
    check(request, "capture:send", request_bin.namespace)
    captured = await _find_capture(request, ref, capture)
    headers = _parse_headers(fields.get("headers"))
    body = fields.get("body")
    overrides = ResendOptions(
        url=_parse_url(fields),
        method=_parse_method(fields.get("method") or captured.method),
        headers=headers,
        body=None if body is None else str(body).encode(),
    )
    services = node_services(request)
    sender = fields.get("sign") or ""
    if sender and sender not in SCHEMES:
        raise invalid(
            "sign",
            f"{str(sender)[:40]!r} is not a known signature scheme",
            "one of " + ", ".join(SCHEMES),
        )
    secret = (
        (fields.get("secret") or services.context.get(request_bins).secret(request_bin))
        if sender
        else ""
    )
    if sender and not secret:
        raise invalid(
            "secret", "is missing", "send one to sign the resent request; the bin has none"
        )
    try:
        webhook, lines = build_resend_request(
            captured, overrides, sender=sender, secret=secret, now=services.clock.now_us()
        )
    except ValueError as error:
        raise invalid("secret", str(error), "use whsec_ followed by a base64-encoded key") from None
    await count_test_request(request, request_bin.namespace)
    return answer(
        await services.context.get(capture_sender).send(request_bin.namespace, webhook, lines)
    )


@test_request_router.post(
    "/test",
    responses=errors(400),
    openapi_extra=json_body(TestRequest),
)
async def send_test_request(request: Request) -> Reply[TestResponse]:
    """Send a test HTTP request as a job in the namespace would, and return the response."""
    fields = await read_fields(request, (*TestRequest.model_fields,))
    namespace = str(fields.get("namespace") or "default")
    check(request, "capture:send", namespace)
    headers = _parse_headers(fields.get("headers"))
    webhook = Webhook(
        url=_parse_url(fields),
        method=_parse_method(fields.get("method") or "GET"),
        headers={name: text for name, text in headers.items() if text is not None},
        body=str(fields.get("body") or ""),
        follow_redirects=bool(fields.get("follow_redirects")),
    )
    timeout = fields.get("timeout") or TIMEOUT_US * 1000
    if not isinstance(timeout, int) or not 0 < timeout <= TIMEOUT_NS_MAX:
        raise invalid(
            "timeout", "is out of range", "give the timeout in nanoseconds, up to 5 minutes"
        )
    await count_test_request(request, namespace)
    sender = node_of(request).get(capture_sender)
    return answer(await sender.send(namespace, webhook, timeout_us=max(1, timeout // 1000)))


@router.post(
    "/{ref:jobref}/-/captures",
    status_code=201,
    responses=errors(400, 404, 503),
    openapi_extra=json_body(JobToAsk),
)
@needs("bin:update")
async def capture_job_request(request: Request, ref: str) -> Reply[CaptureDocument]:
    """Store in a request bin the request that a job would send now.

    Nothing leaves the node, and secret references are not resolved.
    """
    fields = await read_object(request)
    request_bin = _find_bin(request, ref)
    check(request, "bin:update", request_bin.namespace)
    services = services_of(request)
    job = find_job(services, str(fields.get("job") or ""))
    capture = preview_job_request(
        await services.gate.executions.preview(job),
        _base_url(request),
        BinSpec.address(request_bin),
        services.clock.now_us(),
        str(actor_of(request)),
    )
    studio = node_of(request).get(request_bins)
    capture = structs.replace(
        capture, node=studio.node, bin=f"{request_bin.namespace}/{request_bin.name}"
    )
    stored = await studio.store_capture(request_bin, capture)
    return answer(stored.document(revealed=False), 201)


@router.delete("/{ref:jobref}/-/captures", responses=documents(200, shapes_of(KINDS[BIN]).one, 404))
@needs("bin:update")
async def clear_bin(request: Request, ref: str, key: Key) -> Reply[Mapping[str, Any]]:
    """Delete all requests that a bin has captured so far, on all nodes."""
    return await _update_bin(
        request, ref, key, {SINCE: services_of(request).clock.now_us()}, "emptied"
    )


@router.post("/{ref:jobref}/-/renew", responses=documents(200, shapes_of(KINDS[BIN]).one, 404))
@needs("bin:update")
async def renew_bin_address(request: Request, ref: str, key: Key) -> Reply[Mapping[str, Any]]:
    """Give a request bin a new URL. The old URL stops accepting requests."""
    return await _update_bin(request, ref, key, {KEY: new_bin_key()}, "another address")


async def _update_bin(
    request: Request, ref: str, key: str, private_fields: Document, comment: str
) -> Reply[Mapping[str, Any]]:
    services = services_of(request)
    request_bin = find_resource(services, KINDS[BIN], ref)
    updated = await services.gate.resources.save_internal_data(
        request_bin,
        request_bin.own | private_fields,
        actor=actor_of(request),
        request_id=key,
        comment=comment,
    )
    return answer(resource_response(services, KINDS[BIN], updated, {}))


# ---- helpers ------------------------------------------------------------------------------------


def _find_bin(request: Request, ref: str) -> Resource:
    """Return a request bin, checking that the caller may read its captured requests."""
    request_bin = find_resource(services_of(request), KINDS[BIN], ref)
    check(request, "capture:read", request_bin.namespace)
    return request_bin


async def _find_capture(
    request: Request, ref: str, identity: str, *, revealed: bool = False
) -> Capture:
    """Return a captured request with its body. Revealing its credentials is audited."""
    request_bin = _find_bin(request, ref)
    if revealed:
        check(request, "capture:reveal", request_bin.namespace)
        caller = actor_of(request)
        services = node_services(request)
        services.attempts.note(
            AccessEvent(
                "reveal_capture",
                str(caller),
                address_of(caller),
                request_bin.key,
                request_bin.namespace,
            )
        )
    studio = node_of(request).get(request_bins)
    try:
        if identity == LATEST:
            newest = (await studio.latest(request_bin, 1)).captures
            if not newest:
                raise not_found("capture", identity, "the bin has not received a request yet")
            identity = newest[0].id
        captured = await studio.get_capture(request_bin, identity)
    except httpx.HTTPError:
        raise NotReady("the node that stores this captured request is not responding") from None
    if captured is None:
        raise not_found(
            "capture",
            identity,
            "use an id from the bin's list; old captures are deleted to make room for new ones",
        )
    return captured


def _base_url(request: Request) -> str:
    return str(request.base_url).rstrip("/")


def _parse_url(fields: Document) -> str:
    url = str(fields.get("url") or "")
    if not _URL.fullmatch(url):
        raise invalid("url", "is not a valid URL", "such as http://127.0.0.1:3000/hook")
    return url


def _parse_method(text: Any) -> str:
    if not _METHOD.fullmatch(str(text)):
        raise invalid("method", f"{str(text)[:40]!r} is not an HTTP method", "such as POST")
    return str(text)


def _parse_headers(value: Any) -> dict[str, str | None]:
    if value is None:
        return {}
    if not isinstance(value, dict):
        raise invalid("headers", "is not an object", '{"X-Name": "value"}')
    return {str(name): None if text is None else str(text) for name, text in value.items()}
