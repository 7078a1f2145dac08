"""Imports Dkron jobs: shell commands, HTTP requests and dependent jobs."""

from __future__ import annotations

import base64
import json
import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import Any, Final

from app.features.imports.importers.attempts import (
    COMMAND_TIMEOUT,
    NO_RETRY_AFTER_TIMEOUT,
    retry_policy_of,
    timeout_of,
    timeout_remarks,
)
from app.features.imports.importers.body_patterns import body_matches
from app.features.imports.importers.content_type import content_type_differences
from app.features.imports.importers.documents import documents_of
from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.importer import Importer, ImportOptions, SourceJob, importers
from app.features.imports.importers.scripts import ENVIRONMENT_REMARK, environment_of
from app.features.imports.importers.source_fields import SourceFields
from app.features.imports.importers.unsupported import UnsupportedItem, convert_supported
from engine.core import limits
from engine.model.credentials.references import escape
from engine.model.jobs.job import Document
from engine.timing.parse import MANUALLY

_TEXT_FIELDS: Final = (
    *("name", "displayname", "parent_job", "dependent_jobs", "command"),
    *("body", "cwd", "su", "expectBody", "tags.*"),
)
_MINUTELY: Final = "@minutely"
_GENERATIONS_MAX: Final = 100
_HTTP_TIMEOUT_S: Final = 30
_ZONE_PREFIX: Final = re.compile(r"(?:CRON_)?TZ=(\S+)\s+(.*)")
_HASH_RANGES: Final = ((0, 60), (0, 60), (0, 24), (1, 28), (1, 12), (0, 7))
"""The lowest value and the number of values that `~` can have in each field of a schedule."""
_TRUE: Final = ("1", "t", "T", "true", "True", "TRUE")
_WORD_PIECE: Final = re.compile(
    r"""'(?P<single>[^']*)'|"(?P<double>(?:[^"\\]|\\.)*)"|\\(?P<escaped>.)|(?P<space>\s+)"""
    r"""|(?P<plain>[^\s'"\\;&|<>()`]+)|(?P<syntax>.)""",
    re.DOTALL,
)
_JOB_NAME_VARIABLE: Final = "ENV_JOB_NAME"
_TIMEZONE_REMARK: Final = (
    "a schedule without a time zone, and one such as @daily, uses the time zone of "
    "Dkron's machine (set it with --timezone)"
)


def _read(files: Sequence[ImportFile], options: ImportOptions) -> Iterator[SourceJob]:
    rows = [
        document
        for document in documents_of(files, options.encoding, _TEXT_FIELDS)
        if isinstance(document, dict)
    ]
    jobs = {str(row["name"]): row for row in rows if row.get("name") and "executor" in row}
    for name, job in jobs.items():
        yield from convert_supported(name, partial(_convert_job, SourceFields(job), jobs, options))


