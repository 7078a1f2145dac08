"""The subprocess task that checks a bucket. It imports little, because a user waits for it."""

from __future__ import annotations

from pathlib import Path

from app.features.backups.messages import StorageLocation
from app.features.backups.storage import Storage, StorageAccessError
from engine.core.errors import InvalidDocument, Problem


def check_bucket(folder: Path, location: StorageLocation) -> tuple[()]:
    """Raise `InvalidDocument` if a bucket is missing or cannot be listed."""
    try:
        Storage(location, folder).check_bucket()
    except StorageAccessError as error:
        raise InvalidDocument([Problem("", str(error))]) from error
    return ()
