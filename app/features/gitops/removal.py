"""Deletes the resources that a commit removes, each before the resources that it refers to."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence

from app.features.gitops.plan import live_resource
from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import JobId, new_request_id
from engine.model.jobs.dependencies import sort_by_dependencies
from engine.model.jobs.job import Job
from engine.model.jobs.job_references import job_started_by, jobs_used_by
from engine.model.references import protected_keys
from engine.model.resource import Resource
from engine.model.workflows.workflow import jobs_run_by
from engine.state.view import View


async def remove(view: View, gate: Gate, keys: Sequence[str], actor: str, comment: str) -> None:
    """Delete jobs and other resources by their keys. A rejected deletion does not stop the others.

    Raises:
        InvalidDocument: some deletions were rejected.
    """
    live = {key: item for key in keys if (item := live_resource(view, key))}
    problems = []
    for key, deleted_with in _in_deletion_order(live):
        item, request_id = live_resource(view, key), new_request_id()
        try:
            if isinstance(item, Job):
                await gate.jobs.delete(
                    item.id, actor=actor, request_id=request_id, deleted_with=deleted_with
                )
            elif item is not None:  # a user's API keys are deleted with the user
                await gate.resources.delete(
                    item, actor=actor, request_id=request_id, comment=comment
                )
        except Refused as error:
            problems.append(Problem(key, f"cannot be removed: {error}"))
    InvalidDocument.raise_if_any(problems)


def _in_deletion_order(live: dict[str, Job | Resource]) -> Iterator[tuple[str, tuple[JobId, ...]]]:
    """Yield resource keys in deletion order: triggers, jobs, then other resources.

    Each key comes with its value for `DeleteJob.deleted_with`.
    """
    jobs = {key: item for key, item in live.items() if isinstance(item, Job)}
    resources = {key: item for key, item in live.items() if isinstance(item, Resource)}
    triggers = [key for key, resource in resources.items() if job_started_by(resource)]
    yield from ((key, ()) for key in triggers)
    yield from _jobs_in_deletion_order(jobs)
    refs = {
        key: protected_keys(resource) for key, resource in resources.items() if key not in triggers
    }
    yield from ((key, ()) for key in reversed(sort_by_dependencies(refs)[0]))


def _jobs_in_deletion_order(jobs: dict[str, Job]) -> Iterator[tuple[str, tuple[JobId, ...]]]:
    keys = {f"{job.namespace}/{job.name}": key for key, job in jobs.items()}
    specs = {name: jobs[key].spec for name, key in keys.items()}
    order, cycle = sort_by_dependencies(
        {name: jobs_used_by(spec) - {name} for name, spec in specs.items()}
    )
    run_by: defaultdict[str, list[JobId]] = defaultdict(list)
    if cycle:  # only steps can close a cycle, so these references are waived
        order, _ = sort_by_dependencies({name: spec.depends_on for name, spec in specs.items()})
        for job in jobs.values():
            for name in jobs_run_by(job.spec):
                run_by[name].append(job.id)
    return ((keys[name], tuple(run_by[name])) for name in reversed(order))
