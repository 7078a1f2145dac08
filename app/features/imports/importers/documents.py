"""Parses the YAML and JSON documents in the files of an export."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Any

from app.features.imports.importers.files import (
    LINK_HINT,
    ImportFile,
    describe_link,
    files_with_suffix,
)
from app.features.imports.importers.unrendered import find_unrendered
from app.formats.document import parse
from engine.core import limits
from engine.core.errors import InvalidDocument, Problem


def documents_of(
    files: Sequence[ImportFile], encoding: str, text_fields: Collection[str]
) -> Iterator[Any]:
    """Yield the YAML or JSON documents in the files, in order, flattening top-level lists.

    In an archive, files with other extensions are skipped.

    Raises:
        InvalidDocument: a file cannot be parsed, or its own tool must evaluate it first.
    """
    if unrendered := find_unrendered(files):
        raise InvalidDocument([unrendered.problem])
    for file in files_with_suffix(files, ".yaml", ".yml", ".json"):
        for document in parse_file(file, encoding, text_fields):
            yield from document if isinstance(document, list) else [document]


def parse_file(file: ImportFile, encoding: str, text_fields: Collection[str]) -> list[Any]:
    """Return the YAML or JSON documents in one file.

    `text_fields` are the fields that the importer uses as text, in which YAML must not turn `007`
    into 7 or `yes` into true.

    Raises:
        InvalidDocument: the file is only a link, is neither YAML nor JSON, or is nested too deeply.
    """
    if file.link:
        raise InvalidDocument([Problem(file.name, describe_link(file.link), LINK_HINT)])
    documents = level = parse(
        file.text(encoding), file.name, allow_ambiguous=True, text_fields=text_fields
    )
    for _ in range(limits.IMPORT_DEPTH.maximum + 1):
        level = [
            child
            for value in level
            if isinstance(value, dict | list)
            for child in (value.values() if isinstance(value, dict) else value)
        ]
        if not level:
            return documents
    reason = f"is nested more than {limits.IMPORT_DEPTH.amount} deep"
    raise InvalidDocument([Problem(file.name, reason, "check that it is an unmodified export")])
