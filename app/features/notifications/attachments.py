"""Reads the files of runs for a message, as far as they fit."""

from __future__ import annotations

import asyncio
import mimetypes
from typing import Final

from app.features.files.copier import ContentCopier, ContentGone
from app.features.notifications.sending import Attachment
from app.node.context import NodeContext
from engine.core import limits
from engine.core.errors import ChronosError
from engine.files.store import Area, ContentId
from engine.history.queries.run_files import RunFile

FETCH_S: Final = 20.0
NAMED_MAX: Final = 10
_BINARY: Final = "application/octet-stream"


class FileUnavailable(ChronosError):
    """A run's file cannot be read. The message continues "because"."""


def read_run_file(node: NodeContext, found: RunFile, bytes_max: int) -> bytes:
    """Return the start of a stored file. This blocks, and checks no permissions.

    Raises:
        FileUnavailable: the file was withheld, or no node can provide it.
    """
    if found.file.problem:
        raise FileUnavailable(f"it was withheld: {found.file.problem}")
    content = ContentId(Area.FILES, found.namespace, found.file.digest)
    try:
        fetch = node.get(ContentCopier).fetch(content, found.file.size_bytes)
        asyncio.run(asyncio.wait_for(fetch, FETCH_S))
        with node.dispatch.contents.path(content).open("rb") as file:
            return file.read(bytes_max)
    except ContentGone:
        raise FileUnavailable("it has been deleted") from None
    except ChronosError, OSError:
        raise FileUnavailable("no node could provide it in time") from None


class Attachments:
    """Collects the files of one message, and the reasons why others are left out."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._files: dict[tuple[str, str], Attachment] = {}
        self._left_out: dict[str, str] = {}

    @property
    def files(self) -> tuple[Attachment, ...]:
        return tuple(self._files.values())

    @property
    def left_out(self) -> str:
        """The files that are not attached with the reasons, or "" if there are none."""
        named = [f"{name}, because {reason}" for name, reason in self._left_out.items()]
        more = [f"and {len(named) - NAMED_MAX:,} more"] if len(named) > NAMED_MAX else []
        return "; ".join(named[:NAMED_MAX] + more)

    def add(self, found: RunFile) -> None:
        """Attach a file, or record why that is not possible. This blocks."""
        key = found.execution_id, found.path
        if key in self._files:
            return
        try:
            if not found.file.problem:
                self._check_room(found.file.size_bytes)
            data = read_run_file(self._node, found, found.file.size_bytes)
        except FileUnavailable as error:
            self.leave_out(found.path, str(error))
            return
        name = found.path.replace("/", "-")
        self._files[key] = Attachment(name, _media_type(name), data)

    def leave_out(self, name: str, reason: str) -> None:
        self._left_out[name] = reason

    def _check_room(self, size: int) -> None:
        total = size + sum(len(file.data) for file in self.files)
        amounts = {limits.ATTACHMENTS: len(self._files) + 1, limits.ATTACHMENTS_SIZE: total}
        for limit, amount in amounts.items():
            if amount > limit.maximum:
                raise FileUnavailable(f"it would exceed the {limit.amount} that a message can have")


def _media_type(name: str) -> str:
    """Return a file's media type. An email cannot carry its own container types as plain data."""
    media_type, compression = mimetypes.guess_type(f"/{name}")
    is_usable = media_type and not (
        compression or media_type.startswith(("message/", "multipart/"))
    )
    return media_type if media_type and is_usable else _BINARY
