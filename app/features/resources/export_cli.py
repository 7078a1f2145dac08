"""The `chronosctl config export` command, which prints a whole setup as documents for `apply`."""

from __future__ import annotations

import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Annotated, Any, Final

import typer

from app.cli.documents import can_have_code
from app.cli.listing import InNamespace
from app.cli.options import Compact, JobsOnHost
from app.cli.output import Output, rows, show
from app.cli.session import REFUSED, connected, print_warning
from app.client.api import ApiClient
from app.client.compact_jobs import shortest_document
from app.client.documents import SET_BY_CHRONOS
from app.client.errors import ApiError
from app.features.resources.redacted import exposed_fields, redacted_fields
from app.features.resources.stored import PLURALS, Document, is_global, list_documents
from app.formats.document import write_compact_yaml, write_yaml
from engine.model.kinds import KINDS, READ_ONLY
from engine.model.workflows.workflow_document import as_workflow
from engine.timing.parse import depends_on_job_id

LEFT_OUT: Final = {
    "key": "API keys, because their values are not stored; create new ones",
    "discussion": "comment threads, because they refer to the IDs of this cluster",
}
"""The kinds that are not exported, each with the reason."""
INCOMPLETE: Final = {
    "user": "users have no passwords; set new ones",
    "plugin": "plugins have no modules; upload each first with: chronosctl config plugin add",
    "exception": "policy exceptions must be approved again",
    "bin": "request bins get new URLs",
    "heartbeat": "heartbeat jobs get new ping URLs",
}
"""What another cluster lacks after it has applied the documents of a kind or a protocol."""
_ADMINISTRATORS_KINDS: Final = ("exception", "experiment", "scaler")
"""The kinds in a namespace that its operators do not manage, so their export may lack them."""
_COMPUTED: Final = {
    "job": (*SET_BY_CHRONOS, "recent_runs", "compact", "is_in_git", "is_enabled_by_git"),
    "calendar": (*READ_ONLY, "closed", "spans", "through", "events", "warnings", "jobs"),
    "query": (*READ_ONLY, "owner", "built_in"),
    "template": (),
}
"""The fields of a response that are not part of its document. Other kinds have `READ_ONLY`."""


def export(
    context: typer.Context,
    namespace: InNamespace = None,
    output: Annotated[Output, typer.Option("-o", "--output", help="Output format.")] = Output.YAML,
    compact: Compact = False,
    only_jobs: Annotated[
        bool, typer.Option("--jobs", help="Only jobs and workflows, as for a Git repository.")
    ] = False,
    host: JobsOnHost = None,
    code: Annotated[
        Path | None,
        typer.Option(help="Save all code in this folder, and refer to it."),
    ] = None,
) -> None:
    """Print all jobs, resources, calendars and templates as documents that `apply` accepts.

    Stored secrets are never exported, but bodies and commands are. Standard error lists all that is
    left out. Exits with code 1 if a kind could not be read, unless -n is given and only
    administrators manage that kind.
    """
    documents: list[Document] = []
    printed: list[Document] = []
    notes: list[str] = []
    failures: list[str] = []
    with connected(context) as client:
        for kind, plural in PLURALS.items():
            is_shared = namespace and is_global(plural)
            if kind == "workflow" or (is_shared and kind not in ("calendar", "schema")):
                continue  # workflows are listed with the jobs
            if (only_jobs or host) and kind != "job":
                continue
            try:
                if kind == "job":
                    found = _jobs(client, namespace, host, compact=compact)
                    if followed := sum("followed_crontab" in job for job in found):
                        notes.append(f"not exported: jobs that follow a crontab ({followed})")
                        found = [job for job in found if "followed_crontab" not in job]
                else:
                    found = [*list_documents(client, plural, namespace)]
            except ApiError as error:
                if not error.is_forbidden:
                    raise
                if not is_shared:
                    messages = notes if namespace and kind in _ADMINISTRATORS_KINDS else failures
                    messages.append(f"not exported: {plural}, because {error.message}")
                continue
            if is_shared:
                found = [
                    item
                    for item in found
                    if item.get("namespaces", [item.get("namespace")]) == [namespace]
                ]
            if kind not in LEFT_OUT:
                documents += [_as_written(kind, item) for item in found]
                printed += [
                    _as_written(kind, _compact(kind, item) if compact else item) for item in found
                ]
                notes += [
                    f"on another cluster, {item['name']} is not paused"
                    for item in found
                    if kind == "job" and item.get("paused")
                ]
            elif found:
                notes.append(f"not exported: {LEFT_OUT[kind]} ({len(found)})")
        failures += _unknown_kinds(client)
        if with_code := [
            document for document in printed if can_have_code(document) and "code" in document
        ]:
            if code:
                from app.cli.code import save_folders  # slow to import

                save_folders(client, with_code, code)
            else:
                notes.append("on another cluster, jobs have no code; export it with --code FOLDER")
    if namespace:
        notes.append("not exported: what belongs to the whole cluster, such as shared calendars")
    notes += [*failures, *_notes(documents)]
    if output is Output.YAML:
        write = write_compact_yaml if compact else write_yaml
        sys.stdout.writelines(f"# {note}\n" for note in notes)
        sys.stdout.writelines(f"---\n{write(document)}" for document in printed)
    else:
        show(printed, output, rows(documents, ("kind", "namespace", "name")))
    for note in notes:
        print_warning(note)
    if failures:
        raise typer.Exit(REFUSED)


