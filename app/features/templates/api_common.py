"""Template lookup and request checks that the template routes share."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Annotated, Any

from fastapi import Query

from app.api.problems import not_found
from app.features.templates.instances import secret_values
from app.features.templates.marketplace import (
    CatalogEntry,
    by_name,
    catalogue,
    find,
)
from app.node.services import Services
from app.writes.policies import add_warning
from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import is_secret_reference
from engine.model.jobs.job import Document
from engine.model.targets.http_job import HTTP_JOB
from engine.model.templates.template import Template

Namespace = Annotated[
    str | None,
    Query(
        description=(
            "Namespace whose custom templates to use. They take precedence over built-in templates."
        )
    ),
]


def catalogue_of(services: Services) -> list[CatalogEntry]:
    return catalogue(services.view.templates())


def find_template(
    services: Services, category: str, name: str, namespace: str | None, version: str
) -> tuple[CatalogEntry, Template]:
    """Return a template's catalog entry and the requested version.

    Raises:
        Refusal: NOT_FOUND, if the template or version does not exist.
    """
    ref = f"{category}/{name}"
    shelf = find(by_name(catalogue_of(services)), ref, namespace or "default")
    if shelf is None:
        raise not_found(
            "template",
            ref,
            "GET /api/v1/templates lists the templates; for a custom template, also pass namespace",
        )
    template = shelf.version(version)
    if template is None:
        versions = ", ".join(candidate.version for candidate in shelf.versions)
        raise not_found("version", version, f"one of {versions}")
    return shelf, template


def default_version(shelf: CatalogEntry, values: Mapping[str, Any]) -> Template:
    """Return the version for a request that names none: usually the newest.

    Only a webhook can store a literal secret. If a template has changed from a webhook to a job
    API since, the scripts that pass one keep getting its last version that accepts it.
    """
    newest = shelf.newest
    secrets = secret_values(newest, values).values()
    is_job_api = HTTP_JOB in newest.job.get("dispatch", {})
    former = next((template for template in shelf.versions if "webhook" in template.job), None)
    if not is_job_api or former is None or all(map(is_secret_reference, secrets)):
        return newest
    message = f"version {former.version} is used, as {newest.version} takes only stored secrets"
    add_warning("template", (shelf.namespace, newest.ref), "version", message)
    return former


def reject_unknown_fields(body: Document, allowed: tuple[str, ...]) -> None:
    unknown = [name for name in body if name not in allowed]
    if unknown:
        raise InvalidDocument(
            Problem(name, "is not a known field", "one of " + ", ".join(allowed))
            for name in unknown
        )
