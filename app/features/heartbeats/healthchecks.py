"""Converts between heartbeat jobs and checks in the Healthchecks API format.

The job's name is the check's `slug`. The check's display `name` is the first line of the job's
description, which is empty if it equals the slug. `desc` is the rest of the description.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping
from operator import attrgetter
from typing import Annotated, Any, Final, Literal, NamedTuple
from unicodedata import normalize

from pydantic import ConfigDict, Field, ValidationError

from app.auth.scoped.capabilities import may_ping
from engine.core.clock import SECOND_US, to_datetime
from engine.core.durations import format_duration, parse_duration
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.guard.access import Access
from engine.history.queries.heartbeat_pings import PingedRun, PingSummary
from engine.model.jobs.job import Document, Job
from engine.model.jobs.job_document import job_document
from engine.model.resource import Resource
from engine.model.runs.execution import Execution
from engine.model.targets.heartbeat import heartbeat_of, key_of
from engine.model.validation.checked import PROBLEMS_MAX, Checked, problem_of
from engine.state.view import View
from engine.timing.parse import is_plain_interval

NAMESPACE: Final = "default"
_EVERY: Final = "@every"
_NON_SLUG_CHARACTERS: Final = re.compile(r"[^a-z0-9_]+")

Seconds = Annotated[int, Field(ge=60, le=31_536_000)]
Blank = Literal[""]
Off = Literal[False]
Unique = Literal["name", "slug", "tags", "timeout", "grace"]


class ApiRoot(NamedTuple):
    """The base URL of this service, and the version of the Healthchecks API that was called."""

    base: str
    version: int

    def check_url(self, key: object) -> str:
        """Return the URL of the check with this UUID."""
        return f"{self.base}/api/v{self.version}/checks/{key}"


class Unserved(Checked):
    """Unsupported Healthchecks fields. Only their defaults are accepted, and always returned."""

    model_config = ConfigDict(extra="ignore", strict=True)

    methods: Blank = ""
    subject: Blank = ""
    subject_fail: Blank = ""
    start_kw: Blank = ""
    success_kw: Blank = ""
    failure_kw: Blank = ""
    filter_subject: Off = False
    filter_body: Off = False
    filter_http_body: Off = False
    filter_default_fail: Off = False


class Asked(Unserved):
    """A Healthchecks check as a client submits it. Omitted fields get the Healthchecks defaults."""

    name: Annotated[str, Field(max_length=100)] = ""
    slug: Annotated[str, Field(max_length=100, pattern=r"^[a-z0-9_-]*$")] = ""
    tags: str = ""
    desc: str = ""
    timeout: Seconds = 86_400
    grace: Seconds = 3_600
    schedule: Annotated[str, Field(max_length=100)] = ""
    tz: str = "UTC"
    unique: tuple[Unique, ...] = Field(default=(), strict=False)
    manual_resume: bool = True
    channels: Literal["", "*"] = ""


_UNSERVED: Final = Unserved().model_dump()


def read_check(document: Mapping[str, Any]) -> Asked:
    """Validate a check that a Healthchecks client submitted.

    Raises:
        InvalidDocument: the check is invalid. Lists every problem.
    """
    try:
        return Asked.model_validate(document)
    except ValidationError as error:
        raise InvalidDocument(map(_problem, error.errors()[:PROBLEMS_MAX])) from None


def _problem(error: Any) -> Problem:
    field = error["loc"][0]
    if field == "channels":
        return Problem(
            field,
            "cannot be set per check: alert rules decide who is notified",
            'omit it, or use "*"',
        )
    if field in Unserved.model_fields:
        return Problem(field, f"{error['input']!r} is not supported", "leave it out")
    return problem_of(error, Asked)


# ---- from a check to its job --------------------------------------------------------------------


def job_of(check: Asked, stored: Job | None, name: str) -> Document:
    """Build a job document from a check. For an existing job, omitted fields are kept.

    Args:
        check: the check as the client submitted it.
        stored: the existing job, if there is one.
        name: the job's name.
    """
    provided = check.model_fields_set if stored else set(Asked.model_fields)
    document = job_document(stored) if stored else {"namespace": NAMESPACE, "enabled": True}
    document["name"] = name
    if check.schedule:
        document["schedule"] = check.schedule
    elif "timeout" in provided:
        document["schedule"] = f"{_EVERY} {format_duration(check.timeout * SECOND_US)}"
    if "tz" in provided:
        document["timezone"] = check.tz
    if "tags" in provided:
        document["tags"] = tags_of(check.tags)
    title, desc = title_of(stored) if stored else ("", "")
    title = " ".join(check.name.splitlines()) if "name" in provided else title
    desc = check.desc if "desc" in provided else desc
    first = "" if title == name else title
    document["description"] = f"{first}\n{desc}" if desc else first
    heartbeat = heartbeat_of(stored.spec) if stored else None
    options = heartbeat.model_dump() if heartbeat else {}
    if "grace" in provided:
        grace = format_duration(check.grace * SECOND_US)
        options |= {"grace": grace, "longest": grace}
    if "manual_resume" in provided:
        options["resume_on_ping"] = not check.manual_resume
    document["dispatch"] = {"type": "heartbeat", "heartbeat": options}
    return document


def slug_of(name: str) -> str:
    """Derive a Healthchecks check's slug from its display name.

    >>> slug_of("Database Backup (Zürich)"), slug_of("")
    ('database-backup-zurich', 'check')
    """
    plain = normalize("NFKD", name).encode("ascii", "ignore").decode().lower()
    return _NON_SLUG_CHARACTERS.sub("-", plain).strip("-_") or "check"


def tags_of(text: str) -> dict[str, str]:
    """Parse space-separated `key:value` tags. A repeated key's tag is kept as one word.

    >>> tags_of("prod db:main db:copy")
    {'prod': '', 'db': 'main', 'db:copy': ''}
    """
    tags: dict[str, str] = {}
    for word in text.split():
        key, _, value = word.partition(":")
        if key and value and key not in tags:
            tags[key] = value
        else:
            tags[word] = ""
    return tags


# ---- from a job to its check --------------------------------------------------------------------


def title_of(job: Job) -> tuple[str, str]:
    """Split a job's description into a Healthchecks check's display name and its `desc`."""
    first, _, rest = job.spec.description.partition("\n")
    return first or job.name, rest


def tag_words(job: Job) -> list[str]:
    """Format each of a job's tags as `key:value`, or `key` if it has no value."""
    return [f"{key}:{value}" if value else key for key, value in job.spec.tags.items()]


