"""Jobs that run elsewhere as the checks that Healthchecks would make of them, and back.

The name of the job is the `slug`. The free `name` is the first line of its description, which is
empty where both are the same, and `desc` is the rest.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Iterable, Mapping
from operator import attrgetter
from typing import Annotated, Any, Final, Literal, NamedTuple
from unicodedata import normalize

from pydantic import ConfigDict, Field, ValidationError

from app.visible.capabilities import may_ping
from engine.core.clock import SECOND_US, to_datetime
from engine.core.durations import format_duration, parse_duration
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import Instant
from engine.guard.access import Access
from engine.history.reported import Reported, Run
from engine.model.checked import Checked, problem_of
from engine.model.document import job_document
from engine.model.execution import Execution
from engine.model.job import Document, Job
from engine.model.resource import Resource
from engine.model.targets.heartbeat import heartbeat_of, key_of
from engine.state.view import View

NAMESPACE: Final = "default"
_EVERY: Final = "@every"
_OTHER: Final = re.compile(r"[^a-z0-9_]+")

Seconds = Annotated[int, Field(ge=60, le=31_536_000)]
Blank = Literal[""]
Off = Literal[False]
Unique = Literal["name", "slug", "tags", "timeout", "grace"]


class Unserved(Checked):
    """What nothing here goes by: only the default is taken, and always told."""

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
    """What a client says of a check; what it does not say has the default of Healthchecks."""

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
    """Check what a client says.

    Raises:
        InvalidDocument: one problem per fault.
    """
    try:
        return Asked.model_validate(document)
    except ValidationError as error:
        raise InvalidDocument(map(_problem, error.errors())) from None


def _problem(fault: Any) -> Problem:
    field = fault["loc"][0]
    if field == "channels":
        return Problem(field, "cannot be chosen: rules say who is told", 'leave it out, or "*"')
    if field in Unserved.model_fields:
        return Problem(field, f"{fault['input']!r} is not served here", "leave it out")
    return problem_of(fault, Asked)


# ---- from a check to its job --------------------------------------------------------------------


def job_of(asked: Asked, stored: Job | None, name: str) -> Document:
    """The document of a job as a client wants it; of one that exists, what is not said stays.

    Args:
        asked: what the client says.
        stored: the job that it is about, if there is one.
        name: what the job is called.
    """
    said = asked.model_fields_set if stored else set(Asked.model_fields)
    document = job_document(stored) if stored else {"namespace": NAMESPACE, "enabled": True}
    document["name"] = name
    if asked.schedule:
        document["schedule"] = asked.schedule
    elif "timeout" in said:
        document["schedule"] = f"{_EVERY} {format_duration(asked.timeout * SECOND_US)}"
    if "tz" in said:
        document["timezone"] = asked.tz
    if "tags" in said:
        document["tags"] = tags_of(asked.tags)
    title, desc = title_of(stored) if stored else ("", "")
    title = " ".join(asked.name.splitlines()) if "name" in said else title
    desc = asked.desc if "desc" in said else desc
    first = "" if title == name else title
    document["description"] = f"{first}\n{desc}" if desc else first
    if "grace" in said:
        heartbeat = heartbeat_of(stored.spec) if stored else None
        grace = format_duration(asked.grace * SECOND_US)
        options = heartbeat.model_dump() if heartbeat else {}
        options |= {"grace": grace, "longest": grace}
        document["dispatch"] = {"type": "heartbeat", "heartbeat": options}
    return document


def slug_of(name: str) -> str:
    """What a check of a free name is called.

    >>> slug_of("Database Backup (Zürich)"), slug_of("")
    ('database-backup-zurich', 'check')
    """
    plain = normalize("NFKD", name).encode("ascii", "ignore").decode().lower()
    return _OTHER.sub("-", plain).strip("-_") or "check"


def tags_of(text: str) -> dict[str, str]:
    """Words as tags; of two with the same key the second stays one word.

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
    """The free name of a job, and what else is said of it."""
    first, _, rest = job.spec.description.partition("\n")
    return first or job.name, rest


def words_of(job: Job) -> list[str]:
    """The tags of a job, each as a word."""
    return [f"{key}:{value}" if value else key for key, value in job.spec.tags.items()]