def _convert_job(
    job: SourceFields, jobs: Mapping[str, Document], options: ImportOptions
) -> SourceJob:
    name = str(job["name"])
    job.ignore("id", "owner", "metadata", because="they only label the job")
    job.ignore(
        *("status", "next", "success_count", "error_count", "last_success", "last_error"),
        because="they describe past and future runs",
    )
    job.accept("ephemeral", False)
    job.accept("concurrency", "allow", "forbid")
    differs: list[str] = []
    notes: list[str] = []
    root = _root_job(job, jobs)
    timing = _timing(root)
    remarks: list[str] = []
    if not timing["timezone"]:
        timing["timezone"] = options.timezone
        if not timing["schedule"].startswith(("@every", "@at", MANUALLY)):
            remarks.append(_TIMEZONE_REMARK)
    if timing["schedule"].startswith("@every"):
        differs.append(
            f"runs {timing['schedule']} at fixed times, "
            "whereas Dkron counts from when it scheduled the job"
        )
    retries = int(job.get("retries") or 0)
    config = job.section("executor_config")
    if job["executor"] == "shell":
        work = _command(name, config, options, differs)
        remarks += (*timeout_remarks(work), ENVIRONMENT_REMARK)
        if retries and work["timeout"] != COMMAND_TIMEOUT:
            differs.append(NO_RETRY_AFTER_TIMEOUT)
    elif job["executor"] == "http":
        work = _request(config, differs)
    else:
        raise UnsupportedItem(
            f"uses the executor plugin {job['executor']}, which cannot be imported",
            "rewrite it with one of the protocols listed by chronosctl explain job.dispatch",
        )
    document: Document = {
        "name": name,
        "description": str(job.get("displayname") or f"Dkron {name}"),
        **timing,
        **work,
        "concurrency": "forbid" if jobs[name].get("concurrency") == "forbid" else "allow",
        "missed_run_policy": "ignore",
        "retry_policy": retry_policy_of(retries, 0, differs),
    }
    if parent := str(job.get("parent_job") or ""):
        job.ignore("timezone", because="Dkron never schedules a dependent job itself")
        document["dependencies"] = [parent]
        if timing["schedule"].startswith(("@every", MANUALLY)):
            differs.append(f"does not start as soon as {parent} succeeds: add a trigger for that")
        else:
            notes.append(
                f"has the same fire times as {parent}, and starts once that job has succeeded"
            )
        if document["concurrency"] == "forbid" and timing["schedule"] != MANUALLY:
            differs.append(
                f"skips a fire time while its previous run is waiting for {parent} or running, "
                f"whereas Dkron skips it only if that run is still going when {parent} succeeds"
            )
    for field, key in (("starts_at", "starts_at"), ("ends_at", "expires_at")):
        if job.get(key):
            document[field] = job.whole(key)
    _describe_nodes(job.whole("tags") or {}, differs, notes)
    if missing := [child for child in job.whole("dependent_jobs") or () if child not in jobs]:
        notes.append(f"Dkron then starts {', '.join(missing)}, which this file does not contain")
    if address := job.get("owner_email"):
        differs.append(f"sends no mail to {address}: create an alert rule instead")
    return SourceJob(
        name=name,
        schedule=str(job.get("schedule") or ""),
        document=document,
        differs=tuple(differs),
        sources=(job,),
        notes=tuple(notes),
        remarks=tuple(remarks),
        needs=(parent,) if parent else (),
        timing_from=str(root["name"]) if parent else "",
        is_off=bool(job.get("disabled")),
    )


def _root_job(job: Mapping[str, Any], jobs: Mapping[str, Document]) -> Mapping[str, Any]:
    """Return the first job in a chain of Dkron parent jobs."""
    for _ in range(_GENERATIONS_MAX):
        if not (parent := job.get("parent_job")):
            return job
        if parent not in jobs:
            raise UnsupportedItem(
                f"depends on {parent}, which is not in the file",
                "export all jobs: a dependent job takes its schedule from its parent",
            )
        job = jobs[parent]
    raise UnsupportedItem(
        f"has more than {_GENERATIONS_MAX} ancestors, or depends on itself", "check its parent_job"
    )


def _timing(job: Mapping[str, Any]) -> Document:
    """Convert a Dkron schedule, which has six fields with the seconds first, to job fields.

    The time zone is empty if Dkron uses that of its machine.
    """
    schedule = str(job.get("schedule") or "")
    timezone = str(job.get("timezone") or "")
    if prefixed := _ZONE_PREFIX.fullmatch(schedule):
        timezone, schedule = prefixed.groups()
    elif schedule.startswith("@"):  # Dkron does not apply the job's time zone to these
        timezone = ""
    if schedule.lower() == _MINUTELY:
        schedule = "0 * * * * *"
    schedule = _resolve_hashes(schedule, str(job["name"]))
    return {"schedule": schedule, "timezone": timezone, "dialect": "robfig", "dst": "both"}


def _resolve_hashes(schedule: str, name: str) -> str:
    """Replace each `~` with the value that Dkron derives from the sum of the name's characters.

    >>> _resolve_hashes("0 0 ~ * * *", "nightly-report")
    '0 0 16 * * *'
    """
    fields = schedule.split()
    if "~" not in schedule or len(fields) != len(_HASH_RANGES):
        return schedule
    total = sum(map(ord, name))
    return " ".join(
        field.replace("~", str(lowest + total % count))
        for field, (lowest, count) in zip(fields, _HASH_RANGES, strict=True)
    )


def _describe_nodes(tags: Mapping[str, Any], differs: list[str], notes: list[str]) -> None:
    """Report where Dkron runs a job: on all nodes with its tags, or as many as `VALUE:N` says."""
    parts = {key: str(value).split(":") for key, value in tags.items()}
    counts = [
        int(part[1]) if part[1].isdecimal() else 0 for part in parts.values() if len(part) == 2
    ]
    selector = ", ".join(f"{key}={part[0]}" for key, part in parts.items())
    if not counts:
        nodes = f"every node with {selector}" if selector else "every node"
        differs.append(f"runs once, whereas Dkron runs it on {nodes}")
    elif min(counts) != 1:
        differs.append(f"runs once, whereas Dkron runs it on {min(counts)} nodes with {selector}")
    else:
        notes.append(f"Dkron runs it on one node with {selector}")


