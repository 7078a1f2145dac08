"""A job's document as the rows of log entries below level 8 have it."""

from __future__ import annotations

from engine.model.jobs.job import Document, Job
from engine.model.jobs.job_document import job_document


def stored_document(job: Job) -> Document:
    """Return a job's document, with the list `compatibility` if it has not been converted yet.

    Nodes of release 0.2.0 write that list, and all nodes must have equal rows.
    """
    document = job_document(job)
    if not job.spec.compatibility:
        return document
    fields, behaviors = [*document.items()], [*map(str, job.spec.compatibility)]
    fields.insert([*document].index("dependencies"), ("compatibility", behaviors))
    return dict(fields)
