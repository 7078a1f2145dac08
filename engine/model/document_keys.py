"""Derives the storage key of the job or resource that a document of any kind defines."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from engine.core.errors import InvalidDocument, Problem
from engine.model.kinds import KINDS
from engine.model.validation.hints import one_of, shown
from engine.model.workflows import workflow_document

JOB: Final = "job"


def document_key(document: Mapping[str, Any]) -> str:
    """Return a document's key as `kind/namespace/name`. Workflows count as jobs.

    >>> document_key({"kind": "workflow", "name": "a"})
    'job/default/a'
    >>> document_key({"kind": "policy", "name": "b"})
    'policy//b'

    Raises:
        InvalidDocument: the document's kind is unknown.
    """
    kind = document.get("kind")
    if kind in (JOB, workflow_document.KIND):
        return f"{JOB}/{document.get('namespace') or 'default'}/{document.get('name')}"
    resource_kind = KINDS.get(str(kind))
    if resource_kind is None:
        hint = one_of(str(kind), [JOB, workflow_document.KIND, *KINDS])
        raise InvalidDocument([Problem("kind", f"{shown(kind)} is not a kind", hint)])
    namespace = "" if resource_kind.is_global else document.get("namespace") or "default"
    return f"{resource_kind.name}/{namespace}/{resource_kind.name_in(document)}"


def job_fields(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return a document of the kind `job` or `workflow` as the fields of a job."""
    if document.get("kind") == workflow_document.KIND:
        return workflow_document.as_job(document)
    return {name: value for name, value in document.items() if name != "kind"}
