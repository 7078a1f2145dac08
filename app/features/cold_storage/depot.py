"""One node's access to a cold storage location.

The leader uploads the history day by day, and each node then deletes its local copy. The storage
itself is the source of truth: a day is stored once its manifest exists, and the manifest is written
last. If the leader dies midway, its files are ignored and the next leader writes the day again.
"""

from __future__ import annotations

import re
import shutil
import threading
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Final

import msgspec
from msgspec import structs

from app.features.backups.storage import Storage, StorageAccessError
from engine.core.clock import DAY_US, SECOND_US, Clock
from engine.core.errors import ChronosError, NotReady
from engine.core.files import sha256_of
from engine.core.ids import Instant
from engine.history.retention.cold_archive import (
    ARCHIVED_DAY_PREFIX,
    archive_moved_day,
    days_to_archive,
    delete_archived_day,
    delete_local_runs,
    marked_days,
    write_day,
)
from engine.history.retention.cold_cache import DAYS, Day, Piece
from engine.history.retention.cold_retention import apply_retention_to_day, retention_digest
from engine.history.retention.policy import NOTHING_HELD, ClockStability, Retention
from engine.history.retention.requests import read_deletions
from engine.history.store import History
from engine.model.runs.redaction import Redaction, Replacer

PROBE_FILE: Final = "trial"
ORPHAN_GRACE_US: Final = 3600 * SECOND_US
_MANAGED_FILE: Final = re.compile(r"(days|executions|attempts)/.*\.(json|parquet)\Z")


