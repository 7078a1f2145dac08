"""How far anomaly detection has come. The subprocess saves it after each round for the leader."""

from __future__ import annotations

from pathlib import Path
from typing import Final

import msgspec

from engine.core.files import write_atomically

PROGRESS_FILE: Final = "examined-jobs.json"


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
        write_atomically(export_dir / PROGRESS_FILE, msgspec.json.encode(self))

    @classmethod
    def load(cls, export_dir: Path) -> AnalysisProgress:
        """Return the saved progress."""
        return msgspec.json.decode((export_dir / PROGRESS_FILE).read_bytes(), type=cls)
