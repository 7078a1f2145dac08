"""The manifest of the export: which files hold a table's rows, and what each must contain.

Readers use the files that it lists, and fail if one is missing or altered, until the exporter has
written that day again. It is stored beside the export, so it outlives the loss of that folder.
"""

from __future__ import annotations

import time
from collections.abc import Iterable
from pathlib import Path
from typing import Final

import msgspec

from engine.core.errors import NotReady
from engine.core.files import sha256_of, write_atomically
from engine.core.value import Record
from engine.history.export.segments import Segment, current_segments, paths_on_disk, segment_of

FOLDER: Final = "export-manifest"
MARKER: Final = "has-manifests"
"""A file beside the export which shows that a missing manifest was lost."""
READ_TRIES: Final = 5
READ_PAUSE_S: Final = 0.04


class StoredFile(Record, frozen=True):
    """A Parquet file in the export or in cold storage. `name` is its path there."""

    name: str
    rows: int
    size: int
    sha256: str


class ExportedFile(StoredFile, frozen=True):
    """A file of the export. While its modification time is unchanged, readers do not hash it."""

    modified_ns: int

    @classmethod
    def of(cls, export_dir: Path, path: Path, rows: int) -> ExportedFile:
        stat, name = path.stat(), path.relative_to(export_dir).as_posix()
        return cls(
            name=name,
            rows=rows,
            size=stat.st_size,
            sha256=sha256_of(path),
            modified_ns=stat.st_mtime_ns,
        )

    @property
    def day(self) -> str:
        return self.name.split("/")[1].removeprefix("d=")

    @property
    def segment(self) -> Segment:
        segment = segment_of(Path(self.name))
        assert segment is not None
        return segment

    def is_intact(self, export_dir: Path, *, thorough: bool = False) -> bool:
        """Return whether the file is as it was written. `thorough` always compares its hash."""
        path = export_dir / self.name
        try:
            stat = path.stat()
            is_untouched = stat.st_mtime_ns == self.modified_ns and not thorough
            return stat.st_size == self.size and (is_untouched or sha256_of(path) == self.sha256)
        except OSError:
            return False


def manifest_path(export_dir: Path, table: str) -> Path:
    return export_dir.with_name(FOLDER) / f"{table}.json"


def read_manifest(export_dir: Path, table: str) -> list[ExportedFile] | None:
    """Return a table's exported files in log order, or None if it has no readable manifest."""
    try:
        return msgspec.json.decode(
            manifest_path(export_dir, table).read_bytes(), type=list[ExportedFile]
        )
    except FileNotFoundError, msgspec.DecodeError:
        return None


def write_manifest(export_dir: Path, table: str, files: Iterable[ExportedFile]) -> None:
    path = manifest_path(export_dir, table)
    path.parent.mkdir(exist_ok=True)
    write_atomically(path, msgspec.json.encode([*files]))


def current_files(files: Iterable[ExportedFile]) -> list[ExportedFile]:
    """Return one day's files in log order, without those that another one supersedes."""
    by_segment = {file.segment: file for file in files}
    return [by_segment[segment] for segment in current_segments(by_segment)]


def live_paths(export_dir: Path, table: str) -> list[Path]:
    """Return the paths of a table's exported files, in log order.

    Raises:
        NotReady: a file is missing or altered.
    """
    for _ in range(READ_TRIES):
        files = read_manifest(export_dir, table)
        if files is None and not export_dir.with_name(MARKER).exists():  # an earlier release's
            return paths_on_disk(export_dir, table)
        if files is not None and all(file.is_intact(export_dir) for file in files):
            return [export_dir / file.name for file in files]
        time.sleep(READ_PAUSE_S)  # the exporter may be replacing the file just now
    raise NotReady(
        f"an exported file of the table {table} is missing or altered, and this node is writing "
        "it again; try again in a moment, or use another node"
    )
