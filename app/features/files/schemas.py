"""The responses of the routes for code and files."""

from __future__ import annotations

from typing import Annotated, Any, Literal, NotRequired

from pydantic import Field

from app.api.envelope import ApiModel, ResponseModel

_Digest = Annotated[str, Field(pattern="^[0-9a-f]{64}$")]


class ReceivedContent(ResponseModel):
    """How much of an upload a node has. The next piece starts there."""

    received_bytes: int


class UploadedContent(ApiModel):
    """The hashes of what a worker has uploaded for an attempt."""

    files: list[_Digest] = Field([])
    folder: list[_Digest] = Field([])


class ContentCopies(ResponseModel):
    """Whether a majority of the nodes has an attempt's content."""

    problem: str | None
    """Why it has not, which fails the attempt."""


class FolderFile(ResponseModel):
    """A file that a run has created or changed in its job's working folder."""

    name: str
    size_bytes: int
    modified_at: str | None


class WorkingFolder(ResponseModel):
    """The files that a job's next run finds beside its code, and the code's deleted files."""

    files: list[FolderFile]
    deleted: list[str]


class ClearedFolder(ResponseModel):
    """The job whose working folder is now empty."""

    job_id: str


class ColumnProfile(ResponseModel):
    """A column of a stored table."""

    name: str
    type: str
    """Its type in DuckDB."""
    missing: float
    """The share of the rows in which it has no value, from 0 to 1."""


class FileTable(ResponseModel):
    """The size and the columns of a stored Parquet or CSV file."""

    rows: int
    columns: list[ColumnProfile]


class PreviewColumn(ResponseModel):
    """A column of a table's preview."""

    name: str
    type: str


class TablePreview(ResponseModel):
    """The first rows of a stored Parquet or CSV file."""

    columns: list[PreviewColumn]
    rows: list[list[Any]]
    row_count: int | None
    """The number of all its rows, or null if they have not been counted."""


class JobResult(ResponseModel):
    """The run that stands for a period: its latest success, or else its latest run."""

    execution_id: str
    date: str
    fire_time: str
    succeeded: bool


class JobResults(ResponseModel):
    """The results of a job that have files, newest first."""

    results: list[JobResult]


class RunFile(ResponseModel):
    """A file that a run has left in `CHRONOS_FILES`."""

    name: str
    """Its path in that folder. For a workflow, the path begins with the step."""
    size_bytes: int
    digest: str | None
    """The SHA-256 hash of its content, or null if it was withheld."""
    problem: str | None
    """Why the file was withheld."""
    execution_id: str
    """The run that wrote it, which for a workflow is the run of a step."""
    table: FileTable | None
    """The profile of a Parquet or CSV file."""
    table_problem: str | None
    """Why such a file has no profile."""


class RunFiles(ResponseModel):
    """The files of a run's last attempt, ordered by name."""

    files: list[RunFile]


class UpstreamFile(ResponseModel):
    """A file of earlier work, with its `path` in `CHRONOS_UPSTREAM`."""

    path: str
    execution_id: str
    """The run that wrote it."""
    name: str
    """Its name among the files of that run."""
    problem: str | None
    """Why the file was withheld."""


class UpstreamFiles(ResponseModel):
    """The files of a run's earlier steps and dependencies, as far as the caller may read them."""

    files: list[UpstreamFile]


class CodeFile(ResponseModel):
    """A file of a job's code."""

    name: str
    size_bytes: int


class JobCode(ResponseModel):
    """The code of one version of a job."""

    version: int
    digest: str
    """The SHA-256 hash of the packed code."""
    commit: str | None
    """The Git commit at which this code was first applied."""
    dirty: bool
    """Whether the folder had changes that were not in that commit."""
    files: list[CodeFile]
    packages: dict[str, str]
    """The locked version of each Python package. Several are separated by commas."""


class FileChange(ResponseModel):
    """A file in which the code of two versions differs."""

    name: str
    change: Literal["added", "removed", "changed"]
    diff: str
    """The unified diff, or a line that says why there is none."""


class PackageChange(ResponseModel):
    """A package in which the code of two versions differs."""

    name: str
    before: str | None
    after: str | None


class CodeChanges(ResponseModel):
    """The differences between the code of two versions of a job."""

    from_version: int
    to_version: int
    files: list[FileChange]
    packages: list[PackageChange]


class StackTable(ResponseModel):
    """The size of a table in a variable, and its first columns and rows."""

    row_count: int
    column_count: int
    columns: list[PreviewColumn]
    rows: list[list[str]]


class StackVariable(ResponseModel):
    """A variable of a frame. Secrets are redacted."""

    name: str
    type: str
    summary: str
    """The value or its first entries. It is empty for a table."""
    table: NotRequired[StackTable]


class StackFrame(ResponseModel):
    """A call in the job's own code."""

    file: str
    line: int
    function: str
    first_line: int
    """The number of the first line of `source`."""
    source: list[str]
    variables: list[StackVariable]
    calls: list[str]
    """The package of each library frame between this frame and the next."""


class StackException(ResponseModel):
    """An exception with its frames, outermost first."""

    type: str
    message: NotRequired[Annotated[str, Field(default="")]]
    frames: list[StackFrame]


class Stack(ResponseModel):
    """What a run has recorded of an uncaught Python exception."""

    exceptions: list[StackException]
    """That exception, followed by those that led to it. It is empty if none was recorded."""
