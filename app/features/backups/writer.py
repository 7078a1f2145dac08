"""Leader task that writes an incremental backup every minute, and periodic snapshots.

A new leader continues the chain whose files end in its own log, and otherwise starts a new one. It
copies and records the latest changes before it takes a snapshot, which may outlast its leadership.
"""

from __future__ import annotations

import asyncio
import shutil
from collections.abc import Awaitable, Callable, Mapping, Sequence
from pathlib import Path
from typing import Final, Protocol

import duckdb
import msgspec
import structlog
from msgspec import UNSET, structs

from app.features.backups.locations import LocationResolver
from app.features.backups.messages import (
    DAMAGED,
    LOCATION,
    BackupFile,
    StorageLocation,
    TransferTask,
    VerifyTask,
)
from app.features.backups.ownership import Claimant
from app.features.backups.pieces import (
    LOG,
    ROWS,
    STATE,
    Chain,
    Identity,
    Module,
    PackedCode,
    Piece,
    RestorePlan,
    SealedKeys,
    chain_name,
    chains_of,
    pack_entries,
)
from app.features.backups.recovery_key import public_key_of, seal_key_file
from app.features.backups.used_location import (
    describe_location,
    last_change_us,
    may_be_empty,
    was_written_here,
    with_earlier_writers,
)
from app.features.plugins.catalog import modules_of
from app.features.plugins.files import ModuleFiles
from app.node.resource_tasks import ResourceTasks
from app.node.worker_process import WorkerProcess
from engine.core.clock import DAY_US, SECOND_US, Clock
from engine.core.containment import describe_error, report_item_failure, report_item_success
from engine.core.durations import parse_duration
from engine.core.errors import ChronosError, CorruptData, InvalidDocument, NotReady
from engine.core.ids import Instant
from engine.dispatch.egress import Egress
from engine.history.storage.transfer import packed_range_end
from engine.history.store import History
from engine.model.backup_progress import BackupProgress, UsedLocation
from engine.model.kinds.backup import BackupSpec
from engine.model.resource import BACKUP, PLUGIN, Resource
from engine.raft.membership import Membership
from engine.raft.store import Store, accepted
from engine.raft.tail import Tail
from engine.state.messages.backups import NoteBackup

log = structlog.get_logger(__name__)

UPLOAD: Final = "app.features.backups.transfer:upload"
VERIFY: Final = "app.features.backups.transfer:verify"
NICE: Final = 10
POLL_INTERVAL_S: Final = 1.0
INCREMENT_INTERVAL_US: Final = 60 * SECOND_US
RETRY_DELAY_US: Final = 60 * SECOND_US
CHAIN_AGE_MAX_US: Final = 7 * 86_400 * SECOND_US
"""Maximum age of a backup chain before a new one is started.

A chain holds all history since its start, including rows that retention has since deleted.
"""
HISTORY_TIMEOUT_S: Final = 60.0

CopyState = Callable[[Path], Awaitable[int]]
"""A function that writes the current state to a file and returns its last log index."""
FindCode = Callable[[], Awaitable[Mapping[PackedCode, Path]]]
"""A function that returns the files on this node with the code of all jobs."""


class Results(Protocol):
    """The files of runs in one backup. `ResultCopier` describes the members."""

    problem: str

    async def copy(self) -> None: ...

    async def expire(self, oldest_chain_us: Instant) -> int: ...


async def _no_code() -> Mapping[PackedCode, Path]:
    return {}


def is_snapshot_due(spec: BackupSpec, progress: BackupProgress, now_us: Instant) -> bool:
    """Return whether a backup's schedule calls for a full snapshot."""
    if spec.daily_at:
        # Not `point_us`: a snapshot has the time of its last log entry, which may be earlier.
        return progress.checked_us < spec.latest_daily_time(now_us)
    return now_us - progress.point_us >= parse_duration(spec.every)


