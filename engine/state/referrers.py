"""Finds the jobs and resources whose references keep another from being deleted or renamed."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from itertools import chain
from typing import Final, NamedTuple

from engine.core.ids import JobId
from engine.model.jobs.job import Job, JobSpec
from engine.model.jobs.job_references import jobs_used_by
from engine.model.references import (
    JOB,
    JOB_REFERENCES,
    KINDS_USED_BY_JOBS,
    Effect,
    keys_used_by,
    protected_keys,
    references_to,
)
from engine.model.renaming import Rename
from engine.model.resource import NAMESPACE, Resource, key_of
from engine.model.workflows.workflow import jobs_run_by
from engine.state.levels import Rules
from engine.state.messages import Rejected
from engine.state.state import State, full_name

_WAITS: Final = "waits for"
_STARTS: Final = "starts"
_NAMES: Final = "names"
_HINTS: Final = {
    _WAITS: "remove that dependency first",
    "workflow": "change or delete that workflow first",
    "trigger": "change or delete that trigger first",
    _NAMES: "remove that reference first",
    "": "ask an administrator to remove those references",
}


class Use(NamedTuple):
    """A job or resource that refers to another, and the verb that describes how."""

    referrer: Job | Resource
    verb: str


def index_steps(state: State, job: Job) -> None:
    """Add a workflow to `State.run_by`."""
    for name in jobs_run_by(job.spec):
        state.run_by.setdefault(name, set()).add(job.id)


def unindex_steps(state: State, job: Job) -> None:
    """Remove a workflow from `State.run_by`."""
    for name in jobs_run_by(job.spec):
        state.run_by[name].discard(job.id)
        if not state.run_by[name]:
            del state.run_by[name]


def identity_of(item: Job | Resource) -> str:
    """Return a job's ID or a resource's key."""
    return item.id if isinstance(item, Job) else item.key


def key_in_references(item: Job | Resource) -> str:
    """Return the key by which references name a job or resource."""
    return key_of(JOB, item.namespace, item.name) if isinstance(item, Job) else item.key


def uses_of(state: State, target: Job | Resource, rules: Rules) -> Iterator[Use]:
    """Yield the references that need a job or resource, including suspended ones."""
    if isinstance(target, Resource):
        yield from (Use(item, _NAMES) for item in _users_of_resource(state, target, rules))
        return
    yield from (Use(state.jobs[key], _WAITS) for key in state.awaited.users.get(target.id, ()))
    if rules.protects_started_jobs:
        yield from (Use(item, _STARTS) for item in _starters_of(state, target))


def _users_of_resource(state: State, target: Resource, rules: Rules) -> Iterator[Job | Resource]:
    key, kind = target.key, target.kind
    for resource in state.resources.values():
        if key in (protected_keys(resource) if rules.follows_references else resource.refs):
            yield resource
    stable_versions = (state.stable_version(state.jobs[job_id]) for job_id in state.canaries)
    jobs = chain(state.jobs.values(), stable_versions)
    if kind == NAMESPACE:
        yield from (state.jobs[job_id] for job_id in state.by_name.get(target.name, {}).values())
    elif rules.follows_references and kind in KINDS_USED_BY_JOBS:
        yield from (job for job in jobs if key in keys_used_by(job.spec, kind, state.resources.get))
    elif kind in JOB_REFERENCES:
        name = full_name(target.namespace, target.name)
        yield from (job for job in jobs if name in JOB_REFERENCES[kind](job.spec))


def _starters_of(state: State, job: Job) -> Iterator[Job | Resource]:
    """Yield the other workflows, and then the triggers, that start a job or one of its steps."""
    name = full_name(job.namespace, job.name)
    names = {name, *(f"{name}.{step}" for step in job.spec.steps)}
    workflows: set[JobId] = {workflow for name in names for workflow in state.run_by.get(name, ())}
    # During a canary, the previous version of a workflow still runs.
    workflows.update(
        key
        for key in state.canaries
        if names & jobs_run_by(state.stable_version(state.jobs[key]).spec)
    )
    yield from (state.jobs[key] for key in sorted(workflows - {job.id}))
    keys = {f"{JOB}/{name}" for name in names}
    for resource, reference in references_to(JOB, state.resources.values()):
        if reference.effect is Effect.PROTECT and keys.intersection(
            reference.keys(resource.namespace, resource.body)
        ):
            yield resource


def rename_of(state: State, job: Job, new_name: str) -> Rename:
    """Describe the change of a job's name within its namespace."""
    namespaces = {namespace for namespace, names in state.by_name.items() if job.name in names}
    namesakes = frozenset(namespaces - {job.namespace})
    return Rename(job.namespace, job.name, new_name, (*job.spec.steps,), namesakes)


