"""State machine rules for resources, which are stored by kind, namespace and name.

A resource cannot be deleted while a job or another resource refers to it.
"""

from __future__ import annotations

from collections.abc import Collection

from engine.core.ids import JobId
from engine.model.credentials.references import is_local, parse_vault_reference
from engine.model.credentials.vault import ALL_NAMESPACES
from engine.model.jobs.job import JobSpec
from engine.model.references import JOB_REFERENCES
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
from engine.state import caps
from engine.state.messages import Accepted, Rejected
from engine.state.messages.resources import (
    ApplyResources,
    Draft,
    ResourceDeleted,
    ResourceSaved,
)
from engine.state.referrers import reject_in_use
from engine.state.rules.callers import apply_user_edit, forget_identity
from engine.state.rules.owners import own_resource
from engine.state.rules.references import (
    delete_resource,
    forget_name,
    note_deleted_approver,
    release_resource,
    remove_references,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.rules.slots import set_quotas
from engine.state.rules.subscriptions import LISTENERS, follow
from engine.state.state import State


@decides(ApplyResources)
def apply(state: State, command: ApplyResources, context: Context) -> Decision:
    """Save and delete resources atomically, after validating all against the resulting state."""
    saved = {draft.key: draft for draft in command.save}
    remaining_keys = (state.resources.keys() | saved.keys()) - set(command.delete)
    if refusal := _refusal(state, command, saved, remaining_keys):
        return refusal
    # A new resource must not inherit the references to a deleted one of the same name.
    for referrer, key in command.outdated:
        if key in saved and key not in state.resources:
            yield from remove_references(state, key, (referrer,), context)
    versions = []
    for key, draft in saved.items():
        stored = state.resources.get(key)
        is_equal = (
            stored is not None
            and (stored.body, stored.sealed) == (draft.body, draft.sealed)
            and draft.own in (None, stored.own)
        )
        # An unchanged resource gets a new version only to record a comment.
        if stored is None or not is_equal or command.comment:
            resource = _next_version(stored, draft, context)
            yield ResourceSaved(
                resource=resource,
                fields=_changed_fields(stored, resource),
                comment=command.comment,
                before=stored,
                outdated_workflows=() if stored else _outdated_workflows(state, command, key),
            )
            yield from own_resource(state, resource, stored, context)
            stored = resource
        versions.append(stored.version)
    gone = [state.resources[key] for key in command.delete]
    for resource in gone:
        yield from delete_resource(state, resource, command.comment, context)
    for resource in gone:
        yield from release_resource(state, resource, context)
    return Accepted(value=versions)


def _outdated_workflows(state: State, command: ApplyResources, key: str) -> tuple[JobId, ...]:
    return tuple(job for job, named in command.outdated if named == key and job in state.jobs)


def _refusal(
    state: State,
    command: ApplyResources,
    saved: dict[str, Draft],
    remaining_keys: Collection[str],
) -> Rejected | None:
    for key, draft in saved.items():
        stored = state.resources.get(key)
        version = stored.version if stored else 0
        if draft.if_version is not None and draft.if_version != version:
            return _version_conflict(draft, version)
        # A reference may name a resource that the same command creates, but none that it deletes.
        if missing_ref := next((ref for ref in draft.refs if ref not in remaining_keys), None):
            return _conflict(
                f"{draft.key} names {missing_ref}, which is not there",
                "create the missing resource first",
            )
    for key in command.delete:
        if key not in state.resources:
            return Rejected(code="NOT_FOUND", message=f"there is no {key}", field="name")
        if refusal := reject_in_use(state, state.resources[key], state.rules, command.delete):
            return refusal
    # A command that only deletes is allowed even if the namespace stays over its limit.
    growth = caps.resource_growth(state, saved, command.delete)
    return caps.reject_over_limit(state, caps.RESOURCES, growth) if saved else None


def _next_version(stored: Resource | None, draft: Draft, context: Context) -> Resource:
    """Build a resource's next version, recording who last changed each field."""
    before = stored.body | stored.sealed if stored else {}
    after = draft.body | draft.sealed
    set_by = stored.set_by if stored else {}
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
        version=(stored.version if stored else draft.previous_version) + 1,
        created_us=stored.created_us if stored else context.at,
        updated_us=context.at,
        updated_by=context.actor,
        own=draft.own if draft.own is not None else stored.own if stored else {},
    )