class BackupUploader:
    """Uploads backup pieces to a storage location through a subprocess.

    Args:
        worker: the subprocess.
        task: names the destination of the pieces, and the cluster that sends them.
        folder: the staging directory from which the subprocess reads them.
        results: copies the files of runs, which are in no chain.
        recovery_key: the public half of the backup's recovery key, or "" if it has none.
    """

    def __init__(
        self,
        worker: WorkerProcess[BackupFile],
        task: TransferTask,
        folder: Path,
        results: Results,
        recovery_key: str,
    ):
        self.results, self.recovery_key = results, recovery_key
        self._worker = worker
        self._task = task
        self._folder = folder

    async def send(
        self,
        chain: str,
        piece: Piece | Module | PackedCode | SealedKeys | Identity,
        data: bytes = b"",
    ) -> None:
        """Upload one piece of a backup. Without `data`, it is read from the staging directory."""
        if data:
            await asyncio.to_thread((self._folder / piece.name).write_bytes, data)
        async for _ in self._worker.request(
            structs.replace(self._task, chain=chain, send=[piece.name])
        ):
            pass
        self._task = structs.replace(self._task, previous=f"{chain}/{piece.name}")

    def resume(self, chain: Chain, recorded: BackupProgress, tail: Tail) -> BackupProgress | None:
        """Return the progress at a chain's end if it can be continued, and require that end."""
        if resumed := chain.resume(recorded, tail):
            end = RestorePlan.up_to([chain]).end
            self._task = structs.replace(self._task, previous=f"{chain.name}/{end.name}")
        return resumed

    async def prune_and_list(self, remove: Sequence[str] = (), only: str = "") -> list[Chain]:
        """Delete the chains named in `remove`, and return the others, or `only` one of them."""
        task = structs.replace(self._task, chain=only, remove=list(remove), is_asking=True)
        files = [file async for batch in self._worker.request(task) for file in batch]
        return chains_of((file.name, file.size) for file in files)


