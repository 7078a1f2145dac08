"""Names of things: pure functions, so that whoever computes an id computes the same one."""

from __future__ import annotations

import os
from base64 import urlsafe_b64encode
from hashlib import blake2b
from typing import TypeAlias
from uuid import UUID

Instant: TypeAlias = int
"""Microseconds since 1970-01-01T00:00:00Z."""

JobId: TypeAlias = str
ExecutionId: TypeAlias = str
RequestId: TypeAlias = str

_ID_BYTES = 10


def _digest(*parts: object) -> str:
    return _digest_of("\x1f".join(map(str, parts)))


def _digest_of(text: str) -> str:
    return blake2b(text.encode(), digest_size=_ID_BYTES).hexdigest()


def job_id(request_id: RequestId, position: int = 0) -> JobId:
    """The id of the job that a request creates; `position` counts within a batch.

    >>> job_id("r1") == job_id("r1", 0) != job_id("r1", 1)
    True
    """
    return "job_" + _digest("job", request_id, position)


def execution_id(job: JobId, generation: int, fire_us: Instant) -> ExecutionId:
    """The one id of the run of `job` at `fire_us`, whichever node claims it.

    >>> execution_id("j", 1, 0) == execution_id("j", 1, 0) != execution_id("j", 2, 0)
    True
    """
    # What `_digest` would join, written out: each claim asks on every node.
    return "exe_" + _digest_of(f"fire\x1f{job}\x1f{generation}\x1f{fire_us}")


def requested_execution_id(job: JobId, request_id: RequestId) -> ExecutionId:
    """The id of a run that a request asks for: the same request, the same run."""
    return "exe_" + _digest("request", job, request_id)


def event_mark(trigger: str, since: Instant, source: str, event_id: str) -> int:
    """What stands for an event at a trigger that was made at `since`; it fits a BIGINT."""
    return int(_digest("event", trigger, since, source, event_id)[:16], 16) >> 1


def started_execution_id(job: JobId, mark: int) -> ExecutionId:
    """The id of the run that an event starts, alone or as the first of several."""
    return "exe_" + _digest("started", job, mark)


def new_ping_key() -> str:
    """A random UUID for the ping URL of a heartbeat job."""
    return str(UUID(bytes=os.urandom(16), version=4))


def ping_key(job: JobId) -> str:
    """The ping UUID of a heartbeat job that has no random key; it and the id reveal each other.

    >>> pinged_job(ping_key("job_0123456789abcdef0123"))
    'job_0123456789abcdef0123'
    """
    digits = job.removeprefix("job_") + _digest("ping", job)[:10]
    # Version 8 of RFC 9562: its maker says what it means.
    return f"{digits[:8]}-{digits[8:12]}-8{digits[12:15]}-8{digits[15:18]}-{digits[18:]}"


def pinged_job(key: str) -> JobId:
    """The job of such a UUID; empty where it is none of ours."""
    digits = key.replace("-", "").lower()
    job = "job_" + digits[:12] + digits[13:16] + digits[17:22]
    return job if ping_key(job) == key.lower() else ""


def backfill_id(request_id: RequestId) -> str:
    """The id of the backfill that a request asks for: the same request, the same backfill."""
    return "bfl_" + _digest("backfill", request_id)


def backfill_execution_id(backfill: str, fire_us: Instant) -> ExecutionId:
    """The id of the run of a fire time within a backfill."""
    return "exe_" + _digest("backfill", backfill, fire_us)


def redrive_id(request_id: RequestId) -> str:
    """The id of the redrive that a request asks for: the same request, the same redrive."""
    return "rdr_" + _digest("redrive", request_id)


def redriven_execution_id(redrive: str, run: ExecutionId) -> ExecutionId:
    """The id of the replay of a run within a redrive."""
    return "exe_" + _digest("redrive", redrive, run)


def step_execution_id(run: ExecutionId, attempt: int, node: str, item: int) -> ExecutionId:
    """The id of a step of a workflow's run, and of an entry of its list."""
    return "exe_" + _digest("step", run, attempt, node, item)


def pause_id(request_id: RequestId) -> str:
    """The id of the pause that a request asks for: the same request, the same pause."""
    return "pau_" + _digest("pause", request_id)


def finding_id(job: JobId, detector: str, first_run: ExecutionId) -> str:
    """The id of the episode that a detector saw begin with a run of `job`."""
    return "fin_" + _digest("finding", job, detector, first_run)


def incident_id(key: str, opened_at: Instant) -> str:
    """The id of an incident with this cause."""
    return "inc_" + _digest("incident", key, opened_at)


def message_id(incident: str, openings: int, channel: str, news: str) -> str:
    """The id of what a channel hears of an incident: the same news, the same message."""
    return "msg_" + _digest("message", incident, openings, channel, news)


def person_id(index: int, position: int) -> str:
    """By what the audit knows somebody whose name it first met there; it says nothing of them."""
    return "per_" + _digest("person", index, position)


def model_id(job: JobId, kind: str, trained_at: Instant) -> str:
    """The id of one training of a kind of model on the runs of `job`; of all jobs under ""."""
    return "mdl_" + _digest("model", job, kind, trained_at)


def imported_execution_id(
    label: str, namespace: str, name: str, scheduled_us: Instant, which: str = ""
) -> ExecutionId:
    """The id of a run that ended elsewhere: the same import label, job and time, the same run.

    `which` tells runs of one time apart.

    >>> imported_execution_id("a", "n", "j", 0) == imported_execution_id("a", "n", "j", 0)
    True
    """
    parts = ("import", label, namespace, name, scheduled_us)
    return "exe_" + (_digest(*parts, which) if which else _digest(*parts))


def imported_job_id(label: str, namespace: str, name: str) -> JobId:
    """The id under which a job's imported runs are grouped when the job does not exist here."""
    return "job_" + _digest("import", label, namespace, name)


class CallersKey(str):
    """A request id that a caller chose, with a digest of what was sent under it."""

    __slots__ = ("sent",)
    sent: str

    def __new__(cls, request_id: RequestId, sent: str) -> CallersKey:
        """The request id itself, and what it stands for."""
        key = super().__new__(cls, request_id)
        key.sent = sent
        return key


def sent_under(request_id: RequestId) -> str:
    """The digest of what a caller sent under a key of its own; empty for any other request id."""
    return request_id.sent if isinstance(request_id, CallersKey) else ""


def part_of(request_id: RequestId, part: object) -> RequestId:
    """The request id of one write of several; a caller's key stands for what was sent there, too.

    >>> part_of("req_1", "job_2"), sent_under(part_of(CallersKey("req_1", "digest"), "job_2"))
    ('req_1:job_2', 'digest')
    """
    name = f"{request_id}:{part}"
    return CallersKey(name, request_id.sent) if isinstance(request_id, CallersKey) else name


def new_query_id() -> str:
    """A fresh random name for one running query."""
    return "qry_" + os.urandom(12).hex()


def new_salt() -> str:
    """Fresh random text that hides what it is hashed with: two halves of 16 characters."""
    return urlsafe_b64encode(os.urandom(24)).decode()


def new_request_id() -> RequestId:
    """A fresh random key for one intention of one client."""
    return "req_" + os.urandom(12).hex()
