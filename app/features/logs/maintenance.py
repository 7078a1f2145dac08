"""Applies retention, the disk limit and erasure to this node's logs, and fetches missing ones."""

from __future__ import annotations

import asyncio
from collections.abc import Collection, Iterable
from contextlib import suppress
from typing import Final

import structlog

from app.features.logs.copier import LogCopier
from app.node.context import NodeContext
from engine.core.clock import HOUR_US
from engine.core.containment import contained
from engine.core.errors import ChronosError, NotReady
from engine.core.ids import ExecutionId
from engine.history.readable import fetch_all
from engine.history.retention.expiry import bind_condition, held_runs
from engine.logs.rewriting import erase_names
from engine.logs.store import LogFile, LogId
from engine.model.erasure import Eraser

log = structlog.get_logger(__name__)

POLL_S: Final = 2.0
RETRY_S: Final = 10.0
HISTORY_WAIT_S: Final = 30.0
KEPT_SHARE, FETCHED_SHARE = 0.9, 0.8
"""Deleting stops at the first share of the disk limit and fetching at the second, so that the two
do not undo each other."""
_IDS: Final = "SELECT unnest(string_split($ids, ','))"
_RECORDED: Final = f"""
SELECT id FROM executions WHERE id IN ({_IDS})
UNION SELECT execution_id FROM attempt_reports WHERE execution_id IN ({_IDS})
"""  # noqa: S608  # constants
"""A report stays on the nodes until retention removes its run, even from cold storage."""


def known_runs(node: NodeContext, logs: Iterable[LogId]) -> set[ExecutionId]:
    """Return the runs of these logs that are open or in the history. It blocks.

    Raises:
        NotReady: the history is behind, so it cannot tell.
    """
    runs = {log.execution_id for log in logs}
    open_runs = {run for run in runs if node.view.execution(run)}
    if not node.history.wait_for(node.view.applied_index, HISTORY_WAIT_S):
        raise NotReady("the history has not caught up")
    rows = fetch_all(node.history, _RECORDED, {"ids": ",".join(runs)})
    return open_runs | {run for (run,) in rows}


class LogMaintenance:
    """Runs every hour, and when runs were deleted, a person was erased or the limit is reached."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.logs
        self._disk_max = node.config.history.logs.disk_max
        self._unerased: dict[str, list[LogId]] = {}
        """By pseudonym, the logs that were still being written when the others were erased."""

    async def run(self) -> None:
        node, store = self._node, self._store
        while True:
            seen, due_us = self._changes(), node.clock.monotonic_us() + HOUR_US
            added_bytes = store.added_bytes
            try:
                free_bytes = self._disk_max - await self.maintain()
            except ChronosError as error:
                log.info("maintenance of logs postponed", reason=str(error))
                await asyncio.sleep(RETRY_S)
                continue
            added_bytes += max(free_bytes, self._disk_max // 20)  # holds may keep it over the limit
            while node.clock.monotonic_us() < due_us:
                await asyncio.sleep(POLL_S)
                if self._changes() != seen or store.added_bytes > added_bytes:
                    break

    def _changes(self) -> object:
        node = self._node
        waiting = (log for logs in self._unerased.values() for log in logs)
        return (
            node.history.removed,
            [*node.view.erased_names()],
            any(not self._is_open(log) for log in waiting),
        )

    async def maintain(self) -> int:
        """Do one round, and return the disk space that the logs then take."""
        files = await asyncio.to_thread(list, self._store.files())
        files = await self._delete_expired(files)
        files = await asyncio.to_thread(self._delete_oldest, files)
        files += await self._fetch_missing(files)
        await asyncio.to_thread(self._erase, [file.id for file in files])
        return _disk_bytes(files)

    async def _delete_expired(self, files: list[LogFile]) -> list[LogFile]:
        """Delete the logs whose runs are gone, and return the others."""
        unknown = await self._unknown([file.id for file in files])
        if unknown:  # a log can arrive before this node has applied the start of its run
            await self._node.gate.proposer.barrier()
            unknown = await self._unknown(unknown)
        await asyncio.to_thread(list, map(self._store.delete, unknown))
        return [file for file in files if file.id not in unknown]

    async def _unknown(self, logs: Collection[LogId]) -> set[LogId]:
        known = await asyncio.to_thread(known_runs, self._node, logs) if logs else set()
        return {log for log in logs if log.execution_id not in known}

    def _delete_oldest(self, files: list[LogFile]) -> list[LogFile]:
        """Delete logs until they fit the disk limit, except those of open runs or legal holds."""
        if (used := _disk_bytes(files)) <= self._disk_max:
            return files
        held, kept = self._held_runs(files), []
        for file in sorted(files, key=lambda file: file.modified_us):
            is_protected = file.id.execution_id in held or self._is_open(file.id)
            if is_protected or used <= KEPT_SHARE * self._disk_max:
                kept.append(file)
            else:
                self._store.delete(file.id)
                used -= file.disk_bytes
        log.warning("oldest logs deleted at history.logs.disk_max", count=len(files) - len(kept))
        return kept

    def _held_runs(self, files: list[LogFile]) -> set[ExecutionId]:
        held = self._node.history.held()
        query = f"SELECT id FROM ({held_runs(held.condition)}) WHERE id IN ({_IDS})"  # noqa: S608  # trusted SQL
        values = held.values | {"ids": ",".join(file.id.execution_id for file in files)}
        return {run for (run,) in fetch_all(self._node.history, *bind_condition(query, values))}

    def _is_open(self, log_id: LogId) -> bool:
        run = self._node.view.execution(log_id.execution_id)
        return run is not None and run.attempt == log_id.attempt

    async def _fetch_missing(self, files: list[LogFile]) -> list[LogFile]:
        """Fetch the logs of which other nodes have more, newest first, and return the new ones."""
        copier, sizes = self._node.get(LogCopier), {file.id: file.size for file in files}
        listed = await copier.listed_by_peers()
        missing = {file.id: file for file in listed if file.size > sizes.get(file.id, 0)}
        unknown, fetched = await self._unknown(missing), []
        room = FETCHED_SHARE * self._disk_max - _disk_bytes(files)
        for file in sorted(missing.values(), key=lambda file: -file.modified_us):
            if file.id not in unknown and (room := room - file.disk_bytes) > 0:
                await copier.fetch(file.id)
                fetched += [] if file.id in sizes else [file]
        return fetched

    def _erase(self, logs: list[LogId]) -> None:
        """Remove recently erased names from the logs. A file for each person marks it as done."""
        for person, name in self._node.view.erased_names().items():
            marker = self._store.folder / f"erased-{person}"
            if marker.exists():
                continue
            waiting = []
            for log_id in self._unerased.pop(person, logs):
                if self._is_open(log_id):
                    waiting.append(log_id)
                    continue
                with contained("log", str(log_id)), suppress(FileNotFoundError):
                    erase_names(self._store.path(log_id), [Eraser(name, person)])
            if waiting:
                self._unerased[person] = waiting
            else:
                marker.touch()


def _disk_bytes(files: Iterable[LogFile]) -> int:
    return sum(file.disk_bytes for file in files)
