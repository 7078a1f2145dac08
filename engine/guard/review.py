"""Decides which job versions need another user's approval, and who may give it."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec import structs

from engine.core.value import Record
from engine.guard.caller import Caller, responsible_user
from engine.guard.need import Need, StateLookup, needs_on_job
from engine.model.adoption import CRONTAB_PREFIX
from engine.model.jobs.job import Job, JobSpec
from engine.model.ownership import REPOSITORY_PREFIX


class Review(Record, frozen=True, kw_only=True):
    """How a write changes a job's review. A write without one leaves a pending review pending.

    The proposer decides this, because the log does not contain the caller's permissions.

    Attributes:
        approves: the version that the write approves, or 0. It must be the job's current version.
        authors: the users whose changes in this write, if it makes any, need approval.
    """

    approves: int = 0
    authors: tuple[str, ...] = ()


def review_of_write(
    known: StateLookup, actor: str, before: Job | None, spec: JobSpec, *, enables: bool
) -> Review | None:
    """Return what it means for a job's review that `actor` saves `spec`, or enables the job."""
    if not isinstance(actor, Caller) or actor.startswith((REPOSITORY_PREFIX, CRONTAB_PREFIX)):
        return None  # neither the node nor a sync has looked at the pending changes
    person = responsible_user(known, actor) or str(actor)
    need = Need("job:enable", spec.namespace, spec.tags)
    authors = (person,) if actor.access.requires_review(need, person) else ()
    approves = before.version if enables and before and before.needs_review else 0
    return Review(approves=approves, authors=authors) if approves or authors else None


def with_review(job: Job, review: Review | None, actor: str) -> Job:
    """Return a job with a write's approval and unreviewed authors recorded."""
    if review is None:
        return job
    pending = () if review.approves else job.authored_by
    authors = tuple(dict.fromkeys((*pending, *review.authors)))
    return structs.replace(
        job, needs_review=bool(authors), authored_by=authors, approved_by="" if authors else actor
    )


def approval_needs(job: Job | None) -> Iterator[Need]:
    """Yield the permission to enable or approve a job, for its last editor and every author."""
    for need in needs_on_job("job:enable", job):
        yield need
        for author in job.authored_by if job else ():
            yield need._replace(author=author)