def _command(
    name: str, config: SourceFields, options: ImportOptions, differs: list[str]
) -> Document:
    """Convert the settings of the shell executor to a job's target and timeout."""
    command = str(config.get("command") or "")
    if str(config.get("shell")) not in _TRUE:
        command = shlex.join(_split_words(command))
    pairs = (entry.partition("=") for entry in str(config.get("env") or "").split(",") if entry)
    variables = {key.strip(): value for key, _, value in pairs}
    if _JOB_NAME_VARIABLE in command:
        variables[_JOB_NAME_VARIABLE] = name
    user, _, group = str(config.get("su") or "").partition(":")
    if user and options.place.connection:
        differs.append(f"runs as the connection's user, whereas Dkron runs it as {user}")
    if group:
        differs.append(f"runs with its user's groups, whereas Dkron uses the group {group}")
    command_options = {
        "directory": str(config.get("cwd") or ""),
        "env": environment_of(variables, options.secrets),
        "input": escape(base64.b64decode(config.get("payload") or "").decode()),
        "user": user,
    }
    timeout = str(config.get("timeout") or "")
    return options.place.target(escape(command), command_options) | {
        "timeout": timeout if timeout.strip("0hms") else COMMAND_TIMEOUT
    }


def _split_words(command: str) -> list[str]:
    r"""Split a command as Dkron does without a shell: quotes apply, but nothing is expanded.

    >>> _split_words('''echo /etc/* "$HOME" a\\ 'b c' ''')
    ['echo', '/etc/*', '$HOME', 'a b c']
    """
    words: list[list[str]] = [[]]
    for piece in _WORD_PIECE.finditer(command):
        if piece["syntax"]:
            raise UnsupportedItem(
                f"its command has an unquoted {piece[0]}, but Dkron runs it without a shell",
                'set "shell": "true" if it is meant as shell syntax, or else remove it',
            )
        if piece["space"]:
            words.append([])
        elif piece["double"] is not None:
            words[-1].append(re.sub(r"(?s)\\(.)", r"\1", piece["double"]))
        else:
            words[-1].append(piece["single"] or piece["escaped"] or piece["plain"] or "")
    return ["".join(word) for word in words if word]


def _request(config: SourceFields, differs: list[str]) -> Document:
    """Convert the settings of the HTTP executor to a job's webhook, timeout and condition."""
    config.ignore("debug", because="it only adds to the output")
    config.accept("tlsNoVerifyPeer", "false", "0", False)
    pairs = (line.partition(":") for line in json.loads(config.get("headers") or "[]") if line)
    headers = {name.strip(): value.strip() for name, _, value in pairs}
    differs += [
        f"sends the whole header {name}, whereas Dkron cuts its value at the first colon"
        for name, value in headers.items()
        if ":" in value
    ]
    webhook: Document = {
        "url": escape(str(config.get("url") or "")),
        "method": str(config.get("method") or "GET").upper(),
        "headers": {name: escape(value) for name, value in headers.items()},
        "body": escape(str(config.get("body") or "")),
        "follow_redirects": True,
    }
    differs += content_type_differences(webhook, "Dkron")
    if codes := str(config.get("expectCode") or "").replace(",", " ").split():
        webhook["success_codes"] = [int(code) for code in codes]
    else:
        differs.append("fails unless the status is 2xx, whereas Dkron accepts any status")
    seconds = str(config.get("timeout", ""))
    timeout_s = int(seconds) if seconds.isdecimal() else _HTTP_TIMEOUT_S
    request: Document = {
        "webhook": webhook,
        "timeout": timeout_of(timeout_s, limits.CALL_TIMEOUT.maximum, differs),
    }
    if pattern := config.get("expectBody"):
        request["success_condition"] = body_matches(str(pattern), "expectBody")
    return request


importers.register("dkron")(
    Importer(
        title="Dkron",
        things="jobs",
        export=("curl -fsS http://localhost:8080/v1/jobs > jobs.json",),
        read=_read,
        runs_by="command",
    )
)
