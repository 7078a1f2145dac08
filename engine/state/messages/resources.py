"""Commands and events for atomically saving and deleting resources of any kind."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any

from msgspec import field

from engine.core.ids import JobId
from engine.core.value import Record
from engine.guard.delegation import (
    action_needs,
    is_resource_takeover,
    only_disables,
    read_need,
    resource_delegations,
)
from engine.guard.escalation import GrantedAccess, access_granted_by, reaches_beyond_namespace
from engine.guard.need import Need, StateLookup
from engine.model.jobs.job import Document
from engine.model.kinds import KINDS, Kind
from engine.model.resource import Resource, delegated_namespace, key_of
from engine.state.event_documents import EventContext
from engine.state.messages import Command, Event


class Draft(Record, frozen=True, kw_only=True):
    """A resource to be saved. Its fields are as in `Resource`.

    `if_version` works as in `SaveQuery`. If `own` is None, the stored `own` data is left unchanged.
    A new resource continues from `previous_version`, if it restores or replaces an earlier one.
    """

    kind: str
    namespace: str
    name: str
    body: dict[str, Any]
    sealed: dict[str, str] = field(default_factory=dict)
    refs: tuple[str, ...] = ()
    if_version: int | None = None
    own: dict[str, Any] | None = None
    previous_version: int = 0

    @property
    def key(self) -> str:
        """The key under which the resource will be stored."""
        return key_of(self.kind, self.namespace, self.name)

    def as_resource(self) -> Resource:
        """Return the draft as a resource without a version history."""
        return Resource(
            kind=self.kind,
            namespace=self.namespace,
            name=self.name,
            body=self.body,
            sealed=self.sealed,
        )


class ApplyResources(Command, frozen=True, kw_only=True):
    """Save and delete resources atomically. A resource that others need is not deleted.

    `outdated` lists references that earlier releases left behind, which a new resource must not
    inherit: the key or job ID of each referrer, and the key that it names.
    """

    LEVEL = 3

    save: tuple[Draft, ...] = ()
    delete: tuple[str, ...] = ()
    comment: str = ""
    outdated: tuple[tuple[str, str], ...] = ()

    def required_level(self) -> tuple[int, str]:
        """Return the required log format level. Some fields need a higher one than their kind."""
        policies = [draft.body for draft in self.save if draft.kind == "retention"]
        if any("results" in part for body in policies for part in (body, *body.get("rules", ()))):
            return 8, "the retention of results"
        return self.LEVEL, self.FEATURE

    @property
    def audit_subject(self) -> str:
        """The resource's key, or the number of resources if there are several."""
        keys = [*(draft.key for draft in self.save), *self.delete]
        return keys[0] if len(keys) == 1 else f"{len(keys)} resources"

    def required_permissions(self, known: StateLookup) -> Iterable[Need]:
        """Yield the permissions that each resource's kind requires.

        The caller must also be allowed to read what a resource exposes, and the resources in other
        namespaces that it refers to.
        """
        for draft in self.save:
            kind, stored = KINDS.get(draft.kind), known.resource(draft.key)
            if kind is None:  # only newer nodes know this kind and propose it
                yield Need(f"{draft.kind}:update", draft.namespace)
                continue
            author = stored.updated_by if stored else ""
            verb = "update" if stored else "create"
            owner = _owner(kind, draft, stored)
            resource = draft.as_resource()
            namespace = delegated_namespace(resource)
            is_moved = stored and delegated_namespace(stored) != namespace
            if namespace and (is_moved or reaches_beyond_namespace(known, resource, stored)):
                namespace = ""
            yield Need(
                kind.permission(verb),
                draft.namespace,
                author=author,
                owner=owner,
                delegated_to=namespace,
            )
            if not only_disables(resource, stored):
                yield from action_needs(kind, draft.namespace, draft.body)
            if is_resource_takeover(resource, stored):
                yield from resource_delegations(resource, known)
            for ref in draft.refs:
                is_new = stored is None or ref not in stored.refs
                if is_new and ref.split("/")[1] not in ("", draft.namespace):
                    yield read_need(ref)
        for key in self.delete:
            name, namespace, _ = key.split("/")
            kind, stored = KINDS.get(name), known.resource(key)
            owner = str(stored.body.get(kind.owner, "")) if kind and stored else ""
            permission = kind.permission("delete") if kind else f"{name}:delete"
            yield Need(
                permission,
                namespace,
                delegated_to=delegated_namespace(stored) if stored and name != "team" else "",
                owner=owner,
            )

    def granted_access(self, known: StateLookup) -> Iterable[GrantedAccess]:
        for draft in self.save:
            yield from access_granted_by(known, draft.kind, draft.name, draft.body, draft.own)
        for key in self.delete:
            kind, _, name = key.split("/")
            yield from access_granted_by(known, kind, name, None)


def _owner(kind: Kind, draft: Draft, stored: Resource | None) -> str:
    """Return the user who owns a resource both before and after an edit, or "".

    A password belongs to its user. Users cannot claim a certificate for themselves, because that
    would lock out anyone else who presents it.
    """
    named = draft.body.get("certificate")
    if named and (stored is None or stored.body.get("certificate") != named):
        return ""
    if stored is not None and draft.own is not None and draft.body == stored.body:
        return draft.name if kind.name == "user" else str(draft.body.get(kind.owner, ""))
    owner = str(draft.body.get(kind.owner, ""))
    return owner if stored is None or stored.body.get(kind.owner, "") == owner else ""


class ResourceSaved(Event, frozen=True, kw_only=True):
    """A resource was created or updated. `fields` names the fields that changed."""

    KINDS = ("resource",)

    resource: Resource
    fields: tuple[str, ...] = ()
    comment: str = ""
    before: Resource | None = None
    outdated_workflows: tuple[JobId, ...] = ()
    """The workflows whose approver of this name is an earlier, deleted resource."""
    former_job_name: str = ""
    """The earlier name of the job whose rename or move the resource has followed."""

    def to_document(self, reading: EventContext) -> Document:
        resource = self.resource
        description = f"{resource.kind} {resource.name} saved, version {resource.version}"
        return reading.with_actor("resource", description) | {"namespace": resource.namespace}


class ResourceDeleted(Event, frozen=True, kw_only=True):
    """A resource was deleted."""

    KINDS = ("resource",)

    resource: Resource
    comment: str = ""

    def to_document(self, reading: EventContext) -> Document:
        resource = self.resource
        description = f"{resource.kind} {resource.name} deleted"
        return reading.with_actor("resource", description) | {"namespace": resource.namespace}
