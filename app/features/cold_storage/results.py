"""Moves the files of runs to cold storage: when they are old, and earlier if the disk is short.

A node deletes its copy only after it has seen the file there. Readers fetch it back for a while.
"""

from __future__ import annotations

import threading
from collections.abc import Sequence
from typing import Final

import structlog

from app.features.backups.redacted_results import apply_redactions, is_redacted
from app.features.backups.storage import Storage
from app.features.backups.stored_results import COLD_FOLDER, StoredResults
from app.features.cold_storage.logs import deletes_runs
from app.features.files.references import files_after, latest_fire_times, require_history
from app.node.context import NodeContext
from engine.core.clock import DAY_US, HOUR_US, MINUTE_US, SECOND_US
from engine.core.errors import CorruptData
from engine.core.ids import Instant
from engine.files.store import Area, Entry
from engine.logs.space import Disk

log = structlog.get_logger(__name__)

CACHED_US: Final = 10 * MINUTE_US
"""How long an old result stays on a node after it was made or fetched, if there is room."""
IN_USE_US: Final = 2 * SECOND_US
"""Whoever has fetched a result opens it within this time, so only a full disk takes it away."""
UNREFERENCED_US: Final = DAY_US
"""How long a file stays in cold storage after retention has deleted its last run."""


class ColdResults:
    """This node's part in keeping results in cold storage. Its methods block."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.contents
        self._clock = node.dispatch.logs.clock  # the one that dates the stored files
        self._room_lock = threading.Lock()
        self._expiry_due_us: dict[str, int] = {}

    def maintain(self, storage: Storage, until_us: Instant) -> None:
        """Have the leader upload the results of fire times before a time, and delete local copies.

        Raises:
            ChronosError: the storage rejects a request, or the history is behind.
        """
        node, stored = self._node, StoredResults(storage, COLD_FOLDER)
        if node.epoch():
            apply_redactions(node, stored)
            self._delete_expired(stored)
        before_us = self._clock.now_us() - CACHED_US
        for page in self._store.pages():
            files = [e for e in page if e.id.area is Area.FILES and e.used_us < before_us]
            times = latest_fire_times(node.history, [file.id for file in files])
            due = [file for file in files if times.get(file.id, until_us) < until_us]
            self._move(stored, due, may_upload=bool(node.epoch()))

    def is_disk_short(self) -> bool:
        """Return whether results must leave early. That begins before any log has to give way."""
        return self._store.is_in_use and self._spare_bytes() < 0 < self._store.used().files

    def make_room(self, storage: Storage) -> None:
        """Move the results that came to this node first, until its disk is no longer short.

        Raises:
            ChronosError: the storage rejects a request.
        """
        stored = StoredResults(storage, COLD_FOLDER)
        with self._room_lock:
            is_full = not Disk.of(self._node.data_dir).has_space()
            before_us = self._clock.now_us() - (0 if is_full else IN_USE_US)
            for page in self._store.pages() if self.is_disk_short() else ():
                files = [e for e in page if e.id.area is Area.FILES and e.used_us < before_us]
                # A file without a run in the history may still be on its way to the other nodes.
                recorded = latest_fire_times(self._node.history, [file.id for file in files])
                for file in files:
                    if not self.is_disk_short():
                        return
                    if file.id in recorded:
                        # The leader's disk may be larger, so every node uploads for itself.
                        self._move(stored, [file], may_upload=True)

    def _spare_bytes(self) -> int:
        return Disk.of(self._node.data_dir).spare_bytes(self._store.used())

    def _move(self, stored: StoredResults, files: Sequence[Entry], *, may_upload: bool) -> None:
        sizes = stored.sizes_among([file.id for file in files])
        for file in files:
            if sizes.get(file.id) == file.size or (may_upload and self._upload(stored, file)):
                self._store.delete([file])

    def _upload(self, stored: StoredResults, file: Entry) -> bool:
        path = self._store.path(file.id)
        try:
            if is_redacted(self._node, file.id, path):  # this node has not deleted it yet
                return False
            stored.put(file.id, path)
        except FileNotFoundError:  # it has just been deleted
            return False
        except CorruptData as error:  # one file must not keep the others on the node
            log.warning("a result could not be moved to cold storage", error=str(error))
            return False
        return True

    def _delete_expired(self, stored: StoredResults) -> None:
        """Every hour, delete the results whose runs are gone."""
        node, path = self._node, stored.storage.path
        if node.clock.monotonic_us() < self._expiry_due_us.get(path, 0):
            return
        if deletes_runs(node):
            require_history(node)
            now_us = node.clock.now_us()
            stored.expire(files_after(node.history, 0), now_us, now_us - UNREFERENCED_US)
        self._expiry_due_us[path] = node.clock.monotonic_us() + HOUR_US
