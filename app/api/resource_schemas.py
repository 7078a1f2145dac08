"""API models for resources (everything that users define other than jobs).

The models of each resource kind are generated from its declaration.
"""

from __future__ import annotations

from functools import cache
from typing import Annotated, Any, Final, NamedTuple, cast

from pydantic import Field, create_model

from app.api.envelope import ApiModel, Envelope, ResponseModel
from engine.core.field_docstrings import field_docstrings
from engine.model.credentials.redaction import HIDDEN
from engine.model.kinds import Kind


class Shapes(NamedTuple):
    """The API models of one resource kind: request, document, and single and list responses."""

    request: type[ApiModel]
    document: type[ApiModel]
    one: Any
    all: Any


class SsoBinding(ResponseModel):
    """The account at the identity provider that a user is bound to."""

    issuer: str
    subject: str
    groups: list[str]
    """The groups from the user's last login that grant a role."""


class HoldProtection(ResponseModel):
    """What a legal hold protects, according to the responding node."""

    state: str
    """State of the legal hold: active, matches_nothing or unknown."""
    runs: int | None
    """Number of finished runs that the hold protects, including workflow steps. Null if unknown."""
    unmatched: list[str]
    """Entries of the hold that match nothing, such as `job shop/x`."""
    error: str
    """Why the state of the hold is unknown."""


COMPUTED_FIELDS: Final[dict[str, dict[str, Any]]] = {
    "hold": {"protection": (HoldProtection, ...)},
    "key": {
        "last_used_at": (
            str | None,
            Field(
                description=(
                    "When the API key was last used. Use on other nodes appears minutes later."
                )
            ),
        )
    },
    "rule": {
        "covered_namespaces": (
            list[str],
            Field([], description="The namespaces whose jobs the rule reports, or * for all."),
        )
    },
    "trigger": {
        "unwatched": (
            bool,
            Field(description="Whether this node is not allowed to watch the trigger's files."),
        )
    },
    "bin": {
        "capture_path": (
            str,
            Field(
                description=(
                    "The request bin's secret path. Empty if the caller lacks `bin:update`."
                )
            ),
        )
    },
    "user": {
        "has_password": (
            bool,
            Field(description="Whether the user is a local account with a password."),
        ),
        "sso_binding": (
            SsoBinding | None,
            Field(
                description=(
                    "The user's identity provider account. Null until the first SSO login."
                )
            ),
        ),
    },
}
"""Computed fields that the routes add to the responses of some resource kinds."""


class _ResourceMetadata(ApiModel):
    """Metadata that responses include with every resource, in addition to its own fields."""

    kind: str
    version: int
    created_at: str | None
    updated_at: str | None
    updated_by: str
    set_by: dict[str, str]
    """Who last wrote each field."""
    used_by: list[str]
    """Jobs (as namespace/name) and resources (as kind/namespace/name) that use this resource."""
    suspended_reason: str = ""
    """Why the resource is suspended. Set while its owner lacks a required permission."""


class ResourceVersion(ResponseModel):
    """One version of a resource."""

    version: int
    config: dict[str, Any]
    """The resource's fields in this version, without defaults and with secrets redacted."""
    fields: list[str]
    """The fields that differ from the previous version."""
    created_at: str
    created_by: str
    comment: str


class Deletion(ResponseModel):
    """Who deleted a resource, and when."""

    at: str
    by: str
    comment: str


class ResourceVersions(ResponseModel):
    """All versions of a resource since it was last created, newest first."""

    versions: list[ResourceVersion]
    total: int
    deleted: Deletion | None
    """Details of the deletion, if the resource has been deleted."""


class RolledBackResource(ResponseModel):
    """A resource after a rollback. The rollback creates a new version."""

    resource: dict[str, Any]
    rolled_back_from: int
    """The version before the rollback, or 0 if the resource was deleted."""
    new_version: int
    kept: list[str]
    """Secret fields that had other values in the restored version, but keep their
    current values.
    """


class KindOfThing(ResponseModel):
    """A resource kind, with the number of resources of that kind."""

    name: str
    plural: str
    """Plural name of the kind, as used in /api/v1/<plural>."""
    about: str
    is_global: bool
    """Whether resources of this kind are cluster-wide instead of namespaced."""
    total: int
    schema: dict[str, Any]
    """JSON Schema of the kind's own fields."""


class UnknownKind(ResponseModel):
    """A resource kind that only nodes with a newer release understand."""

    name: str
    total: int


class Kinds(ResponseModel):
    """The kinds of resources that users can define in addition to jobs."""

    kinds: list[KindOfThing]
    unknown: list[UnknownKind]


def _described_fields(kind: Kind) -> dict[str, Any]:
    """Return a kind's fields for `create_model`, which does not see their docstrings."""
    docstrings = field_docstrings(kind.spec)
    return {
        name: (
            Annotated[field.annotation, field],
            Field(description=field.description or docstrings.get(name) or None),
        )
        for name, field in kind.spec.model_fields.items()
    }


@cache
def shapes_of(kind: Kind) -> Shapes:
    """Generate the API models of a resource kind, for single documents and lists."""
    title = kind.name.title().replace("_", "")
    written = _described_fields(kind)
    identity_fields: dict[str, Any] = {kind.identity: (str, ...)}
    if not kind.is_global:
        identity_fields["namespace"] = (str, "default")
    hidden = dict.fromkeys(kind.secret_fields, (str, HIDDEN))
    response_fields: dict[str, Any] = (
        dict.fromkeys(identity_fields, (str, ...))
        | written
        | hidden
        | COMPUTED_FIELDS.get(kind.name, {})
    )
    request = create_model(
        f"{title}Request", __base__=ApiModel, __doc__=kind.description, **identity_fields, **written
    )
    document = create_model(
        title, __base__=_ResourceMetadata, __doc__=kind.description, **response_fields
    )
    # the model is created at run time
    rows: dict[str, Any] = {kind.plural: (list[document], ...), "total": (int, ...)}  # type: ignore[valid-type]
    several = create_model(f"{title}List", __base__=ApiModel, **rows)
    envelope = cast(Any, Envelope)
    return Shapes(request, document, envelope[document], envelope[several])
