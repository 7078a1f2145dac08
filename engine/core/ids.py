"""ID generation. Derived IDs are deterministic, so every node computes the same ones."""

from __future__ import annotations

import os
import re
from base64 import urlsafe_b64encode
from hashlib import blake2b
from uuid import UUID

Instant = int
"""Microseconds since 1970-01-01T00:00:00Z."""

JobId = str
ExecutionId = str
RequestId = str

_ID_BYTES = 10
_EMPTY_DIGEST = blake2b(digest_size=_ID_BYTES)
"""Copying a hash object costs half as much as creating one."""


def _digest(*parts: object) -> str:
    return blake2b("\x1f".join(map(str, parts)).encode(), digest_size=_ID_BYTES).hexdigest()


def job_id(request_id: RequestId, position: int = 0) -> JobId:
    """Return the ID of the job that a request creates. `position` is its index in a batch.

    >>> job_id("r1") == job_id("r1", 0) != job_id("r1", 1)
    True
    """
    return "job_" + _digest("job", request_id, position)


def execution_id(job: JobId, generation: int, fire_us: Instant) -> ExecutionId:
    """Return the ID of a job's run at a fire time, which is the same on every node.

    >>> execution_id("j", 1, 0) == execution_id("j", 1, 0) != execution_id("j", 2, 0)
    True
    """
    # `_digest` inlined for speed, because every node computes this for every claim.
    digest = _EMPTY_DIGEST.copy()
    digest.update(f"fire\x1f{job}\x1f{generation}\x1f{fire_us}".encode())
    return "exe_" + digest.hexdigest()


def requested_execution_id(job: JobId, request_id: RequestId) -> ExecutionId:
    """Return the ID of a manually requested run. Repeating the request gives the same ID."""
    return "exe_" + _digest("request", job, request_id)


def work_id(work: str) -> str:
    """Return the ID that all runs of a piece of work share. It is safe as a file name."""
    return "work_" + _digest("work", work)


def event_mark(trigger: str, since: Instant, source: str, event_id: str) -> int:
    """Return a hash that identifies an event for a trigger created at `since`.

    The hash fits in a BIGINT.
    """
    return int(_digest("event", trigger, since, source, event_id)[:16], 16) >> 1


def started_execution_id(job: JobId, mark: int) -> ExecutionId:
    """Return the ID of the run that an event starts, alone or as the first of a batch."""
    return "exe_" + _digest("started", job, mark)


def new_ping_key() -> str:
    """Return a random UUID for the ping URL of a heartbeat job."""
    return str(UUID(bytes=os.urandom(16), version=4))


def ping_key(job: JobId) -> str:
    """Derive the ping UUID of a heartbeat job that has no random key.

    The UUID and the job ID can each be computed from the other.

    >>> job_id_from_ping_key(ping_key("job_0123456789abcdef0123"))
    'job_0123456789abcdef0123'
    """
    digits = job.removeprefix("job_") + _digest("ping", job)[:10]
    # UUID version 8 (RFC 9562), whose layout is application-defined.
    return f"{digits[:8]}-{digits[8:12]}-8{digits[12:15]}-8{digits[15:18]}-{digits[18:]}"


def job_id_from_ping_key(key: str) -> JobId:
    """Return the job ID encoded in a derived ping UUID, or "" if it is not such a UUID."""
    digits = key.replace("-", "").lower()
    job = "job_" + digits[:12] + digits[13:16] + digits[17:22]
    return job if ping_key(job) == key.lower() else ""


def backfill_id(request_id: RequestId) -> str:
    """Return the ID of a requested backfill. Repeating the request gives the same ID."""
    return "bfl_" + _digest("backfill", request_id)


def backfill_execution_id(backfill: str, fire_us: Instant) -> ExecutionId:
    """Return the ID of a backfill's run for one fire time."""
    return "exe_" + _digest("backfill", backfill, fire_us)


def redrive_id(request_id: RequestId) -> str:
    """Return the ID of a redrive (a replay of failed runs). The same request gives the same ID."""
    return "rdr_" + _digest("redrive", request_id)


def redriven_execution_id(redrive: str, run: ExecutionId) -> ExecutionId:
    """Return the ID of the run that replays the failed `run` in a redrive (a bulk replay)."""
    return "exe_" + _digest("redrive", redrive, run)


def repair_id(request_id: RequestId) -> str:
    """Return the ID of a repair. Repeating the request gives the same ID."""
    return "rpr_" + _digest("repair", request_id)


