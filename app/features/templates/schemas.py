"""API models for the marketplace of job templates."""

from __future__ import annotations

from typing import Any, Final, Literal

from pydantic import Field

from app.api.envelope import Shape
from app.features.jobs.schemas import Fire, Job
from engine.model.templates.template import CATEGORIES


class TemplateCard(Shape):
    """A job template as shown in a list. `namespace` is null for built-in templates."""

    category: str
    name: str
    version: str
    title: str
    description: str
    icon: str
    tags: list[str]
    namespace: str | None
    built_in: bool


class Templates(Shape):
    """The templates that match a search, and the number of matches in each category."""

    templates: list[TemplateCard]
    total: int
    categories: dict[str, int]


_Type = Literal["string", "integer", "boolean", "enum", "url", "cron", "duration", "secret"]
_BOUND: Final = "Limit on the value of an integer or duration, or on the length of other text."


class TemplateVariable(Shape):
    """A variable in a job template, and the values that it accepts."""

    type: _Type = Field(
        "string",
        description=(
            "Type of the variable. A string has at most 4,096 characters. A url has its "
            "trailing slash removed. A secret is a single line and is never displayed."
        ),
    )
    title: str = ""
    description: str = ""
    required: bool = False
    default: Any = Field(
        None, description="Default value. Without one, an optional variable is empty, 0 or false."
    )
    example: Any = None
    pattern: str = Field("", description="A regular expression that the whole value must match.")
    min: int | str | None = Field(None, description=_BOUND)
    max: int | str | None = Field(None, description=_BOUND)
    choices: list[str | int] = Field([], description="The allowed values. Required for an enum.")


class TemplateDocument(Shape):
    """The user-editable fields of a job template.

    `job` is a job document that contains `{{variable}}` placeholders.
    """

    category: str = Field(description=f"One of {', '.join(CATEGORIES)}.")
    name: str = Field(
        description=(
            "Name of the template, in lowercase letters, digits and hyphens. Also the default "
            "name of its jobs."
        )
    )
    version: str = Field(
        description=(
            'Version with three numbers, such as "1.0.0", in quotes. A published version cannot '
            "be changed."
        )
    )
    title: str
    description: str = ""
    icon: str = Field("extension", description="Name of the template's icon in Material Symbols.")
    tags: list[str] = Field([])
    changes: str = Field("", description="Release notes for this version of the template.")
    documentation: str = Field("", description="An https:// URL of the template's documentation.")
    variables: dict[str, TemplateVariable] = Field(
        {}, description="The template's variables by name, at most 40."
    )
    job: dict[str, Any] = Field(
        description="A job document whose strings can contain {{variable}} placeholders."
    )


class TemplateVersion(Shape):
    """One version of a template, with its release notes."""

    version: str
    changes: str
    published_at: str | None
    published_by: str


class TemplateDetail(TemplateDocument):
    """A job template with all of its versions, newest first."""

    namespace: str | None
    built_in: bool
    versions: list[TemplateVersion]


class TemplateRequest(Shape):
    """Values for a template's variables, and the name and namespace of the job to create."""

    values: dict[str, Any] = Field({})
    name: str = ""
    namespace: str = ""
    enabled: bool | None = None
    version: str = ""


class TemplatePreview(Shape):
    """The job that a template would create, with secrets redacted, and its next fire times."""

    job: dict[str, Any]
    words: str
    next: list[Fire]
    name_taken: bool


class TemplateInstance(Shape):
    """A job that was created from a template."""

    job_id: str
    job_name: str
    namespace: str
    enabled: bool
    template: str
    title: str
    version: str
    latest_version: str
    state: Literal["current", "upgradable", "version_unknown", "gone"]
    values: dict[str, str]


class TemplateInstances(Shape):
    """All jobs that were created from templates."""

    instances: list[TemplateInstance]
    total: int
    upgradable: int


class UpgradeRequest(Shape):
    """A request to upgrade a job to another template version or to other values.

    `resolve` decides which side wins each conflicting field. The key `*` applies to all fields.
    """

    version: str = ""
    values: dict[str, Any] = Field({})
    dry_run: bool = False
    resolve: dict[str, Literal["mine", "theirs"]] = Field({})


class TemplateChange(Shape):
    """A field changed in the job or its template since the job was created.

    Secrets are redacted.
    """

    field: str
    base: Any
    mine: Any
    theirs: Any
    result: Any
    kind: Literal["updated", "kept", "agreed", "conflict"]


class TemplateUpgrade(Shape):
    """A template upgrade's three-way diff, unresolved conflicts and missing values."""

    job: Job
    template: str
    from_version: str
    to_version: str
    news: list[dict[str, str]]
    changes: list[TemplateChange]
    conflicts: list[str]
    needs: list[dict[str, Any]]


class TemplateWithdrawn(Shape):
    """Confirmation that a template, or one version of it, was withdrawn."""

    template: str
    namespace: str
    version: str
