"""Stores how far anomaly detection has come, in files next to the exported history.

The files are local to a node. Without them, imported runs are examined again, and
the anomalies that are already recorded are left out.
"""

from __future__ import annotations

from pathlib import Path
from typing import Final

import msgspec

from engine.core.files import write_atomically
from engine.core.ids import Instant, JobId
from engine.history.queries.imported import ImportedName
from engine.model.finding import Finding

PROGRESS_FILE: Final = "examined-imports.json"
ANALYSIS_FILE: Final = "examined-jobs.json"
PENDING_FILE: Final = "examined-imports.pending"
"""An empty file that exists while runs remain, so that the node need not read the progress."""


class JobProgress(msgspec.Struct):
    """How far a job's imported runs have been examined.

    Attributes:
        imported: the job's name, if it exists only in imported runs.
        label: the label of its latest import.
        queued_us: when that import was noticed.
        after_us: the runs that are due after this time remain to be examined.
        last_us: the fire time of the last imported run.
        tracked: the anomalies that the examination continues with.
    """

    imported: ImportedName | None
    label: str
    queued_us: Instant
    after_us: Instant
    last_us: Instant
    tracked: list[Finding] = []
    is_done: bool = False

    def finish(self) -> None:
        """Mark the job's imported runs as examined."""
        self.is_done, self.tracked = True, []


class ImportProgress(msgspec.Struct):
    """The progress of every job that had runs imported up to the log entry `index`."""

    index: int = 0
    jobs: dict[JobId, JobProgress] = {}


def load_progress(export_dir: Path) -> ImportProgress:
    """Return the saved progress, or none if its file is missing or damaged."""
    try:
        return msgspec.json.decode((export_dir / PROGRESS_FILE).read_bytes(), type=ImportProgress)
    except FileNotFoundError, msgspec.DecodeError:
        return ImportProgress()


def save_progress(export_dir: Path, progress: ImportProgress) -> None:
    """Save the progress, if anything was ever imported."""
    if progress.jobs:
        write_atomically(export_dir / PROGRESS_FILE, msgspec.json.encode(progress))
    if all(job.is_done for job in progress.jobs.values()):
        (export_dir / PENDING_FILE).unlink(missing_ok=True)
    else:
        (export_dir / PENDING_FILE).touch()


def has_unexamined_imports(export_dir: Path) -> bool:
    """Return whether imported runs are waiting to be examined."""
    return (export_dir / PENDING_FILE).exists()


class AnalysisProgress(msgspec.Struct):
    """The number of jobs that have runs, and of those that were examined, by namespace.

    Attributes:
        index: the last log entry whose runs are counted, or None before the first round.
        has_failed: whether the latest round failed.
        is_behind: whether runs were imported after `index`, or no round has ended yet.
    """

    index: int | None = None
    jobs: dict[str, int] = {}
    examined: dict[str, int] = {}
    has_failed: bool = False
    is_behind: bool = False

    def save(self, export_dir: Path) -> None:
        """Write the progress next to the exported history."""
        write_atomically(export_dir / ANALYSIS_FILE, msgspec.json.encode(self))

    @classmethod
    def load(cls, export_dir: Path) -> AnalysisProgress:
        """Return the saved progress."""
        return msgspec.json.decode((export_dir / ANALYSIS_FILE).read_bytes(), type=cls)