class Depot:
    """Moves old attempts to one cold storage location, and maintains the data there.

    All methods block, so call them in a thread.

    Args:
        name: the name of the `depot` resource.
        history: this node's history.
        leads: returns whether this node is the leader.
        clock: the cluster's clock.
        settled: checks whether that clock can be trusted for deleting data.
        ended: set when the node stops.
    """

    storage: Storage

    def __init__(
        self,
        name: str,
        history: History,
        *,
        leads: Callable[[], bool],
        clock: Clock,
        settled: ClockStability,
        ended: threading.Event,
    ):
        self._name = name
        self._history = history
        self._leads = leads
        self._clock = clock
        self._settled = settled
        self._ended = ended
        self._stray: set[str] = set()
        self._left_node: set[str] = set()
        self._tidied_us: int | None = None

    def load_manifests(self, known_depots: set[str], *, before: str) -> None:
        """Read the manifests of newly archived days of history from cold storage.

        Args:
            known_depots: the locations whose days are not replaced by this one's.
            before: a date from which on days are ignored.
        """
        elsewhere = self._history.cold_storage
        for name, _ in sorted(
            self.storage.files(DAYS), key=lambda file: _parse_manifest_name(file[0])
        ):
            day, edition = _parse_manifest_name(name)
            known_day = elsewhere.days().get(day)
            if day >= before:
                continue
            if (
                known_day is None
                or known_day.depot not in known_depots
                or (known_day.depot == self._name and known_day.edition < edition)
            ):
                with self.storage.local(name) as path:
                    manifest = msgspec.json.decode(path.read_bytes(), type=Day)
                elsewhere.learn(structs.replace(manifest, depot=self._name))

    def move(self, until: Instant) -> None:
        """Move the history before `until` to cold storage, and delete the local copies.

        Raises:
            ChronosError: the storage rejects a request, or contains different attempts from this
                node's.
        """
        history = self._history
        self._delete_local_copies()
        with history.cursor() as db:
            due_days = days_to_archive(db, until) if self._leads() else []
        if self._leads() and all(
            stored_day.depot != self._name for stored_day in history.cold_storage.days().values()
        ):
            self._probe_storage()
        for day in due_days:
            if self._ended.is_set() or not self._leads():
                return
            if day not in history.cold_storage.days():
                begun = self._clock.monotonic_us()
                with self._staging_folder() as folder, history.cursor() as db:
                    self._upload_day(folder, write_day(db, folder, day, self._name))
                self._delete_local_copies()
                took_us = self._clock.monotonic_us() - begun
                self._ended.wait(took_us / SECOND_US)  # leave half of the time for running jobs

    def apply_retention(self) -> None:
        """Apply the retention rules to the history in cold storage.

        Raises:
            NotReady: legal holds cannot be evaluated, or the cold storage cannot be read.
        """
        history, now = self._history, self._clock.now_us()
        if not self._leads():
            return
        policy = self._policy_in_force()
        with history.cursor() as db:
            retention = replace(policy, deletions=read_deletions(db))
        if not (policy.is_on or retention.deletions):
            return
        holds = history.held()
        for day in [*history.cold_storage.days().values()]:
            retention_hash = retention_digest(retention, holds, now, day)
            if (
                day.depot == self._name
                and day.pieces
                and retention_hash
                and retention_hash != day.judged
            ):
                with self._staging_folder() as folder:
                    thinned = apply_retention_to_day(history, retention, day, holds, now, folder)
                    if history.held().entries != holds.entries:
                        return  # a legal hold has changed; start again on the next pass
                    self._upload_day(folder, thinned)

    def shrink_local_window(self) -> None:
        """Delete this node's runs that are in cold storage, and older than `keep_on_nodes`."""
        history = self._history
        policy, now_us = self._policy_in_force(), self._clock.now_us()
        if policy.local_days is None:
            return
        until_us = (now_us // DAY_US - policy.local_days) * DAY_US
        due_days = [
            day
            for day in [*history.cold_storage.days().values()]
            if day.depot == self._name and day.end_us <= until_us
            if day.pieces_for("executions") and day.day not in self._left_node
        ]
        results = history.kept_results(policy, now_us) if due_days else NOTHING_HELD
        for day in due_days:
            if not self._ended.is_set():
                delete_local_runs(history, day, results)
                self._left_node.add(day.day)

    def rewrite(
        self, names: Mapping[str, str], redactions: Sequence[tuple[Redaction, Replacer]]
    ) -> None:
        """Apply erasures and redactions to the archived history. `names` is keyed by pseudonym."""
        if not (names or redactions) or not self._leads():
            return
        from engine.history.retention.cold_erasure import erase_day, rewrites_of  # rarely needed

        if redactions and self._history.watermark < redactions[-1][0].index:
            return  # a day would skip the earlier erasures that the history still lacks
        rewrites = rewrites_of(self._history, names, redactions)
        for day in [*self._history.cold_storage.days().values()]:
            pending = [rewrite for rewrite in rewrites if rewrite.is_pending(day)]
            if day.depot == self._name and pending and self._leads() and not self._ended.is_set():
                with self._staging_folder() as folder:
                    self._upload_day(folder, erase_day(self._history, day, pending, folder))

    def delete_orphans(self) -> None:
        """Delete cold storage files that no manifest lists, an hour after first noticing them.

        The delay protects readers that may still be using them.
        """
        now = self._clock.monotonic_us()
        is_early = self._tidied_us is not None and now - self._tidied_us < ORPHAN_GRACE_US
        if is_early or not self._leads():
            return
        days = self._history.cold_storage.days().values()  # two resources may name one location
        referenced = {piece.name for day in days for piece in day.pieces} | {
            *map(_manifest_name, days)
        }
        stray = {name for name, _ in self.storage.files() if _MANAGED_FILE.match(name)} - referenced
        for name in stray & self._stray:
            self.storage.discard(name)
        self._stray, self._tidied_us = stray, now

    def fetch(self, name: str, path: Path) -> None:
        """Download a file from cold storage.

        Raises:
            NotReady: the storage does not return the file.
        """
        try:
            self.storage.get(name, path)
        except StorageAccessError as error:
            raise NotReady(
                f"cannot read {name} from the cold storage {self._name}: {error}"
            ) from error

    def _policy_in_force(self) -> Retention:
        """Return the retention policy, or none until it and the clock were unchanged for a day."""
        policy, now = self._history.retention, self._clock.now_us()
        if (policy.is_on or policy.local_days) and self._settled.check_stable(now):
            policy = self._history.confirmed_retention()
            if policy.applies_at(now):
                return policy
        return Retention()

    def _probe_storage(self) -> None:
        """Write and delete a test file, to detect misconfigured cold storage before it is used."""
        with self._staging_folder() as folder:
            (folder / PROBE_FILE).write_bytes(b"chronos")
            self.storage.put(folder / PROBE_FILE, PROBE_FILE)
        self.storage.discard(PROBE_FILE)

    def _delete_local_copies(self) -> None:
        history = self._history
        with history.cursor() as db:
            moved_days = marked_days(db)
        mismatched = [
            day.day
            for day in history.cold_storage.days().values()
            if day.day not in moved_days
            and day.depot == self._name
            and day.upto <= history.watermark
            and not delete_archived_day(history, day)
        ]
        if archive := history.retention.archive:
            with history.cursor() as db:
                unarchived = marked_days(db) - marked_days(db, ARCHIVED_DAY_PREFIX)
            for day in history.cold_storage.days().values():
                if day.day in unarchived and day.depot == self._name:
                    archive_moved_day(history, day, archive)
        if mismatched:
            raise ChronosError(
                f"the cold storage has different attempts for {', '.join(mismatched[:3])} "
                "than this node: is another cluster using the same location?"
            )

    @contextmanager
    def _staging_folder(self) -> Iterator[Path]:
        """Yield an empty staging folder for uploads, in a location where DuckDB may write."""
        folder = self._history.cold_storage.folder / "going"
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        try:
            yield folder
        finally:
            shutil.rmtree(folder, ignore_errors=True)

    def _upload_day(self, folder: Path, day: Day) -> None:
        """Upload a day of history, verify it by reading it back, and then upload its manifest."""
        for piece in day.pieces:
            if (folder / piece.name).exists():  # the other files are already stored
                self.storage.put(folder / piece.name, piece.name)
                self._verify_upload(piece)
        listed = folder / "list.json"
        listed.write_bytes(msgspec.json.encode(day))
        self.storage.put(listed, _manifest_name(day))
        self._history.cold_storage.learn(day)

    def _verify_upload(self, piece: Piece) -> None:
        with self.storage.local(piece.name) as path:
            if sha256_of(path) != piece.sha256:
                raise NotReady(
                    f"{piece.name} does not match its checksum after the upload to cold storage"
                )


def _manifest_name(day: Day) -> str:
    return f"{DAYS}/{day.day}.{day.edition}.json"


def _parse_manifest_name(name: str) -> tuple[str, int]:
    """Return the date and revision number from the file name of a cold storage manifest."""
    day, number, _ = Path(name).name.split(".")
    return day, int(number)
