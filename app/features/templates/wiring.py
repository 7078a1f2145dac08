"""Connects templates to the writes and exports of jobs. They are not read at start-up."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any

from app.node.context import NodeContext
from app.writes.jobs import TemplateSecrets
from app.writes.secret_holders import may_move_secret
from engine.guard.caller import access_of
from engine.model.jobs.job import TEMPLATE_TAG, Document, Job
from engine.model.templates.template import SHARED


def setup(node: NodeContext) -> None:
    node.hooks.fill_template = partial(_fill_template, node)
    node.hooks.template_form = partial(_template_form, node)


def _fill_template(
    node: NodeContext, document: Mapping[str, Any], stored: Job | None, actor: str
) -> tuple[Document, TemplateSecrets]:
    from app.features.templates.marketplace import by_name, catalogue, with_planned
    from app.features.templates.template_form import fill_template

    def may_move(secret: str) -> bool:
        return stored is not None and may_move_secret(node.view, stored, actor, secret)

    # This comes before the permission check, so its errors must not describe another team's work.
    access = access_of(actor)
    usable = [access.namespaces_with(name) for name in ("job:read", "job:create")]
    published = [
        versions
        for versions in node.view.templates()
        if versions[0].namespace == SHARED or any(versions[0].namespace in each for each in usable)
    ]
    index = with_planned(by_name(catalogue(published)))
    return fill_template(index, document, stored, node.gate.jobs.defaults, may_move)


def _template_form(node: NodeContext, job: Job) -> Document | None:
    if TEMPLATE_TAG not in job.spec.tags:
        return None
    from app.features.templates.marketplace import by_name, catalogue
    from app.features.templates.template_form import template_form

    index = by_name(catalogue(node.view.templates()))
    return template_form(index, node.view.opened(job), node.gate.jobs.defaults)
