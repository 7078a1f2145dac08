"""Creates the background task that deletes jobs after their last run."""

from __future__ import annotations

from app.features.jobs.finished_jobs import FinishedJobCleaner
from app.node.context import NodeContext


def finished_job_cleaner(node: NodeContext) -> FinishedJobCleaner:
    return FinishedJobCleaner(node.id, node.store)
