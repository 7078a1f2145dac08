"""Previews a job's HTTP request by capturing it in a request bin instead of sending it.

Nothing leaves the node. The request is built by the same code as real requests, so it is identical
byte for byte, except that the address is the bin's and secret references are not resolved.
"""

from __future__ import annotations

from urllib.parse import urlsplit

from msgspec import structs

from app.features.webhook_studio.capture import Capture
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import new_request_id
from engine.dispatch.dispatcher import Request
from engine.dispatch.http.cloudevents import webhook_event
from engine.dispatch.http.headers import identity_header_lines
from engine.dispatch.http.prepared import prepare_once, sends_body
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution, Status, Trigger


def preview_job_request(job: Job, base_url: str, address: str, now: int, actor: str) -> Capture:
    """Build the request that a job would send now, and return it as a capture.

    Args:
        job: a job that calls a URL.
        base_url: the base URL of the node that hosts the request bin.
        address: the path of the request bin.
        now: the time at which the request is considered sent.
        actor: the user who requested the preview.

    Raises:
        InvalidDocument: the job does not call a URL, or its request cannot be built.
    """
    webhook = job.spec.webhook
    if job.spec.protocol != "http" or not (webhook.url or webhook.connection):
        raise InvalidDocument(
            [Problem("job", "does not send an HTTP request", "choose a job that has a webhook")]
        )
    is_secret = webhook.url.startswith("${")
    parts = urlsplit("" if is_secret else webhook.url)
    path_and_query = parts.path + (f"?{parts.query}" if parts.query else "")
    webhook = structs.replace(webhook, url=f"{base_url}{address}{path_and_query}", connection="")
    job = structs.replace(job, spec=structs.replace(job.spec, webhook=webhook))
    run = Execution(
        id=f"exe_{new_request_id()[4:24]}",
        job_id=job.id,
        job_version=job.version,
        trigger=Trigger.MANUAL,
        scheduled_us=now,
        status=Status.RUNNING,
        started_us=now,
        attempt_started_us=now,
    )
    request = Request(execution=run, job=job)
    if webhook.cloudevent:
        request = webhook_event(request)
    try:
        prepared = prepare_once(request.job)
    except ValueError as error:
        raise InvalidDocument([Problem("job", f"cannot be sent: {error}")]) from None
    sent = prepared.webhook
    target = prepared.url.removeprefix(base_url)
    body = prepared.body if sends_body(sent) else b""
    header_lines = (line[:-1] + b":" if line.endswith(b";") else line for line in prepared.lines)
    lines = [
        f"{sent.method} {target} HTTP/1.1".encode(),
        f"Host: {urlsplit(base_url).netloc}".encode(),
        *header_lines,
        identity_header_lines(request).encode(),
        *([b"Content-Length: %d" % len(body)] if sends_body(sent) else []),
    ]
    return Capture(
        at_us=0,
        node="",
        bin="",
        head=b"\r\n".join([*lines, b"\r\n"]),
        body=body,
        path=path_and_query,
        client=actor,
        status=0,
    )
