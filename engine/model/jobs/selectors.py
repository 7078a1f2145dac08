"""Job selectors: match jobs by name patterns with `*` and by tags."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from fnmatch import fnmatchcase

from engine.core.ids import JobId
from engine.model.jobs.job import Job
from engine.model.jobs.tags import has_tag, split_tag
from engine.model.runs.execution import Execution
from engine.model.workflows.workflow import owner_name, workflow_id


def matches_name(patterns: Iterable[str], job_id: JobId, name: str) -> bool:
    """Return whether a pattern matches a job's name or, for a step, its workflow's name."""
    names = {name, owner_name(job_id, name)}
    return any(fnmatchcase(candidate, pattern) for pattern in patterns for candidate in names)


def selects(
    names: Sequence[str], tags: Sequence[str], job_id: JobId, job: str, job_tags: Mapping[str, str]
) -> bool:
    """Return whether any name pattern or tag matches a job; with neither, all jobs match.

    `job` is the job's `namespace/name`.

    >>> selects(["etl/*"], [], "job_1", "etl/orders", {})
    True
    >>> selects(["orders"], [], "job_1.load", "etl/orders.load", {})
    True
    >>> selects(["orders"], [], "job_2", "etl/orders.load", {})
    False
    """
    if not names and not tags:
        return True
    patterns = (text if "/" in text else f"*/{text}" for text in names)
    return matches_name(patterns, job_id, job) or any(
        has_tag(job_tags, split_tag(text)) for text in tags
    )


def governing_workflows(job: Job, runs: Iterable[tuple[Execution, Job]]) -> list[Job]:
    """Return the enclosing workflows whose selectors also apply to a run of `job`.

    A selector never follows a step into another namespace. A step's own workflow is left out,
    because the step already has its name and tags.
    """
    owner = workflow_id(job.id)
    return [outer for _, outer in runs if outer.namespace == job.namespace and outer.id != owner]
