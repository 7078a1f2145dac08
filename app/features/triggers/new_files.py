"""Turns new files in this machine's watched directories into events for file triggers.

Every node scans its own disk. A file on a shared disk produces the same event on all nodes, so it
starts a job only once. The same holds for a file that is already there when a node starts.
"""

from __future__ import annotations

import asyncio
import os
import stat
import time
from collections.abc import Callable, Iterator, Sequence
from functools import cache, partial
from glob import iglob
from hashlib import sha256
from itertools import islice
from pathlib import Path
from typing import Final

import msgspec
import structlog

from app.features.triggers.file_tracker import FileTracker, ScannedFile, TrackedFile
from app.features.triggers.writes import EventWrites
from app.node.watched_folders import WatchedFolders
from engine.core import limits
from engine.core.clock import SECOND_US, Clock, rfc3339
from engine.core.containment import contained, report_item_failure, report_item_success
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError
from engine.model.events.event import CLUSTER_EVENT_PREFIX, Event
from engine.model.kinds.trigger import DEFAULT_SETTLE, job_of_trigger
from engine.model.resource import Resource
from engine.state.view import View

log = structlog.get_logger(__name__)

SCAN_INTERVAL_S: Final = 1.0
SCAN_INTERVAL_S_MAX: Final = 20.0
EVENT_BATCH_SIZE: Final = 1_000
TYPE: Final = f"{CLUSTER_EVENT_PREFIX}file.appeared"