def following_triggers(state: State, job: Job, spec: JobSpec, rules: Rules) -> list[str]:
    """Return the keys of the triggers that start a job, and get its new name in the same entry."""
    if not rules.follows_renames_in_texts or spec.namespace != job.namespace:
        return []
    return [item.key for item in _starters_of(state, job) if isinstance(item, Resource)]


def keys_needed_by(state: State, item: Job | Resource) -> set[str]:
    """Return the keys of everything for which `uses_of` yields a job or resource."""
    if isinstance(item, Resource):
        return set(protected_keys(item))
    keys = {f"{JOB}/{name}" for name in jobs_used_by(item.spec)}
    for kind in KINDS_USED_BY_JOBS:
        keys.update(keys_used_by(item.spec, kind, state.resources.get))
    return keys


def gives_way(state: State, referrer: Job | Resource, target: Job | Resource) -> bool:
    """Return whether a reference does not block, because it is suspended and another team's."""
    ownership = state.ownerships.get(identity_of(referrer))
    is_suspended = ownership is not None and bool(ownership.suspension)
    is_foreign = referrer.namespace not in ("", target.namespace) and target.namespace != ""
    return is_suspended and is_foreign


def blocking_uses(state: State, target: Job | Resource, rules: Rules) -> Iterator[Use]:
    """Yield the references that keep a job or resource from being deleted, renamed or moved."""
    for use in uses_of(state, target, rules):
        if not rules.follows_references or not gives_way(state, use.referrer, target):
            yield use


def reject_in_use(
    state: State,
    target: Job | Resource,
    rules: Rules,
    deleted_with: Collection[str] = (),
    is_visible: Callable[[Job | Resource], bool] | None = None,
    updated: Collection[JobId] = (),
) -> Rejected | None:
    """Reject the deletion, rename or move of a job or resource that something still needs.

    Args:
        state: the current state.
        target: the job or resource.
        rules: the rules of the log format level that applies.
        deleted_with: the IDs and keys of referrers that do not count. Dependencies always do.
        is_visible: returns whether the rejection may name a referrer. By default, it names those in
            the target's namespace, because that team can read the audit record.
        updated: the dependents that get the new name in the same entry.
    """
    uses = [
        use
        for use in blocking_uses(state, target, rules)
        if identity_of(use.referrer) not in (updated if use.verb == _WAITS else deleted_with)
    ]
    if not uses:
        return None
    if is_visible is not None:
        uses = [use for use in uses if is_visible(use.referrer)]
    elif rules.follows_references and target.namespace:
        uses = [use for use in uses if use.referrer.namespace == target.namespace]
    if not uses:
        return used_by_hidden(target)
    (referrer, verb), count = uses[0], sum(use.verb == _WAITS for use in uses)
    name = full_name(referrer.namespace, referrer.name)
    if isinstance(target, Resource):
        subject = f"the job {name}" if isinstance(referrer, Job) else referrer.key
        return _conflict(f"{subject} names {target.key}", _HINTS[verb])
    if verb == _WAITS:
        more = f" and {count - 1:,} more" if count > 1 else ""
        return _conflict(f"the job {name}{more} waits for {target.name}", _HINTS[verb])
    kind = "workflow" if isinstance(referrer, Job) else "trigger"
    message = f"the {kind} {name} starts {target.name}"
    if is_visible is None and referrer.namespace != target.namespace:  # only in old entries
        message = f"a {kind} in the namespace {referrer.namespace} starts {target.name}"
    return _conflict(message, _HINTS[kind])


def used_by_hidden(target: Job | Resource) -> Rejected:
    """Return the rejection for a job or resource whose referrers may not be named."""
    message = f"{target.name} is used by jobs or resources that you may not see"
    return _conflict(message, _HINTS[""])


def is_in_use_rejection(rejection: Rejected) -> bool:
    """Return whether a rejection comes from `reject_in_use`."""
    return rejection.hint in _HINTS.values()


def _conflict(message: str, hint: str) -> Rejected:
    return Rejected(code="CONFLICT", message=message, field="name", hint=hint)
