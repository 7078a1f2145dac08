"""Extra fields for job lists: each job's recent runs and a description of its schedule."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from app.features.jobs.schemas import ListedJob, RecentRun
from app.node.services import Services
from engine.core.clock import rfc3339
from engine.model.jobs.job import Job
from engine.timing.explain import explain


def add_recent_runs(
    services: Services, jobs: Sequence[Job], listed: Sequence[ListedJob], most: int
) -> None:
    """Add each job's schedule description and latest `most` scheduled runs to its list entry."""
    runs: dict[str, list[RecentRun]] = defaultdict(list)
    table = services.queries.runs_of_jobs([job.id for job in jobs], most, with_injected=True)
    for row in table.to_pylist():
        runs[row["job_id"]].append(
            {
                "execution_id": row["id"],
                "scheduled_time": rfc3339(row["at_us"]),
                "duration_ms": row["duration_ms"],
                "failed": row["failed"],
            }
        )
    for job, entry in zip(jobs, listed, strict=True):
        entry["words"] = explain(job.spec.timing, job.id)
        entry["recent_runs"] = runs[job.id]
