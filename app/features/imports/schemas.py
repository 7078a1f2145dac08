"""API models for importing jobs from the exports of other schedulers."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ResponseModel


class ImportSystem(ResponseModel):
    """A scheduler from which jobs can be imported."""

    system: str
    title: str
    things: str
    """The type of object that is imported, such as CronJobs."""
    export: list[str]
    """Commands that produce the export file in the source system."""
    runs_by: Literal["connection", "command", ""]
    """What determines where imported jobs run: `connection` (a connection), `command` (a node, host
    or connection for commands), or empty if each imported item specifies it.
    """


class ImportSystems(ResponseModel):
    """All schedulers from which jobs can be imported."""

    systems: list[ImportSystem]


class FieldChange(ResponseModel):
    """A field whose value in the import file differs from its value in the existing job."""

    field: str
    """Path of the field in the job document, such as `webhook.url`."""
    here: Any
    """The field's current value in Chronos."""
    there: Any
    """The field's value in the imported source."""


class ImportedThing(ResponseModel):
    """One item from the source scheduler, and the result of importing it."""

    name: str
    schedule: str
    outcome: Literal["equal", "differs", "refused", "known", "changed", "conflict", "gone"]
    """`equal` and `differs` items become new jobs. `known`, `changed`, `conflict` and `gone` refer
    to existing jobs: unchanged, changed in the source since the last import, in conflict with local
    edits, or missing from the file (which does not delete the job).
    """
    job: str | None
    """The job that the item is imported as, as `namespace/name`."""
    differs: list[str]
    """How the job's behavior differs from the original's."""
    changes: list[FieldChange]
    """The field changes that the import file makes to the existing job."""
    conflicts: list[FieldChange]
    """Fields that changed both in the file and in Chronos. The job keeps its own value unless
    `overwrite` is set.
    """
    notes: list[str]
    """Additional things to know or do after the import."""
    reason: str
    """Why the item cannot be imported."""
    hint: str
    """What to do if the item cannot be imported."""
    next: list[str]
    """The next fire times of the imported job. Empty if they are not known yet, as for a new job
    with an `@every` schedule, whose times derive from its ID.
    """
    next_there: list[str]
    """The next fire times of the original item, by the rules of its scheduler. Empty if the
    importer does not compute them.
    """
    file: NotRequired[Annotated[str, Field(default="")]]
    """The crontab that the item was read from."""
    line: NotRequired[Annotated[int, Field(default=0)]]
    """The item's line in that crontab, or 0 if the item is the whole file."""
    location: NotRequired[Annotated[str, Field(default="")]]
    """Where the job's command runs. Empty if the job is not a command."""
    runs_as: NotRequired[Annotated[str, Field(default="")]]
    """The user that the job's command runs as."""
    obstacle: NotRequired[Annotated[str, Field(default="")]]
    """For a crontab line, why its job would not run once it is enabled."""
    job_id: NotRequired[Annotated[str | None, Field(default=None)]]
    """The ID of the job. Null if it does not exist, as in a dry run."""


class ImportNote(ResponseModel):
    """A crontab variable, or a file that is skipped."""

    name: str
    file: str
    line: int
    """The variable's line, or 0 for a whole file."""
    reason: str
    """The variable's effect, or why the file does not become a job."""
    hint: str


class MissingConnection(ResponseModel):
    """A connection that imported jobs need, and that does not exist yet."""

    connection: str
    """The connection, as `namespace/name`."""
    fields: dict[str, str]
    """The connection's fields that the export determines, such as `url`."""


class ImportReport(ResponseModel):
    """The result of an import, for each item in the file."""

    system: str
    created: int
    """Number of jobs created. All are created atomically, in one Raft log entry."""
    updated: int
    """Number of existing jobs updated with changes from the file."""
    counts: dict[str, int]
    remarks: list[str]
    """Notes that apply to all imported items."""
    items: list[ImportedThing]
    notes: NotRequired[Annotated[list[ImportNote], Field(default=[])]]
    """The parts of the export that do not become jobs."""
    missing_connections: NotRequired[Annotated[list[MissingConnection], Field(default=[])]]
    """The connections to create before the import."""
    command_jobs: NotRequired[Annotated[int, Field(default=0)]]
    """Number of new jobs that run commands on a node or worker."""