def timing_of(job: Job) -> Document:
    """Return `timeout` in seconds for an interval job, otherwise `schedule` and `tz`."""
    if is_plain_interval(job.spec.schedule):
        period = job.spec.schedule.split()[1]
        return {"timeout": parse_duration(period) // SECOND_US}
    return {"schedule": job.spec.schedule, "tz": job.spec.timezone}


def grace_of(job: Job) -> int:
    """Return a heartbeat job's grace period: how late its first ping may be, in seconds."""
    heartbeat = heartbeat_of(job.spec)
    return heartbeat.grace_us // SECOND_US if heartbeat else 0


def matches_unique(check: Asked, job: Job) -> bool:
    """Return whether a job matches a Healthchecks check in every field listed in `unique`."""
    actual = {
        "name": title_of(job)[0],
        "slug": job.name,
        "tags": job.spec.tags,
        "timeout": timing_of(job).get("timeout"),
        "grace": grace_of(job),
    }
    requested = check.model_dump() | {"tags": tags_of(check.tags)}
    return all(actual[field] == requested[field] for field in check.unique)


def unique_key_of(job: Job) -> str:
    """Return the 40 hexadecimal digits by which read-only clients identify a heartbeat check."""
    return hashlib.blake2b(job.id.encode(), digest_size=20).hexdigest()


def _uuid_fields(job: Job, access: Access, root: ApiRoot) -> Document:
    """Return a Healthchecks check's fields with its UUID, or `unique_key` if read-only."""
    if not may_ping(access, job):
        return {"unique_key": unique_key_of(job)}
    key = key_of(job)
    url = root.check_url(key)
    return {
        "uuid": key,
        "ping_url": f"{root.base}/ping/{key}",
        "update_url": url,
        "pause_url": f"{url}/pause",
        "resume_url": f"{url}/resume",
        "channels": "",
    }


def check_document(
    job: Job, view: View, access: Access, now: Instant, reported: PingSummary, root: ApiRoot
) -> Document:
    """Represent a heartbeat job as a Healthchecks check.

    Args:
        job: the heartbeat job.
        view: the cluster state, for open runs and due times.
        access: the caller's permissions.
        now: the current time, which decides whether the check is late.
        reported: a summary of the job's pings.
        root: the base URL and the API version.
    """
    name, desc = title_of(job)
    status, due = _status(job, view, now, reported), view.next_us(job.id)
    is_busy = view.is_busy(job.id)  # cheap check first: few of thousands of jobs are busy
    started = (
        sum(bool(execution.started_us) for execution in view.open_executions(job.id))
        if is_busy
        else 0
    )
    if root.version == 1 and started:
        status = "started"
    heartbeat = heartbeat_of(job.spec)
    took = (
        {} if reported.duration_ms is None else {"last_duration": int(reported.duration_ms / 1000)}
    )
    return {
        "name": name,
        "slug": job.name,
        "tags": " ".join(tag_words(job)),
        "desc": desc,
        "grace": grace_of(job),
        "n_pings": reported.pings + started,
        "status": status,
        "started": started > 0,
        "last_ping": format_whole_seconds(reported.last_us),
        "next_ping": format_whole_seconds(due) if status in ("up", "grace") else None,
        **took,
        "manual_resume": not (heartbeat and heartbeat.resume_on_ping),
        **_UNSERVED,
        **_uuid_fields(job, access, root),
        **timing_of(job),
    }


def _status(job: Job, view: View, now: Instant, reported: PingSummary) -> str:
    if not job.enabled or view.pause_at(job, now):
        return "paused"
    if reported.is_up is None:
        return "new"
    if not reported.is_up:
        return "down"
    due = view.next_us(job.id)
    return "grace" if due is not None and due <= now else "up"


def kind_of(channel: Resource) -> str:
    """Return the Healthchecks name for the type of a notification channel."""
    scheme = str(channel.body.get("where", "")).partition(":")[0]
    return {"smtp": "email", "smtps": "email", "http": "webhook", "https": "webhook"}.get(
        scheme, scheme
    )


class Ping(NamedTuple):
    """A ping reconstructed from the run history. `kind` is `start`, `success` or `fail`."""

    at_us: Instant
    kind: str
    source: str
    text: str = ""
    duration_ms: float | None = None


def pings_of(runs: Iterable[PingedRun], begun: Iterable[Execution]) -> list[Ping]:
    """Return the pings of finished and open runs, newest first."""
    pings = [
        Ping(execution.started_us, "start", execution.node)
        for execution in begun
        if execution.started_us
    ]
    for run in runs:
        if run.started_us is not None:
            pings.append(Ping(run.started_us, "start", run.source))
        if run.is_reported:
            kind = "success" if run.is_success else "fail"
            pings.append(Ping(run.ended_us, kind, run.source, run.text, run.duration_ms))
    return sorted(pings, key=attrgetter("at_us"), reverse=True)


def ping_document(ping: Ping, number: int, url: str) -> Document:
    """Represent a ping of the check at `url`. Its HTTP method and agent are not stored."""
    took = {} if ping.duration_ms is None else {"duration": ping.duration_ms / 1000}
    return {
        "type": ping.kind,
        "date": to_datetime(ping.at_us).isoformat(),
        "n": number,
        "scheme": "http",
        "remote_addr": ping.source or None,
        "method": "",
        "ua": "",
        "rid": None,
        **took,
        "body_url": f"{url}/pings/{number}/body" if ping.text else None,
    }


def format_whole_seconds(instant: Instant | None) -> str | None:
    """Format an instant as Healthchecks does: in whole seconds, with a UTC offset."""
    return to_datetime(instant // SECOND_US * SECOND_US).isoformat() if instant else None
