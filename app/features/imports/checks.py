"""Checks the jobs of an import against the cluster's resources, policies and permissions."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

from app.api.problems import invalid
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.report import (
    ImportItem,
)
from app.node.services import Services
from app.writes.job_checks import why_cannot_run, why_git_reverts
from app.writes.refused import Refused
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import COMMAND, Document
from engine.model.resource import CONNECTION, SECRET


def find_obstacle(services: Services, item: ImportItem) -> str:
    """Return why the job of a crontab line would not run once it is enabled, or ""."""
    view, job, document = (
        services.context.view,
        item.existing_job,
        item.document or item.reimport.document,
    )
    if not item.source_job.line:
        return ""
    if job and (reason := why_git_reverts(view, job, enabled=True, is_edited=bool(document))):
        return reason
    spec = parse_job(document, job)[0] if document else job.spec if job else None
    return why_cannot_run(view, spec, services.gate.jobs.defaults.machine) if spec else ""


def missing_connections(
    services: Services, connections: Mapping[str, str], namespace: str
) -> dict[str, str]:
    """Return the flags that create each connection that does not exist, by `namespace/name`."""
    refs = {
        name if "/" in name else f"{namespace}/{name}": flags
        for name, flags in connections.items()
        if name
    }
    return {ref: refs[ref] for ref in refs if services.view.resource(f"{CONNECTION}/{ref}") is None}


def login_user(services: Services, place: JobPlacement, namespace: str) -> str:
    """Return the user that the SSH connection of an import logs in as."""
    ref = place.connection if "/" in place.connection else f"{namespace}/{place.connection}"
    connection = services.view.resource(f"{CONNECTION}/{ref}")
    if connection is None or not connection.body["url"].startswith("ssh:"):
        raise invalid("connection", "is not an SSH connection", "its URL must start with ssh://")
    user: str = connection.body.get("username", "")
    if place.user not in ("", user):
        raise invalid("user", f"is not {user}, whom the connection logs in as", "leave it out")
    return user


def connection_problems(missing: Mapping[str, str]) -> list[Problem]:
    return [
        Problem(
            "connection",
            f"there is no connection {ref}",
            f"chronosctl config connection set {ref} {flags}",
        )
        for ref, flags in missing.items()
    ]


def runs_commands(job: Document) -> bool:
    """Return whether a job, or one of its workflow steps, runs a command on a node or worker."""
    dispatch = job.get("dispatch") or {}
    steps = (dispatch.get("workflow") or {}).get("nodes", {}).values()
    return any(target.get("type") == COMMAND for target in (dispatch, *steps))


def refuse_missing_secret(services: Services, item: ImportItem, namespace: str) -> ImportItem:
    """Refuse an item whose secret does not exist, which would fail the whole import."""
    for name in item.source_job.secrets if item.document or item.reimport.document else ():
        if services.view.resource(f"{SECRET}/{namespace}/{name}") is None:
            reason = f"needs the secret {namespace}/{name}, whose value is not in the export"
            return item.with_refusal(Problem("", reason, "create the secret, and import again"))
    return item


def can_run_commands(services: Services, place: JobPlacement, namespace: str) -> bool:
    """Return whether the caller may create command jobs, and they are meant to run in a place."""
    if namespace not in services.access.namespaces_with("command:run"):
        return False
    if not place.is_here or services.config.dispatcher.commands.modes:
        return True
    # Jobs that were imported as commands stay commands, to run once the node allows them.
    return any(
        job.spec.protocol == "command" and not job.spec.labels for job in services.view.jobs()
    )


async def validate_items(
    services: Services, items: list[ImportItem], write_options: dict[str, Any]
) -> list[ImportItem]:
    """Dry-run the new jobs and mark those that are refused, without blocking the others."""
    new_documents = [item.document for item in items if item.document is not None]
    if not new_documents:
        return items
    try:
        await services.gate.jobs.create(new_documents, dry_run=True, **write_options)
    except InvalidDocument, Refused:
        return [await _validate_item(services, item, write_options) for item in items]
    return items


async def _validate_item(
    services: Services, item: ImportItem, write_options: dict[str, Any]
) -> ImportItem:
    if item.document is None:
        return item
    try:
        await services.gate.jobs.create([item.document], dry_run=True, **write_options)
    except InvalidDocument as error:
        return item.with_refusal(error.problems[0])
    except Refused as error:
        if error.code == "FORBIDDEN":
            raise
        hint = error.problems[0].hint if error.problems else ""
        return item.with_refusal(Problem("", error.message, hint))
    return item
