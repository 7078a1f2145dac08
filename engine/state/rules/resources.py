"""Resources: kept by kind, namespace and name, and never taken from who names them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from itertools import chain
from operator import attrgetter
from typing import Final

from engine.model.job import JobSpec
from engine.model.references import in_vault, is_local
from engine.model.resource import (
    BACKUP,
    CONNECTION,
    EXPERIMENT,
    NAMESPACE,
    REPOSITORY,
    SECRET,
    SEMAPHORE,
    VAULT,
    Resource,
    key_of,
)
from engine.model.workflow import semaphores_of
from engine.state.messages import Accepted, Rejected
from engine.state.messages.resources import (
    ApplyResources,
    Draft,
    ResourceDeleted,
    ResourceSaved,
)
from engine.state.rules.callers import apply_user_edit, forget_identity
from engine.state.rules.owners import disown, own_resource
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.shares import set_quotas
from engine.state.rules.subscriptions import LISTENERS, follow
from engine.state.state import State, full_name

RESOURCES_MAX: Final = 10_000
NAMED_BY_JOBS: Final[dict[str, Callable[[JobSpec], Iterable[str]]]] = {
    SECRET: attrgetter("secrets"),
    SEMAPHORE: semaphores_of,
    CONNECTION: lambda spec: filter(None, (spec.connection,)),
    VAULT: lambda spec: {f"/{one.vault}" for one in map(in_vault, spec.secrets) if one},
}
"""What jobs name of a kind, as `namespace/name`."""


@decides(ApplyResources)
def apply(state: State, command: ApplyResources, context: Context) -> Decision:
    """All or nothing: each is checked against what will be there before the first is saved."""
    saved = {draft.key: draft for draft in command.save}
    there = (state.resources.keys() | saved.keys()) - set(command.delete)
    if refusal := _refusal(state, command, saved, there):
        return refusal
    versions = []
    for key, draft in saved.items():
        known = state.resources.get(key)
        is_equal = (
            known is not None
            and (known.body, known.sealed) == (draft.body, draft.sealed)
            and draft.own in (None, known.own)
        )
        if known is None or not is_equal or command.comment:
            resource = _resource(known, draft, context)
            yield ResourceSaved(
                resource=resource,
                fields=_differing(known, resource),
                comment=command.comment,
                before=known,
            )
            yield from own_resource(state, resource, known, context)
            known = resource
        versions.append(known.version)
    for key in command.delete:
        yield ResourceDeleted(resource=state.resources[key], comment=command.comment)
        yield from disown(state, key)
    return Accepted(value=versions)


def _refusal(
    state: State, command: ApplyResources, saved: dict[str, Draft], there: Collection[str]
) -> Rejected | None:
    for key, draft in saved.items():
        known = state.resources.get(key)
        version = known.version if known else 0
        if draft.if_version is not None and draft.if_version != version:
            return _stale(draft, version)
        if gone := next((ref for ref in draft.refs if ref not in there), None):
            return _conflict(f"{draft.key} names {gone}, which is not there", "save that first")
    for key in command.delete:
        if key not in state.resources:
            return Rejected(code="NOT_FOUND", message=f"there is no {key}", field="name")
        if user := next(_users(state, key, set(command.delete)), None):
            return _conflict(f"{user} names {key}", "change that first")
    if len(there) > RESOURCES_MAX and saved:
        return _conflict(f"there are {RESOURCES_MAX:,} resources, which is the most", "delete some")
    return None


def _users(state: State, key: str, going: Collection[str]) -> Iterator[str]:
    """Who names a resource and stays: other resources, and jobs."""
    for one in state.resources.values():
        if key in one.refs and one.key not in going:
            yield one.key
    kind, _, name = key.partition("/")
    if kind == NAMESPACE:
        for job_name in state.by_name.get(name.removeprefix("/"), ()):
            yield f"the job {full_name(name.removeprefix('/'), job_name)}"
    elif kind in NAMED_BY_JOBS:
        tried = (state.proven(state.jobs[key]) for key in state.canaries)
        for job in chain(state.jobs.values(), tried):
            if name in NAMED_BY_JOBS[kind](job.spec):
                yield f"the job {full_name(job.namespace, job.name)}"


def _resource(known: Resource | None, draft: Draft, context: Context) -> Resource:
    """The next version; who changed a field is noted with it."""
    before = known.body | known.sealed if known else {}
    after = draft.body | draft.sealed
    set_by = known.set_by if known else {}
    return Resource(
        kind=draft.kind,
        namespace=draft.namespace,
        name=draft.name,
        body=draft.body,
        sealed=draft.sealed,
        refs=draft.refs,
        set_by={
            field: set_by.get(field, context.actor)
            if field in before and before[field] == value
            else context.actor
            for field, value in after.items()
        },
        version=known.version + 1 if known else 1,
        created_us=known.created_us if known else context.at,
        updated_us=context.at,
        updated_by=context.actor,
        own=draft.own if draft.own is not None else known.own if known else {},
    )


def _differing(known: Resource | None, resource: Resource) -> tuple[str, ...]:
    """The fields that an edit set to something else, or back to their defaults."""
    before = known.body | known.sealed if known else {}
    after = resource.body | resource.sealed
    absent = object()
    return tuple(
        field for field in before | after if before.get(field, absent) != after.get(field, absent)
    )


@evolves(ResourceSaved)
def saved(state: State, event: ResourceSaved) -> None:
    """The resource as it is now."""
    state.resources[event.resource.key] = event.resource
    if event.resource.kind == NAMESPACE:
        set_quotas(state, event.resource)
    elif event.resource.kind in LISTENERS:
        follow(state, event.resource)
    elif event.resource.kind == "user":
        apply_user_edit(state, event.before, event.resource)


@evolves(ResourceDeleted)
def deleted(state: State, event: ResourceDeleted) -> None:
    """Nothing of it stays."""
    del state.resources[event.resource.key]
    state.last_uses.pop(event.resource.key, None)
    if event.resource.kind == NAMESPACE:
        set_quotas(state, event.resource, gone=True)
    elif event.resource.kind in LISTENERS:
        follow(state, event.resource, gone=True)
    elif event.resource.kind == "user":
        forget_identity(state, event.resource.name)
    elif event.resource.kind == REPOSITORY:
        state.repositories.pop(event.resource.name, None)
    elif event.resource.kind == BACKUP:
        state.backups.pop(event.resource.name, None)
    elif event.resource.kind == EXPERIMENT:
        state.trials.pop(event.resource.key.partition("/")[2], None)


def missing_named(state: State, spec: JobSpec) -> Rejected | None:
    """The refusal of a job that names a secret or a semaphore which is not there."""
    for name in spec.secrets:
        if found := in_vault(name):
            if refusal := _closed(state, found.vault, spec.namespace):
                return refusal
        elif not is_local(name) and f"{SECRET}/{name}" not in state.resources:
            return _conflict(f"there is no secret {name}", f"chronosctl secret set {name}")
    if spec.connection and f"{CONNECTION}/{spec.connection}" not in state.resources:
        what = f"there is no connection {spec.connection}"
        return _conflict(what, f"chronosctl connection set {spec.connection} --url URL")
    for name in semaphores_of(spec):
        if f"{SEMAPHORE}/{name}" not in state.resources:
            return _conflict(f"there is no semaphore {name}", f"chronosctl semaphore set {name}")
    return None


def _closed(state: State, name: str, namespace: str) -> Rejected | None:
    """The refusal of a vault that is not there, or not for jobs of a namespace."""
    vault = state.resources.get(key_of(VAULT, "", name))
    if vault is None:
        return _conflict(f"there is no vault {name}", f"chronosctl vault set {name}")
    if namespace in (vault.body.get("namespaces") or (namespace,)):
        return None
    hint = f"ask whoever keeps it: chronosctl vault set {name} --namespace {namespace}"
    return _conflict(f"the vault {name} is not for jobs of the namespace {namespace}", hint)


def _stale(draft: Draft, version: int) -> Rejected:
    message = f"{draft.key} is at version {version}, not {draft.if_version}"
    if draft.if_version == 0:
        message = f"there is a {draft.kind} {draft.name} already"
    elif version == 0:
        message = f"there is no {draft.kind} {draft.name} any more"
    return Rejected(
        code="CONFLICT",
        message=message,
        field="version",
        hint="read it again and repeat the edit",
    )


def _conflict(message: str, hint: str) -> Rejected:
    return Rejected(code="CONFLICT", message=message, field="name", hint=hint)
