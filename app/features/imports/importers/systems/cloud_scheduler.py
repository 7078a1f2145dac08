"""Imports Google Cloud Scheduler jobs, which call the same URL or Pub/Sub topic."""

from __future__ import annotations

import json
import re
import shlex
from base64 import b64decode
from collections.abc import Iterator, Sequence
from functools import partial
from hashlib import sha256
from typing import Final, NamedTuple
from urllib.parse import urlsplit

from app.features.imports.importers.app_engine_schedules import convert_schedule
from app.features.imports.importers.documents import documents_of
from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import (
    Importer,
    ImportOptions,
    SourceJob,
    convert_or_refuse,
    importers,
    refused_job,
)
from app.features.imports.importers.literals import literal
from app.features.imports.importers.source_fields import SourceFields
from engine.model.jobs.job import Document

_TEXT_FIELDS: Final = ("name", "description", "body", "data", "headers.*", "attributes.*")
_TOPICS: Final = "https://pubsub.googleapis.com"
_DEFAULT_SCOPE: Final = "https://www.googleapis.com/auth/cloud-platform"
_DEFAULT_DOUBLINGS: Final = 5
_COMPUTED: Final = ("host", "content-length")
"""Headers that both schedulers compute, whatever the job says."""
_TARGETS: Final = ("httpTarget", "pubsubTarget", "appEngineHttpTarget")
_NOT_IN_NAMES: Final = re.compile(r"[^a-z0-9]+")
_HEADERS_REMARK: Final = (
    "requests have no X-CloudScheduler headers; the fire time is in X-Chronos-Scheduled-Time"
)
_CLOCK_CHANGE_REMARK: Final = (
    "Google does not document its behaviour at daylight saving changes; an imported job runs once"
)


class _Call(NamedTuple):
    """A job's webhook, the flags that create its connection if it has one, and notes on that."""

    webhook: Document
    connect: str = ""
    notes: tuple[str, ...] = ()


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    for job in documents_of(files, options.encoding, _TEXT_FIELDS):
        if isinstance(job, dict) and "name" in job and job.keys() & {"schedule", *_TARGETS}:
            yield from convert_or_refuse(str(job["name"]), partial(_convert_job, job))


def _convert_job(item: Document) -> SourceJob:
    job = SourceFields(item)
    name, schedule = str(job["name"]), str(job.get("schedule") or "")
    if item.get("httpTarget"):
        try:
            call = _http_call(job.section("httpTarget"))
        except UnicodeDecodeError:
            reason = "has a binary request body, but a job can only send text"
            return refused_job(name, reason, "let the target accept text, such as Base64", schedule)
    elif item.get("pubsubTarget"):
        call = _pubsub_call(job.section("pubsubTarget"))
    elif item.get("appEngineHttpTarget"):
        hint = "use the app's full URL: https://PROJECT.appspot.com/..."
        return refused_job(
            name, "has an App Engine target, which has a path but no URL", hint, schedule
        )
    else:
        return refused_job(name, "has no target", "export it with --format=json", schedule)
    retry_policy, differs = _retries(job.section("retryConfig"))
    if (text := convert_schedule(schedule)) is None:
        reason = "has a schedule in App Engine's syntax that cannot be converted"
        hint = 'write it as a cron expression, such as "0 9 * * 1" for every monday 09:00'
        return refused_job(name, reason, hint, schedule)
    if text.startswith("@every"):
        differs.insert(0, f"runs {schedule}, but at different minutes than the original")
    job.accept("state", "ENABLED", "PAUSED", "DISABLED", "UPDATE_FAILED")
    job.ignore(
        *("userUpdateTime", "scheduleTime", "lastAttemptTime", "status", "satisfiesPzs"),
        because="Cloud Scheduler only reports them",
    )
    return SourceJob(
        name=name,
        schedule=schedule,
        document={
            "name": name.rpartition("/")[2],
            "description": str(job.get("description") or name),
            "schedule": text,
            "timezone": str(job.get("timeZone") or "UTC"),
            "webhook": literal(call.webhook),
            "timeout": str(job.get("attemptDeadline") or "180s"),
            "concurrency": "forbid",
            "missed_run_policy": "execute_one",
            "retry_policy": retry_policy,
        },
        differs=tuple(differs),
        sources=(job,),
        notes=call.notes,
        remarks=(_HEADERS_REMARK,) if item.get("httpTarget") else (),
        skipped_time_remark=_CLOCK_CHANGE_REMARK,
        repeated_time_remark=_CLOCK_CHANGE_REMARK,
        is_off=item.get("state") not in (None, "ENABLED"),
        connection=call.webhook.get("connection", ""),
        connect=call.connect,
    )


