"""Links to the pages that show what a run waits for, or why it did not run."""

from __future__ import annotations

from contextlib import suppress
from typing import Final, NamedTuple

from app.client.errors import ApiError
from app.console.session import Console
from engine.model.runs.reason import Reason

UPSTREAM_LINKS_MAX: Final = 5


class _Page(NamedTuple):
    label: str
    path: str
    permission: str


_PAGES: Final[dict[str, _Page]] = {
    Reason.POLICY: _Page("The policies", "policies", "policy:read"),
    Reason.CAPACITY: _Page("The quotas and semaphores", "namespaces", "semaphore:read"),
    Reason.RATE_QUOTA: _Page("The quotas", "namespaces", "semaphore:read"),
    Reason.TARGET: _Page("The circuit breakers", "targets", "execution:read"),
    Reason.WORKER: _Page("The workers", "cluster", "job:read"),
}


def link_reason(console: Console, reason_code: str, job_id: str) -> None:
    """Show links to what holds back a run of a job, if the user may see it."""
    if (page := _PAGES.get(reason_code)) and console.may(page.permission):
        console.link(page.label, page.path)
    elif reason_code == Reason.DEPENDENCY:
        with suppress(ApiError):  # the job was deleted, or the user may see only its runs
            job = console.client.jobs.read(job_id)
            dependencies = job.get("dependencies")
            for name in dependencies["depends_on"][:UPSTREAM_LINKS_MAX] if dependencies else ():
                ref = name if "/" in name else f"{job['namespace']}/{name}"
                console.link(f"The job {ref}", "job", id=ref)
