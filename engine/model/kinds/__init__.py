"""Resource kinds: everything that users define besides jobs, with one module for each kind.

A kind is declared as a frozen pydantic model, from which its document format, validation, schema
and API routes are derived. The cluster stores each definition as a `Resource`, whose body a node
does not need to understand.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any, ClassVar, Final, NamedTuple

from pydantic import SecretStr, ValidationError
from pydantic_core import to_jsonable_python

from engine.core.errors import InvalidDocument, Problem
from engine.core.extensions import UnusableExtension, load
from engine.core.registry import import_all
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.job import Document
from engine.model.references import Effect, keys_with_effect
from engine.model.resource import Resource, document_of, key_of
from engine.model.validation.checked import Checked, problems_of
from engine.model.validation.hints import shown

NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,127}")
READ_ONLY: Final = (
    "version",
    "created_at",
    "updated_at",
    "updated_by",
    "set_by",
    "used_by",
    *("last_used_at", "has_password", "sso_binding", "unwatched", "capture_path"),
    *("suspended_reason", "protection", "covered_namespaces"),
)
"""Fields that the server adds to responses. Clients may send them back, and they are ignored."""


class Spec(Checked):
    """Base class for the fields of a resource kind.

    A `SecretStr` field is stored encrypted and never shown.
    """

    also_in_names: ClassVar[str] = ""
    """Extra characters allowed in the names of this kind's resources."""
    former_defaults: ClassVar[Mapping[str, Any]] = {}
    """The values of fields that a stored body lacks, and whose defaults have changed since."""

    def new_problems(self) -> list[Problem]:
        """Return problems that prevent saving the resource but not reading a stored one."""
        return []

    def name_problem(self, name: str) -> str:
        """Return why this kind does not allow a name, or "" if it does."""
        return ""

    def reads(self, namespace: str) -> tuple[str, ...]:
        """Return the namespaces whose data the resource exposes; "" stands for all."""
        return ()

    def starts(self, namespace: str) -> tuple[str, ...]:
        """Return the namespaces in which the resource starts jobs."""
        return ()

    def uses(self, namespace: str) -> tuple[str, ...]:
        """Return the namespaces whose connections the resource uses."""
        return ()

    def asks(self) -> tuple[str, ...]:
        """Return the additional cluster-wide permissions needed to write the resource."""
        return ()

    def named(self, namespace: str) -> tuple[str, ...]:
        """Return the keys of the resources that a resource of a third-party kind refers to.

        They must exist, and cannot be deleted while the reference remains. Built-in kinds declare
        their references in `engine/model/references.py`.
        """
        return ()


class ValidatedResource(NamedTuple):
    """A validated resource document: its identity, non-default fields, secrets and references.

    `written_fields` holds every field that the user wrote, including default values, with secrets
    redacted.
    """

    kind: str
    namespace: str
    name: str
    body: Document
    secrets: dict[str, str]
    refs: tuple[str, ...]
    written_fields: Document


