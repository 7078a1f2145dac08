"""State machine rules for user-defined templates, published by version in a namespace."""

from __future__ import annotations

from typing import Final

from engine.model.templates.template import PublishedTemplate, template_id, version_order
from engine.state import caps
from engine.state.messages import Accepted, Rejected
from engine.state.messages.templates import (
    PublishTemplate,
    TemplatePublished,
    TemplateWithdrawn,
    WithdrawTemplate,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State

VERSIONS_MAX: Final = 10
"""How many versions of a template are kept. Older ones stay only while jobs refer to them."""


@decides(PublishTemplate)
def publish(state: State, command: PublishTemplate, context: Context) -> Decision:
    """Publish a new template or another version of one. Published versions never change."""
    parts = command.id.split("/")
    order = version_order(command.version)
    if len(parts) != 3 or order is None:
        message = f"{command.id} {command.version} does not name a version of a template"
        return Rejected(code="VALIDATION_ERROR", message=message, field="version", hint="1.0.0")
    namespace, category, name = parts
    versions = state.templates.get(command.id)
    if versions is None and (
        refusal := caps.reject_over_limit(state, caps.TEMPLATES, {namespace: 1})
    ):
        return refusal
    is_unused = all(template.version != command.version for template in versions or ())
    fills_a_gap = command.is_earlier and is_unused
    if versions is not None and order <= _order(versions[0]) and not fills_a_gap:
        message = f"{command.version} is not later than the published {versions[0].version}"
        return Rejected(
            code="CONFLICT", message=message, field="version", hint="use a higher version number"
        )
    yield TemplatePublished(
        template=PublishedTemplate(
            namespace=namespace,
            category=category,
            name=name,
            version=command.version,
            text=command.text,
            published_at=context.at,
            published_by=context.actor,
            is_demo=command.is_demo,
            code=command.code,
        ),
        in_use=command.in_use,
    )
    return Accepted(value=command.version)


@evolves(TemplatePublished)
def published(state: State, event: TemplatePublished) -> None:
    """Store a template version, with the newest version first."""
    template = event.template
    key = template_id(template.namespace, template.category, template.name)
    versions = sorted([template, *state.templates.get(key, ())], key=_order, reverse=True)
    still_used = [old for old in versions[VERSIONS_MAX:] if old.version in event.in_use]
    state.templates[key] = versions[:VERSIONS_MAX] + still_used


def _order(template: PublishedTemplate) -> tuple[int, ...]:
    return version_order(template.version) or ()


@decides(WithdrawTemplate)
def withdraw(state: State, command: WithdrawTemplate, context: Context) -> Decision:
    """Withdraw one or all versions of a template. Jobs created from it are unaffected."""
    versions = [template.version for template in state.templates.get(command.id, ())]
    if not versions or (command.version and command.version not in versions):
        description = f"{command.id} {command.version}".strip()
        return Rejected(
            code="NOT_FOUND",
            message=f"there is no own template {description}",
            field="template",
        )
    yield TemplateWithdrawn(id=command.id, version=command.version)
    return Accepted(value=command.id)


@evolves(TemplateWithdrawn)
def withdrawn(state: State, event: TemplateWithdrawn) -> None:
    """Remove a template version, and the template itself with its last version."""
    remaining = [
        template
        for template in state.templates[event.id]
        if event.version not in ("", template.version)
    ]
    if remaining:
        state.templates[event.id] = remaining
    else:
        del state.templates[event.id]
