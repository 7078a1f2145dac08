"""Has the cluster copied while this node leads: each minute what is new, now and then the state.

How far a backup is stands in the log, so the next leader goes on there. What lies in its place must
be what the log says: a cluster that was restored from it, or that writes there anew, begins a chain
of its own.
"""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Awaitable, Callable, Sequence
from pathlib import Path
from typing import Final

import duckdb
import structlog
from msgspec import structs

from app.backups.asked import Errand, Found, Place, Trial
from app.backups.pieces import LOG, ROWS, STATE, Chain, Module, Piece, chain_name, chains_of, packed
from app.backups.places import Places
from app.operate.tended import Tended
from app.operate.worker_process import WorkerProcess
from app.plugins.book import modules_of
from app.plugins.files import ModuleFiles
from engine.core.clock import SECOND_US, Clock
from engine.core.containment import describe_error, report_item_failure, report_item_success
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError, NotReady
from engine.core.ids import Instant
from engine.dispatch.egress import Egress
from engine.history.store import History
from engine.history.transfer import end_of
from engine.model.archived import Archived
from engine.model.kinds.backup import BackupSpec
from engine.model.resource import BACKUP, PLUGIN, Resource
from engine.raft.store import Store, accepted
from engine.raft.tail import Tail
from engine.state.messages.backups import NoteBackup

log = structlog.get_logger(__name__)

CARRY: Final = "app.backups.carrying:carry"
TRY_OUT: Final = "app.backups.carrying:try_out"
NICE: Final = 10
LOOK_S: Final = 1.0
FOLLOW_US: Final = 60 * SECOND_US
AGAIN_US: Final = 60 * SECOND_US
CHAIN_US: Final = 7 * 86_400 * SECOND_US
"""A chain has the history since the beginning, also what is no longer kept: so it ends."""
ROWS_S: Final = 60.0

CopyState = Callable[[Path], Awaitable[int]]
"""Writes the state as it is now into a file; the entry it ends with."""


class Carrier:
    """Has a process carry pieces to their place.

    Args:
        worker: the process.
        place: where they go.
        folder: where it finds them.
    """

    def __init__(self, worker: WorkerProcess[Found], place: Place, folder: Path):
        self._worker = worker
        self._place = place
        self._folder = folder

    async def send(self, chain: str, piece: Piece | Module, data: bytes = b"") -> None:
        """Send a piece, of which the folder has the file if there is no data."""
        if data:
            await asyncio.to_thread((self._folder / piece.name).write_bytes, data)
        async for _ in self._worker.ask(Errand(place=self._place, chain=chain, send=[piece.name])):
            pass

    async def look(self, remove: Sequence[str] = ()) -> list[Chain]:
        """The chains that are there, without these."""
        asked = Errand(place=self._place, remove=list(remove), is_asking=True)
        found = [one async for some in self._worker.ask(asked) for one in some]
        return chains_of((one.name, one.size) for one in found)


