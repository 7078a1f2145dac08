"""Moves the logs of old runs to cold storage, and applies retention and redaction there.

Only retention lists the stored logs, one folder at a time, and only after it has deleted runs.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import islice

from app.features.backups.storage import Storage
from app.features.logs.recorded_runs import known_runs, without_run
from app.features.logs.redaction import logs_of, open_redactions
from app.node.context import NodeContext
from engine.core.ids import Instant
from engine.history.retention.requests import read_deletions
from engine.logs.rewriting import redact_file
from engine.logs.store import COLD_FOLDER, PAGE_LOGS, LogFile, LogId, cold_names
from engine.model.erasure import name_replacer
from engine.model.runs.redaction import Replacer


class ColdLogs:
    """This node's part in keeping logs in cold storage. Its methods block."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._applied_removals: dict[str, int] = {}
        """By location, how many rows the history had deleted when retention was last applied."""

    def maintain(self, storage: Storage, until_us: Instant) -> None:
        """Have the leader upload the logs that ended before a time, and delete this node's copies.

        Raises:
            ChronosError: the storage rejects a request, or the history is behind.
        """
        store = self._node.dispatch.logs
        if self._node.epoch():
            self._delete_expired(storage)
            self._redact(storage)
        for due in store.pages(until_us=until_us):
            stored = {file.id for file in due if _stored_name(storage, file.id)}
            if self._node.epoch():
                stored.update(self._upload(storage, [f for f in due if f.id not in stored]))
            store.delete(*stored)

    def _upload(self, storage: Storage, files: list[LogFile]) -> Iterator[LogId]:
        """Upload the logs of finished runs, for as long as this node leads, and yield each."""
        node = self._node
        unknown, redactions = {*without_run(node, files)}, open_redactions(node)
        for file in files:
            if file in unknown or node.view.execution(file.id.execution_id) or not node.epoch():
                continue
            with node.dispatch.logs.borrow(file.id) as path:
                if not path.exists():  # it has been deleted for lack of space
                    continue
                for redaction, replacer in redactions:  # this node may not have applied it yet
                    if file.id.execution_id in redaction.runs:
                        redact_file(path, replacer)
                current, _ = cold_names(file.id)
                storage.put(path, current)
            yield file.id

    def _delete_expired(self, storage: Storage) -> None:
        """Delete the stored logs whose runs are gone."""
        removals = self._node.history.removed
        if removals == self._applied_removals.get(storage.path) or not deletes_runs(self._node):
            return
        logs = _stored_logs(storage)
        while page := dict(islice(logs, PAGE_LOGS)):
            known = known_runs(self._node, page.values())
            for name, log in page.items():
                if log.execution_id not in known:
                    storage.discard(name)
        self._applied_removals[storage.path] = removals

    def _redact(self, storage: Storage) -> None:
        """Apply recent redactions and erasures to the stored logs. A file marks each as done."""

        def apply(marker: str, names: Iterable[str], replacer: Replacer) -> None:
            if not storage.exists(f"{COLD_FOLDER}/{marker}"):
                for name in filter(None, names):
                    with storage.local(name) as path:
                        if redact_file(path, replacer):
                            storage.put(path, name)
                storage.touch(f"{COLD_FOLDER}/{marker}")

        for person, erased in self._node.view.names_erased_from_all_logs().items():
            names = (name for name, _ in _stored_logs(storage))
            apply(f"erased-{person}", names, name_replacer([erased], person))
        for redaction, replacer in open_redactions(self._node):
            names = (_stored_name(storage, log) for log in logs_of(redaction))
            # The index alone could be that of an entry from before a restore.
            apply(f"redacted-{redaction.index}-{redaction.at}", names, replacer)


def deletes_runs(node: NodeContext) -> bool:
    """Return whether an unknown run was deleted, rather than lost with its history."""
    history = node.history
    with history.cursor() as db:
        return bool(history.retention.is_on or history.bytes_max() or read_deletions(db))


def _stored_name(storage: Storage, log: LogId) -> str:
    """Return the name under which a location has a log, or ""."""
    return next(filter(storage.exists, cold_names(log)), "")


def _stored_logs(storage: Storage) -> Iterator[tuple[str, LogId]]:
    """Yield the logs of a location with their names. It is listed only if they are needed."""
    yield from logs_among(storage.walk(COLD_FOLDER))


def logs_among(names: Iterable[str]) -> Iterator[tuple[str, LogId]]:
    """Yield the names in cold storage that are those of logs, each with its log."""
    for name in names:
        if name.startswith(f"{COLD_FOLDER}/") and (log := LogId.parse(name.rpartition("/")[2])):
            yield name, log
