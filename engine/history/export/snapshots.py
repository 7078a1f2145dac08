"""Hard links that keep exported files readable during a query.

The exporter deletes small segments when it merges them. A short query then starts again, but a
streamed one has already sent rows. The file of the jobs is often replaced under the same name, and
DuckDB opens a file several times, so every query reads that one through a link.
"""

from __future__ import annotations

import shutil
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from engine.history.export.manifest import live_paths
from engine.history.storage.schema import JOBS

SNAPSHOTS: Final = ".snapshots"
"""The folder of the links, within the export folder. A node deletes it when it starts."""
LINK_TRIES: Final = 5


def table_paths(export_dir: Path, table: str) -> list[Path]:
    """Return the current Parquet files of an exported table, in log order."""
    if table != JOBS.name:
        return live_paths(export_dir, table)
    file = export_dir / table / "jobs.parquet"
    return [file] if file.exists() else []


@contextmanager
def snapshot(export_dir: Path, tables: Iterable[str]) -> Iterator[dict[str, list[str]]]:
    """Provide paths for the current files of each table, which stay valid until the block ends.

    If the files cannot be linked, as on a full disk, these are their own paths, and a query fails
    if one of them is merged before it is read.
    """
    folder = None
    with suppress(OSError):
        (export_dir / SNAPSHOTS).mkdir(exist_ok=True)
        folder = Path(tempfile.mkdtemp(dir=export_dir / SNAPSHOTS))
    try:
        yield {table: [*map(str, _link_table(export_dir, table, folder))] for table in tables}
    finally:
        if folder is not None:
            shutil.rmtree(folder, ignore_errors=True)


def _link_table(export_dir: Path, table: str, folder: Path | None) -> list[Path]:
    if folder is not None:
        for attempt in range(LINK_TRIES):
            with suppress(OSError):  # normally because a merge has just deleted a file
                return [
                    _link(path, folder / str(attempt) / path.relative_to(export_dir))
                    for path in table_paths(export_dir, table)
                ]
    return table_paths(export_dir, table)


def _link(path: Path, link: Path) -> Path:
    link.parent.mkdir(parents=True, exist_ok=True)
    link.hardlink_to(path)
    return link
