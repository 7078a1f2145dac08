"""Extra fields for job lists: each job's recent runs and a description of its schedule."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from app.node.services import Services
from engine.core.clock import rfc3339
from engine.model.jobs.job import Document, Job
from engine.timing.explain import explain


def job_list_extras(services: Services, jobs: Sequence[Job], most: int) -> list[Document]:
    """Return each job's schedule description and latest `most` scheduled runs, oldest first."""
    runs: dict[str, list[Document]] = defaultdict(list)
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
    return [
        {"words": explain(job.spec.timing, job.id), "recent_runs": runs.get(job.id, [])}
        for job in jobs
    ]
