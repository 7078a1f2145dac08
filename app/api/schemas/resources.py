"""The shapes of what people define besides jobs, made of each kind's own declaration."""

from __future__ import annotations

from functools import cache
from typing import Any, Final, NamedTuple, cast

from pydantic import Field, create_model

from app.api.schemas.envelope import Envelope, Shape
from engine.model.kinds import Kind
from engine.model.redaction import HIDDEN


class Shapes(NamedTuple):
    """Of one kind: what is sent, what it is, and what is answered."""

    request: type[Shape]
    document: type[Shape]
    one: Any
    all: Any


class SsoBinding(Shape):
    """The account at the identity provider that a user is bound to."""

    issuer: str
    subject: str
    groups: list[str] = Field(description="The groups last presented that give a role.")


class HoldProtection(Shape):
    """What a legal hold protects, according to the responding node."""

    state: str = Field(description="active, matches_nothing or unknown.")
    runs: int | None = Field(description="Finished runs, including steps; null if unknown.")
    unmatched: list[str] = Field(description="Entries that match nothing, such as `job shop/x`.")
    error: str = Field(description="Why the state is unknown.")


BESIDE: Final[dict[str, dict[str, Any]]] = {
    "hold": {"protection": (HoldProtection, ...)},
    "key": {"last_used_at": (str | None, Field(description="On other nodes, minutes ago."))},
    "trigger": {
        "unwatched": (bool, Field(description="Whether this node may not look for its files."))
    },
    "bin": {
        "capture_path": (
            str,
            Field(description="The bin's secret path; empty without `bin:update`."),
        )
    },
    "user": {
        "has_password": (bool, Field(description="Whether it is a local account.")),
        "sso_binding": (SsoBinding | None, Field(description="Null until the first SSO login.")),
    },
}
"""What answers say of some kinds besides; `app/api/routes/resources.py` finds it out."""


class _Kept(Shape):
    """What an answer says of a resource beside its own fields."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str] = Field(description="Who wrote each field last.")
    used_by: list[str] = Field(description="Jobs as namespace/name, others as kind/namespace/name.")
    suspended_reason: str = Field("", description="Present while its owner lacks a permission.")


class ResourceVersion(Shape):
    """A thing as it was."""

    version: int
    config: dict[str, Any] = Field(description="Without defaults, its secrets hidden.")
    fields: list[str] = Field(description="What differs from the version before.")
    created_at: str
    created_by: str
    comment: str


class Deletion(Shape):
    """Who deleted a thing, and when."""

    at: str
    by: str
    comment: str


class ResourceVersions(Shape):
    """All versions since it was last created, newest first."""

    versions: list[ResourceVersion]
    total: int
    deleted: Deletion | None = Field(description="Where it is gone.")


class RolledBackResource(Shape):
    """A thing after a rollback, which is a new version."""

    resource: dict[str, Any]
    rolled_back_from: int = Field(description="0 where it was deleted.")
    new_version: int
    kept: list[str] = Field(description="Secrets that were others then, and stay as they are now.")


class KindOfThing(Shape):
    """A kind, and how many there are of it."""

    name: str
    plural: str = Field(description="As in /api/v1/<plural>.")
    about: str
    is_global: bool = Field(description="Whether its things are in no namespace.")
    total: int
    schema_: dict[str, Any] = Field(alias="schema", description="JSON Schema of its own fields.")


class UnknownKind(Shape):
    """A kind that only newer nodes know."""

    name: str
    total: int


class Kinds(Shape):
    """What people can define besides jobs."""

    kinds: list[KindOfThing]
    unknown: list[UnknownKind]


@cache
def shapes_of(kind: Kind) -> Shapes:
    """The shapes of a kind's documents, alone and in a list."""
    title = kind.name.title().replace("_", "")
    fields = kind.spec.model_fields
    written: dict[str, Any] = {name: (field.annotation, field) for name, field in fields.items()}
    place: dict[str, Any] = {kind.identity: (str, ...)}
    if not kind.is_global:
        place["namespace"] = (str, "default")
    hidden = dict.fromkeys(kind.secret_fields, (str, HIDDEN))
    shown = dict.fromkeys(place, (str, ...)) | written | hidden | BESIDE.get(kind.name, {})
    request = create_model(f"{title}Request", __base__=Shape, **place, **written)
    document = create_model(title, __base__=_Kept, **shown)
    rows: dict[str, Any] = {kind.plural: (list[document], ...), "total": (int, ...)}  # type: ignore[valid-type]  # it is made here
    several = create_model(f"{title}List", __base__=Shape, **rows)
    envelope = cast(Any, Envelope)
    return Shapes(request, document, envelope[document], envelope[several])
