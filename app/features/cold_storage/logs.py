"""Moves the logs of old runs to cold storage, and applies retention and redaction there."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from app.features.backups.storage import Storage
from app.features.logs.recorded_runs import known_runs, without_run
from app.features.logs.redaction import logs_of, open_redactions
from app.node.context import NodeContext
from engine.core.ids import Instant
from engine.history.retention.requests import read_deletions
from engine.logs.rewriting import redact_file
from engine.logs.store import COLD_FOLDER, SUFFIX, LogFile, LogId
from engine.model.erasure import name_replacer
from engine.model.runs.redaction import Replacer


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
        _redact(node, storage, stored, files)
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
    unknown, redactions = {*without_run(node, files)}, open_redactions(node)
    for file in files:
        if file not in unknown and not node.view.execution(file.id.execution_id) and node.epoch():
            with node.dispatch.logs.borrow(file.id) as path:
                if path.exists():  # it may have been deleted for lack of space
                    for redaction, replacer in redactions:  # this node may not have applied it yet
                        if file.id.execution_id in redaction.runs:
                            redact_file(path, replacer)
                    storage.put(path, _name(file.id))


def _deletes_runs(node: NodeContext) -> bool:
    history = node.history
    with history.cursor() as db:
        return bool(history.retention.is_on or history.bytes_max() or read_deletions(db))


def _redact(
    node: NodeContext, storage: Storage, logs: set[LogId], files: Mapping[str, int]
) -> None:
    """Apply recent redactions and erasures to the stored logs. A file marks each as done."""

    def apply(marker: str, chosen: Iterable[LogId], replacer: Replacer) -> None:
        if f"{COLD_FOLDER}/{marker}" not in files:
            for log in logs.intersection(chosen):
                with storage.local(_name(log)) as path:
                    if redact_file(path, replacer):
                        storage.put(path, _name(log))
            storage.touch(f"{COLD_FOLDER}/{marker}")

    for person, name in node.view.names_erased_from_all_logs().items():
        apply(f"erased-{person}", logs, name_replacer([name], person))
    for redaction, replacer in open_redactions(node):
        # The index alone could be that of an entry from before a restore.
        apply(f"redacted-{redaction.index}-{redaction.at}", logs_of(redaction), replacer)


def _name(log: LogId) -> str:
    return f"{COLD_FOLDER}/{log}{SUFFIX}"
