"""Moves the logs of old runs to cold storage, and applies retention and erasure to them there."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from app.features.backups.storage import Storage
from app.features.logs.recorded_runs import known_runs, without_run
from app.node.context import NodeContext
from engine.core.ids import Instant
from engine.history.retention.requests import read_deletions
from engine.logs.rewriting import erase_names
from engine.logs.store import COLD_FOLDER, SUFFIX, LogFile, LogId
from engine.model.erasure import Eraser

_ERASED: Final = f"{COLD_FOLDER}/erased-"


def maintain_cold_logs(node: NodeContext, storage: Storage, until_us: Instant) -> None:
    """Have the leader upload the logs that ended before a time, and delete this node's copies.

    Raises:
        ChronosError: the storage rejects a request, or the history is behind.
    """
    store, files = node.dispatch.logs, dict(storage.files(COLD_FOLDER))
    stored = {log for name in files if (log := LogId.parse(name.rpartition("/")[2]))}
    if node.epoch():
        if _deletes_runs(node):  # otherwise a run is unknown only because its history was lost
            known = known_runs(node, stored)
            for log in [log for log in stored if log.execution_id not in known]:
                storage.discard(_name(log))
                stored.remove(log)
        _erase(node, storage, stored, files)
    for due in store.pages(until_us=until_us):
        new = [file for file in due if file.id not in stored]
        if new and node.epoch():
            _upload(node, storage, new)
            files = dict(storage.files(COLD_FOLDER))
        store.delete(
            *(
                file.id
                for file in due
                if file.id in stored or files.get(_name(file.id)) == file.size
            )
        )


def _upload(node: NodeContext, storage: Storage, files: list[LogFile]) -> None:
    """Upload the logs of finished runs, for as long as this node leads."""
    unknown = {*without_run(node, files)}
    for file in files:
        if file not in unknown and not node.view.execution(file.id.execution_id) and node.epoch():
            with node.dispatch.logs.borrow(file.id) as path:
                if path.exists():  # it may have been deleted for lack of space
                    storage.put(path, _name(file.id))


def _deletes_runs(node: NodeContext) -> bool:
    history = node.history
    with history.cursor() as db:
        return bool(history.retention.is_on or history.bytes_max() or read_deletions(db))


def _erase(node: NodeContext, storage: Storage, logs: set[LogId], files: Mapping[str, int]) -> None:
    """Remove recently erased names from the stored logs. A file marks each person as done."""
    names = node.view.erased_names().items()
    erasers = [Eraser(name, person) for person, name in names if _ERASED + person not in files]
    for log in logs if erasers else ():
        with storage.local(_name(log)) as path:
            if erase_names(path, erasers):
                storage.put(path, _name(log))
    for eraser in erasers:
        storage.touch(_ERASED + eraser.person)


def _name(log: LogId) -> str:
    return f"{COLD_FOLDER}/{log}{SUFFIX}"
