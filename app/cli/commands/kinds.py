"""`chronosctl apply`, `diff`, `get`, `delete`, `explain`: for things of all kinds, jobs too."""

from __future__ import annotations

import sys
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Annotated, Any, Final

import typer
from pydantic import BaseModel

from app.api.schemas.calendars import CalendarRequest
from app.api.schemas.jobs import JobDocument
from app.api.schemas.sql import QueryRequest
from app.api.schemas.templates import TemplateDocument
from app.api.schemas.workflows import WorkflowDocument
from app.cli.differences import difference
from app.cli.documents import job_ref, read_documents
from app.cli.explaining import UnknownWord, explained
from app.cli.output import Form, Output, columns_of, fields, rows, show, write
from app.cli.session import REFUSED, WRONG_USAGE, connected, refuse
from app.files.workflow_text import text_of
from engine.core.errors import InvalidDocument, Problem
from engine.model.job_references import creation_order
from engine.model.kinds import KINDS
from engine.model.reader import one_of

ENDINGS: Final = (".yaml", ".yml", ".json")
AT_ONCE: Final = 500
JOB: Final = ("job", "jobs")
WORKFLOW: Final = ("workflow", "workflows")
WRITTEN: Final[dict[str, type[BaseModel]]] = {
    "job": JobDocument,
    "calendar": CalendarRequest,
    "query": QueryRequest,
    "template": TemplateDocument,
    "workflow": WorkflowDocument,
}
"""The documents that people write besides those of the kinds."""

Kind = Annotated[str, typer.Argument(metavar="KIND", help="Such as job, channel or rota.")]
Ref = Annotated[str, typer.Argument(metavar="NAME", help="Its name, or namespace/name.")]
Files = Annotated[
    list[Path],
    typer.Option("--file", "-f", help="A file, a folder of them, or - for standard input."),
]


def apply(
    context: typer.Context,
    file: Files,
    dry_run: Annotated[bool, typer.Option("--dry-run", help="Say what would be done.")] = False,
    output: Form = Output.TABLE,
) -> None:
    """Bring jobs and all other things to their documents; `kind: rota` says what one is.

    With --dry-run the exit code is 1 where something would change.
    """
    with connected(context) as client:
        done = [
            one for some in _batches(file) for one in client.apply_documents(some, dry_run=dry_run)
        ]
    show(done, output, rows(done, ("kind", "name", "result")))
    if dry_run and any(one["result"] != "unchanged" for one in done):
        raise typer.Exit(REFUSED)


def diff(context: typer.Context, file: Files) -> None:
    """Show what `apply` would change, line by line; exit code 1 when there is anything."""
    differs = False
    with connected(context) as client:
        for some in _batches(file):
            for one in client.apply_documents(some, dry_run=True, detail=True):
                if one["result"] == "unchanged":
                    continue
                differs = True
                name = f"{one['kind']} {one['name']}"
                write("\n".join(difference(name, one["before"], one["after"])))
    if differs:
        raise typer.Exit(REFUSED)


def _batches(files: Iterable[Path]) -> Iterator[list[dict[str, Any]]]:
    """The documents of files, as many as one request takes."""
    documents = [one for path in _files(files) for one in read_documents(path, "thing")]
    # What others name comes first, as it may be in another request.
    job_kinds = ("job", "workflow")
    jobs = [document for document in documents if document.get("kind", "job") in job_kinds]
    if len(documents) > AT_ONCE:
        jobs = [jobs[index] for index in creation_order(jobs)]
    documents = [item for item in documents if item.get("kind", "job") not in job_kinds] + jobs
    for first in range(0, len(documents), AT_ONCE):
        yield documents[first : first + AT_ONCE]


def _files(given: Iterable[Path]) -> Iterator[Path]:
    for path in given:
        if not path.is_dir():
            yield path
            continue
        found = sorted(one for one in path.rglob("*") if one.suffix.lower() in ENDINGS)
        if not found:
            raise InvalidDocument([Problem(str(path), "has no document", "*.yaml or *.json")])
        yield from found


def get(
    context: typer.Context,
    kind: Kind,
    ref: Annotated[str | None, typer.Argument(metavar="[NAME]")] = None,
    output: Annotated[
        Output | None, typer.Option("-o", "--output", help="One as yaml, several as table.")
    ] = None,
) -> None:
    """Show a thing as the document that one can edit and apply; without a name, all of a kind."""
    plural = plural_of(kind)
    with connected(context) as client:
        if ref is None:
            columns = ["namespace", "name", "version", "updated_by"]
            if plural in JOB:
                found = client.jobs()["jobs"]
            elif plural in WORKFLOW:
                found = client.workflows(limit=1000)["workflows"]
            else:
                found = client.resources(plural)
                about = next(one for one in KINDS.values() if one.plural == plural)
                place = [] if about.is_global else ["namespace"]
                known = [about.identity] if about.identity != "name" else []
                columns = [*place, *known, *columns[1:]]
            show(found, output or Output.TABLE, rows(found, columns))
            return
        if plural in WORKFLOW:
            one = client.workflow(job_ref(ref))
            if output is None:
                sys.stdout.write(text_of(one))
                return
        else:
            one = client.job(job_ref(ref)) if plural in JOB else client.resource(plural, ref)
    show(one, output or Output.YAML, fields(one))


def delete(context: typer.Context, kind: Kind, ref: Ref) -> None:
    """Delete a thing that nothing names."""
    plural = plural_of(kind)
    with connected(context) as client:
        if plural in (*JOB, *WORKFLOW):
            client.delete_job(job_ref(ref))
        else:
            client.delete_resource(plural, ref)
    write(f"{ref} deleted")


def explain(
    kind: Annotated[str | None, typer.Argument(metavar="[KIND[.FIELD[.FIELD]...]]")] = None,
) -> None:
    """Say what there is, or what a kind or its fields mean: job.dispatch.nats.subject."""
    try:
        write("\n".join(explanation(kind)))
    except UnknownWord as error:
        refuse(str(error), WRONG_USAGE)


def explanation(kind: str | None) -> list[str]:
    """The kinds; or what one means, or a field of it.

    Raises:
        UnknownWord: there is none.
    """
    known = WRITTEN | {name: one.spec for name, one in KINDS.items()}
    if not kind:
        lines = [[name, (known[name].__doc__ or "").partition("\n")[0]] for name in sorted(known)]
        return columns_of(lines)
    name, *path = kind.split(".")
    plurals: dict[str, type[BaseModel]] = {one.plural: one.spec for one in KINDS.values()}
    plurals |= {"jobs": JobDocument, "workflows": WorkflowDocument}
    if (spec := (known | plurals).get(name)) is None:
        raise UnknownWord(f"{name} is not a kind: {one_of(name, known)}")
    return explained(spec.model_json_schema(), name, path)


def plural_of(kind: str) -> str:
    """The plural of a kind that was named in either form; else the program ends."""
    try:
        return find_plural(kind)
    except UnknownWord as error:
        refuse(str(error), WRONG_USAGE)


def find_plural(kind: str) -> str:
    """The plural of a kind that was named in either form.

    Raises:
        UnknownWord: there is none.
    """
    names = {name: one.plural for name, one in KINDS.items()} | dict([JOB, WORKFLOW])
    if kind not in (*names, *names.values()):
        raise UnknownWord(f"{kind} is not a kind: {one_of(kind, names)}")
    return names.get(kind, kind)
