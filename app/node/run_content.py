"""Connects the history's record of a run's file with the store that has its content."""

from __future__ import annotations

from engine.files.store import Area, ContentId
from engine.history.queries.run_files import RunFile


def content_of(found: RunFile) -> ContentId:
    """Return the ID of a file's content, which is valid only if the file was stored."""
    return ContentId(Area.FILES, found.namespace, found.file.digest)
