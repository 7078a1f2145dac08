"""The importer interface: a source system's name, export commands and reader.

A reader converts each scheduled item into a job and lists the differences in behaviour. Comparing
fire times, naming, handling duplicates, reporting and writing are shared by all importers.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final, Literal, NamedTuple

from app.features.imports.importers.crontab.options import CrontabOptions
from app.features.imports.importers.files import ImportFile
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.secrets import ExtractedSecrets
from app.features.imports.importers.source_fields import SourceFields
from engine.core.ids import Instant, JobId
from engine.core.registry import Registry
from engine.model.jobs.job import Document

SOURCE: Final = "source"
"""Tag that names the system from which a job was imported."""
ORIGIN: Final = "origin"
"""Tag with a job's name in its source system, by which a later import recognizes it."""
ORIGIN_TAGS: Final = ("origin-host", "origin-user", ORIGIN)
"""The tags that store the fields of an `Origin`."""
type FireTimeSource = Callable[[Instant, int], list[Instant]]
"""A function that returns a given number of fire times after an instant."""


class Origin(NamedTuple):
    """The host, user and file that a crontab line belongs to.

    The host is "" for the leader node. The user is "" for a system crontab, and for the user
    that the node, worker or connection runs as.
    """

    host: str
    user: str
    file: str


class SourceLine(NamedTuple):
    """The line from which an item was read, or its whole file if `number` is 0.

    Attributes:
        file: the name of the file in the export.
        text: the line as written, including any secrets.
        user: the user that the line names.
    """

    file: str
    origin: Origin
    number: int = 0
    text: str = ""
    user: str = ""
    command: str = ""


class Note(NamedTuple):
    """A variable or file that does not become a job, and what happens to it instead."""

    line: SourceLine
    name: str
    reason: str
    hint: str = ""


@dataclass(slots=True)
class Scope:
    """The crontabs that an import covers. Only their jobs are reported as missing from it.

    Attributes:
        files: the crontabs that were read, including empty ones.
        folders: the folders whose files are all in the import.
        root: for a whole machine, the text that the paths of its files begin with.
        unread: the names of the files that exist, but were skipped or refused.
    """

    host: str = ""
    files: list[Origin] = field(default_factory=list)
    folders: set[Origin] = field(default_factory=set)
    root: str | None = None
    unread: set[str] = field(default_factory=set)


class Matches(NamedTuple):
    """The result of looking for the jobs of an earlier import.

    Attributes:
        items: each exported item, with the ID of its existing job or None.
        gone: the source name of each job that is missing from the export, by ID.
    """

    items: Sequence[tuple[SourceJob, JobId | None]]
    gone: Mapping[JobId, str]


@dataclass(frozen=True, slots=True, kw_only=True)
class ImportOptions:
    """Options for converting the items of an export into jobs.

    Attributes:
        timezone: the time zone for schedules that specify none.
        place: where the imported jobs run.
        encoding: the encoding of files that are not Unicode.
        branch: the repository's default branch, for jobs that start a workflow in it.
        secrets: collects the secrets that readers extract from the export.
        notes: collects the parts of the export that do not become jobs.
        scope: collects which crontabs the export covers.
        namespace: the namespace of the imported jobs.
    """

    timezone: str = "UTC"
    place: JobPlacement = field(default_factory=JobPlacement)
    encoding: str = ""
    branch: str = ""
    secrets: ExtractedSecrets = field(default_factory=ExtractedSecrets)
    notes: list[Note] = field(default_factory=list)
    scope: Scope = field(default_factory=Scope)
    namespace: str = "default"
    crontab: CrontabOptions = field(default_factory=CrontabOptions)
    knows_conditions: bool = False
    """Whether lines that may end at a condition get the option `conditional`."""
    follows: bool = False
    """Whether the jobs will follow their lines, and so must behave exactly as under this cron."""


