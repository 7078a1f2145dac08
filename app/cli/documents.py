"""Reads job documents from YAML or JSON files, reporting errors by file and line."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any

from app.cli.files import read_text
from app.cli.session import print_warning
from app.formats.text import file_display_name
from engine.core.errors import InvalidDocument, Problem


def read_documents(
    path: Path, noun: str = "job", example: str = "name:, schedule:, webhook:"
) -> list[dict[str, Any]]:
    """Read the documents in a file (`-` for standard input), of which there must be one.

    A file may hold several documents, a list of them, or `{jobs: [...]}`. A workflow's source text
    is attached to its document, so that comments are preserved.

    Raises:
        InvalidDocument: the file cannot be read, is not YAML, or contains something else.
    """
    # Slow to import, and most commands read no file.
    from app.formats.document import parse
    from app.formats.workflow_text import attach_source_texts

    name, text = file_display_name(path), read_text(path)
    loaded = parse(text, name, warn=print_warning)
    documents: list[dict[str, Any]] = []
    problems: list[Problem] = []
    for number, document in enumerate(loaded, 1):
        for item in _jobs(document):
            if isinstance(item, dict):
                documents.append(item)
            else:
                reason = f"holds {str(item)[:40]!r} where a {noun} should be"
                problems.append(Problem(f"{name}, document {number}", reason, "key: value, ..."))
    if not documents and not problems:
        problems.append(Problem(name, f"contains no {noun}", example))
    if problems:
        raise InvalidDocument(problems)
    attach_source_texts(text, documents)
    return documents


def read_jobs(path: Path) -> list[dict[str, Any]]:
    """Read the job documents in a file, accepting `kind: job` as `chronosctl apply` does.

    Raises:
        InvalidDocument: the file cannot be read or parsed, or contains other kinds of resources.
    """
    documents = read_documents(path)
    for document in documents:
        if (kind := document.pop("kind", "job")) != "job":
            problem = Problem("kind", f"{kind} is not a job", f"chronosctl apply -f {path}")
            raise InvalidDocument([problem])
    return documents


def _jobs(document: Any) -> list[Any]:
    if isinstance(document, list):
        return document
    if isinstance(document, dict) and set(document) == {"jobs"}:
        jobs = document["jobs"]
        return jobs if isinstance(jobs, list) else [jobs]
    return [document]


def reference(document: Mapping[str, Any]) -> str:
    """Return the `namespace/name` of a document."""
    return f"{document.get('namespace') or 'default'}/{document.get('name')}"


def job_ref(ref: str) -> str:
    """Normalize a job reference to an ID or `namespace/name`, using the default namespace."""
    return ref if "/" in ref or ref.startswith("job_") else f"default/{ref}"