def _jobs(
    client: ApiClient, namespace: str | None, host: str | None, *, compact: bool
) -> list[Any]:
    """Return the jobs. Those whose fire times derive from their ID get it as their seed.

    So do one-time jobs, which another cluster would otherwise refuse once their time has passed.
    """
    jobs: list[Any] = [*client.jobs.list(namespace=namespace, host=host, compact=True)]
    for job in jobs:
        if compact:
            job["compact"] = shortest_document(client, job)
        if depends_on_job_id(job["schedule"]) or job["schedule"].startswith(("@at", "at(")):
            (job["compact"] if compact else job).setdefault("schedule_seed", job["id"])
    return jobs


def _compact(kind: str, item: Document) -> Document:
    if kind not in KINDS:
        return dict(item.get("compact", item))
    fields = KINDS[kind].spec.model_fields
    # A default that is not empty stays, because stating it can have a meaning of its own.
    empty = {
        name
        for name, field in fields.items()
        if not field.get_default(call_default_factory=True)
        and field.default is not None
        and not field.is_required()
    }
    return {name: value for name, value in item.items() if value or name not in empty}


def _as_written(kind: str, item: Any) -> Document:
    refers_to_template = kind == "job" and "template" in item  # `version` is then the template's
    computed = () if refers_to_template else _COMPUTED.get(kind, READ_ONLY)
    document = {"kind": kind} | {name: item[name] for name in item if name not in computed}
    return (
        as_workflow(document) | {"kind": "workflow"}
        if _protocol(document) == "workflow"
        else document
    )


def _protocol(document: Document) -> Any:
    return (document.get("dispatch") or {}).get("type") if document["kind"] == "job" else None


def _unknown_kinds(client: ApiClient) -> list[str]:
    listed = client.list_kinds()
    return [
        f"not exported: the kind {kind['name']}, which needs a newer release or an extension"
        for kind in (*listed["kinds"], *listed["unknown"])
        if kind["total"] and kind["name"] not in KINDS
    ]


def _notes(documents: Sequence[Document]) -> Iterator[str]:
    """Yield what the documents lack if they are applied to another cluster."""
    present = {_protocol(document) or document["kind"] for document in documents}
    yield from (f"on another cluster, {INCOMPLETE[name]}" for name in INCOMPLETE if name in present)
    for label in (label for document in documents for label in exposed_fields(document)):
        yield f"{label} seems to contain a secret in plain text; check it before sharing"
    if labels := [field.label for document in documents for field in redacted_fields(document)]:
        yield (
            "Stored secrets are not exported. This cluster keeps its values. For another one, give "
            "these keys and their values to: chronosctl apply --secrets FILE"
        )
        yield from (f"  {label}" for label in labels)