@dataclass(frozen=True, slots=True, kw_only=True)
class SourceJob:
    """A scheduled item in another system, and the job that it is converted into.

    Attributes:
        name: its name in the source system, which is unique and the same in every export.
        schedule: its schedule as written in the source system.
        document: the job definition without a namespace, or None if it cannot be imported.
        reason: why it cannot be imported; `hint` says what to do about it.
        differs: how the job behaves differently from the original.
        sources: the documents that it was read from. Their unused fields are differences too.
            An empty tuple declares that the reader has reported every setting that it leaves out.
            With None, the job cannot be `equal`.
        notes: remarks for the user that do not concern a change in behaviour.
        remarks: differences that many of the system's jobs share. The report shows each once.
        skipped_time_remark: a remark that applies only if a clock change skips a fire time;
            `repeated_time_remark` applies only if one repeats a fire time.
        fires: its fire times by the source system's rules, or None if they are not computed.
        needs: the source names of other items, used in `document` in place of their job names.
        timing_from: the source name of an item whose fire times the job must have.
        secrets: the secrets that the job needs and the export does not contain.
        is_off: whether it is disabled in the source system.
        connection: the name of a connection that the job needs; `connect` has the flags to create
            it.
        line: the crontab line that it was read from.
        other_name: the name to try before adding a number, if the job's name is taken.
        defaults: the fields that neither the source nor the user set. An existing job keeps them.
        may_be_ignored: the source system may never have run it at these times.
        finish: completes the definition once it has its name. It also receives the last imported
            definition, if there is one.
    """

    name: str
    schedule: str = ""
    document: Document | None = None
    reason: str = ""
    hint: str = ""
    differs: tuple[str, ...] = ()
    sources: tuple[SourceFields, ...] | None = None
    notes: tuple[str, ...] = ()
    remarks: tuple[str, ...] = ()
    skipped_time_remark: str = ""
    repeated_time_remark: str = ""
    fires: FireTimeSource | None = None
    needs: tuple[str, ...] = ()
    timing_from: str = ""
    secrets: tuple[str, ...] = ()
    is_off: bool = False
    connection: str = ""
    connect: str = ""
    line: SourceLine | None = None
    other_name: str = ""
    defaults: tuple[str, ...] = ()
    may_be_ignored: bool = False
    finish: Callable[[Document, Document | None], Document] | None = None


@dataclass(frozen=True, slots=True, kw_only=True)
class Importer:
    """Describes a system from which jobs can be imported.

    Attributes:
        title: the system's display name.
        things: the plural noun for what is imported, such as "CronJobs".
        export: the commands that produce an export file in that system.
        read: yields all scheduled items in the files, in order.
        runs_by: what the user must choose for the jobs to run: a connection, a location for
            commands, or nothing if each item has its own target.
        remarks: notes that apply to all of the system's jobs, and so are shown only once.
        origin: returns the source name of an imported job from its document, or "" if it has none.
        stays: for systems whose items are named by their content and recorded in the job
            description, functions that return the part of a name that survives an edit, most
            reliable first.
        match: replaces `origin` and `stays`. It receives the items, the last imported
            definition of each job from this system, and the scope.
    """

    title: str
    things: str
    export: tuple[str, ...]
    read: Callable[[Sequence[ImportFile], ImportOptions], Iterator[SourceJob]]
    runs_by: Literal["connection", "command", ""] = ""
    remarks: tuple[str, ...] = ()
    origin: Callable[[Document], str] = lambda job: job["tags"].get(ORIGIN, "")
    stays: tuple[Callable[[str], str], ...] = ()
    match: Callable[[Sequence[SourceJob], Mapping[JobId, Document], Scope], Matches] | None = None


importers: Final = Registry[Importer](
    "importer",
    package="app.features.imports.importers.systems",
    group="chronos.importers",
    has=Importer.__slots__,
)
"""Registry of all importers, by the name that users type."""


def convert_or_refuse(
    name: str, read: Callable[[], SourceJob | Iterator[SourceJob]]
) -> list[SourceJob]:
    """Convert one item of an export, marking it as refused if it is malformed.

    This prevents one malformed item from blocking the others.
    """
    try:
        converted = read()
        return [converted] if isinstance(converted, SourceJob) else [*converted]
    except (ArithmeticError, AttributeError, LookupError, TypeError, ValueError) as error:
        reason = (
            f"is not in the expected export format ({type(error).__name__}: {str(error)[:100]})"
        )
        return [refused_job(name, reason, "export it again")]


def refused_job(name: str, reason: str, hint: str, schedule: str = "") -> SourceJob:
    """Return the result for an item that cannot be imported."""
    return SourceJob(name=name, schedule=schedule, reason=reason, hint=hint)
