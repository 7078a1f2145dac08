"""Reads documents from YAML, JSON or pipeline files, reporting errors by file and line."""

from __future__ import annotations

import os
from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple

from app.cli.files import read_text
from app.cli.home import home_namespace
from app.cli.session import REFUSED, WRONG_USAGE, print_notice, refuse
from app.formats.text import file_display_name
from app.sdk.chronos_client.values import job_ref as job_ref
from engine.core.errors import InvalidDocument, Problem

SUFFIXES: Final = (".yaml", ".yml", ".json")


class FileDocument(NamedTuple):
    """A document, and the file and position that it was read from.

    Attributes:
        path: the file, if there is one.
    """

    document: dict[str, Any]
    location: str
    path: Path | None = None

    @property
    def folder(self) -> Path:
        """The folder to which the document's paths are relative."""
        return self.path.parent if self.path else Path()


def document_files(entries: Iterable[FileDocument]) -> set[Path]:
    """Return the files that hold nothing but these documents. A pipeline's file is also code."""
    return {entry.path for entry in entries if entry.path and entry.path.suffix != ".py"}


def is_job(document: Mapping[str, Any]) -> bool:
    """Return whether a document, or the result of applying it, is that of a job or workflow."""
    return document.get("kind", "job") in ("job", "workflow")


def can_have_code(document: Mapping[str, Any]) -> bool:
    return is_job(document) or document.get("kind") == "template"


def read_files(
    paths: Iterable[Path], namespace: str | None = None, kind: str = ""
) -> list[FileDocument]:
    """Read the documents in files and folders.

    Args:
        paths: the files and folders, or `-` for standard input.
        namespace: the value of `-n`, for the documents that name no namespace.
        kind: the kind of all documents. By default, each has its own.

    Raises:
        InvalidDocument: a file cannot be read, a document names another namespace, or two
            documents of the given kind have the same name.
        typer.Exit: a document has another kind.
    """
    entries = []
    for path in _files(paths):
        name, documents = file_display_name(path), read_documents(path, kind or "resource", "name:")
        for number, document in enumerate(documents, 1):
            location = f"{name}, document {number}" if len(documents) > 1 else name
            if document.get("built_in") is True:
                print_notice(f"{location}: skipped the built-in query {document.get('name')}")
                continue
            if kind and document.setdefault("kind", kind) != kind:
                reason = f"{document['kind']} is not a {kind}; use: chronosctl apply -f {path}"
                refuse(f"{location}: kind: {reason}", WRONG_USAGE if kind == "job" else REFUSED)
            is_scoped = namespace and document.get("kind") != "calendar"
            if is_scoped and document.setdefault("namespace", namespace) != namespace:
                reason = f"is in the namespace {document['namespace']}, not {namespace}"
                raise InvalidDocument([Problem(location, reason, "leave out -n")])
            if "namespace" not in document and (home := home_namespace(document.get("kind", ""))):
                document["namespace"] = home
            entries.append(FileDocument(document, location, path))
    if kind not in ("", "job"):
        _reject_duplicates(entries)
    return entries


def _reject_duplicates(entries: Iterable[FileDocument]) -> None:
    locations: dict[str, str] = {}
    for entry in entries:
        name = str(entry.document.get("id") or reference(entry.document))
        if name in locations:
            reason = f"has the same name as {locations[name]}"
            raise InvalidDocument([Problem(entry.location, reason, "keep one of them")])
        locations[name] = entry.location


def _files(paths: Iterable[Path]) -> Iterator[Path]:
    for path in paths:
        if not path.is_dir():
            yield path
            continue
        files = sorted(_visible_documents(path))
        if not files:
            raise InvalidDocument([Problem(str(path), "contains no documents", "*.yaml or *.json")])
        yield from files


