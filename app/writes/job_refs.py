"""Resolves the references by which users name a job: an ID, `namespace/name`, or a name alone.

A name alone is in the namespace that the request gives, or else in `default`.
"""

from __future__ import annotations

from collections.abc import Iterable
from itertools import islice
from typing import Final

from engine.core.ids import qualified_ref
from engine.model.jobs.job import Job
from engine.state.view import View

SUGGESTIONS_MAX: Final = 3
COMPARED_MAX: Final = 200
"""How many names are compared with a misspelled one, which takes about 30 µs each."""


def lookup_job(view: View, ref: str, namespace: str | None = None) -> Job | None:
    """Return the job that a user's reference names, or None."""
    return view.job(ref) or view.job(qualified_ref(ref, namespace))


def similar_jobs(jobs: Iterable[Job], ref: str) -> list[str]:
    """Return the full names of the jobs that an unknown reference may mean, likeliest first."""
    from difflib import get_close_matches  # only errors need it

    name = ref.rpartition("/")[2]
    alike = [job for job in jobs if job.name[:1].lower() == name[:1].lower()]
    if any(job.name == name for job in alike):
        close = [name]
    else:
        close = get_close_matches(name, {job.name for job in islice(alike, COMPARED_MAX)})
    matches = sorted(
        (close.index(job.name), f"{job.namespace}/{job.name}") for job in alike if job.name in close
    )
    return [full_name for _, full_name in matches[:SUGGESTIONS_MAX]]
