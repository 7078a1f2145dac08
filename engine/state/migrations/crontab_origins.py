"""Gives origin tags to the jobs that releases up to 0.1.2 imported from crontabs."""

from __future__ import annotations

import re
from typing import Final

from msgspec import structs

from engine.model.jobs.job import Document
from engine.model.jobs.job_document import job_document
from engine.state.state import State

_DESCRIPTION: Final = re.compile(r"(?:.*\n\n)?(?P<file>.*?):[0-9]+: .+")
_UNNAMED_FILES: Final = ("-", "file", "crontab")
_UNKNOWN: Final = "*"


def add_crontab_origins(state: State) -> None:
    """Add the tags to each stored job that lacks them. This makes no version."""
    for key, job in state.jobs.items():
        if _lacks_origin(job.spec.tags):
            tags = with_crontab_origin(job_document(job))["tags"]
            state.jobs[key] = structs.replace(job, spec=structs.replace(job.spec, tags=tags))


def with_crontab_origin(job: Document) -> Document:
    """Return a job's document with as much of its line's origin as the job shows."""
    if not _lacks_origin(job.get("tags") or {}):
        return job
    if not (line := _DESCRIPTION.fullmatch(job["description"])):
        return job
    host, user = _host_and_user(job, line["file"])
    origin = {"origin-host": host, "origin-user": user, "origin": line["file"]}
    return job | {"tags": job["tags"] | {name: text for name, text in origin.items() if text}}


def _lacks_origin(tags: dict[str, str]) -> bool:
    return tags.get("source") == "crontab" and "origin" not in tags


def _host_and_user(job: Document, file: str) -> tuple[str, str]:
    if job.get("webhook"):  # a request does not say which machine its line came from
        return _UNKNOWN, _UNKNOWN
    options = job["dispatch"][job["dispatch"]["type"]]
    host = (options.get("labels") or {}).get("host", "")
    if connection := options.get("connection"):
        host = f"ssh/{connection.removeprefix(f'{job["namespace"]}/')}"
    if "user" in job["tags"]:  # a system crontab has a user column instead of an owner
        return host, ""
    # Those releases ignored the user that a file is named after.
    return host, options.get("user") or ("" if file in _UNNAMED_FILES else _UNKNOWN)