class BackupWriter:
    """Writes and verifies all configured backups while this node is the leader.

    Args:
        node: this node's ID, used as the actor when recording progress.
        tail: the latest Raft log entries.
        epoch: returns the epoch of this node's leadership.
        membership: returns the cluster's identity and members.
        clock: the cluster's clock.
        egress: opens the connections that backups use.
        copy_state: writes a snapshot of the current state.
        modules: the plugin modules, of which the log holds only digests.
        folder: the staging directory for files that are being uploaded.
        allowed: the only local directories in which backups may be stored.
        open_results: returns what copies the files of runs to a location.
        find_code: finds the code of jobs, of which the log also holds only digests.
    """

    def __init__(
        self,
        node: str,
        store: Store,
        history: History,
        tail: Tail,
        *,
        epoch: Callable[[], int],
        membership: Callable[[], Membership],
        clock: Clock,
        egress: Egress,
        copy_state: CopyState,
        modules: ModuleFiles,
        folder: Path,
        allowed: Sequence[Path],
        open_results: Callable[[StorageLocation, Claimant], Results],
        find_code: FindCode = _no_code,
    ):
        self._open_results = open_results
        self._results: dict[str, tuple[StorageLocation, Results]] = {}
        self._find_code = find_code
        self._node = node
        self._store = store
        self._history = history
        self._tail = tail
        self._epoch = epoch
        self._membership = membership
        self._data_dir = history.data_dir
        self._clock = clock
        self._copy_state = copy_state
        self._modules = modules
        self._damaged: set[tuple[str, str]] = set()
        """The backups and chains that failed a test restore, and are not continued."""
        self._folder = folder
        self._locations = LocationResolver(node, egress, allowed)
        self._backup_versions: dict[str, tuple[int, int]] = {}
        """The versions of the resource and of the membership at each backup's latest snapshot."""
        self._failed_at: dict[str, Instant] = {}
        """The time of each backup's last failure."""

    async def run(self) -> None:
        """Run every enabled backup independently, until cancelled."""
        self._backup_versions.clear()
        watched = ResourceTasks("backup-writer", self._store.view, self._run_backup)
        try:
            while True:
                backups = self._store.view.resources(BACKUP)
                enabled = [backup for backup in backups if backup.body.get("enabled", True)]
                await watched.follow(
                    (backup, backup.body.get("connection", "")) for backup in enabled
                )
                await asyncio.sleep(POLL_INTERVAL_S)
        finally:
            await watched.end()

    async def _run_backup(self, backup: Resource) -> None:
        self._failed_at.pop(backup.name, None)
        while True:
            await self.write_due(backup)
            await asyncio.sleep(POLL_INTERVAL_S)

    async def write_due(self, backup: Resource) -> None:
        """Write whatever is due for one backup, and record its progress in the Raft log."""
        archived, now = self._store.view.backup_progress(backup.name), self._clock.now_us()
        tried_us = self._failed_at.get(backup.name, 0)
        # A failed backup waits before its next try, unless a user has requested one since.
        if now - tried_us < RETRY_DELAY_US and archived.asked_us <= tried_us:
            return
        try:
            spec = BackupSpec.model_construct(None, **backup.body)
            versions = backup.version, self._membership().version
            # A snapshot is needed after the backup's settings or the members changed, on request,
            # or on schedule. In between, only the changes are copied.
            wants_state = (
                self._backup_versions.get(backup.name) != versions
                or archived.asked_us > archived.point_us
                or is_snapshot_due(spec, archived, now)
            )
            if not wants_state and now - archived.through_us < INCREMENT_INTERVAL_US:
                return
            archived = await self._update_backup(backup, spec, archived, wants_state=wants_state)
            self._backup_versions[backup.name] = versions
            self._failed_at.pop(backup.name, None)
            report_item_success("backup", backup.name)
        except Exception as error:
            # An unreachable or full location is expected. Any other error is a bug, and raises an
            # alarm.
            if isinstance(error, ChronosError | OSError | duckdb.Error):
                log.warning("backup failed", backup=backup.name, error=str(error))
                reason = str(error) or type(error).__name__
            else:
                report_item_failure("backup", backup.name, error)
                reason = describe_error(error)
            self._failed_at[backup.name] = now
            self._backup_versions.pop(backup.name, None)
            archived = self._with_error(backup, error, reason)
        if not await self._record(backup, archived):
            self._failed_at[backup.name] = now
            self._backup_versions.pop(backup.name, None)

    def _with_error(self, backup: Resource, error: Exception, reason: str) -> BackupProgress:
        """Return a backup's recorded progress with the error that has stopped it."""
        view = self._store.view
        progress = structs.replace(
            view.backup_progress(backup.name), fault=reason, is_location_wrong=UNSET
        )
        if not (isinstance(error, InvalidDocument) and error.problems[0].field == LOCATION):
            return progress
        return structs.replace(progress, fault=error.problems[0].reason, is_location_wrong=True)

    async def _record(self, backup: Resource, archived: BackupProgress) -> bool:
        """Record a backup's progress in the Raft log, and return whether that succeeded."""
        command = NoteBackup(epoch=self._epoch(), backup=backup.name, archived=archived)
        try:
            return accepted(await self._store.propose(command, actor=self._node))
        except ChronosError as error:
            log.warning(
                "backup progress could not be recorded", backup=backup.name, error=str(error)
            )
            return False

    async def _update_backup(
        self, backup: Resource, spec: BackupSpec, archived: BackupProgress, *, wants_state: bool
    ) -> BackupProgress:
        """Bring a backup up to date with the latest log entry.

        Raises:
            ChronosError: the location cannot be opened, or the history has not caught up.
            InvalidDocument: the storage returned an error, or expected files are missing.
        """
        location = await self._locations.find(spec)
        folder, cluster = self._folder / backup.name, self._membership()
        own_files = filter(None, [archived.chain])
        claimant = Claimant.of(cluster, self._data_dir, backup, own_files)
        url = f"{location.endpoint}/{spec.place}"
        found = await asyncio.to_thread(
            describe_location, location, url, self._node, self._data_dir
        )
        changed_us = await asyncio.to_thread(last_change_us, location)
        # A bucket that responds is the real one, even if a lifecycle rule has emptied it.
        is_new = location.is_bucket or may_be_empty(
            backup, archived, found, may_be_per_node=len(cluster.voters) > 1, changed_us=changed_us
        )
        task = TransferTask(place=location, claimant=claimant, may_be_empty=is_new)
        await asyncio.to_thread(_recreate_directory, folder)
        known_location, results = self._results.get(backup.name, (None, None))
        # A new copier compares all results with the location, and an earlier one only new ones.
        if results is None or wants_state or location != known_location:
            results = self._open_results(location, claimant)
            self._results[backup.name] = location, results
        async with WorkerProcess(UPLOAD, BackupFile, folder, nice=NICE) as worker:
            uploader = BackupUploader(worker, task, folder, results, public_key_of(backup))
            advanced = None if wants_state else await self._write_increment(uploader, archived)
            if advanced:
                written = advanced
            else:
                chains = await uploader.prune_and_list()
                archived = await self._note_loss(backup, archived, found, chains)
                written = await self._write_snapshot(uploader, backup, archived, chains)
            is_test_due = not spec.daily_at and self._clock.now_us() - written.checked_us >= DAY_US
            if is_test_due or not advanced:
                await self._test_restore(backup, location, written.chain)
                written = await self._prune(uploader, spec, written)
        used = with_earlier_writers(found, archived)
        return structs.replace(
            written,
            location=used,
            fault=results.problem,
            is_location_wrong=UNSET,
            emptied_us=archived.emptied_us,
        )

    async def _note_loss(
        self,
        backup: Resource,
        recorded: BackupProgress,
        found: UsedLocation,
        chains: Sequence[Chain],
    ) -> BackupProgress:
        """Record that a location has lost its backups, before a new one hides that."""
        is_lost = was_written_here(found, recorded) and not any(chain.states for chain in chains)
        if not (is_lost and self._store.view.rules().notes_emptied_backups):
            return recorded
        log.warning("earlier backups are gone", backup=backup.name)
        noted = structs.replace(recorded, emptied_us=self._clock.now_us())
        await self._record(backup, noted)
        return noted

    async def _write_increment(
        self, uploader: BackupUploader, recorded: BackupProgress
    ) -> BackupProgress | None:
        """Add the latest changes to the current chain. Return None if it needs a snapshot."""
        for chain in await uploader.prune_and_list(only=recorded.chain):
            if resumed := uploader.resume(chain, recorded, self._tail):
                return await self._copy_changes(uploader, chain, resumed)
        log.warning("backup chain is incomplete; starting a new one", chain=recorded.chain)
        return None

    async def _write_snapshot(
        self,
        uploader: BackupUploader,
        backup: Resource,
        recorded: BackupProgress,
        chains: Sequence[Chain],
    ) -> BackupProgress:
        folder, cluster = self._folder / backup.name, self._membership()
        chain, archived = await self._continue_chain(uploader, backup, chains, recorded)
        if cluster.log_id:
            await uploader.send(chain.name, Identity(cluster.log_id), msgspec.json.encode(cluster))
        index = await self._copy_state(folder / STATE)
        point = Piece(STATE, 0, index, self._tail.time_at(index) or self._store.view.now_us)
        await self._copy_modules(uploader, chain)
        await self._copy_outside_log(uploader, chain)
        if archived.through:
            await self._copy_log(uploader, chain, archived, point)
        await self._copy_history(uploader, archived, point)
        (folder / STATE).rename(folder / point.name)
        await uploader.send(chain.name, point)
        return structs.replace(archived, point=index, point_us=point.at_us, rows=index)

    async def _test_restore(self, backup: Resource, location: StorageLocation, chain: str) -> None:
        try:
            async with WorkerProcess(
                VERIFY, BackupFile, self._folder / backup.name, nice=NICE
            ) as worker:
                async for _ in worker.request(VerifyTask(place=location, chain=chain)):
                    pass
        except InvalidDocument as error:
            if error.problems[0].field != DAMAGED:
                raise
            self._damaged.add((backup.name, chain))
            raise CorruptData(
                f"the test restore failed: {error.problems[0].reason}; check the storage. "
                "A new full backup starts within a minute"
            ) from error

    async def _prune(
        self, uploader: BackupUploader, spec: BackupSpec, verified: BackupProgress
    ) -> BackupProgress:
        """Delete expired chains, and return the progress that the remaining files prove."""
        old_us = self._clock.now_us() - parse_duration(spec.keep)
        chains = await uploader.prune_and_list()
        if expired := {chain.name for chain in chains if chain.last_us < old_us} - {verified.chain}:
            chains = await uploader.prune_and_list(remove=sorted(expired))
        end = RestorePlan.up_to([chain for chain in chains if chain.name == verified.chain]).end
        result_bytes = await uploader.results.expire(chains[0].begun_us)
        restorable = (
            state.at_us for chain in chains for state in chain.states[:1] if chain.plan(state.at_us)
        )
        return structs.replace(
            verified,
            since_us=next(restorable, verified.point_us),
            through=end.upto,
            through_us=end.at_us,
            size=sum(chain.size for chain in chains) + result_bytes,
            checked_us=self._clock.now_us(),
        )

    async def _continue_chain(
        self,
        uploader: BackupUploader,
        backup: Resource,
        chains: Sequence[Chain],
        recorded: BackupProgress,
    ) -> tuple[Chain, BackupProgress]:
        """Bring this cluster's chain up to date, and return where the next snapshot belongs."""
        cluster, now = self._membership(), self._clock.now_us()
        # Chains of earlier releases have no log ID. A restored cluster must not take them for its
        # own.
        own_logs = (cluster.log_id,) if cluster.restored_us else (cluster.log_id, "")
        for chain in reversed(chains):
            if chain.log_id not in own_logs or not chain.states:
                continue
            # A chain that cannot be restored is not continued.
            if (backup.name, chain.name) in self._damaged or not chain.plan():
                break
            if resumed := uploader.resume(chain, recorded, self._tail):
                if advanced := await self._copy_changes(uploader, chain, resumed):
                    await self._record(backup, advanced)
                if now - chain.begun_us < CHAIN_AGE_MAX_US:
                    return chain, advanced or resumed
                break
        # Chains are ordered by their start, so the new one comes last even if the clock went back.
        begun_us = max([now, *(chain.begun_us + SECOND_US for chain in chains)])
        return Chain(chain_name(begun_us)), BackupProgress(chain=chain_name(begun_us))

    async def _copy_changes(
        self, uploader: BackupUploader, chain: Chain, archived: BackupProgress
    ) -> BackupProgress | None:
        await self._copy_modules(uploader, chain)
        return await self._copy_log(uploader, chain, archived)

    async def _copy_log(
        self,
        uploader: BackupUploader,
        chain: Chain,
        archived: BackupProgress,
        point: Piece | None = None,
    ) -> BackupProgress | None:
        """Upload new log entries, at least up to `point`. Return None if some are already gone."""
        lines = self._tail.after(archived.through)
        if lines is None:
            return None
        ends = [(line.entry, line.at_us) for line in lines[-1:]]
        ends += [(point.upto, point.at_us)] if point else []
        if not ends or max(ends)[0] <= archived.through:
            return archived
        upto, at_us = max(ends)
        piece = Piece(LOG, archived.through, upto, at_us)
        await self._copy_outside_log(uploader, chain)
        await uploader.send(archived.chain, piece, await asyncio.to_thread(pack_entries, lines))
        return structs.replace(archived, through=upto, through_us=at_us)

    async def _copy_modules(self, uploader: BackupUploader, chain: Chain) -> None:
        """Upload the plugin modules that a backup lacks, before the files that refer to them."""
        named = modules_of(self._store.view.resources(PLUGIN))
        for digest in sorted(named - chain.modules):
            data = await asyncio.to_thread(self._modules.read, digest)
            if data is None:
                raise NotReady(f"plugin module {digest[:12]} has not reached this node yet")
            await uploader.send(chain.name, Module(digest), data)
            chain.modules.add(digest)

    async def _copy_outside_log(self, uploader: BackupUploader, chain: Chain) -> None:
        """Upload what log entries only refer to. Call this once the next file's are known."""
        await self._copy_keys(uploader, chain)
        await self._copy_code(uploader, chain)
        await uploader.results.copy()

    async def _copy_keys(self, uploader: BackupUploader, chain: Chain) -> None:
        sealed = await asyncio.to_thread(seal_key_file, self._data_dir, uploader.recovery_key)
        if sealed and (piece := SealedKeys(sealed.version)) not in chain.keys:
            await uploader.send(chain.name, piece, sealed.data)
            chain.keys.add(piece)

    async def _copy_code(self, uploader: BackupUploader, chain: Chain) -> None:
        for code, path in (await self._find_code()).items():
            if code not in chain.code:
                await uploader.send(chain.name, code, await asyncio.to_thread(path.read_bytes))
                chain.code.add(code)

    async def _copy_history(
        self, uploader: BackupUploader, archived: BackupProgress, point: Piece
    ) -> None:
        """Upload the history rows of all log entries up to a snapshot."""
        after = archived.rows
        written = await asyncio.to_thread(self._history.wait_for, point.upto, HISTORY_TIMEOUT_S)
        if not written:
            raise NotReady(
                "the run history has not caught up with the snapshot; the backup will be retried"
            )
        while after < point.upto:
            data = await asyncio.to_thread(self._history.export_range, after, point.upto)
            piece = Piece(ROWS, after, packed_range_end(data), point.at_us)
            await uploader.send(archived.chain, piece, data)
            after = piece.upto


def _recreate_directory(folder: Path) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    folder.mkdir(mode=0o700, parents=True)