class Backups:
    """See the module.

    Args:
        node: this node's id, the actor of its notes.
        tail: the latest entries.
        epoch: under which this node leads.
        clock: the cluster's time.
        egress: opens the connections that backups name.
        copy_state: gives what the log has come to.
        modules: those of plugins, of which the log has only the digests.
        folder: where this node keeps what is on its way.
        allowed: folders of this machine in which backups may be, and nowhere else.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        history: History,
        tail: Tail,
        *,
        epoch: Callable[[], int],
        clock: Clock,
        egress: Egress,
        copy_state: CopyState,
        modules: ModuleFiles,
        folder: Path,
        allowed: Sequence[Path],
    ):
        self._node = node
        self._store = store
        self._history = history
        self._tail = tail
        self._epoch = epoch
        self._clock = clock
        self._copy_state = copy_state
        self._modules = modules
        self._sent: dict[str, tuple[str, set[str]]] = {}
        """The modules that the latest chain of a backup has."""
        self._folder = folder
        self._places = Places(node, egress, allowed)
        self._known: dict[str, int] = {}
        """Which edition of a backup this node has compared with its place."""
        self._tried: dict[str, Instant] = {}
        """When something failed last."""

    async def run(self) -> None:
        """Copy until cancelled; no backup waits for another."""
        self._known.clear()
        self._tried.clear()
        watched = Tended("backup-writer", self._store.view, self._keep)
        try:
            while True:
                found = self._store.view.resources(BACKUP)
                wanted = [one for one in found if one.body.get("enabled", True)]
                await watched.follow((one, one.body.get("connection", "")) for one in wanted)
                await asyncio.sleep(LOOK_S)
        finally:
            await watched.end()

    async def _keep(self, one: Resource) -> None:
        while True:
            await self.look(one)
            await asyncio.sleep(LOOK_S)

    async def look(self, one: Resource) -> None:
        """Copy what is due, and note how far that came."""
        archived, now = self._store.view.archived(one.name), self._clock.now_us()
        tried_us = self._tried.get(one.name, 0)
        if now - tried_us < AGAIN_US and archived.asked_us <= tried_us:
            return
        try:
            spec = BackupSpec.model_construct(None, **one.body)
            wants_state = (
                self._known.get(one.name) != one.version
                or archived.asked_us > archived.point_us
                or now - archived.point_us >= parse_duration(spec.every)
            )
            if not wants_state and now - archived.through_us < FOLLOW_US:
                return
            archived = await self._add(one, spec, archived, wants_state=wants_state)
            self._known[one.name] = one.version
            self._tried.pop(one.name, None)
            report_item_success("backup", one.name)
        except Exception as error:
            if isinstance(error, ChronosError | OSError | duckdb.Error):
                log.warning("no backup was made", backup=one.name, error=str(error))
                reason = str(error) or type(error).__name__
            else:
                report_item_failure("backup", one.name, error)
                reason = describe_error(error)
            self._tried[one.name] = now
            self._known.pop(one.name, None)
            archived = structs.replace(archived, fault=reason)
        command = NoteBackup(epoch=self._epoch(), backup=one.name, archived=archived)
        try:
            is_noted = accepted(await self._store.propose(command, actor=self._node))
        except ChronosError as error:
            log.warning("a backup is not noted", backup=one.name, error=str(error))
            is_noted = False
        if not is_noted:
            self._tried[one.name] = now
            self._known.pop(one.name, None)

    async def _add(
        self, one: Resource, spec: BackupSpec, archived: Archived, *, wants_state: bool
    ) -> Archived:
        """Bring the backup up to the latest entry.

        Raises:
            ChronosError: the place cannot be opened, or the history is behind.
            InvalidDocument: the storage refuses, or has not what it should have.
        """
        place = await self._places.find(spec)
        folder = self._folder / one.name
        await asyncio.to_thread(_make_empty, folder)
        async with WorkerProcess(CARRY, Found, folder, nice=NICE) as worker:
            carrier = Carrier(worker, place, folder)
            if not wants_state:
                await self._copy_modules(carrier, one.name, archived.chain)
            if not wants_state and (more := await self._follow(carrier, archived)):
                return structs.replace(more, fault="")
            chains, now = await carrier.look(), self._clock.now_us()
            known = next((one for one in chains if one.name == archived.chain), None)
            if known is None or not known.is_at(archived) or now - known.begun_us >= CHAIN_US:
                archived = Archived(chain=chain_name(now))
            index = await self._copy_state(folder / STATE)
            point = Piece(STATE, 0, index, self._tail.at(index) or self._store.view.now_us)
            await self._copy_modules(carrier, one.name, archived.chain)
            more = await self._follow(carrier, archived, point) if archived.through else None
            archived = more or structs.replace(archived, through=index, through_us=point.at_us)
            await self._copy_history(carrier, archived, point)
            (folder / STATE).rename(folder / point.name)
            await carrier.send(archived.chain, point)
            old_us = now - parse_duration(spec.keep)
            chains = [one for one in chains if one.name != archived.chain]
            gone = [one.name for one in chains if one.last_us < old_us]
            chains = await carrier.look(remove=gone)
        async with WorkerProcess(TRY_OUT, Found, folder, nice=NICE) as worker:
            async for _ in worker.ask(Trial(place=place, chain=archived.chain, point=index)):
                pass
        return structs.replace(
            archived,
            since_us=next(one.states[0].at_us for one in chains if one.states),
            point=index,
            point_us=point.at_us,
            rows=index,
            size=sum(one.size for one in chains),
            checked_us=self._clock.now_us(),
            fault="",
        )

    async def _follow(
        self, carrier: Carrier, archived: Archived, point: Piece | None = None
    ) -> Archived | None:
        """Copy the entries that are new, at least up to a point; None where some are gone."""
        lines = self._tail.after(archived.through)
        if lines is None:
            return None
        ends = [(one.entry, one.at_us) for one in lines[-1:]]
        ends += [(point.upto, point.at_us)] if point else []
        if not ends or max(ends)[0] <= archived.through:
            return archived
        upto, at_us = max(ends)
        piece = Piece(LOG, archived.through, upto, at_us)
        await carrier.send(archived.chain, piece, await asyncio.to_thread(packed, lines))
        return structs.replace(archived, through=upto, through_us=at_us)

    async def _copy_modules(self, carrier: Carrier, backup: str, chain: str) -> None:
        """Copy the modules of plugins that a chain lacks, before what names them."""
        named = modules_of(self._store.view.resources(PLUGIN))
        if not named or not chain:
            return
        of, sent = self._sent.get(backup, ("", set()))
        if of != chain:
            sent = set().union(*(one.modules for one in await carrier.look() if one.name == chain))
            self._sent[backup] = chain, sent
        for digest in sorted(named - sent):
            data = await asyncio.to_thread(self._modules.read, digest)
            if data is None:
                raise NotReady(f"the module {digest[:12]} of a plugin is not here yet")
            await carrier.send(chain, Module(digest), data)
            sent.add(digest)

    async def _copy_history(self, carrier: Carrier, archived: Archived, point: Piece) -> None:
        """Copy the rows of the entries up to a point."""
        after = archived.rows
        written = await asyncio.to_thread(self._history.wait_for, point.upto, ROWS_S)
        if not written:
            raise NotReady("the history is behind; it is tried again")
        while after < point.upto:
            data = await asyncio.to_thread(self._history.export_range, after, point.upto)
            piece = Piece(ROWS, after, end_of(data), point.at_us)
            await carrier.send(archived.chain, piece, data)
            after = piece.upto


def _make_empty(folder: Path) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(mode=0o700, parents=True)
