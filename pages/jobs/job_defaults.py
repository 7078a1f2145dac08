"""The initial values of the job editor."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final

from app.console.drafts import Draft
from app.console.widgets.target import EMPTY_WEBHOOK, has_error
from engine.model.jobs.defaults import default_fields, defaults_for
from engine.model.jobs.document import default_document
from engine.model.jobs.job_document import omitted_defaults

NEW_JOB: Final = (
    default_document()
    | {name: omitted_defaults()[name] for name in ("pause_after_failures", "anomaly_sensitivity")}
    | {"name": "", "schedule": "", "webhook": EMPTY_WEBHOOK}
)


def target_defaults(protocol: str, values: Mapping[str, Any]) -> dict[str, Any]:
    """Return a target type's own defaults, for the fields of a new job that were not changed."""
    own, usual = (defaults_for(each, {}).to_document() for each in (protocol, "http"))
    return {
        name: value
        for name, value in own.items()
        if value != usual[name] and values.get(name, usual[name]) == usual[name]
    }


def needs_attention(draft: Draft, names: Iterable[str]) -> bool:
    """Return whether any given job field differs from its default or has an error."""
    usual = NEW_JOB | default_fields(draft.base)
    return any(
        draft.base.get(name, usual[name]) != usual[name] or has_error(draft, name) for name in names
    )
