"""Imports Dkron jobs: shell commands, HTTP requests and dependent jobs."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Final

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

_MINUTELY: Final = "@minutely"
_HASHED_FIELD: Final = re.compile(r"~(?:/(\d+))?")
_GENERATIONS_MAX: Final = 100


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    rows = [
        document for document in documents_of(files, options.encoding) if isinstance(document, dict)
    ]
    jobs = {str(row["name"]): row for row in rows if row.get("name") and "executor" in row}
    for name, job in jobs.items():
        yield from convert_or_refuse(name, partial(_convert_job, name, job, jobs, options))


def _convert_job(
    name: str, job: Document, jobs: Mapping[str, Document], options: ImportOptions
) -> SourceJob:
    schedule = str(job.get("schedule") or "")
    first = _root_job(job, jobs)
    if first is None:
        hint = "export all jobs: a dependent job takes its schedule from its parent"
        return refused_job(name, f"depends on {job['parent_job']}, which is not in the file", hint)
    config = job.get("executor_config") or {}
    notes: list[str] = []
    if job["executor"] == "shell":
        pairs = (
            assignment.partition("=")
            for assignment in str(config.get("env") or "").split(",")
            if assignment
        )
        env = {key.strip(): value for key, _, value in pairs}
        command_options = {
            "directory": config.get("cwd"),
            "env": options.secrets.extract_from_env(env),
        }
        does = options.place.target(str(config.get("command") or ""), command_options)
    elif job["executor"] == "http":
        does = {"webhook": _webhook(config)}
    else:
        hint = "rewrite it with one of the protocols listed by chronosctl explain job.dispatch"
        return refused_job(
            name,
            f"uses the executor plugin {job['executor']}, which cannot be imported",
            hint,
            schedule,
        )
    document: Document = {
        "name": name,
        "description": str(job.get("displayname") or f"Dkron {name}"),
        **_timing(first, options),
        **does,
        "timeout": str(config.get("timeout") or "24h") if job["executor"] == "shell" else "5m",
        "concurrency": "forbid" if job.get("concurrency") == "forbid" else "allow",
        "missed_run_policy": "ignore",
        "retry_policy": {"max_attempts": int(job.get("retries") or 0) + 1},
    }
    if parent := job.get("parent_job"):
        document["dependencies"] = [parent]
        notes.append(f"has the same fire times as {parent}, and starts once that job has succeeded")
    for field, key in (("starts_at", "starts_at"), ("ends_at", "expires_at")):
        if job.get(key):
            document[field] = job[key]
    spread = {key: tag for key, tag in (job.get("tags") or {}).items() if ":" not in str(tag)}
    differs = [
        f"runs once, whereas Dkron runs it on every node with {k}={v}" for k, v in spread.items()
    ]
    return SourceJob(
        name=name,
        schedule=schedule,
        document=document,
        differs=tuple(differs),
        notes=tuple(notes),
        needs=(parent,) if parent else (),
        is_off=bool(job.get("disabled")),
    )


def _root_job(job: Document, jobs: Mapping[str, Document]) -> Document | None:
    """Return the first job in a chain of Dkron parent jobs, or None if it is missing."""
    for _ in range(_GENERATIONS_MAX):
        if not (parent := job.get("parent_job")):
            return job
        if parent not in jobs:
            return None
        job = jobs[parent]
    return None


def _timing(job: Document, options: ImportOptions) -> Document:
    """Convert a Dkron schedule to the schedule fields of a job.

    Dkron uses six fields with the seconds first, and derives `~` from the job's name.
    """
    schedule = str(job.get("schedule") or "")
    if schedule.lower() == _MINUTELY:
        schedule = "0 * * * * *"
    if not schedule.startswith("@"):
        schedule = _HASHED_FIELD.sub(lambda match: f"H/{match[1]}" if match[1] else "H", schedule)
    timezone = str(job.get("timezone") or options.timezone)
    return {"schedule": schedule, "timezone": timezone, "dialect": "robfig", "dst": "both"}


def _webhook(config: Document) -> Document:
    lines = json.loads(config.get("headers") or "[]")
    pairs = (line.partition(":") for line in lines)
    codes = [int(code) for code in str(config.get("expectCode") or "").split(",") if code.strip()]
    call: Document = {
        "url": str(config.get("url") or ""),
        "method": str(config.get("method") or "GET").upper(),
        "headers": {name.strip(): value.strip() for name, _, value in pairs},
        "body": str(config.get("body") or ""),
    }
    return call | ({"success_codes": codes} if codes else {})


importers.register("dkron")(
    Importer(
        title="Dkron",
        things="jobs",
        export=("curl -fsS http://localhost:8080/v1/jobs > jobs.json",),
        read=_read,
        runs_by="command",
        remarks=(
            "a schedule without a time zone uses that of Dkron's machine (set it with --timezone)",
        ),
    )
)
