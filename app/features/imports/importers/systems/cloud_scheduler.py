"""Imports Google Cloud Scheduler jobs, which call the same URL or Pub/Sub topic."""

from __future__ import annotations

import json
import re
from base64 import b64decode
from collections.abc import Iterator, Sequence
from functools import partial
from typing import Final
from urllib.parse import urlsplit

from app.features.imports.importers.files import ImportFile, documents_of
from app.features.imports.importers.importer import (
    Importer,
    ImportOptions,
    SourceJob,
    convert_or_refuse,
    importers,
    refused_job,
)
from engine.model.jobs.job import Document

_EVERY: Final = re.compile(r"every (\d+) (minute|min|hour)s?", re.IGNORECASE)
_TOPICS: Final = "https://pubsub.googleapis.com"


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    for job in documents_of(files, options.encoding):
        if isinstance(job, dict) and "schedule" in job and "name" in job:
            yield from convert_or_refuse(str(job["name"]), partial(_convert_job, job))


def _convert_job(job: Document) -> SourceJob:
    name, schedule = str(job["name"]), str(job["schedule"])
    match = _EVERY.fullmatch(schedule)
    text = f"@every {match[1]}{match[2][0].lower()}" if match else schedule
    differs = (f"runs {schedule}, but at different minutes than the original",) if match else ()
    connection = connect = ""
    if target := job.get("httpTarget"):
        url = str(target.get("uri") or "")
        call: Document = {
            "url": url,
            "method": target.get("httpMethod") or "POST",
            "headers": target.get("headers") or {},
            "body": b64decode(target.get("body") or "").decode(errors="replace"),
        }
        if target.get("oidcToken") or target.get("oauthToken"):
            parts = urlsplit(url)
            origin = f"{parts.scheme}://{parts.netloc}"
            connection = f"google-{parts.netloc.partition('.')[0]}"
            call |= {"connection": connection, "url": url.removeprefix(origin) or "/"}
            audience = (target.get("oidcToken") or {}).get("audience")
            connect = f"--url {origin} --auth google --password" + (
                f" --audience {audience}" if audience else ""
            )
    elif target := job.get("pubsubTarget"):
        message = {key: target[key] for key in ("data", "attributes") if target.get(key)}
        connection, connect = "google-pubsub", f"--url {_TOPICS} --auth google --password"
        call = {
            "connection": connection,
            "url": f"/v1/{target['topicName']}:publish",
            "method": "POST",
            "headers": {"Content-Type": "application/json"},
            "body": json.dumps({"messages": [message]}),
        }
    else:
        hint = "use the app's full URL: https://PROJECT.appspot.com/..."
        return refused_job(
            name, "has an App Engine target, which has a path but no URL", hint, schedule
        )
    return SourceJob(
        name=name,
        schedule=schedule,
        document={
            "name": name.rpartition("/")[2],
            "description": str(job.get("description") or name),
            "schedule": text,
            "timezone": str(job.get("timeZone") or "UTC"),
            "webhook": call,
            "timeout": str(job.get("attemptDeadline") or "180s"),
            "concurrency": "forbid",
            "missed_run_policy": "execute_one",
            "retry_policy": _retries(job.get("retryConfig") or {}),
        },
        differs=differs,
        is_off=job.get("state") not in (None, "ENABLED"),
        connection=connection,
        connect=connect,
    )


def _retries(config: Document) -> Document:
    return {
        "max_attempts": int(config.get("retryCount") or 0) + 1,
        "initial_interval": str(config.get("minBackoffDuration") or "5s"),
        "max_interval": str(config.get("maxBackoffDuration") or "3600s"),
    }


importers.register("cloud-scheduler")(
    Importer(
        title="Google Cloud Scheduler",
        things="jobs",
        export=("gcloud scheduler jobs list --location=LOCATION --format=json > jobs.json",),
        read=_read,
        remarks=(
            "a run that is due while the previous one is still running is skipped, "
            "whereas Cloud Scheduler delays it",
            (
                "Google does not document its behaviour at daylight saving changes; an "
                "imported job runs once"
            ),
        ),
    )
)
