"""Finds the job that a document renames, and gives that job's dependents its new name."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

from msgspec import json, structs

from app.writes.policies import add_warning
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import Job, JobSpec
from engine.state.view import View


def former_name(document: Mapping[str, Any]) -> str:
    """Return the `namespace/name` that a document's job had before, or ""."""
    name = document.get("renamed_from")
    return f"{document.get('namespace') or 'default'}/{name}" if name else ""


def job_for(view: View, document: Mapping[str, Any]) -> Job | None:
    """Return the stored job that a document defines, which may still have its former name."""
    job = view.job(f"{document.get('namespace') or 'default'}/{document.get('name')}")
    return job or (view.job(name) if (name := former_name(document)) else None)


def check_not_renamed(view: View, document: Mapping[str, Any]) -> None:
    """Refuse a new job whose `renamed_from` still exists, and warn if it has another job's ID."""
    original = view.job(document["id"]) if isinstance(document.get("id"), str) else None
    namespace, name = document.get("namespace") or "default", document.get("name")
    if original and original.namespace == namespace and original.name != name:
        message = (
            f"{name} has the ID of {original.name}, but becomes a second job; to rename that job "
            f"instead, write renamed_from: {original.name}"
        )
        add_warning("job", (namespace, str(name)), "id", message)
    if (former := former_name(document)) and view.job(former):
        hint = "rename it with chronosctl apply, or remove the field to create a second job"
        raise InvalidDocument([Problem("renamed_from", f"the job {former} still exists", hint)])


def with_renamed_dependents(
    view: View, job: Job, spec: JobSpec, changes: list[tuple[Job, JobSpec]]
) -> list[tuple[Job, JobSpec]]:
    """Add to the changes of other jobs the new name of a job that stays in its namespace.

    Dependents in other namespaces are not changed, so they still make the rename fail.
    """
    is_renamed = spec.name != job.name and spec.namespace == job.namespace
    if not (is_renamed and view.rules().renames_dependencies):
        return changes
    changed = {other.id: (other, new) for other, new in changes}
    for other in view.waited_for_by(job.id):
        if other.namespace == job.namespace:
            _, new = changed.get(other.id, (other, other.spec))
            changed[other.id] = other, _with_upstream_name(new, job.name, spec.name)
    return [*changed.values()]


def _with_upstream_name(spec: JobSpec, old: str, new: str) -> JobSpec:
    assert spec.dependencies is not None
    renamed = {f"{spec.namespace}/{old}": f"{spec.namespace}/{new}"}
    names = tuple(renamed.get(name, name) for name in spec.depends_on)
    spec = structs.replace(spec, dependencies=structs.replace(spec.dependencies, depends_on=names))
    if not spec.reads_upstream:
        return spec
    # Expressions can be in any text of the spec, so they are replaced in its JSON.
    name = re.escape(old)
    reference = re.compile(rf"""\brun\.upstream(\.{name}(?!\w)|\[(\\"|'){name}\2\])""")
    member = f".{new}" if new.isidentifier() else f'[\\"{new}\\"]'
    text = reference.sub(lambda _: f"run.upstream{member}", json.encode(spec).decode())
    return json.decode(text, type=JobSpec)
