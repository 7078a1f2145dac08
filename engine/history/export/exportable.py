"""The parts of `History` that the exporter's thread uses."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager
from pathlib import Path
from typing import TYPE_CHECKING, Protocol

from engine.history.retention.policy import Prunable, Retention

if TYPE_CHECKING:
    import duckdb

    from engine.history.export.jobs import JobsSource
    from engine.history.retention.cold_cache import ColdStorageCache
    from engine.history.storage.derived import DerivedTableUpdater
    from engine.history.storage.progress import WriteProgress


class Exportable(Prunable, Protocol):
    """A history that can be exported, pruned and compacted. `History` describes the members."""

    data_dir: Path
    retention_error: str
    is_standby: Callable[[], bool]
    bytes_max: Callable[[], Mapping[str, int]]
    sizes: Mapping[str, int]
    derived_tables: DerivedTableUpdater
    jobs_source: JobsSource | None
    cold_storage: ColdStorageCache

    @property
    def retention(self) -> Retention: ...

    @property
    def watermark(self) -> int: ...

    @property
    def progress(self) -> WriteProgress: ...

    @property
    def job_changes(self) -> int: ...

    @property
    def has_pending_events(self) -> bool: ...

    def catch_up(self) -> None: ...

    def confirmed_retention(self) -> Retention: ...

    def exclusive_transaction(self) -> AbstractContextManager[duckdb.DuckDBPyConnection]: ...
