"""What came to bins: shown, explained, compared, sent again, and made use of."""

from __future__ import annotations

import re
from typing import Annotated, Any, Final, Literal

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
    find_job,
    node_services,
    services_of,
    timeout_us,
)
from app.api.problems import answer, fetched, invalid, not_found
from app.api.quota import count_test_request
from app.api.resources import find_resource, shown_resource
from app.api.routing import ApiRouter, check, needs
from app.api.schemas.captures import (
    CaptureDifferences,
    CaptureDocument,
    Captures,
    DiagnosisRequest,
    JobToAsk,
    SendRequest,
    SignatureDiagnosis,
    TestRequest,
    TestResponse,
    TurnedCapture,
)
from app.api.schemas.envelope import Envelope, documents, may_take, takes
from app.api.schemas.resources import shapes_of
from app.audit.attempts import Noted
from app.gate.resources import new_key
from app.studio.asked import asked_of
from app.studio.capture import Capture
from app.studio.comparing import compare
from app.studio.sending import TIMEOUT_US, Wanted, again
from app.studio.studio import SINCE, Found
from app.studio.turned import FORMS, Aim
from app.visible.capabilities import may_fill
from engine.core.errors import NotReady
from engine.guard.caller import address_of
from engine.model.job import Document, Webhook
from engine.model.kinds import KINDS
from engine.model.kinds.bin import KEY, BinSpec
from engine.model.resource import BIN, Resource
from engine.model.signatures import SCHEMES

router = ApiRouter(
    prefix="/api/v1/bins",
    needs="capture:read",
    tags=["bins"],
    dependencies=[Depends(confirm_read)],
)
trying = ApiRouter(prefix="/api/v1/webhooks", needs="capture:send", tags=["bins"])

_URL: Final = re.compile(r"https?://\S+")
LATEST: Final = "latest"
"""Stands for the id of the newest capture."""
TIMEOUT_NS_MAX: Final = 300_000_000_000
_METHOD: Final = re.compile(r"[A-Za-z]{1,40}")
_ONE: Final = "/{ref:jobref}/-/captures/{capture}"
Revealed = Annotated[bool, Query(description="Show credentials, which needs capture:reveal.")]


@router.get("/{ref:jobref}/-/captures", responses=documents(200, Envelope[Captures], 400, 404))
async def list_captures(
    request: Request,
    ref: str,
    limit: Limit = 100,
    after: Annotated[
        list[str] | None,
        Query(
            description="Ids: only what came later, the oldest first; name the latest of each node."
        ),
    ] = None,
    wait: Annotated[str, Query(description="So long an answer waits for one, up to 10m.")] = "0s",
) -> Response:
    """List what came to a bin, on whatever node: the newest first, or what followed."""
    one = _bin(request, ref)
    studio = services_of(request).studio
    if after is None:
        found = await studio.latest(one, limit)
    else:
        found = await studio.after(one, after, limit, timeout_us(wait) / 1e6)
    return fetched(request, _listed(found))


def _listed(found: Found) -> Document:
    shown = [capture.summary() for capture in found.captures]
    return {"captures": shown, "missing": found.missing}


@router.get(_ONE, responses=documents(200, Envelope[CaptureDocument], 404, 503))
async def read_capture(
    request: Request, ref: str, capture: str, revealed: Revealed = False
) -> Response:
    """Show a request that came to a bin."""
    found = await _capture(request, ref, capture, revealed=revealed)
    return fetched(request, found.document(revealed=revealed))


