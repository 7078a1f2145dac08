"""Files that appear in folders of this machine, as events for the triggers that watch them.

Every node looks at its own disk. A file on one that they share is the same event for all of them,
and so starts a thing once; so does one that is there when a node starts.
"""

from __future__ import annotations

import asyncio
import errno
import os
from collections.abc import Iterable, Iterator, Sequence
from glob import has_magic, iglob
from itertools import islice, takewhile
from pathlib import Path
from typing import Final, NamedTuple

import structlog

from app.gate.events import Events
from engine.core.clock import rfc3339
from engine.core.containment import contained, report_item_failure, report_item_success
from engine.core.errors import ChronosError
from engine.model.event import OWN, Event
from engine.model.resource import Resource
from engine.state.view import View

log = structlog.get_logger(__name__)

LOOK_S: Final = 1.0
FILES_MAX: Final = 10_000
AT_ONCE: Final = 1_000
TYPE: Final = f"{OWN}file.appeared"


def may_appear(pattern: str, folders: Iterable[Path]) -> bool:
    """Whether files of a pattern can lie in a folder that may be watched."""
    prefix = Path(*takewhile(lambda part: not has_magic(part), Path(pattern).parts))
    if "\0" in pattern or _has_symlink_loop(prefix):
        return False
    target = _real_path(prefix)
    watched = map(_real_path, folders)
    return any(target.is_relative_to(folder) or folder.is_relative_to(target) for folder in watched)


def _has_symlink_loop(path: Path) -> bool:
    try:
        path.stat()
    except OSError as error:
        return error.errno == errno.ELOOP
    return False


def _real_path(path: str | Path) -> Path:
    """Like `Path.resolve`, but without an error for a symlink loop."""
    return Path(os.path.realpath(path))


class _File(NamedTuple):
    path: str
    size: int
    modified_ns: int


class NewFiles:
    """Looks at the folders while the node runs.

    Args:
        node: this node's id.
        folders: where files may be watched, and nowhere else.
        view: has the triggers.
        events: give them to triggers.
    """

    def __init__(self, node: str, folders: Sequence[Path], view: View, events: Events):
        self._node = node
        self._folders = [_real_path(folder) for folder in folders]
        self._view = view
        self._events = events
        self._seen: dict[str, dict[_File, bool]] = {}
        """By trigger, the files of the last look, and whether each was reported."""
        self._rejected: set[str] = set()
        """The paths that raised an alarm, which resolves once they are gone."""

    async def run(self) -> None:
        """Look again and again, until cancelled."""
        while self._folders:
            await asyncio.sleep(LOOK_S)
            await self.look()

    async def look(self) -> None:
        """Report the files that are new, and have not grown since the last look."""
        triggers = [one for one in self._view.resources("trigger") if one.body.get("files")]
        for key in self._seen.keys() - {one.key for one in triggers}:
            del self._seen[key]
        for trigger in triggers:
            with contained("trigger", f"{trigger.namespace}/{trigger.name}"):
                try:
                    await self._poll(trigger)
                except ChronosError as error:  # no leader, or too many events are queued
                    log.warning("new files not reported", trigger=trigger.key, error=str(error))
        if self._rejected:
            present = {file.path for files in self._seen.values() for file in files}
            for path in self._rejected - present:
                report_item_success("file", path)
            self._rejected &= present

    async def _poll(self, trigger: Resource) -> None:
        before = self._seen.get(trigger.key, {})
        found = await asyncio.to_thread(self._find, trigger)
        fresh = [file for file in found if before.get(file) is False]
        for start in range(0, len(fresh), AT_ONCE):
            events = []
            for file in fresh[start : start + AT_ONCE]:
                try:
                    events.append(self._event(file))
                except Exception as error:
                    await self._reject(trigger, file, error)
            await self._events.take(events, actor="", only=trigger.key)
        self._seen[trigger.key] = {file: file in before for file in found}

    async def _reject(self, trigger: Resource, file: _File, error: Exception) -> None:
        """Report a file that cannot become an event, and list it among the trigger's events."""
        report_item_failure("file", file.path, error)
        self._rejected.add(file.path)
        printable = os.fsencode(file.path).decode(errors="backslashreplace")
        event = self._event(_File(printable, file.size, modified_ns=0))
        await self._events.leave(trigger, [event], f"the file was skipped: {error}")

    def _find(self, trigger: Resource) -> list[_File]:
        """The files that a trigger watches, and that appeared since it was made."""
        since_ns = trigger.created_us * 1_000
        found = []
        for path in islice(self._matching(trigger.body["files"]), FILES_MAX):
            try:
                about = path.stat()
            except OSError:  # it is gone already, or not for us
                continue
            # A file that is moved or copied here may be an old one: its inode tells.
            if path.is_file() and about.st_ctime_ns >= since_ns:
                found.append(_File(str(path), about.st_size, about.st_mtime_ns))
        return found

    def _matching(self, pattern: str) -> Iterator[Path]:
        """The paths that fit, as far as they lie in a folder that may be watched."""
        for text in iglob(pattern):
            target = _real_path(text)
            if any(target.is_relative_to(folder) for folder in self._folders):
                yield Path(text)

    def _event(self, file: _File) -> Event:
        try:
            file.path.encode()
        except UnicodeEncodeError:
            raise ValueError("its path is not valid UTF-8; rename it") from None
        path, modified = Path(file.path), rfc3339(file.modified_ns // 1_000)
        return {
            "specversion": "1.0",
            "id": f"{file.path}:{file.modified_ns}:{file.size}",
            "source": "/files",
            "type": TYPE,
            "subject": path.name,
            "time": modified,
            "data": {
                "path": file.path,
                "name": path.name,
                "size": file.size,
                "modified": modified,
                "node": self._node,
            },
        }
