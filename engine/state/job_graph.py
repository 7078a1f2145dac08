"""Follows the dependencies between the jobs of a view."""

from __future__ import annotations

from collections.abc import Callable, Iterable

from engine.core.graphs import reachable
from engine.model.jobs.job import Job
from engine.state.view import View


def upstream_of(view: View, job: Job) -> list[Job]:
    """Return the jobs on which a job depends directly."""
    return [upstream for name in job.spec.depends_on if (upstream := view.job(name))]


def with_upstream(view: View, jobs: Iterable[Job]) -> list[Job]:
    """Return some jobs and those on which they depend, directly or through others."""
    return reachable(jobs, lambda job: upstream_of(view, job), _job_id)


def with_downstream(view: View, jobs: Iterable[Job], accepts: Callable[[Job], bool]) -> list[Job]:
    """Return some jobs and the accepted ones that depend on them, directly or through others."""
    return reachable(jobs, lambda job: filter(accepts, view.waited_for_by(job.id)), _job_id)


def with_followers(view: View, *leaders: Job) -> list[Job]:
    """Return some jobs and those that have their fire times, directly or through others."""
    return with_downstream(view, leaders, lambda job: job.spec.follows_upstream)


def _job_id(job: Job) -> str:
    return job.id
