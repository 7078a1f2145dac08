"""The generic commands `chronosctl apply`, `diff`, `get`, `delete` and `explain`.

They work on jobs and on all kinds of resources.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import count
from pathlib import Path
from typing import Annotated, Any, Final, NamedTuple

import typer
from pydantic import TypeAdapter

from app.cli.differences import difference
from app.cli.documents import job_ref, read_documents
from app.cli.field_help import UnknownKindOrField, describe_field_path
from app.cli.options import DryRun
from app.cli.output import Output, OutputOption, columns_of, fields, rows, show, write
from app.cli.session import REFUSED, WRONG_USAGE, connected, refuse
from app.client.api import ApiClient
from app.client.errors import ApiError
from app.features.calendars.schemas import CalendarRequest
from app.features.jobs.schemas import JobDocument
from app.features.sql.schemas import QueryRequest
from app.features.templates.schemas import TemplateDocument
from app.features.workflows.schemas import WorkflowDocument
from app.formats.text import file_display_name
from app.formats.workflow_text import workflow_source_text
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job_references import creation_order
from engine.model.kinds import KINDS
from engine.model.validation.reader import one_of

SUFFIXES: Final = (".yaml", ".yml", ".json")
BATCH_SIZE: Final = 500
PAGE_SIZE: Final = 1000
JOB: Final = ("job", "jobs")
WORKFLOW: Final = ("workflow", "workflows")
DOCUMENT_MODELS: Final[dict[str, type]] = {
    "job": JobDocument,
    "calendar": CalendarRequest,
    "query": QueryRequest,
    "template": TemplateDocument,
    "workflow": WorkflowDocument,
}
"""Models of the documents that users write, other than the resource kinds."""
OWN_COMMANDS: Final = {
    "config calendar": ("calendar", "calendars"),
    "query": ("query", "queries"),
    "template": ("template", "templates"),
}
"""The command for each kind of document that the generic commands do not handle."""
_DOCUMENT_INDEX: Final = re.compile(r"documents\[(\d+)\](\.?)")

Kind = Annotated[
    str, typer.Argument(metavar="KIND", help="Kind of the object, such as job, channel or rota.")
]
Ref = Annotated[
    str, typer.Argument(metavar="NAME", help="The job or resource, by name or as namespace/name.")
]
Files = Annotated[
    list[Path],
    typer.Option(
        "--file", "-f", help="A YAML or JSON file, a directory of them, or - for standard input."
    ),
]


class FileDocument(NamedTuple):
    """A document, and the file and position that it was read from."""

    document: dict[str, Any]
    location: str


def apply(
    context: typer.Context,
    file: Files,
    dry_run: DryRun = False,
    output: OutputOption = Output.TABLE,
) -> None:
    """Create or update jobs and resources from documents.

    A field such as `kind: rota` gives each document's kind. With --dry-run, exits with code 1 if
    anything would change.
    """
    done = []
    with connected(context) as client:
        for batch in _batches(file):
            with _errors_by_file(batch) as documents:
                applied = client.apply_documents({"documents": documents}, dry_run=dry_run)
            done += applied["documents"]
    done.sort(key=_is_job)  # the order in which they are written
    show(done, output, rows(done, ("kind", "name", "result")))
    if dry_run and any(result["result"] != "unchanged" for result in done):
        raise typer.Exit(REFUSED)


def diff(context: typer.Context, file: Files) -> None:
    """Show a line diff of what `apply` would change. Exits with code 1 if there is any."""
    differs = False
    with connected(context) as client:
        for batch in _batches(file):
            with _errors_by_file(batch) as documents:
                plan = client.apply_documents({"documents": documents}, dry_run=True, detail=True)
            for result in sorted(plan["documents"], key=_is_job):
                if result["result"] == "unchanged":
                    continue
                differs = True
                name = f"{result['kind']} {result['name']}"
                write("\n".join(difference(name, result["before"], result["after"] or {})))
    if differs:
        raise typer.Exit(REFUSED)


def _batches(files: Iterable[Path]) -> Iterator[list[FileDocument]]:
    """Read the documents in files, and split them into batches that fit in one request."""
    documents = [document for path in _files(files) for document in _read_file(path)]
    if len(documents) > BATCH_SIZE:
        # Send referenced objects first, because their users may be in a later request.
        jobs = [entry for entry in documents if _is_job(entry.document)]
        resources = [entry for entry in documents if not _is_job(entry.document)]
        order = creation_order([job.document for job in jobs])
        documents = resources + [jobs[index] for index in order]
    for first in range(0, len(documents), BATCH_SIZE):
        yield documents[first : first + BATCH_SIZE]


def _read_file(path: Path) -> Iterator[FileDocument]:
    name, documents = file_display_name(path), read_documents(path, "resource")
    for number, document in enumerate(documents, 1):
        yield FileDocument(document, f"{name}, document {number}" if len(documents) > 1 else name)


@contextmanager
def _errors_by_file(batch: Sequence[FileDocument]) -> Iterator[list[dict[str, Any]]]:
    """Provide a batch's documents, and replace their indexes in an API error with their files."""

    def with_files(text: str) -> str:
        return _DOCUMENT_INDEX.sub(
            lambda match: (
                batch[int(match[1])].location + (": " if match[2] else "")
                if int(match[1]) < len(batch)
                else match[0]
            ),
            text,
        )

    try:
        yield [entry.document for entry in batch]
    except ApiError as error:
        error.message = with_files(error.message)
        for detail in error.details:
            detail.update(
                {key: with_files(detail[key]) for key in ("field", "reason") if key in detail}
            )
        raise