def timing_of(job: Job) -> Document:
    """`timeout` in seconds where a job has a period, else `schedule` and `tz`."""
    word, _, period = job.spec.schedule.strip().partition(" ")
    if word.lower() == _EVERY:
        return {"timeout": parse_duration(period) // SECOND_US}
    return {"schedule": job.spec.schedule, "tz": job.spec.timezone}


def grace_of(job: Job) -> int:
    """How late the first ping may come, seconds."""
    heartbeat = heartbeat_of(job.spec)
    return heartbeat.grace_us // SECOND_US if heartbeat else 0


def is_meant(asked: Asked, job: Job) -> bool:
    """Whether a job has all that `unique` names as the client says it."""
    known = {
        "name": title_of(job)[0],
        "slug": job.name,
        "tags": job.spec.tags,
        "timeout": timing_of(job).get("timeout"),
        "grace": grace_of(job),
    }
    said = asked.model_dump() | {"tags": tags_of(asked.tags)}
    return all(known[field] == said[field] for field in asked.unique)


def unique_key_of(job: Job) -> str:
    """The 40 hexadecimal digits by which read-only clients identify a check."""
    return hashlib.blake2b(job.id.encode(), digest_size=20).hexdigest()


def _addresses(job: Job, access: Access, base: str) -> Document:
    """The fields that contain the UUID, or what Healthchecks gives read-only keys instead."""
    if not may_ping(access, job):
        return {"unique_key": unique_key_of(job)}
    key = key_of(job)
    url = f"{base}/api/v3/checks/{key}"
    return {
        "uuid": key,
        "ping_url": f"{base}/ping/{key}",
        "update_url": url,
        "pause_url": f"{url}/pause",
        "resume_url": f"{url}/resume",
        "channels": "",
    }


def check_document(
    job: Job, view: View, access: Access, now: Instant, known: Reported, base: str
) -> Document:
    """A job as a check.

    Args:
        job: one that runs elsewhere.
        view: knows what is open and due.
        access: of the caller.
        now: decides whether it is late.
        known: what it reported.
        base: the URL of this service.
    """
    name, desc = title_of(job)
    status, due = _status(job, view, now, known), view.next_us(job.id)
    is_busy = view.is_busy(job.id)  # asked first: of thousands few are
    started = sum(bool(one.started_us) for one in view.open_executions(job.id)) if is_busy else 0
    took = {} if known.duration_ms is None else {"last_duration": int(known.duration_ms / 1000)}
    return {
        "name": name,
        "slug": job.name,
        "tags": " ".join(words_of(job)),
        "desc": desc,
        "grace": grace_of(job),
        "n_pings": known.pings + started,
        "status": status,
        "started": started > 0,
        "last_ping": second(known.last_us),
        "next_ping": second(due) if status in ("up", "grace") else None,
        **took,
        # A paused job takes pings, and stays paused.
        "manual_resume": True,
        **_UNSERVED,
        **_addresses(job, access, base),
        **timing_of(job),
    }


def _status(job: Job, view: View, now: Instant, known: Reported) -> str:
    if not job.enabled or view.pause_at(job, now):
        return "paused"
    if known.is_up is None:
        return "new"
    if not known.is_up:
        return "down"
    due = view.next_us(job.id)
    return "grace" if due is not None and due <= now else "up"


def kind_of(channel: Resource) -> str:
    """What Healthchecks calls the way in which a channel tells."""
    scheme = str(channel.body.get("where", "")).partition(":")[0]
    return {"smtp": "email", "smtps": "email", "http": "webhook", "https": "webhook"}.get(
        scheme, scheme
    )


class Ping(NamedTuple):
    """A ping as the history can tell it; `kind` is `start`, `success` or `fail`."""

    at_us: Instant
    kind: str
    source: str
    text: str = ""
    duration_ms: float | None = None


def pings_of(runs: Iterable[Run], begun: Iterable[Execution]) -> list[Ping]:
    """The pings of runs that are over and of those that are not, newest first."""
    found = [Ping(one.started_us, "start", one.node) for one in begun if one.started_us]
    for run in runs:
        if run.started_us is not None:
            found.append(Ping(run.started_us, "start", run.source))
        if run.is_reported:
            kind = "success" if run.is_success else "fail"
            found.append(Ping(run.ended_us, kind, run.source, run.text, run.duration_ms))
    return sorted(found, key=attrgetter("at_us"), reverse=True)


def ping_document(ping: Ping, number: int, url: str) -> Document:
    """A ping of the check at `url`; how it was sent is not kept."""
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


def second(instant: Instant | None) -> str | None:
    """An instant as Healthchecks writes it: in whole seconds, with its offset."""
    return to_datetime(instant // SECOND_US * SECOND_US).isoformat() if instant else None
