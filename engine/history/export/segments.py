"""File names of the exported segments, and which of the files are current.

`export/<table>/d=YYYY-MM-DD/seg-<from>-<to>.parquet` holds one table's rows of one day for the log
entries from..to, inclusive. An interrupted compaction leaves its source files next to the merged
file, so a segment whose range lies within another's is ignored.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import dataclass
from pathlib import Path
from typing import Final

_NAME: Final = re.compile(r"seg-([0-9]+)-([0-9]+)\.parquet\Z")


@dataclass(frozen=True, slots=True)
class Segment:
    """An exported Parquet file with the rows of log entries `first` to `last`, inclusive."""

    path: Path
    first: int
    last: int


def segment_path(export_dir: Path, table: str, day: str, first: int, last: int) -> Path:
    """Return the path of a day's Parquet export file for log entries `first` to `last`.

    The names sort in log order.
    """
    return export_dir / table / f"d={day}" / f"seg-{first:012d}-{last:012d}.parquet"


def day_folders(export_dir: Path, table: str) -> list[Path]:
    """Return the daily export folders of a table, oldest first."""
    return sorted((export_dir / table).glob("d=*"))


def segment_of(path: Path) -> Segment | None:
    """Return the log entries that a file's name stands for, or None if it is not a segment."""
    name = _NAME.match(path.name)
    return Segment(path, int(name[1]), int(name[2])) if name else None


def current_segments(segments: Iterable[Segment]) -> list[Segment]:
    """Return a day's segments in log order, without those that a merge has superseded."""
    live: list[Segment] = []
    for segment in sorted(segments, key=lambda segment: (segment.first, -segment.last)):
        if not live or segment.last > live[-1].last:
            live.append(segment)
    return live


def paths_on_disk(export_dir: Path, table: str) -> list[Path]:
    """Return the current segments in a table's folders, in log order, whatever is missing."""
    days = (
        filter(None, map(segment_of, day.glob("seg-*.parquet")))
        for day in day_folders(export_dir, table)
    )
    return [segment.path for day in days for segment in current_segments(day)]
