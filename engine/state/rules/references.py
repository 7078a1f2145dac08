"""Updates the references to a job or resource in the entry that renames, moves or deletes it.

`engine/model/references.py` declares what each reference does, and `referrers.py` finds those that
refuse the change.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from msgspec import structs

from engine.core.ids import JobId
from engine.guard.caller import actor_name_of
from engine.guard.roles import BUILT_IN
from engine.model.jobs.job import Job
from engine.model.kinds import KINDS
from engine.model.kinds.discussion import AUTHOR_DELETED, COMMENTS, DISCUSSION
from engine.model.references import (
    JOB,
    ROLE,
    Effect,
    Reference,
    approver_keys_of,
    references_to,
)
from engine.model.renaming import renamed_fields
from engine.model.resource import EXPERIMENT, Resource
from engine.model.workflows.workflow import workflow_id
from engine.state.messages import Event
from engine.state.messages.jobs import JobUpdated, SecretHoldersChanged
from engine.state.messages.resources import ResourceDeleted, ResourceSaved
from engine.state.referrers import gives_way, rename_of
from engine.state.rules.owners import disown, note_deleted_owner, note_lost_target
from engine.state.rules.registry import Context
from engine.state.state import State, full_name


def delete_resource(
    state: State, resource: Resource, comment: str, context: Context
) -> Iterator[Event]:
    """Delete a resource. Afterwards, call `release_resource`."""
    if context.rules.follows_references:
        yield from note_lost_target(state, resource)
    yield ResourceDeleted(resource=resource, comment=comment)
    yield from disown(state, resource.key)


def release_resource(state: State, resource: Resource, context: Context) -> Iterator[Event]:
    """Remove what a deleted resource leaves behind, which the next of its name would inherit."""
    if not context.rules.follows_references:
        return
    yield from remove_references(state, resource.key, state.resources, context)
    if actor := actor_name_of(resource):
        yield from note_deleted_owner(state, actor)
        yield from _disown_comments(state, actor, context)
        yield from _forget_secret_holder(state, actor)


def _forget_secret_holder(state: State, user: str) -> Iterator[Event]:
    for job in [job for job in state.jobs.values() if job.secret_holders]:
        others = tuple(holder for holder in job.secret_holders or () if holder.entered_by != user)
        if others != job.secret_holders:
            yield SecretHoldersChanged(job=structs.replace(job, secret_holders=others))


def remove_references(
    state: State, key: str, referrers: Collection[str], context: Context
) -> Iterator[Event]:
    """Remove the references to a deleted resource from the resources with these keys."""
    kind, _, name = key.split("/")
    if kind == ROLE and name in BUILT_IN:  # the name always meant the built-in role
        return
    comment = f"the {kind} {name} was deleted"
    for listed, reference in references_to(kind, filter(None, map(state.resources.get, referrers))):
        resource = state.resources[listed.key]  # another of its fields may have been rewritten
        if key not in reference.keys(resource.namespace, resource.body):
            continue
        if reference.effect is Effect.BELONG:
            yield from delete_resource(state, resource, comment, context)
            yield from release_resource(state, resource, context)
        elif reference.effect in (Effect.REMOVE, Effect.MARK):
            yield from _rewrite(resource, reference, reference.once_deleted(name), comment, context)


def forget_name(state: State, resource: Resource) -> None:
    """Detach the workers of a deleted user or API key, and record where it was an approver."""
    actor = actor_name_of(resource)
    if not state.rules.follows_references or not (actor or resource.kind == "team"):
        return
    for workers in (state.workers.known, state.workers.stopped):
        for key, worker in workers.items():
            if actor and worker.by == actor:  # it loses its runs once it counts as silent
                workers[key] = structs.replace(worker, by="")
    for job in state.jobs.values():
        if resource.key in approver_keys_of(job, *state.former.get(job.id, ())):
            note_deleted_approver(state, job.id, resource.key)


def note_deleted_approver(state: State, workflow: JobId, key: str) -> None:
    """Record that a workflow's approver was deleted, so that the next of its name is not one."""
    deleted = state.deleted_approvers.get(workflow, ())
    if key not in deleted:
        state.deleted_approvers[workflow] = (*deleted, key)


def update_deleted_approvers(state: State, event: JobUpdated, before: Job) -> None:
    """Forget the deleted approvers that an edit adds again, or that no version in use names.

    An edit that merely repeats a name, as Git and other regions do, does not make it count again.
    """
    job = event.job
    if deleted := state.deleted_approvers.pop(job.id, ()):
        named = approver_keys_of(job, *state.former.get(job.id, ()))
        if not event.is_restored:
            named -= approver_keys_of(job) - approver_keys_of(before)
        for key in filter(named.__contains__, deleted):
            note_deleted_approver(state, job.id, key)


def follow_job(state: State, before: Job, job: Job, context: Context) -> Iterator[Event]:
    """Point the references and comments of a renamed or moved job at its new name."""
    name = full_name(job.namespace, job.name)
    comment = f"the job {before.name} was renamed to {job.name}"
    if job.namespace != before.namespace:
        comment = f"the job {before.name} was moved to {name}"
        for discussion in _discussions_of(state, before):
            yield from _move_discussion(state, discussion, job.namespace, comment, context)
    for saved in _followers(state, before, job, comment, context):
        yield structs.replace(saved, former_job_name=before.name)


