"""Opens a node's DuckDB history file, applies migrations and handles a damaged file.

The engine process must only open the file through DuckDB. DuckDB uses a POSIX lock, which is
silently released when any other descriptor of the file is closed.
"""

from __future__ import annotations

import contextlib
import logging
import shutil
from pathlib import Path
from typing import Final

import duckdb

from engine.core.clock import Clock
from engine.core.errors import CorruptData
from engine.core.quarantine import quarantine_files
from engine.history.migrations.schema import migrate
from engine.history.storage.memory_limits import HISTORY_MB, memory_limit
from engine.model.parameter import quote_literal

ROW_GROUP_SIZE: Final = 40_960  # a checkpoint rewrites the growing row group: keep it small
CHECKPOINT_BYTES: Final = 32_000_000
CHECKPOINT_DISK_SHARE: Final = 0.05
"""On a tiny disk, checkpoints are smaller, so that they fit into the space that logs leave free."""
ALLOCATOR_FLUSH_THRESHOLD: Final = "8MB"  # freed memory above this is returned to the OS
VERIFIED_BYTES_MAX: Final = 64 << 20
"""Largest history file that is verified in full when opened. Larger ones are verified on read."""

_CORRUPTION_MESSAGES: Final = (
    *("corrupt", "checksum", "not a valid duckdb", "deserializ", "serialization error"),
    "could not read enough bytes",  # the file was truncated
)
_DAMAGED: Final = ".damaged"  # marker file; the next start quarantines the history
_log = logging.getLogger(__name__)


def open_database(
    data_dir: Path, clock: Clock, *, alone: bool = False
) -> tuple[duckdb.DuckDBPyConnection, list[str]]:
    """Open `data_dir/history.duckdb`, creating and migrating it if needed.

    Return the connection and the names of any quarantined files. If DuckDB cannot read the file, it
    is quarantined, a critical message is logged, and a new file is created. The rows are then
    restored from peers and from the Raft log.

    Args:
        data_dir: the directory of the file; created if missing.
        clock: provides the timestamp in the names of quarantined files.
        alone: whether the node has no peers, in which case a damaged file is an error.

    Raises:
        CorruptData: the file is damaged, and this node has no peers.
        Incompatible: a newer build wrote the file; start that build instead.
        duckdb.Error: the file is in use by another process, or there is a disk error.
    """
    data_dir.mkdir(parents=True, exist_ok=True)
    (data_dir / "export").mkdir(exist_ok=True)
    file = data_dir / "history.duckdb"
    marker = file.with_name(file.name + _DAMAGED)
    damage = marker.read_text(encoding="utf-8") if marker.exists() else ""
    if not damage:
        try:
            return _open(file, data_dir), []
        except duckdb.Error as error:
            if not _is_broken(error):
                raise
            damage = str(error)
    if alone:
        raise CorruptData(
            f"{file} is damaged, and this node has no peers to restore its rows from: "
            f"{damage}. Restore a backup (chronos restore), or remove {file.name}*. "
            "Removing it keeps jobs and unfinished runs, but only the history that is "
            "still in the Raft log"
        )
    quarantined = quarantine_files(data_dir, f"{file.name}*", clock.now_us())
    _log.critical(
        "the history file cannot be read and starts empty; rows are restored from peers "
        "and the log. Quarantined: %s. Reason: %s",
        ", ".join(quarantined),
        damage,
    )
    return _open(file, data_dir), quarantined


def mark_history_damaged(data_dir: Path, reason: str) -> None:
    """Record that a corrupt block was found, so that the next start quarantines the history."""
    (data_dir / f"history.duckdb{_DAMAGED}").write_text(reason, encoding="utf-8")


def is_corruption_error(error: duckdb.Error) -> bool:
    """Return whether a DuckDB error means that the open history file is corrupt."""
    kinds = (duckdb.IOException, duckdb.SerializationException, duckdb.FatalException)
    return isinstance(error, kinds) and any(
        sign in str(error).lower() for sign in _CORRUPTION_MESSAGES
    )


def is_fatal_error(error: duckdb.Error) -> bool:
    """Return whether a DuckDB error has left the open history permanently unusable."""
    return isinstance(error, duckdb.FatalException | duckdb.InternalException) or (
        "invalidated" in str(error)
    )


def _open(file: Path, data_dir: Path) -> duckdb.DuckDBPyConnection:
    connection = duckdb.connect(
        ":memory:",
        config={
            "memory_limit": memory_limit(HISTORY_MB),
            "threads": "2",
            "max_vacuum_tasks": "0",  # until `configure_merges` has found that they fit
            "allocator_background_threads": "true",
            "allocator_flush_threshold": ALLOCATOR_FLUSH_THRESHOLD,
            "allocator_bulk_deallocation_flush_threshold": ALLOCATOR_FLUSH_THRESHOLD,
            "temp_directory": str(data_dir / "tmp"),
            "autoinstall_known_extensions": "false",
            "autoload_known_extensions": "false",
            "allow_community_extensions": "false",
            "allow_persistent_secrets": "false",
            "python_enable_replacements": "false",
        },
    )
    log = file.with_name(file.name + ".wal")
    replayed = log.exists() and log.stat().st_size
    try:
        for extension in ("parquet", "json", "icu"):
            connection.execute(f"LOAD {extension}")
        connection.execute(
            f"ATTACH {quote_literal(str(file))} AS h (ROW_GROUP_SIZE {ROW_GROUP_SIZE})"
        )
        connection.execute("USE h")
        threshold = int(shutil.disk_usage(data_dir).total * CHECKPOINT_DISK_SHARE)
        threshold = min(threshold or CHECKPOINT_BYTES, CHECKPOINT_BYTES)  # a size may be unknown
        connection.execute(f"SET GLOBAL checkpoint_threshold='{threshold}B'")
        connection.execute("SET GLOBAL TimeZone='UTC'")
        if replayed:
            # After a failed flush, data can be readable without being on disk. Write the rows of a
            # replayed WAL again before the watermark is trusted.
            connection.execute("CHECKPOINT h")
        migrate(connection)
        _verify(connection, file)
        export = quote_literal(f"{data_dir / 'export'}/")
        connection.execute(f"SET GLOBAL allowed_directories=[{export}]")
        connection.execute("SET GLOBAL enable_external_access=false")
        connection.execute("SET GLOBAL allowed_configs=['memory_limit', 'max_vacuum_tasks']")
        connection.execute("SET GLOBAL lock_configuration=true")
    except BaseException:
        with contextlib.suppress(duckdb.Error):
            connection.close()
        raise
    return connection


def _verify(connection: duckdb.DuckDBPyConnection, file: Path) -> None:
    """Read every block of a small history file, so that corruption is detected at startup."""
    if file.stat().st_size > VERIFIED_BYTES_MAX:
        return
    names = connection.execute(
        "SELECT schema_name, table_name FROM duckdb_tables() "
        "WHERE database_name = 'h' AND estimated_size > 0"  # an empty table has no blocks
    ).fetchall()
    for schema, name in names:
        # trusted table names
        connection.execute(f'SELECT max(hash(row_)) FROM h."{schema}"."{name}" row_')  # noqa: S608


def _is_broken(error: duckdb.Error) -> bool:
    if isinstance(error, duckdb.InternalException | duckdb.SerializationException):
        return True
    text = str(error).lower()
    return any(sign in text for sign in _CORRUPTION_MESSAGES)
