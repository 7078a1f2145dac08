"""Helpers that turn events into short documents for event stream clients.

Each document has `kind` and `text`, and identifies the job, run, node and user where they apply.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from engine.core.ids import Instant, JobId
from engine.model.jobs.job import Document, Job
from engine.model.runs.execution import AttemptResult, Execution

TEXT_MAX: Final = 200


class EventContext(NamedTuple):
    """The context needed to describe an event.

    It has the log entry's time and actor, a job lookup, and the attempt that ended in the same
    entry.
    """

    at: Instant
    actor: str
    find_job: Callable[[JobId], Job | None]
    ended: AttemptResult | None = None
    find_run_job: Callable[[Execution], Job | None] = lambda _: None

    def with_actor(self, kind: str, text: str) -> Document:
        """Return an event document that names the user who caused the event."""
        return summary(kind, text) | {"actor": self.actor}

    def job(self, identity: JobId) -> Document:
        """Return the fields that identify a job: its id, and its name if it still exists."""
        job = self.find_job(identity)
        return job_identity(job) if job else {"job_id": identity}

    def execution(self, execution: Execution, job: Job | None = None) -> Document:
        """Return the fields that identify a run and its job."""
        job = job or self.find_run_job(execution)  # the run stays behind if its job is moved
        return (job_identity(job) if job else self.job(execution.job_id)) | {
            "execution_id": execution.id,
            "status": execution.status.value,
            "attempt": execution.attempt,
            "node_id": execution.node,
        }


def summary(kind: str, text: str) -> Document:
    """Return an event document with a kind and a one-line description."""
    return {"kind": kind, "text": shorten_line(text)}


def job_identity(job: Job) -> Document:
    """Return a job's id, name and namespace as fields of an event document."""
    return {"job_id": job.id, "job_name": job.spec.name, "namespace": job.spec.namespace}


def approximate_duration(us: int) -> str:
    """Format a duration in microseconds as rounded milliseconds or seconds.

    >>> approximate_duration(33_400), approximate_duration(25_010_000), approximate_duration(-5)
    ('33 ms', '25.0 s', '0 ms')
    """
    us = max(0, us)
    return f"{us / 1000:.0f} ms" if us < 1_000_000 else f"{us / 1e6:.1f} s"


def shorten_line(text: str) -> str:
    """Collapse a text onto one line and truncate it to `TEXT_MAX` characters."""
    text = " ".join(text.encode("utf-8", "replace").decode().split())
    return text if len(text) <= TEXT_MAX else text[: TEXT_MAX - 1] + "…"
