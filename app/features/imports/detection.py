"""Detects which scheduler a file was exported from, or that it contains run history."""

from __future__ import annotations

from collections.abc import Sequence
from io import BytesIO
from itertools import islice
from typing import Final

from app.client.columns import make_plan
from app.client.sheets import Sheet, form_of
from app.features.imports.importers.files import ImportFile, unpack_files
from app.features.imports.importers.importer import ImportOptions, importers
from app.features.imports.importers.placement import JobPlacement
from app.features.imports.importers.unrendered import find_unrendered
from engine.core.errors import InvalidDocument

CRONTAB: Final = "crontab"
HISTORY: Final = "history"
_TABLE_SUFFIXES: Final = (".csv", ".tsv", ".parquet")
_ITEMS_READ: Final = 50


def detect_source(data: bytes, name: str, expected: str) -> str:
    """Return `HISTORY`, the name of an importer that can convert the file, or else `expected`."""
    if name.lower().endswith(_TABLE_SUFFIXES) or _has_run_columns(data, name):
        return HISTORY
    candidates = sorted(importers.names(), key=lambda system: system != expected)
    try:
        files = unpack_files(data, name or "file")
    except InvalidDocument:
        return expected
    if unrendered := find_unrendered(files):
        return unrendered.system  # its importer explains what to do
    return next((system for system in candidates if _converts(system, files)), expected)


def _has_run_columns(data: bytes, name: str) -> bool:
    file = BytesIO(data)
    try:
        sheet = Sheet(file, form_of(name, file), "")
        make_plan(sheet.columns, {}, job="", sample=sheet.sample())
    except InvalidDocument:
        return False
    return True


def _converts(system: str, files: Sequence[ImportFile]) -> bool:
    options = ImportOptions(place=JobPlacement(is_here=True))
    try:
        items = islice(importers.get(system).read(files, options), _ITEMS_READ)
        return any(item.document for item in items)
    except InvalidDocument, AttributeError, LookupError, TypeError, ValueError:
        return False  # readers expect their own format
