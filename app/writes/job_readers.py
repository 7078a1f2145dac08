"""Refuses a rename or move that would cut off what reads a job's files or events by its name."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final

from msgspec import structs

from engine.core.errors import InvalidDocument, Problem
from engine.core.ids import qualified_ref
from engine.model.expressions.expression import strings_in
from engine.model.jobs.job import Job
from engine.model.kinds import KINDS
from engine.model.references import JOB, Effect, references_to
from engine.model.renaming import event_expressions, jobs_named_in_texts, renamed_fields
from engine.model.resource import Resource
from engine.state.rules.references import may_select
from engine.state.view import View

_PREFIXES: Final = ("", "{}/", "/jobs/{}/")
"""The prefixes of a job's name in a text, to be filled with its namespace."""


def check_readers(
    view: View, before: Job, job: Job, is_visible: Callable[[Job | Resource], bool]
) -> None:
    """Refuse a job's new name or namespace if something that cannot follow it has the old one.

    Raises:
        InvalidDocument: names each such job or resource that the caller may see.
    """
    name = f"{before.namespace}/{before.name}"
    field = "name" if job.namespace == before.namespace else "namespace"
    problems = []
    for reader in _cut_off_readers(view, before, job):
        kind = JOB if isinstance(reader, Job) else reader.kind
        described = f"the {kind} " + f"{reader.namespace}/{reader.name}".lstrip("/")
        hint = "first give it the new name, or disable or delete it"
        if not is_visible(reader):
            described, hint = "a job or resource", "ask an administrator to edit it"
        problems.append(Problem(field, f"{described} names {name}, and cannot follow it", hint))
    InvalidDocument.raise_if_any([*dict.fromkeys(problems)])


def after_rename(view: View, resource: Resource, before: Job, job: Job) -> Resource:
    """Return a resource with the texts that it will have once a job is renamed or moved."""
    if job.namespace != before.namespace or not view.rules().follows_renames_in_texts:
        return resource
    fields = renamed_fields(resource, view.rename_of(before, job.name))
    return structs.replace(resource, body=resource.body | fields)


def _cut_off_readers(view: View, before: Job, job: Job) -> Iterator[Job | Resource]:
    name, active = f"{before.namespace}/{before.name}", [*filter(view.is_active, view.resources())]
    for resource, reference in references_to(JOB, active):
        is_selected = f"{JOB}/{name}" in reference.keys(resource.namespace, resource.body)
        follows = reference.effect is Effect.FOLLOW
        if follows and is_selected and not may_select(resource, before, job):
            yield resource
    for resource in (each for each in active if each.kind in ("query", "report")):
        if _reads_files(after_rename(view, resource, before, job), before):
            yield resource
    for resource in (each for each in active if each.kind in ("subscription", "trigger")):
        if _loses_events(after_rename(view, resource, before, job), before, job):
            yield resource
    for other in view.jobs() if job.namespace != before.namespace else ():
        if other.enabled and other.spec.report and other.spec.report.job == name:
            yield other


def _reads_files(resource: Resource, job: Job) -> bool:
    """Return whether a saved query or a report reads the files of a job or of its steps."""
    if resource.kind == "query":
        written = jobs_named_in_texts("query", resource.body)
        names = {qualified_ref(name, "default") for name in written}
    else:
        files = (part["file"] for part in resource.body["queries"] if part.get("file"))
        names = {qualified_ref(file["job"], resource.namespace) for file in files}
    return not names.isdisjoint(_spellings(job))


def _loses_events(listener: Resource, before: Job, job: Job) -> bool:
    """Return whether a trigger or subscription knows a job's events only by the former name."""
    spec = KINDS[listener.kind].spec.model_construct(**listener.body)
    namespaces = spec.reads(listener.namespace)
    if {"", before.namespace}.isdisjoint(namespaces):
        return False
    literals = {text for each in event_expressions(listener.body) for text in strings_in(each)}
    if {"", job.namespace}.isdisjoint(namespaces):
        return not literals.isdisjoint({before.id, *_spellings(before)})
    old, new = _spellings(before), _spellings(job)
    return bool(literals & (old - new)) and not literals & (new - old)


def _spellings(job: Job) -> set[str]:
    """Return the ways in which a text can name a job or its steps."""
    names = (job.name, *(f"{job.name}.{step}" for step in job.spec.steps))
    return {prefix.format(job.namespace) + name for prefix in _PREFIXES for name in names}