class Kind(NamedTuple):
    """A registered resource kind, whose fields are defined by `spec`.

    Attributes:
        is_global: its resources belong to the cluster rather than to a namespace.
        guard: the permission that all changes require, if the kind has no permissions of its own.
        permissions: the permission for each verb, if these are not named after the kind.
        owner: the field that names a resource's owner, who needs no permission for that resource.
        identity: the field that identifies a resource. If it is `id`, then `name` can hold a title.
    """

    name: str
    plural: str
    spec: type[Spec]
    is_global: bool = False
    guard: str = ""
    owner: str = ""
    identity: str = "name"
    permissions: tuple[tuple[str, str], ...] = ()

    @property
    def description(self) -> str:
        """The kind's one-sentence description: the first line of its spec's docstring."""
        return str(self.spec.__doc__).partition("\n")[0]

    def permission(self, verb: str) -> str:
        """Return the permission needed to `create`, `read`, `update` or `delete` a resource."""
        return self.guard or dict(self.permissions).get(verb, f"{self.name}:{verb}")

    def route_permission(self, verb: str) -> str:
        """Return the permission that the kind's routes require; "" if resources have owners."""
        return "" if self.owner else self.permission(verb)

    def key(self, ref: str) -> str:
        """Return the storage key of a resource given as `name` or `namespace/name`."""
        namespace, _, name = ref.rpartition("/")
        return key_of(self.name, "" if self.is_global else namespace or "default", name)

    def name_in(self, document: Mapping[str, Any]) -> Any:
        """Return a document's identifier, falling back to its name if it has no `id`."""
        return document.get(self.identity, document.get("name"))

    @property
    def secret_fields(self) -> tuple[str, ...]:
        """The names of the kind's fields that are stored encrypted."""
        fields = self.spec.model_fields
        return tuple(name for name, field in fields.items() if field.annotation is SecretStr)

    def read(self, document: Mapping[str, Any], *, namespace: str = "default") -> ValidatedResource:
        """Validate a resource document written by a user.

        Raises:
            InvalidDocument: lists every problem in the document.
        """
        problems = [*self._identity_problems(document)]
        # Without an `id`, the name identifies the resource and is not a title.
        own_name = () if self.identity in document else ("name",)
        apart = ("kind", "namespace", self.identity, *own_name, *READ_ONLY)
        spec_fields = {
            key: value
            for key, value in document.items()
            if key not in apart and not (value is None and key in self.spec.model_fields)
        }
        try:
            spec = self.spec.model_validate(spec_fields)
        except ValidationError as error:
            identifiers = (self.identity,) if self.is_global else (self.identity, "namespace")
            problems += problems_of(error, self.spec, also_known=identifiers)
        else:
            problems += spec.new_problems()
            if reason := spec.name_problem(str(self.name_in(document))):
                problems.append(Problem(self.identity, reason))
        InvalidDocument.raise_if_any(problems)
        hidden = self.secret_fields
        secrets = {name: getattr(spec, name).get_secret_value() for name in hidden}
        secrets = {name: value for name, value in secrets.items() if value}
        body = spec.model_dump(mode="json", exclude_defaults=True, exclude=set(hidden))
        resource_namespace = "" if self.is_global else str(document.get("namespace") or namespace)
        explicit = spec.model_dump(mode="json", exclude_unset=True, exclude=set(hidden))
        explicit |= {name: HIDDEN for name in secrets if name in spec_fields}
        body |= {name: explicit[name] for name in spec.former_defaults if name in explicit}
        name = str(self.name_in(document))
        required = keys_with_effect(Effect.REQUIRE, self.name, resource_namespace, body)
        return ValidatedResource(
            self.name,
            resource_namespace,
            name,
            body,
            secrets,
            required + spec.named(resource_namespace),
            explicit,
        )

    def _identity_problems(self, document: Mapping[str, Any]) -> list[Problem]:
        """Return the problems with a document's kind, name and namespace."""
        problems = []
        if document.get("kind", self.name) != self.name:
            problems.append(Problem("kind", f"{shown(document['kind'])} is not {self.name}"))
        identifiers = {self.identity: self.name_in(document) or ""}
        if not self.is_global:
            identifiers["namespace"] = document.get("namespace", "default")
        for field, value in identifiers.items():
            extra_characters = self.spec.also_in_names if field != "namespace" else ""
            if not isinstance(value, str) or not NAME.fullmatch(
                re.sub(f"[{extra_characters}.]", ".", value)
            ):
                reason = f"{shown(value)} is not a name" if value else "is missing"
                hint = "use 1 to 128 letters, digits, '.', '_' or '-'" + (
                    extra_characters and f", also {extra_characters}"
                )
                problems.append(Problem(field, reason, hint))
        return problems

    def document(self, resource: Resource) -> Document:
        """Return a resource's public document, with defaults filled in and secrets redacted."""
        fields = self.spec.model_fields
        defaults = {
            name: field.get_default(call_default_factory=True)
            for name, field in fields.items()
            if not field.is_required()
        }
        hidden = dict.fromkeys(self.secret_fields, "") | dict.fromkeys(resource.sealed, HIDDEN)
        values = {**defaults, **self.spec.former_defaults, **resource.body, **hidden}
        return document_of(resource, {name: values.get(name) for name in fields}, self.identity)

    def with_changed_defaults(self, body: Document, stored: Resource | None) -> Document:
        """Return the body to store, which states the fields whose defaults have changed.

        A resource that has always relied on a former default keeps it, until it is given another.
        """
        body = dict(body)
        for name, former in self.spec.former_defaults.items():
            if stored and name not in stored.body and body.get(name, former) == former:
                body.pop(name, None)
            else:
                body.setdefault(name, to_jsonable_python(self.spec.model_fields[name].default))
        return body


_PLURAL: Final = re.compile(r"[a-z][a-z0-9_-]*")
_RESERVED_KINDS: Final = ("job", "workflow")
"""Document kinds that are not resources, so no resource kind may use their names."""
KINDS: Final[dict[str, Kind]] = {}
"""All registered resource kinds, by name."""


def kind[S: type[Spec]](
    name: str,
    *,
    plural: str,
    is_global: bool = False,
    guard: str = "",
    owner: str = "",
    identity: str = "name",
    permissions: Mapping[str, str] | None = None,
) -> Callable[[S], S]:
    """Return a decorator that registers a resource kind; the arguments are those of `Kind`."""

    def keep(spec: S) -> S:
        if name in (*_RESERVED_KINDS, *KINDS) or plural in {
            registered.plural for registered in KINDS.values()
        }:
            raise ValueError(f"the kind {name} or its plural {plural} is already registered")
        by_verb = tuple((permissions or {}).items())
        KINDS[name] = Kind(name, plural, spec, is_global, guard, owner, identity, by_verb)
        return spec

    return keep


def _check_external_kind(name: str, spec: Any) -> None:
    """Validate a resource kind that a third-party package has declared."""
    if name not in KINDS or KINDS[name].spec is not spec or not issubclass(spec, Spec):
        raise UnusableExtension(f"cannot be loaded: it has no Spec under @kind({name!r}, ...)")
    if not _PLURAL.fullmatch(KINDS[name].plural):
        raise UnusableExtension(
            f"cannot be loaded: the plural {KINDS[name].plural!r} is not valid in a URL"
        )
    spec.model_json_schema()  # must not fail, because forms and routes are generated from it


import_all(__name__, __path__)
load("chronos.kinds", KINDS, _check_external_kind)
