"""The generic commands `chronosctl apply`, `diff`, `get`, `delete` and `explain`.

They work on documents of every kind.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Annotated, Any, Final

import typer
from pydantic import TypeAdapter

from app.cli.apply import APPLY_TIMEOUT_S, apply_all, exit_if_changed, pack_code
from app.cli.conventions import qualified
from app.cli.differences import difference
from app.cli.documents import FileDocument, is_job, read_files, reference
from app.cli.field_help import UnknownKindOrField, describe_field_path
from app.cli.listing import InNamespace, Limit, ListFormat, Listing
from app.cli.options import DocumentNamespace, DryRun, Yes
from app.cli.output import Output, OutputOption, columns_of, fields, rows, show, write
from app.cli.parameter_marks import names_job
from app.cli.session import (
    REFUSED,
    WRONG_USAGE,
    confirm,
    connected,
    for_each,
    print_notice,
    print_warning,
    refuse,
)
from app.client.api import ApiClient
from app.client.changed_values import describe_value_change
from app.client.documents import name_of
from app.client.errors import ApiError, Unreachable
from app.client.job_targets import action_summary
from app.features.resources.export_cli import export
from app.features.resources.redacted import fill_secrets
from app.features.resources.stored import (
    WORKFLOW,
    delete_document,
    is_global,
    list_documents,
    plural_of,
    read_document,
    template_ref,
)
from app.features.sql.schemas import QueryRequest
from app.features.workflows.schemas import WorkflowDocument
from app.formats.workflow_text import workflow_source_text
from engine.core.english import counted
from engine.model.calendar_document import CalendarRequest
from engine.model.jobs.fields import JobDocument
from engine.model.jobs.job_references import creation_order
from engine.model.kinds import KINDS
from engine.model.templates.template_fields import TemplateDocument
from engine.model.validation.hints import one_of

DOCUMENT_MODELS: Final[dict[str, type]] = {
    "job": JobDocument,
    "calendar": CalendarRequest,
    "query": QueryRequest,
    "template": TemplateDocument,
    "workflow": WorkflowDocument,
}
"""Models of the documents that users write, other than the resource kinds."""
_USED_KINDS: Final = (
    *("namespace", "rota", "channel", "policy", "query", "team", "user", "role", "region"),
    *("connection", "semaphore", "calendar", "secret", "vault"),
)
"""The kinds that other documents refer to. None refers to an earlier one."""
_KIND_HELP: Final = "Kind of the object, such as job, channel or rota."
_NAME_HELP: Final = "The job or resource, by name or as namespace/name."
_FILE_HELP: Final = "A YAML or JSON file, a directory of them, or - for standard input."

COMMANDS_SHOWN_MAX: Final = 10
Kind = Annotated[str, typer.Argument(metavar="KIND", help=_KIND_HELP)]
Ref = Annotated[str, typer.Argument(metavar="NAME", help=_NAME_HELP, callback=names_job)]
Refs = Annotated[
    list[str] | None, typer.Argument(metavar="[NAME]", help=_NAME_HELP, callback=names_job)
]
Files = Annotated[list[Path], typer.Option("--file", "-f", help=_FILE_HELP)]
Secrets = Annotated[
    Path | None,
    typer.Option(help="A YAML or JSON file with the secret values that `config export` left out."),
]


def apply(
    context: typer.Context,
    file: Files,
    namespace: DocumentNamespace = None,
    secrets: Secrets = None,
    dry_run: DryRun = False,
    output: OutputOption = Output.TABLE,
    prune: Annotated[
        bool,
        typer.Option(
            "--prune",
            help="Also delete the other jobs of the documents' namespaces, after a preview.",
        ),
    ] = False,
    host: Annotated[str | None, typer.Option(help="Prune only the jobs of this host.")] = None,
    yes: Yes = False,
) -> None:
    """Create or update jobs and resources from documents. All are validated first.

    A field such as `kind: rota` gives each document's kind. With --dry-run, exits with code 1 if
    anything would change.
    """
    if host and not prune:
        raise typer.BadParameter("needs --prune", param_hint="--host")
    with connected(context, patience_s=APPLY_TIMEOUT_S) as client:
        entries = _read(file, namespace, secrets)
        pack_code(client, entries, dry_run=dry_run)
        surplus = _surplus_jobs(client, entries, host) if prune else []
        if surplus and not (dry_run or yes):
            print_notice("\n  ".join(["these jobs are not in the documents:", *surplus]))
            confirm("Apply the documents, and delete these jobs?", yes=yes)
        results: list[Any] = sorted(apply_all(client, entries, dry_run=dry_run), key=is_job)
        for name in surplus:
            result = "deleted" if dry_run else _prune(client, name)
            results.append({"kind": "job", "name": name, "result": result})
        calendars: list[Any] = [_fields(entry) for entry in entries if _kind(entry) == "calendar"]
        for calendar in calendars:
            for warning in client.calendars.create(calendar, dry_run=True).get("warnings", ()):
                print_warning(f"calendar {calendar['name']}: {warning}")
        shows_commands = output is Output.TABLE and not dry_run
        table = _result_table(client, entries if shows_commands else [], results)
    show(results, output, table)
    if any(row["result"] == "refused" for row in results):
        raise typer.Exit(REFUSED)
    if dry_run:
        print_notice("dry run: nothing was changed")
        exit_if_changed(context, results, REFUSED)


def _result_table(client: ApiClient, entries: list[FileDocument], results: list[Any]) -> list[str]:
    """Format the results. If a few commands were written, show them as the node stored them."""
    with_command = {reference(entry.document) for entry in entries if "command" in entry.document}
    written = [
        row["name"]
        for row in results
        if is_job(row) and row["name"] in with_command and row["result"] in ("created", "updated")
    ]
    commands = {}
    if len(written) <= COMMANDS_SHOWN_MAX:
        with suppress(ApiError, Unreachable):  # the documents are applied in any case
            commands = {name: action_summary(client.jobs.read(name)) for name in written}
    shown = [
        row | {"command": commands.get(row["name"])} if is_job(row) else row for row in results
    ]
    columns = ("kind", "name", "result", *(["command"] if commands else ()))
    return [*rows(shown, columns, whole=["command"], optional=()), *_changed_values(results)]


def _changed_values(results: list[Any]) -> Iterator[str]:
    """Yield a line for each value of a job that changes, because a document may not mention it."""
    for row in results:
        for change in row.get("changes", ()):
            yield f"{row['name']}: {describe_value_change(change)}"


def _surplus_jobs(client: ApiClient, entries: list[FileDocument], host: str | None) -> list[str]:
    """Return the jobs to prune, each before those that it refers to.

    Git and followed crontabs remove their own.
    """
    kept = {row["name"] for row in apply_all(client, entries, dry_run=True) if is_job(row)}
    for document in (entry.document for entry in entries if is_job(entry.document)):
        if former := document.get("renamed_from"):
            kept.add(reference({**document, "name": former}))
    jobs: list[Any] = [
        job
        for namespace in sorted({name.partition("/")[0] for name in kept})
        for job in client.jobs.list(namespace=namespace, host=host, compact=True)
        if reference(job) not in kept and not (job["is_in_git"] or job.get("followed_crontab"))
    ]
    _warn_about_adopted_jobs(jobs)
    return [reference(jobs[index]) for index in reversed(creation_order(jobs))]


def _warn_about_adopted_jobs(jobs: list[Any]) -> None:
    adopted = [job for job in jobs if job["enabled"] and job["tags"].get("source") == "crontab"]
    for host in sorted({job["tags"].get("origin-host", "") for job in adopted} - {""}):
        count = sum(job["tags"].get("origin-host") == host for job in adopted)
        print_warning(
            f"pruning deletes {counted(count, 'job')} from the crontabs of {host}. If cron is off "
            "there, nothing runs those lines until chronosctl cron adopt or cron restore"
        )


def _prune(client: ApiClient, name: str) -> str:
    try:
        client.jobs.delete(name)
    except ApiError as error:
        print_notice(f"{name} was not deleted: {error.message}")
        return "refused"
    return "deleted"


def diff(
    context: typer.Context,
    file: Files,
    namespace: DocumentNamespace = None,
    secrets: Secrets = None,
) -> None:
    """Show a line diff of what `apply` would change. Exits with code 1 if there is any."""
    with connected(context, patience_s=APPLY_TIMEOUT_S) as client:
        results = apply_all(client, _read(file, namespace, secrets), dry_run=True, detail=True)
    for result in sorted(results, key=is_job):
        if result["result"] != "unchanged":
            name = f"{result['kind']} {result['name']}"
            write("\n".join(difference(name, result["before"], result["after"] or {})))
    exit_if_changed(context, results, REFUSED)


def _read(files: list[Path], namespace: str | None, secrets: Path | None) -> list[FileDocument]:
    entries = read_files(files, namespace)
    if secrets:
        fill_secrets((entry.document for entry in entries), secrets)
    return entries


def _kind(entry: FileDocument) -> str:
    return str(entry.document.get("kind", "job"))


def _fields(entry: FileDocument) -> dict[str, Any]:
    return {name: value for name, value in entry.document.items() if name != "kind"}


def get(
    context: typer.Context,
    kind: Kind,
    refs: Refs = None,
    namespace: InNamespace = None,
    limit: Limit = 0,
    output: Annotated[
        ListFormat | None,
        typer.Option(
            "-o",
            "--output",
            help="Output format. Defaults to yaml for one object and table for a list.",
        ),
    ] = None,
) -> None:
    """Show a job or resource as a document that you can edit and apply.

    Without a name, list all objects of the kind. `get all` is the same as `config export`.
    """
    is_plain = output not in (ListFormat.NAME, ListFormat.ARRAY)
    if kind == "all":
        if refs or limit or not is_plain:
            raise typer.BadParameter("get all takes only -n, and -o table, json or yaml")
        export(context, namespace, Output(output or Output.TABLE))
        return
    plural = plural_of(kind)
    names = [_in_namespace(plural, ref, namespace) for ref in refs or ()]
    with connected(context) as client:
        items = [read_document(client, plural, name) for name in names]
        if len(items) != 1 or not is_plain:
            identity = ["id", "name"] if plural == "policies" else ["name"]
            columns = ["namespace", *identity, "version", "updated_by"][is_global(plural) :]
            name = {"templates": "{namespace}/{category}/{name}", "policies": "id"}.get(plural, "")
            listing = Listing(client, output or ListFormat.TABLE, limit, name)
            listing.show(items or [*list_documents(client, plural, namespace)], plural, columns)
        elif plural in WORKFLOW and output is None:
            sys.stdout.write(workflow_source_text(items[0]))
        else:
            show(items[0], Output(output or Output.YAML), fields(items[0]))


def _in_namespace(plural: str, ref: str, namespace: str | None) -> str:
    if plural == "templates" and namespace and ref.count("/") == 1:
        return f"{namespace}/{ref}"
    if namespace and is_global(plural):
        raise typer.BadParameter(f"{plural} belong to the whole cluster", param_hint="-n")
    return qualified(ref, namespace, plural)


def delete(
    context: typer.Context,
    kind: Annotated[str | None, typer.Argument(metavar="[KIND]", help=_KIND_HELP)] = None,
    refs: Refs = None,
    file: Annotated[list[Path] | None, typer.Option("--file", "-f", help=_FILE_HELP)] = None,
    namespace: DocumentNamespace = None,
) -> None:
    """Delete jobs or resources, by name or from documents, provided that nothing refers to them."""
    if bool(file) == bool(kind) or bool(kind) != bool(refs):
        raise typer.BadParameter("give either a kind and at least one name, or a file with -f")
    with connected(context) as client:
        if file:
            entries = _in_deletion_order(read_files(file, namespace))
            for kind_name in {_kind(entry) for entry in entries if namespace}:
                if is_global(plural_of(kind_name)):
                    reason = f"a {kind_name} belongs to the whole cluster, not to {namespace}"
                    remedy = "remove it from the file, or leave out -n"
                    raise typer.BadParameter(f"{reason}; {remedy}", param_hint="-n")
            for_each(entries, partial(_delete_entry, client))
            return
        plural = plural_of(str(kind))
        names = [_in_namespace(plural, ref, namespace) for ref in refs or ()]
        for_each(names, partial(delete_document, client, plural))


def _in_deletion_order(entries: list[FileDocument]) -> list[FileDocument]:
    """Sort documents so that each precedes what it refers to, and exit if a kind is unknown."""
    for entry in entries:
        plural_of(_kind(entry))
    jobs = [entry for entry in entries if is_job(entry.document)]
    jobs = [jobs[index] for index in reversed(creation_order([job.document for job in jobs]))]
    others = [entry for entry in entries if not is_job(entry.document)]
    rank = {"trigger": -1} | {kind: position for position, kind in enumerate(_USED_KINDS, 1)}
    return sorted([*jobs, *others], key=lambda entry: rank.get(_kind(entry), 0))


def _delete_entry(client: ApiClient, entry: FileDocument) -> str:
    kind, document = _kind(entry), entry.document
    plural = plural_of(kind)
    if plural == "templates":
        version = str(document.get("version"))
        return f"{kind} {delete_document(client, plural, template_ref(document), version)}"
    ref = name_of({"name": None} | document) if is_global(plural) else reference(document)
    return f"{kind} {delete_document(client, plural, ref)}"


def explain(
    kind: Annotated[
        str | None,
        typer.Argument(
            metavar="[KIND[.FIELD[.FIELD]...]]",
            help="The kind or field to describe. By default, all kinds are listed.",
        ),
    ] = None,
    schema: Annotated[
        bool, typer.Option("--schema", help="Print the JSON Schema of jobs, for editors.")
    ] = False,
) -> None:
    """List the kinds of documents, or describe a kind or one of its fields.

    For example: job.dispatch.nats.subject
    """
    if schema and kind not in (None, "job", "jobs"):
        raise typer.BadParameter("is available only for job", param_hint="--schema")
    try:
        write(job_schema() if schema else "\n".join(explanation(kind)))
    except UnknownKindOrField as error:
        refuse(str(error), WRONG_USAGE)


def job_schema() -> str:
    """Return the JSON Schema of a job's document, as people write it."""
    schema = TypeAdapter(JobDocument).json_schema()
    fields = schema["properties"]
    fields["kind"] = {"const": "job"}
    fields["dependencies"]["anyOf"].append({"type": "array", "items": {"type": "string"}})
    fields["command"]["anyOf"] = [{"type": "string"}, {"$ref": "#/$defs/Command"}]
    fields["code"]["anyOf"] = [{"type": "string"}, {"$ref": fields["code"].pop("$ref")}]
    edges = schema["$defs"]["WorkflowSteps"]["properties"]["edges"]
    edges["items"] = {"anyOf": [{"type": "string"}, edges["items"]]}
    fields["version"] = {"type": "string", "description": "The version of `template`."}
    targets = ("command", "url", "webhook", "dispatch")
    has_one_target = {"oneOf": [{"required": [name]} for name in targets]}
    rules = {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "additionalProperties": False,
        "anyOf": [has_one_target, {"required": ["template", "version"]}],
    }
    return json.dumps(schema | rules, indent=1)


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
