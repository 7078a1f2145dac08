"""Applies retention and erasure to this node's logs, and fetches those that it has missed.

Each task handles one page of logs at a time, so its memory does not depend on their number.
"""

from __future__ import annotations

import asyncio
from typing import Final

import structlog

from app.features.logs.copier import LogCopier
from app.features.logs.recorded_runs import held_runs_among, without_run
from app.features.logs.space import LogSpace
from app.node.context import NodeContext
from app.node.disk_space import is_open_log
from engine.core.clock import HOUR_US, MINUTE_US
from engine.core.containment import contained
from engine.core.errors import ChronosError
from engine.core.waiting import wait_for_next_poll
from engine.logs.rewriting import redact_stored_log
from engine.logs.store import NO_LIMIT, LogFile, LogId
from engine.model.erasure import name_replacer
from engine.state.rules.audit import HOLD

log = structlog.get_logger(__name__)

POLL_S: Final = 2.0
RETRY_S: Final = 10.0
PEER_RETRY_US: Final = MINUTE_US
OVERLAP_US: Final = HOUR_US
"""How much of the period that was compared with a node is compared again, for late copies."""


class LogMaintenance:
    """Compares new logs with the other nodes' every hour, and follows deletions and erasures."""

    def __init__(self, node: NodeContext):
        self._node = node
        self._store = node.dispatch.logs
        self._applied_removals: object = None
        self._fetched_holds: dict[str, object] = {}
        """By node, the legal holds whose logs have all been fetched from it."""
        self._compared_peers: set[str] = set()
        self._unerased: dict[str, list[LogId]] = {}
        """By pseudonym, the logs that were still being written when the others were erased."""

    async def run(self) -> None:
        clock = self._node.clock
        await self._node.get(LogSpace).has_started.wait()
        while True:
            seen, began_us = self._changes(), clock.monotonic_us()
            try:
                is_complete = await self.maintain()
            except ChronosError as error:
                log.info("maintenance of logs postponed", reason=str(error))
                await asyncio.sleep(RETRY_S)
                continue
            due_us = began_us + HOUR_US if is_complete else clock.monotonic_us() + PEER_RETRY_US
            while clock.monotonic_us() < due_us:
                await wait_for_next_poll(POLL_S)
                if self._changes() != seen:
                    break

    def _changes(self) -> object:
        node = self._node
        waiting = (log for logs in self._unerased.values() for log in logs)
        return (
            node.history.removed,
            node.view.resources(HOLD),
            [*node.view.names_erased_from_all_logs()],
            any(not is_open_log(node.view, log) for log in waiting),
        )

    async def maintain(self) -> bool:
        """Do one round, and return whether the comparison with every other node succeeded."""
        if (removals := self._node.history.removed) != self._applied_removals:
            await self._delete_expired()
            self._applied_removals = removals
        is_complete = True
        for member, url in self._node.peers.members():
            try:
                await self._fetch_held(member.node, url)
                await self._fetch_missing(member.node, url)
            except ChronosError:  # the next round covers the same period
                is_complete = False
                continue
            if member.node not in self._compared_peers:
                log.info("logs fetched from another node", peer=member.node)
                self._compared_peers.add(member.node)
        await asyncio.to_thread(self._erase)
        return is_complete

    async def _delete_expired(self) -> None:
        """Delete the logs whose runs are gone."""
        pages = self._store.pages()
        while files := await asyncio.to_thread(next, pages, list[LogFile]()):
            if unknown := await asyncio.to_thread(without_run, self._node, files):
                # A log can arrive before this node has applied the start of its run.
                await self._node.gate.proposer.barrier()
                unknown = await asyncio.to_thread(without_run, self._node, unknown)
                await asyncio.to_thread(self._store.delete, *(file.id for file in unknown))

    async def _fetch_held(self, peer: str, url: str) -> None:
        """Fetch a node's held logs, however old, at the start and when the holds change."""
        node, copier = self._node, self._node.get(LogCopier)
        await node.gate.proposer.barrier()
        holds, before = node.view.resources(HOLD), (NO_LIMIT, "")
        if not holds or holds == self._fetched_holds.get(peer):
            return
        failures = 0
        while files := await copier.listed_by(url, 0, before):
            missing = await asyncio.to_thread(self._missing, files)
            held = await asyncio.to_thread(held_runs_among, node, [file.id for file in missing])
            for file in missing:
                if file.id.execution_id in held:
                    await copier.fetch(file.id)
                    if not await asyncio.to_thread(self._store.size, file.id):
                        failures += 1
            before = files[-1].position
        if failures:  # the next round tries again
            log.warning("held logs could not be fetched", peer=peer, logs=failures)
        else:
            self._fetched_holds[peer] = holds

    async def _fetch_missing(self, peer: str, url: str) -> None:
        """Fetch what a node has received since the last comparison, newest first, while it fits."""
        store, copier, note = self._store, self._node.get(LogCopier), f"compared with {peer}"
        started_us = store.clock.now_us()
        await self._node.gate.proposer.barrier()  # or the runs of its latest logs would be unknown
        since_us = await asyncio.to_thread(store.archive.note, note)
        spare_bytes, before = await asyncio.to_thread(self._spare_bytes), (NO_LIMIT, "")
        while spare_bytes > 0 and (files := await copier.listed_by(url, since_us, before)):
            for file in await asyncio.to_thread(self._missing, files):
                if (spare_bytes := spare_bytes - file.size) > 0:
                    await copier.fetch(file.id)
            before = files[-1].position
        await asyncio.to_thread(store.archive.set_note, note, started_us - OVERLAP_US)

    def _spare_bytes(self) -> int:
        return self._store.disk().spare_bytes(self._store.used(), self._store.disk_bytes_max)

    def _missing(self, files: list[LogFile]) -> list[LogFile]:
        """Return those of another node's logs of which it has more, and whose runs exist."""
        longer = [file for file in files if file.size > self._store.size(file.id)]
        unknown = {*without_run(self._node, longer)}
        return [file for file in longer if file not in unknown]

    def _erase(self) -> None:
        """Apply the erasures that have no scope. A file for each person marks it as done."""
        store, view = self._store, self._node.view
        for person, name in view.names_erased_from_all_logs().items():
            marker = store.folder / f"erased-{person}"
            if marker.exists():
                continue
            all_logs = (file.id for files in store.pages() for file in files)
            waiting = []
            for log_id in self._unerased.pop(person, all_logs):
                if is_open_log(view, log_id):
                    waiting.append(log_id)
                    continue
                with contained("log", str(log_id)):
                    redact_stored_log(store, log_id, name_replacer([name], person))
            if waiting:
                self._unerased[person] = waiting
            else:
                marker.touch()
