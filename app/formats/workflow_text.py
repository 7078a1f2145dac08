"""Preserves a workflow's YAML as written, with comments, in sync with the stored workflow."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any, Final

from app.formats.document import with_explicit_values, write_yaml
from app.formats.yaml_editing import with_changes
from app.formats.yaml_fields import read_object
from engine.core import limits
from engine.core.errors import InvalidDocument
from engine.model.jobs.document import parse_job
from engine.model.jobs.written_fields import as_written
from engine.model.workflows.workflow_document import KIND, as_job, as_workflow

Json = dict[str, Any]
SOURCE: Final = "source"
_EDGES: Final = "edges"
_ALWAYS: Final = ("kind", "name", "namespace", "nodes")
_DOCUMENT_SEPARATOR: Final = re.compile(r"^---[ \t]*(?:#.*)?\r?\n", re.MULTILINE)


def workflow_source_text(stored: Mapping[str, Any]) -> str:
    """Return the YAML text of a stored workflow.

    Changes that were made by other means since it was written, such as through the API, are applied
    to the text.
    """
    text = str(stored.get(SOURCE) or "")
    try:
        now = _non_default_fields(stored)
    except InvalidDocument:  # a newer node may have stored unknown fields
        return text or write_yaml({name: stored[name] for name in (*_ALWAYS, _EDGES)}, flow=None)
    now[_EDGES] = [_arrow(edge) for edge in now.get(_EDGES, ())]
    if text:
        try:
            text = _updated_text(with_explicit_values(text), now)
        except InvalidDocument:
            text = ""
    fields = {name: value for name, value in now.items() if name != _EDGES}
    return text or write_yaml(fields, flow=None) + write_yaml({_EDGES: now[_EDGES]})


def workflow_document_from_text(text: str) -> Json:
    """Return the workflow document to save for a YAML text, with the text as its `source`.

    Raises:
        InvalidDocument: the text is not a valid document.
    """
    return {**read_object(text), SOURCE: text}


def attach_source_texts(text: str, documents: Iterable[Json]) -> None:
    """Attach to each workflow in a multi-document YAML file its own part of the file's text."""
    workflows = [
        document
        for document in documents
        if document.get("kind") == KIND and SOURCE not in document
    ]
    for part in _DOCUMENT_SEPARATOR.split(text) if workflows else ():
        if part.lstrip().startswith("{") or len(part) > limits.WORKFLOW_SOURCE.maximum:
            continue  # JSON has no comments or formatting worth preserving
        try:
            written = read_object(part)
        except InvalidDocument:
            continue
        if written in workflows:
            workflows[workflows.index(written)][SOURCE] = part


def _updated_text(text: str, now: Json) -> str:
    """Update a workflow's text to match the stored workflow, or return "" if that fails.

    Raises:
        InvalidDocument: the text cannot be parsed or edited.
    """
    if isinstance(folder := read_object(text).get("code"), str):
        # The text names a folder, which only its author has.
        packed = {"code": now["code"]} if "code" in now else {}
        text = with_changes(text, {"code": folder}, packed)
    parsed = _with_arrows(text)
    text = with_changes(text, parsed, now)
    is_so = parsed == now or _with_arrows(text) == now  # the text may use an alias for a field
    return text if is_so else ""


def _with_arrows(text: str) -> Json:
    parsed = _non_default_fields(read_object(text))
    return parsed | {_EDGES: [_arrow(edge) for edge in parsed.get(_EDGES, ())]}


def _arrow(edge: Mapping[str, str]) -> str:
    condition = edge["condition"]
    return f"{edge['source_node']} -> {edge['target_node']}" + f": {condition}" * (
        condition != "success"
    )


def _non_default_fields(document: Mapping[str, Any]) -> Json:
    """Return a workflow's fields, without those that have their default value."""
    usual = _normalized({"name": "any", "nodes": {"one": {"type": "join"}}})
    return {
        name: value
        for name, value in _normalized(dict(document)).items()
        if name in _ALWAYS
        or (name != SOURCE and value != usual.get(name) and value not in ({}, []))
    }


def _normalized(document: Json) -> Json:
    spec, enabled = parse_job(as_job(document))
    return as_workflow(as_written(spec, enabled))
