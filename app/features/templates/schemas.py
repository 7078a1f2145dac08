"""API models for the marketplace of job templates."""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel
from app.features.executions.schemas import CodeReference
from app.features.jobs.schemas import Fire, Job
from engine.model.templates.template import CATEGORIES


class TemplateCard(ResponseModel):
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


class Templates(ResponseModel):
    """The templates that match a search, and the number of matches in each category."""

    templates: list[TemplateCard]
    total: int
    categories: dict[str, int]


_Type = Literal["string", "integer", "boolean", "enum", "url", "path", "cron", "duration", "secret"]
_BOUND: Final = "Limit on the value of an integer or duration, or on the length of other text."


class TemplateVariable(ResponseModel):
    """A variable in a job template, and the values that it accepts."""

    type: NotRequired[Annotated[_Type, Field(default="string")]]
    """Type of the variable. A string has at most 4,096 characters. A url has its trailing slash
    removed. A path is absolute, or relative to the job's code. A secret is a single line and is
    never displayed.
    """
    title: NotRequired[Annotated[str, Field(default="")]]
    description: NotRequired[Annotated[str, Field(default="")]]
    required: NotRequired[Annotated[bool, Field(default=False)]]
    default: NotRequired[Any]
    """Default value. Without one, an optional variable is empty, 0 or false."""
    example: NotRequired[Any]
    """A valid value. The form shows it, and the template's job is validated with it."""
    pattern: NotRequired[Annotated[str, Field(default="")]]
    """A regular expression that the whole value must match."""
    min: NotRequired[Annotated[int | str | None, Field(description=_BOUND)]]
    max: NotRequired[Annotated[int | str | None, Field(description=_BOUND)]]
    choices: NotRequired[Annotated[list[str | int], Field(default=[])]]
    """The allowed values. Required for an enum."""


class TemplateDocument(ResponseModel):
    """The user-editable fields of a job template.

    `job` is a job document that contains `{{variable}}` placeholders.
    """

    category: Annotated[str, Field(description=f"One of {', '.join(CATEGORIES)}.")]
    name: str
    """Name of the template, in lowercase letters, digits and hyphens. Also the default name of its
    jobs.
    """
    version: str
    """Version with three numbers, such as "1.0.0", in quotes. A published version cannot be
    changed.
    """
    title: str
    description: NotRequired[Annotated[str, Field(default="")]]
    icon: NotRequired[Annotated[str, Field(default="extension")]]
    """Name of the template's icon in Material Symbols."""
    tags: NotRequired[Annotated[list[str], Field(default=[])]]
    """Search terms. The marketplace lists templates with the tag `featured` first."""
    requirements: NotRequired[Annotated[list[str], Field(default=[])]]
    """The prerequisites of a job from this template, such as programs and permissions."""
    check: NotRequired[Annotated[str, Field(default="")]]
    """A script that tests the requirements without changing anything. It runs in place of the
    script of the job's first command, with the same environment, and passes with exit status 0.
    """
    changes: NotRequired[Annotated[str, Field(default="")]]
    """Release notes for this version of the template."""
    documentation: NotRequired[Annotated[str, Field(default="")]]
    """An https:// URL of the template's documentation."""
    variables: NotRequired[Annotated[dict[str, TemplateVariable], Field(default={})]]
    """The template's variables by name, at most 40."""
    code: NotRequired[CodeReference]
    """The folder in which the commands of its jobs run. In a file, a path relative to that file."""
    job: dict[str, Any]
    """A job or workflow document whose strings can contain {{variable}} placeholders."""


class TemplateVersion(ResponseModel):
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


class TemplateRequest(ApiModel):
    """Values for a template's variables, and the name and namespace of the job to create."""

    values: dict[str, Any] = Field({})
    name: str = ""
    namespace: str = ""
    enabled: bool | None = None
    version: str = ""
    code: CodeReference | None = Field(None, description="The job's code, if it was uploaded.")


class TemplatePreview(ResponseModel):
    """The job that a template would create, with secrets redacted, and its next fire times."""

    job: dict[str, Any]
    words: str
    """The schedule, described in words."""
    next: list[Fire]
    name_taken: bool
    document: NotRequired[dict[str, Any] | None]
    """The same job as a short document that refers to the template."""


class TemplateCheck(ResponseModel):
    """The result of testing a template's requirements."""

    passed: bool
    execution_id: str
    machine: str
    """The node or worker that ran the check."""
    output: str
    error: str


class TemplateInstance(ResponseModel):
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


class JobTemplate(TemplateInstance):
    """The template of one job."""

    document: dict[str, Any] | None
    """The job as a short document that refers to the template. Null if that version is withdrawn,
    or if the job has an edit that such a document cannot express.
    """


class TemplateInstances(ResponseModel):
    """All jobs that were created from templates."""

    instances: list[TemplateInstance]
    total: int
    upgradable: int


class UpgradeRequest(ApiModel):
    """A request to upgrade a job to another template version or to other values.

    `resolve` decides which side wins each conflicting field. The key `*` applies to all fields.
    """

    version: str = ""
    values: dict[str, Any] = Field({})
    unset: list[str] = Field([], description="Variables to clear, or to return to their defaults.")
    adopt_edits: bool = Field(
        False, description="Treat a manual edit of a variable's field as that variable's value."
    )
    dry_run: bool = False
    resolve: dict[str, Literal["mine", "theirs"]] = Field({})


class TemplateChange(ResponseModel):
    """A field changed in the job or its template since the job was created.

    Secrets are redacted.
    """

    field: str
    base: Any
    mine: Any
    """The field's current value in the job."""
    theirs: Any
    """The field's value according to the new template version."""
    result: Any
    kind: Literal["updated", "kept", "agreed", "conflict"]


class TemplateUpgrade(ResponseModel):
    """A template upgrade's three-way diff, unresolved conflicts and missing values."""

    job: Job
    template: str
    from_version: str
    to_version: str
    news: list[dict[str, str]]
    """The `version` and `changes` of each template version that the upgrade includes."""
    changes: list[TemplateChange]
    conflicts: list[str]
    needs: list[dict[str, Any]]
    values: NotRequired[dict[str, str]]
    """The values that were set before the upgrade. A secret is `***`, unless it is a reference."""


class TemplateWithdrawn(ResponseModel):
    """Confirmation that a template, or one version of it, was withdrawn."""

    template: str
    namespace: str
    version: str