def _http_call(target: SourceFields) -> _Call:
    url, given = str(target.get("uri") or ""), target.whole("headers") or {}
    headers = {name: value for name, value in given.items() if name.lower() not in _COMPUTED}
    body = b64decode(target.get("body") or "").decode()
    if body and "content-type" not in map(str.lower, headers):
        headers["Content-Type"] = "application/octet-stream"  # Chronos would declare JSON
    webhook: Document = {
        "url": url,
        "method": target.get("httpMethod") or "POST",
        "headers": headers,
        "body": body,
        "follow_redirects": True,
    }
    if token := target.section("oidcToken"):
        claim = ("--audience", str(token.get("audience") or url))
    elif token := target.section("oauthToken"):
        claim = ("--scope", str(token.get("scope") or _DEFAULT_SCOPE))
    else:
        return _Call(webhook)
    parts, account = urlsplit(url), str(token.get("serviceAccountEmail") or "")
    origin = f"{parts.scheme}://{parts.netloc}"
    connection = _connection_name(origin, account, claim)
    return _Call(
        webhook | {"connection": connection, "url": url[len(origin) :] or "/"},
        shlex.join(["--url", origin, "--auth", "google", *claim, "--password"]),
        (f"the connection {connection} must authenticate as {account}",) if account else (),
    )


def _connection_name(origin: str, account: str, claim: tuple[str, str]) -> str:
    """Return a name that only jobs with the same server, service account and token share.

    It does not depend on the other jobs in the file, so it is the same in every import.
    """
    host = _NOT_IN_NAMES.sub("-", urlsplit(origin).hostname or "")[:40].strip("-")
    digest = sha256(json.dumps([origin, account, *claim]).encode()).hexdigest()
    return f"google-{host}-{digest[:8]}"


def _pubsub_call(target: SourceFields) -> _Call:
    message = {key: target.whole(key) for key in ("data", "attributes") if target.whole(key)}
    webhook = {
        "connection": "google-pubsub",
        "url": f"/v1/{target['topicName']}:publish",
        "method": "POST",
        "headers": {"Content-Type": "application/json"},
        "body": json.dumps({"messages": [message]}),
    }
    return _Call(webhook, f"--url {_TOPICS} --auth google --password")


def _retries(config: SourceFields) -> tuple[Document, list[str]]:
    """Return a job's retry policy, and how it differs from the `retryConfig`."""
    retries, differs = int(config.get("retryCount") or 0), []
    duration = str(config.get("maxRetryDuration") or "0s")
    if float(duration.removesuffix("s")):
        differs.append(f"retries {retries} times, regardless of the maxRetryDuration of {duration}")
    doublings = int(config.get("maxDoublings", _DEFAULT_DOUBLINGS))
    if retries > doublings + 2:  # the first linear step still doubles the delay
        differs.append(f"keeps doubling the retry delay, whereas maxDoublings is {doublings}")
    policy = {
        "max_attempts": retries + 1,
        "initial_interval": str(config.get("minBackoffDuration") or "5s"),
        "max_interval": str(config.get("maxBackoffDuration") or "3600s"),
    }
    return policy, differs


importers.register("cloud-scheduler")(
    Importer(
        title="Google Cloud Scheduler",
        things="jobs",
        export=("gcloud scheduler jobs list --location=LOCATION --format=json > jobs.json",),
        read=_read,
        remarks=(
            "a run that is due while the previous one is still running is skipped, "
            "whereas Cloud Scheduler delays it",
        ),
    )
)
