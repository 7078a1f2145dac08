"""Classifies a Git file's contents as Chronos documents, unrelated documents or mistakes."""

from __future__ import annotations

import re
from collections.abc import Iterable
from typing import Any, Final

from engine.core.errors import Problem

SYMLINK: Final = "the file is a symbolic link, which Git sync does not follow"
KUBERNETES: Final = "it has a document with an apiVersion"
NO_KIND: Final = "it has a document without a kind"
TEMPLATE: Final = "template"
PART_OF_CODE: Final = "it is part of a job's code"
_KIND: Final = re.compile(r"""\b[Kk]ind["']?\s*:\s*["']?([\w-]+)""")


def may_have_documents(data: bytes) -> bool:
    """Return whether a file seems meant for Chronos. It is not parsed, because it may be invalid.

    >>> may_have_documents(b"{kind: job, name: ["), may_have_documents(b"kind: forest")
    (True, False)
    """
    text = _loose_text(data)
    return any(map(_is_our_kind, {*_KIND.findall(text)})) or (
        _has_field(text, "name")
        and not _has_field(text, "apiVersion")
        and _has_field(text, "schedule|code")
        and _has_field(text, "command|webhook|dispatch|nodes")
    )


def may_have_template(data: bytes) -> bool:
    """Return whether a file seems to have a template, without parsing it."""
    text = _loose_text(data)
    return TEMPLATE in _KIND.findall(text) or (
        _has_field(text, "category") and _has_field(text, "job")
    )


def is_template(document: object) -> bool:
    """Return whether a document is a template. One that `template export` prints has no kind."""
    if not isinstance(document, dict) or "apiVersion" in document:
        return False
    if "kind" in document:
        return bool(document["kind"] == TEMPLATE)
    return {"category", "job"} <= document.keys()


def may_name_code(data: bytes) -> bool:
    """Return whether a file may have a job with `code`, without parsing it."""
    return _has_field(_loose_text(data), "code") and may_have_documents(data)


def _has_field(text: str, names: str) -> bool:
    return bool(re.search(rf"""\b(?:{names})["']?\s*:""", text))


def _loose_text(data: bytes) -> str:
    """Return a text in which ASCII words can be found, also if the file is in UTF-16."""
    return data.replace(b"\0", b"").decode("latin-1")


def flatten(documents: Iterable[Any]) -> list[Any]:
    """Replace lists of Chronos documents, as `chronosctl job list` prints, with their items.

    >>> flatten([[{"name": "a", "schedule": "@daily", "webhook": {}}], [1, 2]])
    [{'kind': 'job', 'name': 'a', 'schedule': '@daily', 'webhook': {}}, [1, 2]]
    """
    flat = []
    for document in documents:
        is_wrapped = isinstance(document, dict) and set(document) == {"jobs"}
        items = document["jobs"] if is_wrapped else document
        if isinstance(items, list) and any(map(_resembles_ours, items)):
            flat += [{"kind": "job", **item} if _resembles_job(item) else item for item in items]
        else:
            flat.append(document)
    return flat


def reason_to_ignore(document: object, path: str) -> Problem | None:
    """Return why a document is skipped, with a hint if it seems meant for Chronos."""
    if not isinstance(document, dict):
        return Problem(path, NO_KIND)
    if "apiVersion" in document:
        if _is_our_kind(document.get("kind")):
            reason = f"has a {document['kind']} with an apiVersion"
            return Problem(path, reason, "remove the apiVersion")
        return Problem(path, KUBERNETES)
    if "kind" in document:
        return None
    if is_template(document):
        return Problem(path, "it has a template without a kind", "add kind: template")
    if _resembles_ours(document):
        reason = f"{document.get('name', 'a document')!s:.100} has no kind"
        return Problem(path, reason, "add the kind in lower case, such as kind: job")
    return Problem(path, NO_KIND)


def _resembles_ours(document: object) -> bool:
    if not isinstance(document, dict):
        return False
    kinds = (value for key, value in document.items() if key.lower() == "kind")
    has_code = {"name", "code", "command"} <= document.keys()
    has_template = {"name", "version"} <= document.keys() and "/" in str(document.get("template"))
    is_job = _resembles_job(document) or has_code or has_template
    return is_job or any(map(_is_our_kind, kinds))


def _resembles_job(document: object) -> bool:
    if not isinstance(document, dict):
        return False
    return {"name", "schedule"} <= document.keys() and bool({"webhook", "dispatch"} & {*document})


def _is_our_kind(kind: object) -> bool:
    if not isinstance(kind, str) or not kind.islower():
        return False
    if kind in ("job", "workflow", TEMPLATE):
        return True
    # Imported late, because a process is started for every commit and seldom gets here.
    from engine.model.kinds import KINDS

    return kind in KINDS
