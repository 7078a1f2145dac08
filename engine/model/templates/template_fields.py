"""The model of a template's document."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any, Final

from pydantic import BeforeValidator, Field

from engine.core import limits
from engine.model.jobs.part_fields import CodeReference
from engine.model.templates.template import CATEGORIES, VariableType
from engine.model.validation.document_model import DocumentModel
from engine.model.validation.field_types import Choice, Flag, IfGiven, WrittenLike, invalid_value
from engine.model.validation.hints import TEXT_MAX, shown

JOB_HINT: Final = "give a job's document, as chronosctl job get shows it"
CHOICES_HINT: Final = "choices: [small, large]"
_BOUND: Final = "Limit on the value of an integer or duration, or on the length of other text."


def _read_script(value: Any) -> str:
    if not isinstance(value, str):
        raise invalid_value(f"{shown(value)} is not text", "put it in quotes")
    return value.strip()


def _read_text(value: Any) -> str:
    text = _read_script(value)
    if len(value) > TEXT_MAX:
        raise invalid_value(f"is longer than {TEXT_MAX} characters", "shorten it")
    return text


def _list_of_texts(example: str) -> BeforeValidator:
    def read(value: Any) -> Any:
        if not isinstance(value, list) or not all(isinstance(item, str) for item in value):
            raise invalid_value(f"{shown(value)} is not a list of strings", example)
        return tuple(value)

    return BeforeValidator(read)


def _read_choices(value: Any) -> Any:
    if not (isinstance(value, list) and value and all(type(each) in (str, int) for each in value)):
        raise invalid_value(f"{shown(value)} is not a list of strings or numbers", CHOICES_HINT)
    return tuple(value)


def _read_variables(value: Any) -> Any:
    if not isinstance(value, Mapping) or len(value) > limits.TEMPLATE_VARIABLES.maximum:
        reason = f"{shown(value)} is not an object of at most {limits.TEMPLATE_VARIABLES.amount}"
        raise invalid_value(reason, "database: {type: string, title: Database}")
    return {str(name): variable for name, variable in value.items()}


def _read_job(value: Any) -> Any:
    if not isinstance(value, Mapping):
        raise invalid_value(f"{shown(value)} is not an object", JOB_HINT)
    return value


_Text = Annotated[str, BeforeValidator(_read_text)]
_Bound = Annotated[Any, WrittenLike(int | str | None)]
"""It is checked together with its variable's type."""


class TemplateVariable(DocumentModel):
    """A variable in a job template, and the values that it accepts."""

    type: Choice[VariableType] = VariableType.STRING
    """Type of the variable. A string has at most 4,096 characters. A url has its trailing slash
    removed. A path is absolute, or relative to the job's code. A secret is a single line and is
    never displayed.
    """
    title: _Text = ""
    description: _Text = ""
    required: Flag = False
    default: Any = None
    """Default value. Without one, an optional variable is empty, 0 or false."""
    example: Any = None
    """A valid value. The form shows it, and the template's job is validated with it."""
    pattern: _Text = ""
    """A regular expression that the whole value must match."""
    least: _Bound = Field(None, alias="min", description=_BOUND)
    most: _Bound = Field(None, alias="max", description=_BOUND)
    choices: Annotated[tuple[str | int, ...], BeforeValidator(_read_choices)] = ()
    """The allowed values. Required for an enum."""


class TemplateDocument(DocumentModel):
    """The user-editable fields of a job template.

    `job` is a job document that contains `{{variable}}` placeholders.
    """

    REQUIRED = ("category", "name", "version", "title", "job")

    category: _Text = Field("", description=f"One of {', '.join(CATEGORIES)}.")
    name: _Text = ""
    """Name of the template, in lowercase letters, digits and hyphens. Also the default name of its
    jobs.
    """
    version: _Text = ""
    """Version with three numbers, such as "1.0.0", in quotes. A published version cannot be
    changed.
    """
    title: _Text = ""
    description: _Text = ""
    icon: _Text = "extension"
    """Name of the template's icon in Material Symbols."""
    tags: Annotated[tuple[str, ...], _list_of_texts("tags: [slack, chat]")] = ()
    """Search terms. The marketplace lists templates with the tag `featured` first."""
    requirements: Annotated[
        tuple[str, ...], _list_of_texts("requirements: [The program pg_dump]")
    ] = ()
    """The prerequisites of a job from this template, such as programs and permissions."""
    check: Annotated[str, BeforeValidator(_read_script)] = ""
    """A script that tests the requirements without changing anything. It runs in place of the
    script of the job's first command, with the same environment, and passes with exit status 0.
    """
    changes: _Text = ""
    """Release notes for this version of the template."""
    documentation: _Text = ""
    """An https:// URL of the template's documentation."""
    variables: Annotated[dict[str, TemplateVariable], BeforeValidator(_read_variables)] = Field(
        default_factory=dict
    )
    """The template's variables by name, at most 40."""
    code: IfGiven[CodeReference] = None
    """The folder in which the commands of its jobs run. In a file, a path relative to that file."""
    job: Annotated[IfGiven[dict[str, Any]], BeforeValidator(_read_job)] = None
    """A job or workflow document whose strings can contain {{variable}} placeholders."""
