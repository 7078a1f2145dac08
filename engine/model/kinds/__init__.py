"""What people define besides jobs: each kind is declared once, in a module of this package.

A kind is a frozen pydantic model. Its document, its checks, its schema and its routes follow from
it. The cluster keeps what is defined as a `Resource`, whose body a node need not understand.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping
from typing import Any, ClassVar, Final, NamedTuple, TypeVar

from pydantic import SecretStr, ValidationError

from engine.core.additions import Unfit, load
from engine.core.errors import InvalidDocument, Problem
from engine.core.registry import import_all
from engine.model.checked import Checked, problem_of
from engine.model.job import Document
from engine.model.reader import shown
from engine.model.redaction import HIDDEN
from engine.model.resource import Resource, document_of, key_of

NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,127}")
READ_ONLY: Final = (
    "version",
    "created_at",
    "updated_at",
    "updated_by",
    "set_by",
    "used_by",
    *("last_used_at", "has_password", "sso_binding", "unwatched", "capture_path"),
    *("suspended_reason", "protection"),
)
"""What an answer carries beside; it may be sent back, and is not read."""


class Spec(Checked):
    """Base of what a kind says; a `SecretStr` is sealed, and shown to nobody."""

    also_in_names: ClassVar[str] = ""
    """Signs that its names may have besides those of all names."""

    def new_problems(self) -> list[Problem]:
        """Problems that prevent saving it, but must not prevent reading a stored one."""
        return []

    def reads(self, namespace: str) -> tuple[str, ...]:
        """The namespaces of which it shows something; an empty one stands for all."""
        return ()

    def starts(self, namespace: str) -> tuple[str, ...]:
        """The namespaces in which it starts jobs."""
        return ()

    def uses(self, namespace: str) -> tuple[str, ...]:
        """The namespaces to whose connections it logs in."""
        return ()

    def asks(self) -> tuple[str, ...]:
        """What else somebody needs in the whole cluster to write it."""
        return ()

    def named(self, namespace: str) -> tuple[str, ...]:
        """The keys of what it names in its namespace: that must exist, and stays while it does."""
        return ()


class Written(NamedTuple):
    """A document that was checked: its place, its body without defaults, its secrets, its refs.

    `said` has what somebody wrote, also where it is the default; its secrets are hidden.
    """

    kind: str
    namespace: str
    name: str
    body: Document
    secrets: dict[str, str]
    refs: tuple[str, ...]
    said: Document


class Kind(NamedTuple):
    """One kind; `spec` says which fields it has.

    Where `is_global`, its things are the cluster's and in no namespace. `guard` is the permission
    that all of its changes need, where it is not one of its own. `owner` is the field that says
    whose one is: that person needs no permission for it. `identity` is the field by which a thing
    is known; where that is its `id`, `name` is free for its title.
    """

    name: str
    plural: str
    spec: type[Spec]
    is_global: bool = False
    guard: str = ""
    owner: str = ""
    identity: str = "name"

    @property
    def about(self) -> str:
        """What it is, in one sentence: the first of its declaration."""
        return str(self.spec.__doc__).partition("\n")[0]

    def permission(self, verb: str) -> str:
        """What somebody needs to `create`, `read`, `update` or `delete` one."""
        return self.guard or f"{self.name}:{verb}"

    def asked(self, verb: str) -> str:
        """What its routes ask of everybody: nothing where people have their own."""
        return "" if self.owner else self.permission(verb)

    def key(self, ref: str) -> str:
        """The key of what people call `name`, or `namespace/name`."""
        namespace, _, name = ref.rpartition("/")
        return key_of(self.name, "" if self.is_global else namespace or "default", name)

    def name_in(self, document: Mapping[str, Any]) -> Any:
        """By what a document is known; one without an `id` by its name."""
        return document.get(self.identity, document.get("name"))

    @property
    def secret_fields(self) -> tuple[str, ...]:
        """The fields that are sealed."""
        fields = self.spec.model_fields
        return tuple(name for name, field in fields.items() if field.annotation is SecretStr)

    def read(self, document: Mapping[str, Any], *, namespace: str = "default") -> Written:
        """Check what a person wrote.

        Raises:
            InvalidDocument: one problem per fault.
        """
        problems = [*self._misplaced(document)]
        # Where nothing says the `id`, the name does, and there is no title.
        own_name = () if self.identity in document else ("name",)
        apart = ("kind", "namespace", self.identity, *own_name, *READ_ONLY)
        own = {
            key: value
            for key, value in document.items()
            if key not in apart and not (value is None and key in self.spec.model_fields)
        }
        try:
            spec = self.spec.model_validate(own)
        except ValidationError as error:
            problems += [problem_of(fault, self.spec) for fault in error.errors()]
        else:
            problems += spec.new_problems()
        if problems:
            raise InvalidDocument(problems)
        hidden = self.secret_fields
        secrets = {name: getattr(spec, name).get_secret_value() for name in hidden}
        secrets = {name: value for name, value in secrets.items() if value}
        body = spec.model_dump(mode="json", exclude_defaults=True, exclude=set(hidden))
        place = "" if self.is_global else str(document.get("namespace") or namespace)
        said = spec.model_dump(mode="json", exclude_unset=True, exclude=set(hidden))
        said |= {name: HIDDEN for name in secrets if name in own}
        name = str(self.name_in(document))
        return Written(self.name, place, name, body, secrets, spec.named(place), said)

    def _misplaced(self, document: Mapping[str, Any]) -> list[Problem]:
        """What is wrong with the fields that every document has."""
        problems = []
        if document.get("kind", self.name) != self.name:
            problems.append(Problem("kind", f"{shown(document['kind'])} is not {self.name}"))
        places = {self.identity: self.name_in(document) or ""}
        if not self.is_global:
            places["namespace"] = document.get("namespace", "default")
        for field, given in places.items():
            more = self.spec.also_in_names if field != "namespace" else ""
            if not isinstance(given, str) or not NAME.fullmatch(re.sub(f"[{more}.]", ".", given)):
                reason = f"{shown(given)} is not a name" if given else "is missing"
                hint = "1 to 128 letters, digits, '.', '_' or '-'" + (more and f", also {more}")
                problems.append(Problem(field, reason, hint))
        return problems

    def document(self, resource: Resource) -> Document:
        """A resource as the public sees it: its defaults written out, its secrets hidden."""
        fields = self.spec.model_fields
        defaults = {
            name: field.get_default(call_default_factory=True)
            for name, field in fields.items()
            if not field.is_required()
        }
        hidden = dict.fromkeys(self.secret_fields, "") | dict.fromkeys(resource.sealed, HIDDEN)
        body = {name: (defaults | resource.body | hidden).get(name) for name in fields}
        return document_of(resource, body, self.identity)


S = TypeVar("S", bound=type[Spec])
_PLURAL: Final = re.compile(r"[a-z][a-z0-9_-]*")
_APART: Final = ("job", "workflow")
"""What else documents are of."""
KINDS: Final[dict[str, Kind]] = {}
"""Every kind by its name."""


def kind(
    name: str,
    *,
    plural: str,
    is_global: bool = False,
    guard: str = "",
    owner: str = "",
    identity: str = "name",
) -> Callable[[S], S]:
    """Declare a kind; the arguments are those of `Kind`."""

    def keep(spec: S) -> S:
        if name in (*_APART, *KINDS) or plural in {one.plural for one in KINDS.values()}:
            raise ValueError(f"the kind {name}, or its plural {plural}, is there already")
        KINDS[name] = Kind(name, plural, spec, is_global, guard, owner, identity)
        return spec

    return keep


def _add(name: str, spec: Any) -> None:
    """Take a kind that another package has declared."""
    if name not in KINDS or KINDS[name].spec is not spec or not issubclass(spec, Spec):
        raise Unfit(f"cannot be loaded: it has no Spec under @kind({name!r}, ...)")
    if not _PLURAL.fullmatch(KINDS[name].plural):
        raise Unfit(f"cannot be loaded: {KINDS[name].plural!r} is no plural for a URL")
    spec.model_json_schema()  # forms and routes are made of it


import_all(__name__, __path__)
load("chronos.kinds", KINDS, _add)
