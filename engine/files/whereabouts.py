"""The interfaces for finding content that a node lacks, and for telling that it is lost."""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path
from typing import Final, Protocol

from engine.files.store import ContentId


class ContentArchive(Protocol):
    """Cold storage or a backup. Its methods raise `ChronosError` if it cannot be read."""

    @property
    def title(self) -> str:
        """The words by which a message refers to it."""
        ...

    async def download(self, content: ContentId, target: Path) -> bool:
        """Write content to a file, or return False if the archive lacks it."""
        ...

    async def stored_among(self, contents: Collection[ContentId]) -> set[ContentId]:
        """Return those of some contents that the archive has."""
        ...


class LostFiles:
    """The files of runs that no node, cold storage or backup has. In this base class, none are."""

    def known(self) -> set[ContentId]:
        """Return the files that were found to be lost, without asking anyone."""
        return set()

    def among(self, files: Collection[ContentId]) -> set[ContentId]:  # for subclasses
        """Look for some files everywhere, and return those that are certainly lost. It blocks."""
        return set()


NOTHING_LOST: Final = LostFiles()
