"""Looks up resources and builds their API representations."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence

import structlog

from app.api.problems import not_found
from app.auth.keys import personal_name
from app.auth.scoped.capabilities import may_fill
from app.node.services import Services
from app.node.watched_folders import WatchedFolders
from app.writes.selectors import covered_namespaces, has_unlisted_scope
from engine.core.clock import rfc3339
from engine.model.jobs.job import Document, Job
from engine.model.kinds import KINDS, Kind
from engine.model.kinds.bin import BinSpec
from engine.model.kinds.rule import ANY_NAMESPACE
from engine.model.references import KINDS_USED_BY_JOBS, keys_used_by, protected_keys
from engine.model.resource import Resource, as_written

log = structlog.get_logger(__name__)


def find_resource(services: Services, kind: Kind, ref: str) -> Resource:
    """Return a resource by name or `namespace/name`.

    Raises:
        Refusal: NOT_FOUND if there is no such resource.
    """
    resource = services.view.resource(kind.key(ref))
    if resource is None and kind.name == "key" and services.context.view.resource(kind.key(ref)):
        resource = services.view.resource(kind.key(personal_name(services.access.person, ref)))
    if resource is None:
        raise not_found(kind.name, ref, f"use a name listed by GET /api/v1/{kind.plural}")
    return resource


def resource_responses(
    services: Services, kind: Kind, resources: Sequence[Resource]
) -> list[Document]:
    """Return resources as the API shows them, with what uses each. Blocks; use a thread."""
    users = users_of(services, kind)
    documents = [resource_response(services, kind, resource, users) for resource in resources]
    if fields_of := services.context.hooks.resource_fields.get(kind.name):
        for document, fields in zip(documents, fields_of(resources), strict=True):
            document.update(fields)
    return documents


def resource_response(
    services: Services, kind: Kind, resource: Resource, users: dict[str, list[str]]
) -> Document:
    """Return a resource's API representation, including derived fields.

    `users` is the result of `users_of`.
    """
    document = kind.document(resource) | {"used_by": users.get(resource.key, [])}
    if reason := services.view.suspension(resource.key):
        document["suspended_reason"] = reason
    try:
        _add_derived_fields(services, kind, resource, document)
    except Exception:  # one resource must not break the list, and must remain deletable
        log.exception("derived fields of a resource were omitted", resource=resource.key)
    return document


def _add_derived_fields(
    services: Services, kind: Kind, resource: Resource, document: Document
) -> None:
    if kind.name == "key":
        document["last_used_at"] = rfc3339(services.callers.last_use_of(resource.key))
    elif kind.name == "user":
        document["has_password"] = bool(services.callers.password_of(resource.name))
        document["sso_binding"] = _sso_binding(services, resource.name)
    elif kind.name == "rule":
        if has_unlisted_scope(services.context.view, resource):
            document["namespaces"] = [ANY_NAMESPACE]  # so that a copy of the rule does the same
        document["covered_namespaces"] = covered_namespaces(services.context.view, resource)
    elif kind.name == "bin":
        is_shown = may_fill(services.access, resource)
        document["capture_path"] = BinSpec.address(resource) if is_shown else ""
    elif kind.name == "trigger":
        files, settings = document["files"], services.config.scheduler
        folders = WatchedFolders(settings.watched_folders, settings.namespace_folders)
        document["unwatched"] = bool(files) and not folders.may_match(resource.namespace, files)


def _sso_binding(services: Services, user: str) -> Document | None:
    identity = services.view.identity(user)
    if identity is None or not identity.subject:
        return None
    return {"issuer": identity.issuer, "subject": identity.subject, "groups": identity.groups}


def planned_change(services: Services, document: Document) -> Document:
    """Return a resource's stored document, if any, and the document that would replace it."""
    written = KINDS[document["kind"]].read(document)
    after = Resource(
        kind=written.kind,
        namespace=written.namespace,
        name=written.name,
        body=written.body,
        sealed=dict.fromkeys(written.secrets, ""),
    )
    stored = services.view.resource(after.key)
    return {"before": as_written(stored) if stored else None, "after": as_written(after)}


def users_of(services: Services, kind: Kind) -> dict[str, list[str]]:
    """Map each key of a kind to the visible resources and jobs that keep it from being deleted."""
    view = services.view
    users: dict[str, list[str]] = defaultdict(list)

    def add(referrer: Job | Resource, name: str, keys: Iterable[str]) -> None:
        for key in dict.fromkeys(keys):
            if (target := view.resource(key)) and not view.gives_way(referrer, target):
                users[key].append(name)

    for resource in view.resources():
        add(resource, resource.key, protected_keys(resource))
    for job in view.jobs() if kind.name in KINDS_USED_BY_JOBS else ():
        add(job, f"{job.namespace}/{job.name}", keys_used_by(job.spec, kind.name, view.resource))
    return users