class FileWatcher:
    """Scans the directories of file triggers while the node runs.

    Args:
        node: this node's ID.
        folders: the only directories in which files may be watched.
        view: the cluster state, with the triggers.
        events: passes events to triggers.
        now: returns monotonic seconds.
        clock: tells whether a job is paused.
        checkpoints: the directory in which the known files are saved across restarts.
    """

    def __init__(
        self,
        node: str,
        folders: WatchedFolders,
        view: View,
        events: EventWrites,
        now: Callable[[], float] = time.monotonic,
        *,
        clock: Clock,
        checkpoints: Path,
    ):
        self._node = node
        self._folders = folders
        self._view = view
        self._events = events
        self._now = now
        self._clock = clock
        self._checkpoints = checkpoints
        self._trackers: dict[str, FileTracker] = {}
        """File trackers by trigger key."""
        self._rejected: set[str] = set()
        """The paths that raised an alarm, which resolves once they are gone."""

    async def run(self) -> None:
        """Scan for new files periodically, until cancelled."""
        took_s = 0.0
        while self._folders:
            # Scans of large folders take at most a fifth of the time.
            await asyncio.sleep(min(max(SCAN_INTERVAL_S, 4 * took_s), SCAN_INTERVAL_S_MAX))
            began = self._now()
            await self.report_new_files()
            took_s = self._now() - began

    async def report_new_files(self) -> None:
        """Report each file trigger's new files once they are complete."""
        triggers = [
            resource for resource in self._view.resources("trigger") if resource.body.get("files")
        ]
        for key in self._trackers.keys() - {trigger.key for trigger in triggers}:
            del self._trackers[key]
            try:
                self._checkpoint(key).unlink(missing_ok=True)
            except OSError as error:  # harmless: a new trigger of that name does not load it
                log.warning("file trigger checkpoint not deleted", trigger=key, error=str(error))
        for trigger in triggers:
            if self._is_held(trigger):
                continue
            with contained("trigger", f"{trigger.namespace}/{trigger.name}"):
                try:
                    await self._poll(trigger)
                except ChronosError as error:  # no leader, or too many events are queued
                    log.warning("new files not reported", trigger=trigger.key, error=str(error))
        if self._rejected:
            present = {path for tracker in self._trackers.values() for path in tracker.present}
            for path in self._rejected - present:
                report_item_success("file", path)
            self._rejected &= present

    def _is_held(self, trigger: Resource) -> bool:
        """Return whether a trigger's new files wait until it resumes, or its job can run again."""
        job = self._view.job(job_of_trigger(trigger))
        now = self._clock.now_us()
        is_off = job and (self._view.holds_events(job) or self._view.pause_at(job, now))
        return bool(is_off or self._view.suspension(trigger.key))

    async def _poll(self, trigger: Resource) -> None:
        since_ns, tracker = trigger.created_us * 1_000, self._trackers.get(trigger.key)
        if tracker is None or tracker.since_ns != since_ns:
            tracker = self._trackers[trigger.key] = FileTracker(since_ns)
            await asyncio.to_thread(self._load, tracker, trigger.key)
        settle_s = parse_duration(trigger.body.get("settle") or DEFAULT_SETTLE) / SECOND_US
        scanned = await asyncio.to_thread(self._find, trigger)
        ready = await asyncio.to_thread(tracker.update, scanned, self._now(), settle_s)
        for start in range(0, len(ready), EVENT_BATCH_SIZE):
            files = ready[start : start + EVENT_BATCH_SIZE]
            await self._report(trigger, files)
            tracker.mark_reported(files)
        if not tracker.is_saved:
            await asyncio.to_thread(tracker.save, self._checkpoint(trigger.key))
        if len(scanned) > limits.WATCHED_FILES.maximum:
            raise OverflowError(
                f"{trigger.body['files']} matches more than {limits.WATCHED_FILES.amount}, "
                "so new files can be missed; move processed files away or narrow the pattern"
            )

    def _checkpoint(self, key: str) -> Path:
        return self._checkpoints / sha256(key.encode()).hexdigest()

    def _load(self, tracker: FileTracker, key: str) -> None:
        try:
            tracker.load(self._checkpoint(key))
        except FileNotFoundError:
            pass
        except (OSError, msgspec.DecodeError) as error:  # events are still deduplicated by id
            log.warning("file trigger checkpoint ignored", trigger=key, error=str(error))

    async def _report(self, trigger: Resource, files: Sequence[TrackedFile]) -> None:
        events = []
        for tracked in files:
            try:
                events.append(self._event(tracked.file, is_redelivery=tracked.is_redelivery))
            except Exception as error:
                await self._reject(trigger, tracked.file, error)
        await self._events.take(events, actor="", only=trigger.key)

    async def _reject(self, trigger: Resource, file: ScannedFile, error: Exception) -> None:
        """Report a file that cannot become an event, and list it among the trigger's events."""
        report_item_failure("file", file.path, error)
        self._rejected.add(file.path)
        printable = os.fsencode(file.path).decode(errors="backslashreplace")
        event = self._event(file._replace(path=printable, modified_ns=0))
        await self._events.reject_events(trigger, [event], f"the file was skipped: {error}")

    def _find(self, trigger: Resource) -> list[ScannedFile]:
        """Return the files that a trigger watches, at most one more than `limits.WATCHED_FILES`."""
        return list(
            islice(
                self._matching_files(trigger.namespace, trigger.body["files"]),
                limits.WATCHED_FILES.maximum + 1,
            )
        )

    def _matching_files(self, namespace: str, pattern: str) -> Iterator[ScannedFile]:
        """Yield the regular files that match a pattern in the namespace's watched directories."""
        allows = partial(self._folders.allows, namespace)
        is_watched_folder = cache(allows)
        for path in iglob(str(Path(pattern))):
            try:
                status = os.lstat(path)
                if is_link := stat.S_ISLNK(status.st_mode):
                    status = Path(path).stat()
            except OSError:  # it is gone already, or not readable
                continue
            is_watched = not is_link and is_watched_folder(path.rpartition("/")[0] or "/")
            if stat.S_ISREG(status.st_mode) and (is_watched or allows(path)):
                times = status.st_mtime_ns, status.st_ctime_ns
                yield ScannedFile(path, status.st_size, *times, status.st_ino)

    def _event(self, file: ScannedFile, *, is_redelivery: bool = False) -> Event:
        try:
            file.path.encode()
        except UnicodeEncodeError:
            raise ValueError("its path is not valid UTF-8; rename the file") from None
        path, modified = Path(file.path), rfc3339(file.modified_ns // 1_000)
        # Events are deduplicated by id. Nodes that share a disk see the same ctime.
        delivery = f":{file.changed_ns}" if is_redelivery else ""
        return {
            "specversion": "1.0",
            "id": f"{file.path}:{file.modified_ns}:{file.size}{delivery}",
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
