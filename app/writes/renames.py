"""Finds the job that a document renames, and gives its new name to the jobs that name it."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Any

from msgspec import json, structs

from app.writes.references import is_visible
from engine.core.errors import InvalidDocument, Problem
from engine.model.jobs.job import Job, JobSpec
from engine.model.jobs.pipelines import pipeline_file
from engine.model.jobs.upstream_paths import folders_provided, with_renamed_folder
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
    """Refuse a new job whose `renamed_from` still exists, or is meant to move a job."""
    if (name := document.get("renamed_from")) and name == document.get("name"):
        hint = f"to move a job, first run: chronosctl job set {name} namespace=NAMESPACE"
        raise InvalidDocument([Problem("renamed_from", "is the job's present name", hint)])
    if (former := former_name(document)) and view.job(former):
        hint = "rename it with chronosctl apply, or remove the field to create a second job"
        raise InvalidDocument([Problem("renamed_from", f"the job {former} still exists", hint)])


def check_id_is_unused(view: View, document: Mapping[str, Any]) -> None:
    """Refuse a new job that has the ID of another job of its namespace, as both would run."""
    original = view.job(document["id"]) if isinstance(document.get("id"), str) else None
    namespace, name = document.get("namespace") or "default", document.get("name")
    if original and original.namespace == namespace and original.name != name:
        reason = f"{name} has the ID of {original.name}, but would be a second job"
        hint = f"to rename that job, write renamed_from: {original.name}; to keep both, remove id"
        raise InvalidDocument([Problem("id", reason, hint)])


def check_rename_has_effect(view: View, job: Job, document: Mapping[str, Any]) -> None:
    """Refuse the edit of a job that was created beside the one that it was meant to rename."""
    former = view.job(name) if (name := former_name(document)) else None
    # A newer job has merely reused the name, after the rename.
    if former and former.id != job.id and former.created_at < job.created_at:
        old, new, state = former.name, job.name, "runs" if former.enabled else "exists"
        reason = f"{old} still {state}, and cannot be renamed, because {new} exists too"
        hint = f"delete {new} to keep the history of {old}, or else delete {old}"
        raise InvalidDocument([Problem("renamed_from", reason, hint)])


def jobs_by_former_name(view: View, applied: Collection[str]) -> dict[str, Job]:
    """Return the jobs that have been renamed or moved, except those with some IDs."""
    return {name: job for job in view.jobs() if job.id not in applied for name in job.former_names}


def refuse_former_name(
    document: Mapping[str, Any], new: JobSpec, renamed: Mapping[str, Job], actor: str
) -> None:
    """Refuse a new job from a file that was not edited when its job was renamed or moved."""
    job = renamed.get(f"{new.namespace}/{new.name}")
    if job and document.get("renamed_from", "") is not None:
        name = f"{job.namespace}/{job.name}" if is_visible(actor, job) else "in another namespace"
        reason = f"the job {new.name} is now {name}, so this would be a second job"
        hint = "write its present name and namespace, or add renamed_from: null to keep both"
        raise InvalidDocument([Problem("name", reason, hint)])


def refuse_undeclared_rename(
    view: View, document: Mapping[str, Any], new: JobSpec, applied: Collection[str]
) -> None:
    """Refuse a new job that seems to be a stored one, which is not among the IDs in `applied`."""
    if document.get("renamed_from", "") is None:  # its author has declared it to be new
        return
    if old := _replaced_pipeline(view, new, applied):
        reason = f"{new.name} has the file and the steps of {old.name}, and would be a second job"
        hint = (
            f'to rename that job, add renamed_from="{old.name}" to Pipeline(...); '
            "to keep both, add renamed_from=None"
        )
        raise InvalidDocument([Problem("name", reason, hint)])
    if old := _replaced_folder_owner(view, new, applied):
        reason = f"{new.name} does the work of {old.name}, but would start without its files"
        hint = (
            f"to rename that job with its working folder, add renamed_from: {old.name}; "
            "to start anew, add renamed_from: null"
        )
        raise InvalidDocument([Problem("name", reason, hint)])


def _replaced_pipeline(view: View, new: JobSpec, applied: Collection[str]) -> Job | None:
    """Return the stored pipeline that has the file and most of the steps of a new one."""
    if not (file := pipeline_file(new)):
        return None
    for job in view.jobs():
        is_missing = job.namespace == new.namespace and job.id not in applied
        if is_missing and pipeline_file(job.spec) == file:
            shared_steps = job.spec.steps.keys() & new.steps.keys()
            if 2 * len(shared_steps) >= len(job.spec.steps):
                return job
    return None


def _replaced_folder_owner(view: View, new: JobSpec, applied: Collection[str]) -> Job | None:
    """Return the stored job with a working folder that does the same work as a new one."""
    if not (new.code and new.keeps_folder):
        return None
    work = new.code.digest, new.target, new.steps
    for job in view.jobs():
        is_missing = job.namespace == new.namespace and job.id not in applied
        code = job.spec.code
        does_same = code and (code.digest, job.spec.target, job.spec.steps) == work
        if is_missing and view.folder_commits(job.id) and does_same:
            return job
    return None


def with_renamed_dependents(
    view: View, job: Job, spec: JobSpec, changes: list[tuple[Job, JobSpec]]
) -> list[tuple[Job, JobSpec]]:
    """Add the new name of a job that stays in its namespace to its dependents and report jobs.

    Dependents in other namespaces are not changed, so they still make the rename fail.
    """
    is_renamed = spec.name != job.name and spec.namespace == job.namespace
    if not is_renamed:
        return changes
    changed = {other.id: (other, new) for other, new in changes}
    for other in view.waited_for_by(job.id):
        if other.namespace == job.namespace:
            _, new = changed.get(other.id, (other, other.spec))
            changed[other.id] = other, _with_upstream_name(new, job.name, spec.name)
    old_name, new_name = (f"{job.namespace}/{name}" for name in (job.name, spec.name))
    for other in view.jobs():
        if other.id != job.id and other.spec.report and other.spec.report.job == old_name:
            _, new = changed.get(other.id, (other, other.spec))
            report = structs.replace(other.spec.report, job=new_name)
            changed[other.id] = other, structs.replace(new, report=report)
    return [*changed.values()]


def _with_upstream_name(spec: JobSpec, old: str, new: str) -> JobSpec:
    assert spec.dependencies is not None
    renamed = {f"{spec.namespace}/{old}": f"{spec.namespace}/{new}"}
    names = tuple(renamed.get(name, name) for name in spec.depends_on)
    spec = structs.replace(spec, dependencies=structs.replace(spec.dependencies, depends_on=names))
    if old not in folders_provided(spec):  # otherwise the folder is that of a step
        spec = with_renamed_folder(spec, old, new)
    if not spec.reads_upstream:
        return spec
    # Expressions can be in any text of the spec, so they are replaced in its JSON.
    name = re.escape(old)
    reference = re.compile(rf"""\brun\.upstream(\.{name}(?!\w)|\[(\\"|'){name}\2\])""")
    member = f".{new}" if new.isidentifier() else f'[\\"{new}\\"]'
    text = reference.sub(lambda _: f"run.upstream{member}", json.encode(spec).decode())
    return json.decode(text, type=JobSpec)