def _followers(
    state: State, before: Job, job: Job, comment: str, context: Context
) -> Iterator[ResourceSaved]:
    """Yield the next version of each resource that names a renamed or moved job."""
    for resource, reference in references_to(JOB, state.resources.values()):
        if reference.effect in (Effect.FOLLOW, Effect.EXTEND) and may_select(resource, before, job):
            names = _new_names(resource, reference, before, job)
            yield from _rewrite(resource, reference, names, comment, context)
    if context.rules.follows_renames_in_texts and job.namespace == before.namespace:
        rename = rename_of(state, before, job.name)
        for resource in [*state.resources.values()]:
            fields = renamed_fields(resource, rename)
            # Another team's suspended resource must not learn the new name.
            if fields and _fits(resource, fields) and not gives_way(state, resource, before):
                yield _edit(resource, comment, context, (*fields,), body=resource.body | fields)


def release_job(state: State, job: Job, context: Context) -> Iterator[Event]:
    """Delete the comments on a deleted job. Another region's deletion sends its own."""
    if context.rules.follows_references and not context.is_replicated:
        for discussion in _discussions_of(state, job):
            yield ResourceDeleted(resource=discussion, comment=f"the job {job.name} was deleted")


def may_select(resource: Resource, before: Job, job: Job) -> bool:
    """Return whether a selector may follow a job. It must not reach into another namespace."""
    if resource.kind == EXPERIMENT:
        return resource.namespace == before.namespace == job.namespace
    if not resource.namespace:
        return True
    readable = KINDS[resource.kind].spec.model_construct(**resource.body).reads(resource.namespace)
    return "" in readable or {before.namespace, job.namespace}.issubset(readable)


def _new_names(
    resource: Resource, reference: Reference, before: Job, job: Job
) -> dict[str, list[str]]:
    """Map the ways to name a job and its steps, without a wildcard, to their replacements."""
    names: dict[str, list[str]] = {}
    for suffix in ("", *(f".{step}" for step in before.spec.steps)):
        short, old = before.name + suffix, full_name(before.namespace, before.name + suffix)
        new = full_name(job.namespace, job.name + suffix)
        names[old] = [old, new] if reference.effect is Effect.EXTEND else [new]
        if resource.kind == EXPERIMENT:  # its names are always in its own namespace
            names[short] = [job.name + suffix]
        elif job.name != before.name:  # the short name also matches jobs in other namespaces
            names[short] = [short, new]
    return names


def _rewrite(
    resource: Resource,
    reference: Reference,
    names: Mapping[str, Sequence[str]],
    comment: str,
    context: Context,
) -> Iterator[ResourceSaved]:
    """Replace names in a resource's field, unless the field would become too long to be valid."""
    if names.keys().isdisjoint(reference.names(resource.body)):
        return
    field, value = reference.field, reference.rewrite(resource.body, names)
    if _fits(resource, {field: value}) and value != resource.body[field]:
        body = resource.body | {field: value}
        if not value:  # default values are not stored
            del body[field]
        yield _edit(resource, comment, context, (field,), body=body)


def _fits(resource: Resource, fields: Mapping[str, Any]) -> bool:
    """Return whether new values are short enough for a resource's fields."""
    return all(
        len(value) <= getattr(constraint, "max_length", len(value))
        for name, value in fields.items()
        for constraint in KINDS[resource.kind].spec.model_fields[name].metadata
    )


def _edit(
    resource: Resource, comment: str, context: Context, fields: tuple[str, ...] = (), **changes: Any
) -> ResourceSaved:
    """Return the event for a resource's next version. Its last editor and owner stay the same."""
    edited = structs.replace(
        resource, version=resource.version + 1, updated_us=context.at, **changes
    )
    return ResourceSaved(resource=edited, fields=fields, comment=comment, before=resource)


def _discussions_of(state: State, job: Job) -> list[Resource]:
    """Return the discussions of a job and its anomalies. Those of runs stay with the history."""
    return [
        resource
        for resource in state.resources.values()
        if (resource.kind, resource.namespace) == (DISCUSSION, job.namespace)
        and workflow_id(resource.body.get("job", "")) == job.id
        and not resource.body["about"].startswith("run/")
    ]


def _move_discussion(
    state: State, discussion: Resource, namespace: str, comment: str, context: Context
) -> Iterator[Event]:
    """Move a discussion, adding it to any that an earlier release left in that namespace."""
    moved = structs.replace(discussion, namespace=namespace, version=1, updated_us=context.at)
    yield ResourceDeleted(resource=discussion, comment=comment)
    if (existing := state.resources.get(moved.key)) is None:
        yield ResourceSaved(resource=moved, fields=tuple(moved.body), comment=comment)
    else:
        comments = [*existing.own.get(COMMENTS, ()), *moved.own.get(COMMENTS, ())]
        yield _edit(existing, comment, context, body=moved.body, own={COMMENTS: comments})


def _disown_comments(state: State, actor: str, context: Context) -> Iterator[Event]:
    """Mark the comments of a deleted user or API key, so that no one else counts as the author."""
    for resource in [item for item in state.resources.values() if item.kind == DISCUSSION]:
        before = resource.own.get(COMMENTS, [])
        comments = [
            comment | {AUTHOR_DELETED: True} if comment["by"] == actor else comment
            for comment in before
        ]
        if comments != before:
            yield _edit(resource, "an author was deleted", context, own={COMMENTS: comments})
