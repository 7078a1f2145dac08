"""Point-in-time restore of a node's data directory from the pieces of a backup."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Final, NamedTuple

import structlog
from msgspec import structs

from app.features.backups.later_runs import LaterRuns
from app.features.backups.lineage import select_chains, writer_of
from app.features.backups.pieces import Chain, Module, PackedCode, RestorePlan
from app.features.backups.reading import entries, load, load_rows
from app.features.backups.restored_folders import restore_folders
from app.features.backups.restored_keys import KeySources
from app.features.backups.restored_results import restore_results
from app.features.backups.storage import Storage
from app.features.plugins.catalog import modules_of
from app.features.plugins.files import ModuleFiles
from app.node.datadir import STAGING
from engine.core.clock import SystemClock
from engine.core.errors import CorruptData
from engine.core.ids import Instant, new_request_id
from engine.core.version import LEVEL
from engine.federation.register import Register
from engine.files.store import Area, ContentStore, chunks_of
from engine.history.store import History
from engine.model.resource import PLUGIN, REGION
from engine.raft.membership import StoredMembership, write_membership
from engine.raft.pysync.bootstrap import write_initial_state
from engine.raft.replica import Replica
from engine.state.entry import Entry, encode
from engine.state.messages import Command, Rejected
from engine.state.messages.backups import SkipLaterRuns
from engine.state.messages.regions import NoteRegister
from engine.state.messages.resources import ApplyResources
from engine.state.view import View

log = structlog.get_logger(__name__)

HISTORY_TIMEOUT_S: Final = 3_600.0
HISTORY_LAG_MAX: Final = 50_000
"""Number of log entries by which the history may lag before log replay pauses."""


class RestoredPosition(NamedTuple):
    """The log index and time to which a data directory was restored."""

    entry: int
    at_us: Instant


def restore(
    storage: Storage,
    data_dir: Path,
    until_us: Instant | None = None,
    *,
    is_new_region: bool = False,
    chain_name: str = "",
    repeats_runs: bool = False,
    keys: KeySources | None = None,
    report: Callable[[str], object] = lambda _: None,
) -> RestoredPosition:
    """Restore a data directory to a point in time, by default the backup's latest.

    Args:
        storage: the location of the backup.
        data_dir: the node's data directory, which must be empty.
        until_us: the point in time to restore.
        is_new_region: whether the result will be a new cluster alongside the original one.
        chain_name: selects a cluster by its newest chain, if several have written to the location.
        repeats_runs: whether the runs that followed `until_us` may run again.
        keys: the sources of the encryption keys. Without any, the keys are not restored.
        report: receives the lines that describe those runs, and the files that are left out.

    Raises:
        NotInBackup: the backup does not cover that time.
        CorruptData: a piece is damaged.
    """
    chains = select_chains(storage, chain_name)
    way = RestorePlan.up_to(chains, until_us)
    chain = next(candidate for candidate in chains if candidate.name == way.chain)
    identity = writer_of(storage, chain).successor()
    history = History(data_dir, node="restored", clock=SystemClock(), export_every_s=0)
    history.start()
    try:
        for piece in way.rows:
            load_rows(storage, way.chain, piece, history.import_range)
        replica = Replica(watermark=lambda: history.progress.watermark, on_gap=_raise_history_gap)
        replica.subscribe(history.project)
        load(storage, way.chain, way.state, replica.restore)
        reached = RestoredPosition(way.state.upto, way.state.at_us)
        for line in entries(storage, way.chain, way.log, way.state.upto):
            if until_us is not None and line.at_us > until_us:
                break
            replica.apply(line.entry, line.raw)
            reached = RestoredPosition(line.entry, line.at_us)
            if history.lag > HISTORY_LAG_MAX:
                history.wait_for(line.entry - HISTORY_LAG_MAX // 2, HISTORY_TIMEOUT_S)
        if keys:
            keys.restore(replica.view, _sealed_keys(storage, chains), data_dir)
        if until_us is not None:
            later = LaterRuns(storage, replica.view, report)
            later.read(chains[chains.index(chain) :], data_dir)
            later.describe(are_repeated=repeats_runs)
            if not repeats_runs:
                reached = _apply(replica, reached, later.commands(), replica.view.level())
        if is_new_region:
            reached = _detach_from_regions(replica, reached)
            # The original keeps running.
            identity = structs.replace(identity, former_members=(), former_log_ids=())
        if not history.wait_for(reached.entry, HISTORY_TIMEOUT_S):
            raise CorruptData(
                "the restored run history could not be written to disk: "
                f"{history.writer.write_error or 'the write timed out'}"
            )
        if erased := replica.view.erased_names():
            history.forget(erased)  # the backed-up rows may predate the erasure
        _put_modules(storage, chain, modules_of(replica.view.resources(PLUGIN)), data_dir)
        _put_code(storage, chain, data_dir)
        _warn_about_missing_code(replica.view, chain)
        folders = restore_folders(storage, replica.view, reached.at_us, data_dir, report)
        reached = _apply(replica, reached, [*folders], replica.view.level())
        kept_dir = data_dir.parent if data_dir.name == STAGING else None
        restore_results(storage, replica.view, history, kept_dir, report)
        write_initial_state(data_dir / "raft", reached.entry, replica.snapshot())
        write_membership(data_dir / "raft", StoredMembership(identity))
    finally:
        history.stop()
    return reached


def _sealed_keys(storage: Storage, chains: Iterable[Chain]) -> list[bytes]:
    """Return the copies of `secrets.key` in all chains. A later one has the earlier keys too."""
    names = (f"{chain.name}/{keys.name}" for chain in chains for keys in chain.keys)
    return [b"".join(storage.chunks(name)) for name in names]


def _put_modules(storage: Storage, chain: Chain, named: Iterable[str], data_dir: Path) -> None:
    """Restore plugin modules from a backup chain into the data directory."""
    files = ModuleFiles(data_dir / "plugins")
    for digest in chain.modules.intersection(named):
        name = f"{chain.name}/{Module(digest).name}"
        with storage.local(name) as path:
            if files.store(path.read_bytes()) != digest:
                raise CorruptData(f"the backup file {name} is damaged")


def _put_code(storage: Storage, chain: Chain, data_dir: Path) -> None:
    """Restore the code of jobs. The node deletes any that is newer than the restored state."""
    store = ContentStore(data_dir, SystemClock())
    for code in sorted(chain.code):
        name = f"{chain.name}/{code.name}"
        with storage.local(name) as path, path.open("rb") as file:
            if store.add(Area.CODE, code.namespace, chunks_of(file)).digest != code.digest:
                raise CorruptData(f"the backup file {name} is damaged")


def _warn_about_missing_code(view: View, chain: Chain) -> None:
    for job in view.jobs():
        if job.spec.code and PackedCode(job.namespace, job.spec.code.digest) not in chain.code:
            name = f"{job.namespace}/{job.name}"
            log.warning("the backup lacks the code of a job; apply that job again", job=name)


def _detach_from_regions(replica: Replica, reached: RestoredPosition) -> RestoredPosition:
    """Remove all regions from a restored cluster, so that it does not act as the original."""
    view = replica.view
    forget = ApplyResources(delete=tuple(region.key for region in view.resources(REGION)))
    alone = NoteRegister(epoch=view.epoch, register=Register())
    return _apply(replica, reached, (forget, alone) if forget.delete else (), LEVEL)


def _apply(
    replica: Replica, reached: RestoredPosition, commands: Iterable[Command], level: int
) -> RestoredPosition:
    """Apply commands to a restored state. They become part of its snapshot, not of a log."""
    view, entry = replica.view, reached.entry
    for command in commands:
        entry += 1
        log_entry = Entry(
            at=reached.at_us,
            actor="restore",
            request_id=new_request_id(),
            command=command,
            level=level,
            clock=view.clock,
            replaced_level=view.replaced_level,
        )
        result = replica.apply(entry, encode(log_entry))
        if isinstance(result, Rejected) and isinstance(command, SkipLaterRuns):
            raise CorruptData(
                f"the runs after this time cannot be skipped: {result.message}; restore with "
                "--repeat-runs, start with --standby, and release the node with --from-now"
            )
    return RestoredPosition(entry, reached.at_us)


def _raise_history_gap(held: int, through: int) -> None:
    raise CorruptData(
        f"the backup has history only up to log entry {held}, but its snapshot needs it up to "
        f"{through}"
    )
