"""Rewrites a repository's files to match the cluster, preserving all other text in them."""

from __future__ import annotations

import json
import re
from collections.abc import Callable
from dataclasses import replace
from typing import Final

from msgspec import structs

from app.formats.workflow_text import SOURCE, workflow_source_text
from app.formats.yaml_editing import with_changes
from app.formats.yaml_fields import read_object
from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.redaction import HIDDEN
from engine.model.jobs.code import code_document
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.jobs.following import with_timing_of
from engine.model.jobs.job import Document, Job, JobSpec
from engine.model.jobs.short_form import refers_to_template
from engine.model.jobs.written_fields import as_written, explicit_field_markers
from engine.model.kinds import KINDS
from engine.model.resource import Resource
from engine.model.workflows import workflow_document

TemplateForm = Callable[[Job], Document | None]
"""Function that returns a job as a document that refers to its template, if there is one."""
_DOCUMENT_SEPARATOR: Final = re.compile(r"(^---[ \t]*(?:#.*)?\r?\n)", re.MULTILINE)
_CODE_LINE: Final = re.compile(
    r"""(^code: +|^ *"code": *)("[^"\n]*"|'[^'\n]*'|[^\r\n]+?(?= +#|\r?$))""", re.MULTILINE
)
_CANNOT_REWRITE: Final = Problem(
    "",
    "the change made in the cluster cannot be written back to its file in Git automatically",
    "edit the file by hand",
)


def rewrite_document(
    text: str,
    document: Document,
    live: Job | Resource | None,
    defaults: Defaults,
    template_form: TemplateForm = lambda _: None,
) -> str:
    """Update one document in a file's text to match the cluster, or remove it if deleted.

    Raises:
        InvalidDocument: the text cannot be edited to match.
    """
    parts = _DOCUMENT_SEPARATOR.split(text)  # the odd indexes hold the separators
    for index in range(0, len(parts), 2):
        if _read(parts[index]) == document:
            break
    else:
        raise InvalidDocument([_CANNOT_REWRITE])
    if live is None:
        del parts[max(index - 1, 0) : index + 1 if index else 2]
    elif isinstance(live, Job) and refers_to_template(document):
        parts[index] = _rewrite_template_form(parts[index], document, template_form(live))
    elif isinstance(live, Job):
        parts[index] = _rewrite_keeping_path(parts[index], document, live, defaults)
    else:
        parts[index] = _rewrite_resource(parts[index], document, live)
    return "".join(parts)


def _read(part: str) -> Document | None:
    try:
        return read_object(part)
    except InvalidDocument:
        return None


def _rewrite_template_form(part: str, original: Document, form: Document | None) -> str:
    """Rewrite a job that refers to a template. Its path of `code` and its secrets stay."""
    if form is None:
        raise InvalidDocument([_CANNOT_REWRITE])
    kept = {name: original[name] for name in ("kind", "namespace", "code") if name in original}
    written = original.get("values") or {}
    values = {
        name: written.get(name, value) if value == HIDDEN else value
        for name, value in form.get("values", {}).items()
    }
    wanted = form | kept | ({"values": values} if values else {})
    part = with_changes(part, original, wanted)
    if _read(part) != wanted:
        raise InvalidDocument([_CANNOT_REWRITE])
    return part


def _rewrite_keeping_path(part: str, original: Document, job: Job, defaults: Defaults) -> str:
    """Rewrite a job. Its `code` stays a path, because the folder in Git is not rewritten."""
    if not isinstance(original.get("code"), str):
        return _rewrite_job(part, original, job, defaults)
    if job.spec.code is None:
        without = {name: value for name, value in original.items() if name != "code"}
        return _rewrite_job(with_changes(part, original, without), without, job, defaults)
    line = _CODE_LINE.search(part)
    if line is None:
        raise InvalidDocument([_CANNOT_REWRITE])
    code = code_document(job.spec.code)
    packed = f"{line[1]}{json.dumps(code)}"
    part = part[: line.start()] + packed + part[line.end() :]
    part = _rewrite_job(part, original | {"code": code}, job, defaults).replace(packed, line[0])
    if read_object(part).get("code") != original["code"]:
        raise InvalidDocument([_CANNOT_REWRITE])
    return part


def _rewrite_job(part: str, original: Document, job: Job, defaults: Defaults) -> str:
    defaults = replace(defaults, timezone=job.spec.timezone)  # a file without a zone keeps it
    spec = structs.replace(_as_in_file(job.spec, original, defaults), template_secrets=None)
    job = structs.replace(job, spec=spec)
    if is_workflow := original["kind"] == workflow_document.KIND:
        now = workflow_document.as_workflow(as_written(job.spec, job.enabled))
        part = workflow_source_text({**now, SOURCE: part})
    else:
        own, enabled = _parsed(original, defaults)
        then = as_written(
            structs.replace(own, written=explicit_field_markers(original, own)), enabled
        )
        part = with_changes(part, then, as_written(job.spec, job.enabled))
    document = read_object(part)
    if is_workflow:
        document = workflow_document.as_job(document)
    spec, enabled = _parsed(document, defaults)
    if (structs.replace(spec, written=()), enabled) != (
        structs.replace(job.spec, written=()),
        job.enabled,
    ):
        raise InvalidDocument([_CANNOT_REWRITE])
    return part


def _as_in_file(spec: JobSpec, original: Document, defaults: Defaults) -> JobSpec:
    """Return a spec with its file's own values for what an upgrade or its upstream wrote."""
    if not (spec.set_by_upgrade or spec.follows_upstream):
        return spec
    is_workflow = original["kind"] == workflow_document.KIND
    own, _ = _parsed(workflow_document.as_job(original) if is_workflow else original, defaults)
    if spec.follows_upstream and own.follows_upstream:
        covers = None if spec.inherits_covers else spec.covers
        spec = structs.replace(with_timing_of(spec, own), covers=covers)
    values = {name: getattr(own, name) for name in spec.set_by_upgrade}
    return structs.replace(spec, **values, set_by_upgrade=())


def _parsed(document: Document, defaults: Defaults) -> tuple[JobSpec, bool]:
    without_kind = {name: value for name, value in document.items() if name != "kind"}
    return parse_job(without_kind, defaults=defaults)


def _rewrite_resource(part: str, original: Document, resource: Resource) -> str:
    kind = KINDS[resource.kind]
    part = with_changes(part, kind.read(original).body, resource.body)
    if kind.read(read_object(part)).body != resource.body:
        raise InvalidDocument([_CANNOT_REWRITE])
    return part