def _changed_fields(stored: Resource | None, resource: Resource) -> tuple[str, ...]:
    """Return the names of the fields that an edit changed or reset to their defaults."""
    before = stored.body | stored.sealed if stored else {}
    after = resource.body | resource.sealed
    absent = object()
    return tuple(
        field for field in before | after if before.get(field, absent) != after.get(field, absent)
    )


@evolves(ResourceSaved)
def saved(state: State, event: ResourceSaved) -> None:
    """Store a new or updated resource, and update the state that derives from it."""
    state.resources[event.resource.key] = event.resource
    for workflow in event.outdated_workflows:
        note_deleted_approver(state, workflow, event.resource.key)
    if event.resource.kind == NAMESPACE:
        set_quotas(state, event.resource)
    elif event.resource.kind in LISTENERS:
        follow(state, event.resource)
    elif event.resource.kind == "user":
        apply_user_edit(state, event.before, event.resource)


@evolves(ResourceDeleted)
def deleted(state: State, event: ResourceDeleted) -> None:
    """Remove a resource and the state that derives from it."""
    del state.resources[event.resource.key]
    state.last_uses.pop(event.resource.key, None)
    forget_name(state, event.resource)
    if event.resource.kind == "trigger" and state.rules.discards_events_of_deleted_triggers:
        state.batches.discard_trigger(event.resource.key)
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


def reject_missing_references(state: State, spec: JobSpec) -> Rejected | None:
    """Return a rejection if a job uses a missing secret, vault, connection or semaphore."""
    for name in spec.secrets:
        if reference := parse_vault_reference(name):
            if refusal := _reject_unusable_vault(state, reference.vault, spec.namespace):
                return refusal
        elif not is_local(name) and f"{SECRET}/{name}" not in state.resources:
            return _conflict(f"there is no secret {name}", f"chronosctl config secret set {name}")
    if spec.connection and f"{CONNECTION}/{spec.connection}" not in state.resources:
        message = f"there is no connection {spec.connection}"
        return _conflict(message, f"chronosctl config connection set {spec.connection} --url URL")
    for name in JOB_REFERENCES[SEMAPHORE](spec):
        if f"{SEMAPHORE}/{name}" not in state.resources:
            return _conflict(
                f"there is no semaphore {name}", f"chronosctl config semaphore set {name}"
            )
    return None


def _reject_unusable_vault(state: State, name: str, namespace: str) -> Rejected | None:
    """Return a rejection if a vault does not exist or is not available to a namespace."""
    vault = state.resources.get(key_of(VAULT, "", name))
    if vault is None:
        return _conflict(f"there is no vault {name}", f"chronosctl config vault set {name}")
    served = vault.body.get("namespaces") or (namespace,)
    if namespace in served or (ALL_NAMESPACES in served and state.rules.has_vault_wildcards):
        return None
    command = f"chronosctl config vault set {name} --namespace {namespace}"
    hint = f"ask the vault's administrator to run: {command}"
    return _conflict(f"the vault {name} is not for jobs of the namespace {namespace}", hint)


def _version_conflict(draft: Draft, version: int) -> Rejected:
    message = f"{draft.key} is at version {version}, not {draft.if_version}"
    if draft.if_version == 0:
        message = f"there is a {draft.kind} {draft.name} already"
    elif version == 0:
        message = f"there is no {draft.kind} {draft.name} any more"
    return Rejected(
        code="CONFLICT",
        message=message,
        field="version",
        hint="reload the resource and repeat the edit",
    )


def _conflict(message: str, hint: str) -> Rejected:
    return Rejected(code="CONFLICT", message=message, field="name", hint=hint)
