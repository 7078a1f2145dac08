"""Job templates: immutable, versioned job documents with variables to fill in."""

from __future__ import annotations

import re
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any, Final

from msgspec import UNSET, UnsetType

from engine.core.ids import Instant
from engine.model.credentials.references import REFERENCE
from engine.model.jobs.code import Code
from engine.model.jobs.job import Document

CATEGORIES: Final = (
    "backup",
    "monitoring",
    "notification",
    "data-pipeline",
    "maintenance",
    "security",
    "integration",
    "reporting",
)
FEATURED: Final = "featured"
"""The tag of the templates that the marketplace lists first."""
SHARED: Final = "default"
"""The namespace whose templates every namespace can use."""
_VERSION: Final = re.compile(r"(0|[1-9]\d{0,8})\.(0|[1-9]\d{0,8})\.(0|[1-9]\d{0,8})")


class VariableType(StrEnum):
    """The type of a template variable."""

    STRING = "string"
    INTEGER = "integer"
    BOOLEAN = "boolean"
    ENUM = "enum"
    URL = "url"
    PATH = "path"
    CRON = "cron"
    DURATION = "duration"
    SECRET = "secret"  # the name of a type


@dataclass(frozen=True, slots=True, kw_only=True)
class Variable:
    """A template variable. `least` and `most` limit a number, duration or string length."""

    name: str
    type: VariableType
    title: str
    description: str = ""
    default: Any = None
    required: bool = False
    example: Any = None
    pattern: str = ""
    least: int | str | None = None
    most: int | str | None = None
    choices: tuple[str | int, ...] = ()

    @property
    def must_be_given(self) -> bool:
        return self.required and self.default in (None, "")

    @property
    def value_if_omitted(self) -> Any:
        """The variable's default, or else the empty value of its type."""
        if self.default not in (None, ""):
            return self.default
        return {VariableType.INTEGER: 0, VariableType.BOOLEAN: False}.get(self.type, "")

    def is_reference(self, value: object) -> bool:
        """Return whether this is a secret variable whose value is only known when the job runs."""
        return self.type is VariableType.SECRET and bool(REFERENCE.fullmatch(str(value)))


@dataclass(frozen=True, slots=True, kw_only=True)
class Template:
    """One version of a template. `job` is a job document with `{{variable}}` placeholders."""

    category: str
    name: str
    version: str
    title: str
    job: Document
    description: str = ""
    icon: str = "extension"
    tags: tuple[str, ...] = ()
    requirements: tuple[str, ...] = ()
    check: str = ""
    """A script that tests the requirements, in place of the script of the job's first command."""
    changes: str = ""
    documentation: str = ""
    variables: tuple[Variable, ...] = field(default_factory=tuple)
    code: Code | None = None
    """The packed folder in which the commands of the template's jobs run."""

    @property
    def ref(self) -> str:
        """The name by which users refer to the template: `category/name`."""
        return f"{self.category}/{self.name}"

    @property
    def order(self) -> tuple[int, ...]:
        """The sort key of the template's version."""
        return version_order(self.version) or ()

    def variable(self, name: str) -> Variable | None:
        """Return the template's variable with this name, or None."""
        return next((variable for variable in self.variables if variable.name == name), None)


@dataclass(frozen=True, slots=True, kw_only=True)
class PublishedTemplate:
    """A stored version of a custom template, with the text that was published."""

    namespace: str
    category: str
    name: str
    version: str
    text: str
    published_at: Instant
    published_by: str
    is_demo: bool | UnsetType = UNSET
    """Set if the demo published it, and withdraws it."""
    code: str | UnsetType = UNSET
    """The hash of its code, which stays stored for as long as the version does."""


def template_id(namespace: str, category: str, name: str) -> str:
    """Return the key of a custom template in the replicated state.

    >>> template_id("payments", "backup", "ledger")
    'payments/backup/ledger'
    """
    return f"{namespace}/{category}/{name}"


def version_order(version: str) -> tuple[int, ...] | None:
    """Return a template version's sort key, or None if the version is invalid.

    >>> version_order("1.10.0") > version_order("1.9.3"), version_order("1.0")
    (True, None)
    """
    match = _VERSION.fullmatch(version)
    return tuple(map(int, match.groups())) if match else None