@router.get(
    f"{_ONE}/raw",
    response_class=Response,
    responses={
        **documents(200, None, 404, 503),
        200: {
            "description": "The bytes.",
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
    """Give the bytes of a request as they came; of one in chunks, without their marks."""
    found = await _capture(request, ref, capture, revealed=True)
    data = {"all": found.raw, "head": found.head, "body": found.body}[part]
    headers = {"Content-Disposition": f'attachment; filename="{found.at_us}.{part}"'}
    return Response(data, 200, headers, media_type="application/octet-stream")


@router.get(
    f"{_ONE}/differences", responses=documents(200, Envelope[CaptureDifferences], 400, 404, 503)
)
async def compare_captures(
    request: Request,
    ref: str,
    capture: str,
    other: Annotated[str, Query(description="The id of another capture of this bin.")],
    revealed: Revealed = False,
) -> Response:
    """Say where two requests differ: in line, headers and body."""
    left = await _capture(request, ref, capture, revealed=revealed)
    right = await _capture(request, ref, other, revealed=revealed)
    found = await run_in_threadpool(compare, left, right, revealed=revealed)
    both = {"left": left.summary(), "right": right.summary()}
    return fetched(request, both | {"differences": found})


@router.get(f"{_ONE}/as/{{form}}", responses=documents(200, Envelope[TurnedCapture], 400, 404, 503))
async def turn_capture(
    request: Request,
    ref: str,
    capture: str,
    form: Literal["job", "trigger", "curl", "pytest"],
    name: Annotated[str, Query(description="Of what is made; else that of the bin.")] = "",
    url: Annotated[str, Query(description="What it calls; else the bin.")] = "",
    job: Annotated[str, Query(description="What a trigger starts.")] = "",
) -> Response:
    """Make a job, a trigger, a test or a command of a request; nothing is saved."""
    one = _bin(request, ref)
    found = await _capture(request, ref, capture)
    address = BinSpec.address(one) if may_fill(services_of(request).access, one) else "/BIN"
    aim = Aim(
        name=name or one.name,
        namespace=one.namespace,
        url=url or _base(request) + address + found.path,
        job=job,
        sender=str(one.body.get("webhook", "")),
    )
    return fetched(request, FORMS[form](found, aim)._asdict())


@router.post(
    f"{_ONE}/diagnosis",
    responses=documents(200, Envelope[SignatureDiagnosis], 400, 404, 503),
    openapi_extra=may_take(DiagnosisRequest),
)
async def diagnose_capture(request: Request, ref: str, capture: str) -> Response:
    """Say whether a request is signed as its sender does it, and else what is wrong."""
    said = await read_fields(request, (*DiagnosisRequest.model_fields,))
    one = _bin(request, ref)
    found = await _capture(request, ref, capture)
    services = node_services(request)
    sender, secret = said.get("sender") or one.body.get("webhook", ""), said.get("secret")
    known = secret if isinstance(secret, str) else services.studio.secret(one)
    if said.get("trigger"):
        trigger = find_resource(services_of(request), KINDS["trigger"], str(said["trigger"]))
        if not (sender := trigger.body.get("webhook", "")):
            raise invalid("trigger", "has no webhook of its own", "one that has an address")
        known = services.keyring.open(trigger.sealed["secret"], f"{trigger.key}.secret")
    sender = sender or next(iter(senders_of(found.hook)), "")
    sender = "standard" if sender == "gitlab" and found.hook.said("webhook-signature") else sender
    if sender not in SCHEMES:
        hint = "one of " + ", ".join(SCHEMES)
        raise invalid("sender", "is not said, and its headers name none that signs", hint)
    if not known:
        raise invalid("secret", "is missing", "the secret of this webhook, as its sender shows it")
    computed = str(said.get("computed") or "")
    told = await run_in_threadpool(
        diagnose, sender, known, found.hook, found.at_us, computed=computed
    )
    return answer(
        {
            "sender": sender,
            "title": SCHEMES[sender].title,
            "signed": told.is_signed,
            "reasons": [reason._asdict() for reason in told.reasons],
            "expected": (told.expected or None) if secret else None,
            "age_s": told.age_s,
        }
    )


@router.post(
    f"{_ONE}/send",
    responses=documents(200, Envelope[TestResponse], 400, 404, 503),
    openapi_extra=takes(SendRequest),
)
@needs("capture:send")
async def send_capture(request: Request, ref: str, capture: str) -> Response:
    """Send a request again, as it came or changed, and signed anew where that is asked for."""
    said = await read_fields(request, (*SendRequest.model_fields,))
    one = _bin(request, ref)
    check(request, "capture:send", one.namespace)
    found = await _capture(request, ref, capture)
    headers = _map(said.get("headers"))
    body = said.get("body")
    wanted = Wanted(
        url=_url(said),
        method=_method(said.get("method") or found.method),
        headers=headers,
        body=None if body is None else str(body).encode(),
    )
    services = node_services(request)
    sender = said.get("sign") or ""
    if sender and sender not in SCHEMES:
        raise invalid("sign", f"{str(sender)[:40]!r} signs nothing", "one of " + ", ".join(SCHEMES))
    secret = (said.get("secret") or services.studio.secret(one)) if sender else ""
    if sender and not secret:
        raise invalid("secret", "is missing", "the bin has none either")
    try:
        webhook, lines = again(
            found, wanted, sender=sender, secret=secret, now=services.clock.now_us()
        )
    except ValueError as error:
        raise invalid("secret", str(error), "whsec_ and a key in base64") from None
    await count_test_request(request, one.namespace)
    return answer(await services.capture_sender.send(one.namespace, webhook, lines))


@trying.post(
    "/test",
    responses=documents(200, Envelope[TestResponse], 400),
    openapi_extra=takes(TestRequest),
)
async def send_test_request(request: Request) -> Response:
    """Send a request as a job of a namespace would, and show what comes back."""
    said = await read_fields(request, (*TestRequest.model_fields,))
    namespace = str(said.get("namespace") or "default")
    check(request, "capture:send", namespace)
    headers = _map(said.get("headers"))
    webhook = Webhook(
        url=_url(said),
        method=_method(said.get("method") or "GET"),
        headers={name: text for name, text in headers.items() if text is not None},
        body=str(said.get("body") or ""),
        follow_redirects=bool(said.get("follow_redirects")),
    )
    timeout = said.get("timeout") or TIMEOUT_US * 1000
    if not isinstance(timeout, int) or not 0 < timeout <= TIMEOUT_NS_MAX:
        raise invalid("timeout", "is out of range", "nanoseconds, up to 5 minutes")
    await count_test_request(request, namespace)
    sender = node_services(request).capture_sender
    return answer(await sender.send(namespace, webhook, timeout_us=max(1, timeout // 1000)))


@router.post(
    "/{ref:jobref}/-/captures",
    status_code=201,
    responses=documents(201, Envelope[CaptureDocument], 400, 404, 503),
    openapi_extra=takes(JobToAsk),
)
@needs("bin:update")
async def capture_job_request(request: Request, ref: str) -> Response:
    """Put into a bin what a job would send now; nothing leaves the node, and secrets stay names."""
    said = await read_object(request)
    one = _bin(request, ref)
    check(request, "bin:update", one.namespace)
    services = services_of(request)
    job = find_job(services, str(said.get("job") or ""))
    made = asked_of(
        job,
        _base(request),
        BinSpec.address(one),
        services.clock.now_us(),
        str(actor_of(request)),
    )
    studio = node_services(request).studio
    made = structs.replace(made, node=studio.node, bin=f"{one.namespace}/{one.name}")
    kept = await studio.keep(one, made)
    return answer(kept.document(revealed=False), 201)


@router.delete("/{ref:jobref}/-/captures", responses=documents(200, shapes_of(KINDS[BIN]).one, 404))
@needs("bin:update")
async def clear_bin(request: Request, ref: str, key: Key) -> Response:
    """Throw away what came to a bin so far, on all nodes."""
    return await _keep(request, ref, key, {SINCE: services_of(request).clock.now_us()}, "emptied")


@router.post("/{ref:jobref}/-/renew", responses=documents(200, shapes_of(KINDS[BIN]).one, 404))
@needs("bin:update")
async def renew_bin_address(request: Request, ref: str, key: Key) -> Response:
    """Give a bin another address; at the old one nothing is taken any more."""
    return await _keep(request, ref, key, {KEY: new_key()}, "another address")


async def _keep(request: Request, ref: str, key: str, own: Document, comment: str) -> Response:
    services = services_of(request)
    one = find_resource(services, KINDS[BIN], ref)
    kept = await services.gate.resources.keep(
        one, one.own | own, actor=actor_of(request), request_id=key, comment=comment
    )
    return answer(shown_resource(services, KINDS[BIN], kept, {}))


# ---- what they share ----------------------------------------------------------------------------


def _bin(request: Request, ref: str) -> Resource:
    """A bin whose captures somebody may read."""
    one = find_resource(services_of(request), KINDS[BIN], ref)
    check(request, "capture:read", one.namespace)
    return one


async def _capture(request: Request, ref: str, identity: str, *, revealed: bool = False) -> Capture:
    """A capture with its body; who sees its credentials is in the audit."""
    one = _bin(request, ref)
    if revealed:
        check(request, "capture:reveal", one.namespace)
        caller = actor_of(request)
        services = node_services(request)
        services.attempts.note(
            Noted("reveal_capture", str(caller), address_of(caller), one.key, one.namespace)
        )
    studio = services_of(request).studio
    try:
        if identity == LATEST:
            newest = (await studio.latest(one, 1)).captures
            identity = newest[0].id if newest else "none"
        found = await studio.one(one, identity)
    except httpx.HTTPError:
        raise NotReady("the node that keeps it does not answer") from None
    if found is None:
        raise not_found("capture", identity, "an id of the bin's list; old ones make room")
    return found


def _base(request: Request) -> str:
    return str(request.base_url).rstrip("/")


def _url(said: Document) -> str:
    url = str(said.get("url") or "")
    if not _URL.fullmatch(url):
        raise invalid("url", "is no URL", "such as http://127.0.0.1:3000/hook")
    return url


def _method(text: Any) -> str:
    if not _METHOD.fullmatch(str(text)):
        raise invalid("method", f"{str(text)[:40]!r} is no method", "such as POST")
    return str(text)


def _map(given: Any) -> dict[str, str | None]:
    if given is None:
        return {}
    if not isinstance(given, dict):
        raise invalid("headers", "is no object", '{"X-Name": "value"}')
    return {str(name): None if text is None else str(text) for name, text in given.items()}