def repair_execution_id(repair: str, work: str) -> ExecutionId:
    """Return the ID of a repair's run for one piece of work."""
    return "exe_" + _digest("repair", repair, work)


def step_execution_id(run: ExecutionId, attempt: int, node: str, item: int) -> ExecutionId:
    """Return the ID of the run for a workflow step, or for one item of a fan-out step."""
    return "exe_" + _digest("step", run, attempt, node, item)


def pause_id(request_id: RequestId) -> str:
    """Return the ID of a requested pause. Repeating the request gives the same ID."""
    return "pau_" + _digest("pause", request_id)


def finding_id(job: JobId, detector: str, first_run: ExecutionId) -> str:
    """Return the ID of the anomaly that a detector found, starting at a job's `first_run`."""
    return "fin_" + _digest("finding", job, detector, first_run)


def incident_id(key: str, opened_at: Instant) -> str:
    """Return the ID of the incident with this cause and opening time."""
    return "inc_" + _digest("incident", key, opened_at)


def message_id(incident: str, openings: int, channel: str, news: str) -> str:
    """Return the ID of an incident notification. The same update gives the same ID."""
    return "msg_" + _digest("message", incident, openings, channel, news)


def person_id(index: int, position: int) -> str:
    """Return a pseudonymous audit ID for a person, from the log position of their first mention.

    The ID reveals nothing about the person.
    """
    return "per_" + _digest("person", index, position)


def model_id(job: JobId, kind: str, trained_at: Instant) -> str:
    """Return the ID of a model trained on a job's runs, or on all runs if `job` is ""."""
    return "mdl_" + _digest("model", job, kind, trained_at)


def imported_execution_id(
    label: str, namespace: str, name: str, scheduled_us: Instant, discriminator: str = ""
) -> ExecutionId:
    """Return the ID of an imported run, derived from its import label, job and time.

    `discriminator` distinguishes runs that have the same time.

    >>> imported_execution_id("a", "n", "j", 0) == imported_execution_id("a", "n", "j", 0)
    True
    """
    parts = ("import", label, namespace, name, scheduled_us)
    return "exe_" + (_digest(*parts, discriminator) if discriminator else _digest(*parts))


def is_job_id(text: str) -> bool:
    """Return whether a text has the form of the ID of a job or of a workflow's inline step."""
    return re.fullmatch(r"job_[0-9a-f]{20}(\..+)?", text) is not None


def qualified_ref(ref: str, namespace: str | None = None) -> str:
    """Return a reference as an ID or `namespace/name`.

    >>> qualified_ref("dump"), qualified_ref("dump", "shop"), qualified_ref("etl/dump", "shop")
    ('default/dump', 'shop/dump', 'etl/dump')
    """
    return ref if "/" in ref or is_job_id(ref) else f"{namespace or 'default'}/{ref}"


def imported_job_id(label: str, namespace: str, name: str) -> JobId:
    """Return the ID that groups the imported runs of a job that does not exist here."""
    return "job_" + _digest("import", label, namespace, name)


class IdempotentRequestId(str):
    """A request ID chosen by the caller, with a digest of the request that it was sent with."""

    __slots__ = ("sent",)
    sent: str

    def __new__(cls, request_id: RequestId, sent: str) -> IdempotentRequestId:
        """Create the request ID and attach the digest of the request's content."""
        key = super().__new__(cls, request_id)
        key.sent = sent
        return key


def sent_under(request_id: RequestId) -> str:
    """Return the content digest attached to a caller-chosen request ID, or "" for others."""
    return request_id.sent if isinstance(request_id, IdempotentRequestId) else ""


def sub_request_id(request_id: RequestId, part: object) -> RequestId:
    """Derive the request ID for one write of a multi-write request, keeping any digest.

    >>> sub_request_id("req_1", "job_2")
    'req_1:job_2'
    >>> sent_under(sub_request_id(IdempotentRequestId("req_1", "digest"), "job_2"))
    'digest'
    """
    name = f"{request_id}:{part}"
    return (
        IdempotentRequestId(name, request_id.sent)
        if isinstance(request_id, IdempotentRequestId)
        else name
    )


def new_query_id() -> str:
    """Return a new random ID for a running SQL query."""
    return "qry_" + os.urandom(12).hex()


def new_salt() -> str:
    """Return a new random salt for audit log hashes, as two halves of 16 characters each."""
    return urlsafe_b64encode(os.urandom(24)).decode()


def new_request_id() -> RequestId:
    """Return a new random request ID, which identifies one client request across retries."""
    return "req_" + os.urandom(12).hex()