def _visible_documents(folder: Path) -> Iterator[Path]:
    """Yield the YAML, JSON and pipeline files below a folder, except for hidden ones."""
    for entry in folder.iterdir():
        if entry.name.startswith("."):
            continue
        if entry.is_dir():
            if not entry.is_symlink():  # it could form a cycle
                yield from _visible_documents(entry)
        elif entry.suffix.lower() in SUFFIXES or (entry.suffix == ".py" and _has_pipeline(entry)):
            yield entry


def read_documents(
    path: Path, noun: str = "job", example: str = "name:, schedule:, webhook:"
) -> list[dict[str, Any]]:
    """Read the documents in a file (`-` for standard input), of which there must be one.

    A file may hold several documents, a list of them, or the output of a list command. A workflow's
    source text is attached to its document, so that comments are preserved.

    Raises:
        InvalidDocument: the file cannot be read, is not YAML, or contains something else.
    """
    # Slow to import, and most commands read no file.
    from app.formats.document import parse
    from app.formats.workflow_text import attach_source_texts

    name, text = file_display_name(path), read_text(path)
    if path.suffix == ".py":
        return _pipelines(text, path)
    loaded = parse(text, name)
    documents: list[dict[str, Any]] = []
    problems: list[Problem] = []
    for number, document in enumerate(loaded, 1):
        for item in _items(document):
            if isinstance(item, dict):
                documents.append(item)
            else:
                reason = f"holds {str(item)[:40]!r} where a {noun} should be"
                problems.append(Problem(f"{name}, document {number}", reason, "key: value, ..."))
    if not documents and not problems:
        problems.append(Problem(name, f"contains no {noun}", example))
    InvalidDocument.raise_if_any(problems)
    attach_source_texts(text, documents)
    return documents


def _pipelines(text: str, path: Path) -> list[dict[str, Any]]:
    from app.formats.pipeline_documents import pipeline_documents  # slow to import

    name = file_display_name(path)
    if documents := pipeline_documents(text, Path(os.path.abspath(path)), name):
        return documents
    hint = 'import Pipeline from chronos_client, and write sales = Pipeline("sales") in it'
    raise InvalidDocument([Problem(name, "has no pipeline at its top level", hint)])


def _has_pipeline(path: Path) -> bool:
    from app.formats.pipeline_source import find_pipelines, has_markers  # few folders have any

    if not (path.is_file() and has_markers(path.read_bytes())):
        return False
    return bool(find_pipelines(read_text(path), file_display_name(path)))


def read_jobs(path: Path, namespace: str | None = None) -> list[FileDocument]:
    """Read the job documents in a file, without their `kind`. Errors refer to them by name.

    Raises:
        InvalidDocument: the file cannot be read, or defines a job twice.
    """
    entries = read_files([path], namespace, "job")
    for entry in entries:
        del entry.document["kind"]
    reject_duplicate_jobs(entry.document for entry in entries)
    return [entry._replace(location=reference(entry.document)) for entry in entries]


def reject_duplicate_jobs(jobs: Iterable[Mapping[str, Any]]) -> None:
    """Reject an input that defines the same job twice.

    Raises:
        InvalidDocument: two jobs have the same namespace and name.
    """
    for name, count in Counter(map(reference, jobs)).items():
        if count > 1:
            problem = Problem("name", f"{name} appears twice in the input", "keep one of them")
            raise InvalidDocument([problem])


def _items(document: Any) -> list[Any]:
    """Return the documents in a list, in `{jobs: [...]}` or in `{PLURAL: [...], total: N}`."""
    if isinstance(document, dict) and len(keys := document.keys() - {"total"}) == 1:
        (plural,) = keys
        if plural == "jobs" or ("total" in document and isinstance(document[plural], list)):
            document = document[plural]
    return document if isinstance(document, list) else [document]


def reference(document: Mapping[str, Any]) -> str:
    """Return the `namespace/name` of a document."""
    return f"{document.get('namespace') or 'default'}/{document.get('name')}"
