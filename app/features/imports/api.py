"""Routes that preview and import jobs from the export files of other schedulers."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Mapping
from dataclasses import asdict, replace
from typing import Annotated, Any, Final

from fastapi import Depends, Query
from starlette.concurrency import run_in_threadpool
from starlette.requests import Request

from app.api.body import accepts, body_of
from app.api.deps import Key, actor_of, confirm_read, services_of
from app.api.envelope import errors
from app.api.problems import Reply, answer, fetched, invalid, not_found
from app.api.routing import ApiRouter, needs
from app.features.imports.checks import (
    can_run_commands,
    connection_problems,
    find_obstacle,
    login_user,
    missing_connections,
    refuse_missing_secret,
    runs_commands,
    validate_items,
)
from app.features.imports.importers.crontab.matching import describe_stray_jobs
from app.features.imports.importers.crontab.options import CrontabOptions
from app.features.imports.importers.files import unpack_files
from app.features.imports.importers.importer import Importer, ImportOptions, importers
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.report import (
    ExistingJobs,
    counts_of,
    empty_export_error,
    plan_import,
    read_source_jobs,
    refuse_unmet_dependencies,
    remarks_of,
)
from app.features.imports.importers.secrets import (
    candidate_secret_names,
    rename_secrets,
    secret_names_in,
    without_numbers,
)
from app.features.imports.query_options import crontab_options, run_location
from app.features.imports.reimports import apply_source_changes, imported_before
from app.features.imports.report_documents import item_document, note_document
from app.features.imports.schemas import (
    ImportReport,
    ImportSystem,
    ImportSystems,
    MissingConnection,
)
from app.node.services import Services
from engine.core import limits
from engine.core.errors import InvalidDocument
from engine.core.ids import sub_request_id
from engine.core.registry import UnknownName
from engine.model.jobs.job import Document, Job
from engine.model.kinds import KINDS
from engine.model.resource import SECRET

router = ApiRouter(
    prefix="/api/v1/imports",
    needs="job:read",
    tags=["imports"],
    dependencies=[Depends(confirm_read)],
)

_FILE_BODY_SCHEMA: Final[dict[str, Any]] = {
    "requestBody": {
        "required": True,
        "description": "The exported file, or a tar or ZIP archive of a folder.",
        "content": {"application/octet-stream": {"schema": {"type": "string", "format": "binary"}}},
    }
}
_KNOWN_FLAG: Final = re.compile(r"--(url|auth|audience|scope) '?([^\s']+)")
"""Matches the flags of `SourceJob.connect` whose values are not placeholders."""
_RUN_LOCATION_HINTS: Final = {
    "connection": (
        "name the connection to that system: chronosctl config connection set NAME --url ..."
    ),
    "command": "specify where its commands run: here, host or connection",
}


@router.get("")
async def list_import_systems(request: Request) -> Reply[ImportSystems]:
    """List the systems that jobs can be imported from, and how to export from each."""
    return fetched(request, {"systems": import_systems()})


def import_systems() -> list[ImportSystem]:
    """Return the public description of each importer."""
    return [
        {
            "system": name,
            "title": importer.title,
            "things": importer.things,
            "export": list(importer.export),
            "runs_by": importer.runs_by,
        }
        for name, importer in ((name, importers.get(name)) for name in importers.names())
    ]


@router.post(
    "/{system}",
    responses=errors(400, 404, 409, 503),
    openapi_extra=_FILE_BODY_SCHEMA,
)
@needs("job:create")
@accepts(limits.BULK_BODY)
async def import_jobs(
    request: Request,
    system: str,
    key: Key,
    place: Annotated[JobPlacement, Depends(run_location)],
    crontab: Annotated[CrontabOptions, Depends(crontab_options)],
    namespace: str = "default",
    timezone: Annotated[
        str, Query(description="Time zone for schedules that do not specify one.")
    ] = "UTC",
    encoding: Annotated[
        str, Query(description="Character encoding of the file, if it is not Unicode.")
    ] = "",
    name: Annotated[
        str, Query(description="Name or path of the file. For a crontab, it is part of the origin.")
    ] = "file",
    branch: Annotated[
        str,
        Query(description="For GitHub Actions, the repository's default branch, if not `main`."),
    ] = "",
    enabled: Annotated[bool, Query(description="Enable the imported jobs immediately.")] = False,
    overwrite: Annotated[
        bool,
        Query(
            description=(
                "Overwrite fields with the file's values, even if users changed them in Chronos."
            )
        ),
    ] = False,
    dry_run: bool = False,
) -> Reply[ImportReport]:
    """Import jobs from another scheduler's export, all in one step.

    Jobs that were imported before receive the changes made in the source since the last import.
    With `dry_run`, nothing is written.
    """
    services = services_of(request)
    try:
        importer = importers.get(system)
    except UnknownName as error:
        raise not_found("importer", system, str(error)) from None
    _check_run_location(importer, place)
    for option, value in {"branch": branch, **asdict(crontab)}.items():
        if value and system != ("github-actions" if option == "branch" else "crontab"):
            reason = f"does not apply to imports from {importer.title}"
            raise invalid(option, reason, "leave it out")
    has_placement = place.is_specified or crontab.calls_urls or not importer.runs_by
    remarks = [*importer.remarks]
    if not has_placement:
        if not dry_run:
            raise invalid(
                "connection",
                "is needed to decide where the imported jobs run",
                _RUN_LOCATION_HINTS[importer.runs_by],
            )
        remarks.insert(0, f"before you import, {_RUN_LOCATION_HINTS[importer.runs_by]}")
    if system == "crontab" and place.is_specified and "direct" not in request.query_params:
        crontab = replace(crontab, direct=not can_run_commands(services, place, namespace))
    if missing := missing_connections(services, {place.connection: "--url ..."}, namespace):
        raise InvalidDocument(connection_problems(missing))
    if place.connection and system == "crontab":
        place = replace(place, user=login_user(services, place, namespace))
    options = ImportOptions(
        timezone=timezone,
        place=_with_placeholder_location(place, importer),
        encoding=encoding,
        branch=branch,
        namespace=namespace,
        crontab=crontab,
        knows_conditions=crontab.upgrade,
    )
    files = unpack_files(await body_of(request), name)
    # The jobs of a crontab that has been emptied are still reported.
    entries = await run_in_threadpool(
        read_source_jobs, importer, files, options, may_be_empty=system == "crontab"
    )
    if not dry_run:  # catch up, in case another node just created some jobs
        await services.gate.proposer.barrier()
    write_options: dict[str, Any] = {
        "actor": actor_of(request),
        "request_id": sub_request_id(key, "secrets"),
    }
    secrets = await _assign_secret_names(services, options.secrets.values, namespace, write_options)
    names = {old: new for old, (new, _) in secrets.items()}
    jobs = _existing_jobs(services, namespace, key)
    items = await run_in_threadpool(
        plan_import,
        system,
        [replace(entry, document=rename_secrets(entry.document, names)) for entry in entries],
        namespace=namespace,
        enabled=enabled,
        present=ExistingJobs(
            jobs=jobs,
            imported=await run_in_threadpool(imported_before, services, jobs, system),
            placement=place if place.is_specified else None,
            has_placement=has_placement,
            overwrite=overwrite,
            defaults=services.gate.jobs.defaults,
            scope=options.scope,
        ),
        now=services.clock.now_us(),
    )
    if not items:
        raise empty_export_error(importer, files)
    items = [refuse_missing_secret(services, item, namespace) for item in items]
    items = await validate_items(services, items, write_options | {"request_id": key})
    items = refuse_unmet_dependencies(
        await apply_source_changes(
            services, items, write_options | {"request_id": key}, dry_run=True
        )
    )
    new_documents = [item.document for item in items if item.document is not None]
    servers = {
        item.source_job.connection: item.source_job.connect
        for item in items
        if item.document or item.reimport.document
    }
    missing = missing_connections(services, servers, namespace)
    if missing and not dry_run:
        raise InvalidDocument(connection_problems(missing))
    remarks = [
        f"before you import, {error.hint}" for error in connection_problems(missing)
    ] + remarks
    if options.scope.files:
        matched = {item.existing_job.id for item in items if item.existing_job}
        others = [job for job in services.view.jobs() if job.id not in matched]
        remarks[:0] = describe_stray_jobs(others, namespace, options.scope)
    secret_documents = dict(secrets.values())
    created: list[Job] = []
    if not dry_run:
        named = {*secret_names_in([*new_documents, *(item.reimport.document for item in items)])}
        if new_secrets := [
            (KINDS[SECRET], secret_documents[name]) for name in secret_documents if name in named
        ]:
            await services.gate.resources.apply(new_secrets, **write_options)
        if new_documents:
            job_options: dict[str, Any] = write_options | {"request_id": key}
            created = await services.gate.jobs.create(new_documents, **job_options)
        items = await apply_source_changes(services, items, write_options | {"request_id": key})
    documents = [item_document(item, namespace, place, secret_documents) for item in items]
    ids = {f"{namespace}/{job.name}": job.id for job in created}
    obstacles = await run_in_threadpool(lambda: [find_obstacle(services, item) for item in items])
    for document, obstacle in zip(documents, obstacles, strict=True):
        document["obstacle"] = obstacle
        document["job_id"] = ids.get(document["job"] or "", document["job_id"])
    return answer(
        {
            "system": system,
            "created": 0 if dry_run else len(new_documents),
            "updated": 0 if dry_run else sum(bool(item.reimport.changes) for item in items),
            "counts": counts_of(items),
            "remarks": remarks + remarks_of(items),
            "items": documents,
            "notes": [note_document(note) for note in options.notes],
            "missing_connections": [_connection_document(*entry) for entry in missing.items()],
            "command_jobs": sum(map(runs_commands, new_documents)),
        }
    )


async def _assign_secret_names(
    services: Services, values: Mapping[str, str], namespace: str, write_options: Mapping[str, Any]
) -> dict[str, tuple[str, Document]]:
    """Map each imported secret's provisional name to its final name and document.

    A value that is already stored for its variable keeps that name. Otherwise, a name is chosen
    that does not overwrite an existing secret.
    """

    def document(name: str, provisional: str) -> Document:
        return {"name": name, "namespace": namespace, "value": values[provisional]}

    async def effect(name: str, provisional: str) -> str:
        resources = [(KINDS[SECRET], document(name, provisional))]
        return (await services.gate.resources.apply(resources, dry_run=True, **write_options))[0]

    unclaimed = defaultdict[str, list[str]](list)
    for secret in services.view.resources(SECRET) if values else ():
        if secret.namespace == namespace:
            unclaimed[without_numbers(secret.name)].append(secret.name)
    names: dict[str, str] = {}
    for provisional in values:
        stored = unclaimed[without_numbers(provisional)]
        for name in sorted(stored, key=provisional.__ne__):
            if await effect(name, provisional) == "unchanged":
                stored.remove(name)
                names[provisional] = name
                break
    used = set(names.values())
    for provisional in [name for name in values if name not in names]:
        for name in candidate_secret_names(provisional):
            if name not in used and await effect(name, provisional) != "updated":
                break
        used.add(name)
        names[provisional] = name
    return {old: (new, document(new, old)) for old, new in names.items()}


def _check_run_location(importer: Importer, location: JobPlacement) -> None:
    """Reject run location options that do not apply to an importer's jobs."""
    if importer.runs_by != "command" and (location.labels or location.user or location.is_here):
        raise invalid(
            "here",
            "the options here, host and user only apply to imported jobs that run commands",
            f"omit these options when importing {importer.things}",
        )
    if not importer.runs_by and location.connection:
        reason = f"does not apply: {importer.things} specify where they run"
        raise invalid("connection", reason, "leave it out")


def _with_placeholder_location(location: JobPlacement, importer: Importer) -> JobPlacement:
    """Use a placeholder connection, so that a dry run works before the user has chosen one."""
    if importer.runs_by == "connection" and not location.connection:
        return JobPlacement(connection="NAME")
    return location


def _connection_document(ref: str, flags: str) -> MissingConnection:
    return {"connection": ref, "fields": dict(_KNOWN_FLAG.findall(flags))}


def _existing_jobs(services: Services, namespace: str, key: str) -> list[Any]:
    """Return a namespace's jobs, except those created by an earlier try of this request."""
    done = services.gate.proposer.earlier_result(key)
    created_ids = set(done.value) if done and isinstance(done.value, list | tuple) else set()
    return [
        services.view.opened(job)
        for job in services.view.jobs()
        if job.namespace == namespace and job.id not in created_ids
    ]