def _is_job(document: Mapping[str, Any]) -> bool:
    return document.get("kind", "job") in ("job", "workflow")


def _files(paths: Iterable[Path]) -> Iterator[Path]:
    for path in paths:
        if not path.is_dir():
            yield path
            continue
        files = sorted(_visible_documents(path))
        if not files:
            raise InvalidDocument([Problem(str(path), "contains no documents", "*.yaml or *.json")])
        yield from files


def _visible_documents(folder: Path) -> Iterator[Path]:
    """Yield the YAML and JSON files below a folder, skipping hidden files and folders."""
    for entry in folder.iterdir():
        if entry.name.startswith("."):
            continue
        if entry.is_dir():
            if not entry.is_symlink():  # it could form a cycle
                yield from _visible_documents(entry)
        elif entry.suffix.lower() in SUFFIXES:
            yield entry


def get(
    context: typer.Context,
    kind: Kind,
    ref: Annotated[
        str | None,
        typer.Argument(
            metavar="[NAME]",
            help=("The job or resource, by name or as namespace/name. By default, all are listed."),
        ),
    ] = None,
    output: Annotated[
        Output | None,
        typer.Option(
            "-o",
            "--output",
            help="Output format. Defaults to yaml for one object and table for a list.",
        ),
    ] = None,
) -> None:
    """Show a job or resource as a document that you can edit and apply.

    Without a name, list all objects of the kind.
    """
    plural = plural_of(kind)
    with connected(context) as client:
        if ref is None:
            columns = ["namespace", "name", "version", "updated_by"]
            items: Sequence[Mapping[str, Any]]
            if plural in JOB:
                items = list(client.jobs.list())
            elif plural in WORKFLOW:
                items = list(_workflows(client))
            else:
                items = client.request("GET", f"/api/v1/{plural}")[plural]
                about = next(
                    candidate for candidate in KINDS.values() if candidate.plural == plural
                )
                scope = [] if about.is_global else ["namespace"]
                identity = [about.identity] if about.identity != "name" else []
                columns = [*scope, *identity, *columns[1:]]
            show(items, output or Output.TABLE, rows(items, columns))
            return
        item = read_document(client, plural, ref)
    if plural in WORKFLOW and output is None:
        sys.stdout.write(workflow_source_text(item))
        return
    show(item, output or Output.YAML, fields(item))


def _workflows(client: ApiClient) -> Iterator[Mapping[str, Any]]:
    for offset in count(step=PAGE_SIZE):
        page = client.workflows.list(limit=PAGE_SIZE, offset=offset)
        yield from page["workflows"]
        if offset + PAGE_SIZE >= page["total"]:
            return


def read_document(client: ApiClient, plural: str, ref: str) -> dict[str, Any]:
    """Fetch a job, a workflow or a resource, given the plural of its kind."""
    if plural in (*JOB, *WORKFLOW):
        ref = job_ref(ref)
    document: dict[str, Any] = client.request("GET", f"/api/v1/{plural}/{ref}")
    return document


def delete(context: typer.Context, kind: Kind, ref: Ref) -> None:
    """Delete a job or resource, provided that nothing else refers to it."""
    plural = plural_of(kind)
    with connected(context) as client:
        if plural in (*JOB, *WORKFLOW):
            client.jobs.delete(job_ref(ref))
        else:
            client.request("DELETE", f"/api/v1/{plural}/{ref}")
    write(f"{ref} deleted")


def explain(
    kind: Annotated[
        str | None,
        typer.Argument(
            metavar="[KIND[.FIELD[.FIELD]...]]",
            help="The kind or field to describe. By default, all kinds are listed.",
        ),
    ] = None,
) -> None:
    """List the kinds of documents, or describe a kind or one of its fields.

    For example: job.dispatch.nats.subject
    """
    try:
        write("\n".join(explanation(kind)))
    except UnknownKindOrField as error:
        refuse(str(error), WRONG_USAGE)


def explanation(kind: str | None) -> list[str]:
    """Return the lines that list all kinds, or that describe one kind or field.

    Raises:
        UnknownKindOrField: there is no such kind or field.
    """
    models = DOCUMENT_MODELS | {name: declared.spec for name, declared in KINDS.items()}
    if not kind:
        lines = [[name, (models[name].__doc__ or "").partition("\n")[0]] for name in sorted(models)]
        return columns_of(lines)
    name, *path = kind.split(".")
    plurals: dict[str, type] = {declared.plural: declared.spec for declared in KINDS.values()}
    plurals |= {"jobs": JobDocument, "workflows": WorkflowDocument}
    if (spec := (models | plurals).get(name)) is None:
        raise UnknownKindOrField(f"{name} is not a kind of resource: {one_of(name, models)}")
    return describe_field_path(TypeAdapter(spec).json_schema(), name, path)


def plural_of(kind: str) -> str:
    """Return the plural of a kind given in singular or plural, exiting if it is unknown."""
    try:
        return find_plural(kind)
    except UnknownKindOrField as error:
        refuse(str(error), WRONG_USAGE)


def find_plural(kind: str) -> str:
    """Return the plural of a kind given in singular or plural.

    Raises:
        UnknownKindOrField: there is no such kind.
    """
    names = {name: declared.plural for name, declared in KINDS.items()} | dict([JOB, WORKFLOW])
    for command, spellings in OWN_COMMANDS.items():
        if kind in spellings:
            raise UnknownKindOrField(
                f"{kind} has its own commands: see chronosctl {command} --help"
            )
    if kind not in (*names, *names.values()):
        raise UnknownKindOrField(f"{kind} is not a kind of resource: {one_of(kind, names)}")
    return names.get(kind, kind)
