"""Resources: documents of any kind, saved and deleted together or not at all."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from msgspec import field

from engine.core.value import Record
from engine.guard.delegation import (
    action_needs,
    is_resource_takeover,
    only_disables,
    resource_delegations,
)
from engine.guard.giving import Gift, gifts
from engine.guard.need import Known, Need
from engine.model.incident import AlertKind
from engine.model.job import Document
from engine.model.kinds import KINDS, Kind
from engine.model.resource import Resource, key_of
from engine.state.messages import Command, Event
from engine.state.reading import Reading

LEVEL_4_FIELDS: Final = {
    "rule": ("remind_every",),
    "trigger": ("settle",),
    "user": ("sso_subject", "sso_binding_version"),
}
"""By kind, the fields that older nodes would ignore."""


class Draft(Record, frozen=True, kw_only=True):
    """A document to save, its parts as in `Resource`; `if_version` as in `SaveQuery`.

    What a thing has of its `own` stays where that is None.
    """

    kind: str
    namespace: str
    name: str
    body: dict[str, Any]
    sealed: dict[str, str] = field(default_factory=dict)
    refs: tuple[str, ...] = ()
    if_version: int | None = None
    own: dict[str, Any] | None = None

    @property
    def key(self) -> str:
        """By what it will be known."""
        return key_of(self.kind, self.namespace, self.name)

    def as_resource(self) -> Resource:
        """The document as a resource without a version history."""
        return Resource(
            kind=self.kind,
            namespace=self.namespace,
            name=self.name,
            body=self.body,
            sealed=self.sealed,
        )


class ApplyResources(Command, frozen=True, kw_only=True):
    """Save these documents and delete these keys, all or nothing; what others name stays."""

    LEVEL = 3
    FEATURE = "secrets and other resources"

    save: tuple[Draft, ...] = ()
    delete: tuple[str, ...] = ()
    comment: str = ""

    def needed(self) -> tuple[int, str]:
        """As in `Command`; some fields need a higher level than their kind."""
        for draft in self.save:
            for name in LEVEL_4_FIELDS.get(draft.kind, ()):
                if name in draft.body:
                    return 4, f"the field {name} of a {draft.kind}"
            if draft.kind == "rule" and AlertKind.EXPERIMENT in draft.body.get("on", ()):
                return 4, "an alert rule for experiments"
        return self.LEVEL, self.FEATURE

    @property
    def about(self) -> str:
        """As in `Command`."""
        keys = [*(draft.key for draft in self.save), *self.delete]
        return keys[0] if len(keys) == 1 else f"{len(keys)} resources"

    def needs(self, known: Known) -> Iterable[Need]:
        """As in `Command`: each by its kind, and to read what it will show, or name elsewhere."""
        for draft in self.save:
            kind, stored = KINDS.get(draft.kind), known.resource(draft.key)
            if kind is None:  # only newer nodes know it, and propose it
                yield Need(f"{draft.kind}:update", draft.namespace)
                continue
            author = stored.updated_by if stored else ""
            verb = "update" if stored else "create"
            owner = _owner(kind, draft, stored)
            yield Need(kind.permission(verb), draft.namespace, author=author, owner=owner)
            resource = draft.as_resource()
            if not only_disables(resource, stored):
                yield from action_needs(kind, draft.namespace, draft.body)
            if is_resource_takeover(resource, stored):
                yield from resource_delegations(resource, known)
            for ref in draft.refs:
                other, place, _ = ref.split("/")
                if place not in ("", draft.namespace) and ref not in (
                    stored.refs if stored else ()
                ):
                    known_kind = KINDS.get(other)
                    read = known_kind.permission("read") if known_kind else f"{other}:read"
                    yield Need(read, place)
        for key in self.delete:
            name, namespace, _ = key.split("/")
            kind, stored = KINDS.get(name), known.resource(key)
            owner = str(stored.body.get(kind.owner, "")) if kind and stored else ""
            permission = kind.permission("delete") if kind else f"{name}:delete"
            yield Need(permission, namespace, owner=owner)

    def gives(self, known: Known) -> Iterable[Gift]:
        """As in `Command`."""
        for draft in self.save:
            yield from gifts(known, draft.kind, draft.name, draft.body, draft.own)
        for key in self.delete:
            kind, _, name = key.split("/")
            yield from gifts(known, kind, name, None)


def _owner(kind: Kind, draft: Draft, stored: Resource | None) -> str:
    """Whose it is, before and after; a password is its person's.

    Nobody says by themselves that a certificate is theirs: who else bears it would be locked out.
    """
    named = draft.body.get("certificate")
    if named and (stored is None or stored.body.get("certificate") != named):
        return ""
    if stored is not None and draft.own is not None and draft.body == stored.body:
        return draft.name if kind.name == "user" else str(draft.body.get(kind.owner, ""))
    owner = str(draft.body.get(kind.owner, ""))
    return owner if stored is None or stored.body.get(kind.owner, "") == owner else ""


class ResourceSaved(Event, frozen=True, kw_only=True):
    """A resource is new, or has a version more; `fields` are those that differ from before."""

    KINDS = ("resource",)

    resource: Resource
    fields: tuple[str, ...] = ()
    comment: str = ""
    before: Resource | None = None

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        one = self.resource
        said = f"{one.kind} {one.name} saved, version {one.version}"
        return reading.by_person("resource", said) | {"namespace": one.namespace}


class ResourceDeleted(Event, frozen=True, kw_only=True):
    """A resource is gone."""

    KINDS = ("resource",)

    resource: Resource
    comment: str = ""

    def shown(self, reading: Reading) -> Document:
        """As in `Event`."""
        one = self.resource
        said = f"{one.kind} {one.name} deleted"
        return reading.by_person("resource", said) | {"namespace": one.namespace}
