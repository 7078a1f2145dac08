"""Validates the changed documents of a commit, and names the file of each problem."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from app.features.gitops.errors import with_source_file
from app.features.gitops.plan import CommitDocument, Plan
from app.writes.gate import Gate
from app.writes.job_plan import JobPlan, PlannedJob, plan_jobs
from app.writes.refused import Refused
from app.writes.renames import job_for
from engine.core.errors import InvalidDocument, Problem
from engine.core.graphs import reachable
from engine.core.ids import new_request_id
from engine.model.document_keys import JOB, job_fields
from engine.model.jobs.job import Document
from engine.model.jobs.job_references import jobs_used_by
from engine.model.kinds import KINDS
from engine.state.view import View


async def apply_resources(gate: Gate, plan: Plan, actor: str, *, dry_run: bool) -> Sequence[str]:
    """Write a commit's resources atomically, and return the result for each."""
    sources = plan.wanted_resources
    if not sources:
        return []
    try:
        return await gate.resources.apply(
            [(KINDS[source.document["kind"]], source.document) for source in sources],
            actor=actor,
            request_id=new_request_id(),
            dry_run=dry_run,
            jobs=[job.name for job in plan.wanted_jobs],
        )
    except (InvalidDocument, Refused) as error:
        raise InvalidDocument(_located(error, sources)) from None


async def plan_commit_jobs(
    gate: Gate, plan: Plan, actor: str, *, dry_run: bool
) -> tuple[JobPlan, list[Problem]]:
    """Return the plan for `plan.wanted_jobs`, and the problems of those that are refused."""
    sources = plan.wanted_jobs
    documents = [_job_document(gate.view, source) for source in sources]
    jobs = await plan_jobs(gate, documents, actor, dry_run=dry_run, is_whole=False)
    problems = []
    for index, error in sorted(jobs.refusals.items()):
        problems += _located(error, [sources[index]])
    return jobs, problems


def _job_document(view: View, source: CommitDocument) -> Document:
    """Return a job's fields. A one-time job that may have run gets a seed, as in an export.

    It is then created even if its time has passed, so that a cluster can be rebuilt from Git.
    """
    document = job_fields(source.document)
    is_one_time = str(document.get("schedule")).startswith(("@at", "at("))
    if is_one_time and source.may_have_run and job_for(view, document) is None:
        return {"schedule_seed": source.name} | document
    return document


def unaffected_jobs(plan: Plan, jobs: JobPlan) -> list[PlannedJob]:
    """Return the valid jobs of a commit, except those that depend on a refused job or run one."""
    users = defaultdict[str, list[str]](list)
    for job in jobs.jobs.values():
        for name in jobs_used_by(job.after.spec):
            users[name].append(job.name)
    sources = plan.wanted_jobs
    waiting = [sources[index].name for index in jobs.refusals]
    if waiting and any(key.startswith(f"{JOB}/") for key in plan.deleted):
        # The deletions wait too, and a new job would run beside the one that it replaces.
        waiting += (job.name for job in jobs.jobs.values() if job.before is None)
    held = {*reachable(waiting, users.__getitem__)}
    return [job for job in jobs.jobs.values() if job.name not in held]


def _located(error: InvalidDocument | Refused, sources: Sequence[CommitDocument]) -> list[Problem]:
    problems = [with_source_file(problem, sources) for problem in error.problems]
    return problems or [Problem(sources[0].path, str(error))]
