"""Builds the response documents for templates and for the jobs created from them."""

from __future__ import annotations

from typing import cast

from app.features.templates import schemas
from app.features.templates.instances import TemplateInstance, stored_template_values
from app.features.templates.marketplace import (
    BUILT_IN,
    CatalogEntry,
)
from engine.core.clock import rfc3339
from engine.model.templates.template import Template
from engine.model.templates.template_document import (
    template_document,
)


def template_card(shelf: CatalogEntry) -> schemas.TemplateCard:
    template = shelf.newest
    return {
        "category": template.category,
        "name": template.name,
        "version": template.version,
        "title": template.title,
        "description": template.description,
        "icon": template.icon,
        "tags": list(template.tags),
        "namespace": shelf.namespace or None,
        "built_in": shelf.namespace == BUILT_IN,
    }


def template_detail(shelf: CatalogEntry, template: Template) -> schemas.TemplateDetail:
    published = {entry.version: entry for entry in shelf.published}
    versions: list[schemas.TemplateVersion] = [
        {
            "version": revision.version,
            "changes": revision.changes,
            "published_at": rfc3339(published[revision.version].published_at)
            if revision.version in published
            else None,
            "published_by": published[revision.version].published_by
            if revision.version in published
            else "",
        }
        for revision in shelf.versions
    ]
    detail: schemas.TemplateDetail = {
        "namespace": shelf.namespace or None,
        "built_in": shelf.namespace == BUILT_IN,
        "versions": versions,
    }
    return cast(schemas.TemplateDetail, template_document(template) | detail)


def instance_document(instance: TemplateInstance) -> schemas.TemplateInstance:
    job, shelf = instance.job, instance.catalog_entry
    return {
        "job_id": job.id,
        "job_name": job.name,
        "namespace": job.namespace,
        "enabled": job.enabled,
        "template": instance.ref,
        "title": shelf.newest.title if shelf else "",
        "version": instance.version,
        "latest_version": shelf.newest.version if shelf else "",
        "state": instance.state,
        "values": stored_template_values(job),
    }
