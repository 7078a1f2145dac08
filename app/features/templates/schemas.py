"""API models for the marketplace of job templates."""

from __future__ import annotations

from typing import Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel, with_fields_of
from app.features.jobs.schemas import Fire, Job
from engine.model.jobs.part_fields import CodeReference
from engine.model.templates.template_fields import TemplateDocument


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


class TemplateVersion(ResponseModel):
    """One version of a template, with its release notes."""

    version: str
    changes: str
    published_at: str | None
    published_by: str


@with_fields_of(TemplateDocument)
class TemplateDetail(ResponseModel):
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
