"""State machine rules that validate job dependencies."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence

from engine.core.ids import JobId
from engine.model.jobs.dependencies import FIELD, cycle_message, find_dependency_cycle
from engine.model.jobs.dependencies import sort_by_dependencies as in_order
from engine.model.jobs.job import Job
from engine.state.dependencies import job_id_by_name
from engine.state.levels import rules_at
from engine.state.messages import Rejected
from engine.state.messages.jobs import NewJob, UpdateJob
from engine.state.referrers import following_triggers, reject_in_use
from engine.state.rules.registry import Context
from engine.state.state import State, full_name


def sort_by_dependencies(state: State, jobs: Sequence[NewJob]) -> Sequence[NewJob] | Rejected:
    """Order new jobs so that each follows its dependencies.

    Return a rejection if a dependency is missing or the dependencies form a cycle.
    """
    if not any(new.spec.dependencies for new in jobs):
        return jobs
    named = {full_name(new.spec.namespace, new.spec.name): new for new in jobs}
    waits = {name: new.spec.depends_on for name, new in named.items()}
    refusal = _reject_missing(state, waits)
    order, circle = in_order(waits)
    return refusal or (_reject_cycle(circle) if circle else [named[name] for name in order])


def reject_broken_dependencies(
    state: State, job: Job, command: UpdateJob, context: Context
) -> Rejected | None:
    """Reject an edit that would break a reference to the job, or add a broken dependency."""
    spec = command.spec
    name = full_name(spec.namespace, spec.name)
    if name != full_name(job.namespace, job.name):
        following = following_triggers(state, job, spec, context.rules)
        if refusal := reject_if_referenced(state, job, context, following, command.kept_dependents):
            return refusal
    if spec.dependencies is None or spec.dependencies == job.spec.dependencies:
        return None
    # it depends on its own current name
    if job.id in (job_id_by_name(state, dependency) for dependency in spec.depends_on):
        return _reject_cycle([name, name])
    waits = {name: spec.depends_on}
    if refusal := _reject_missing(state, waits):
        return refusal

    waits |= {full_name(e.spec.namespace, e.spec.name): e.spec.depends_on for e in command.derived}

    def existing(job_name: str) -> tuple[str, ...]:
        upstream = state.jobs.get(job_id_by_name(state, job_name))  # a suspended job may lack one
        return upstream.spec.depends_on if upstream else ()

    circle = find_dependency_cycle(waits, existing)
    return _reject_cycle(circle) if circle else None


def reject_if_referenced(
    state: State,
    job: Job,
    context: Context,
    deleted_with: Collection[JobId] = (),
    updated: Collection[JobId] = (),
) -> Rejected | None:
    """Reject the deletion or renaming of a job that a dependency, step or trigger refers to.

    The workflows and triggers in `deleted_with` do not count, nor do the dependencies of `updated`.
    """
    # Changes from other regions arrive in any order and have to converge, so for them only
    # dependencies count, as they did at level 3.
    rules = rules_at(3) if context.is_replicated else context.rules
    return reject_in_use(state, job, rules, deleted_with, updated=updated)


def _reject_missing(state: State, waits: Mapping[str, Sequence[str]]) -> Rejected | None:
    for dependencies in waits.values():
        for dependency in dependencies:
            if dependency not in waits and not job_id_by_name(state, dependency):
                message = f"there is no job {dependency} to wait for"
                hint = "create that job first or in the same request, or use its new name"
                return Rejected(code="CONFLICT", message=message, field=FIELD, hint=hint)
    return None


def _reject_cycle(circle: Sequence[str]) -> Rejected:
    message, hint = cycle_message(circle), "remove one of the dependencies"
    return Rejected(code="CONFLICT", message=message, field=FIELD, hint=hint)
