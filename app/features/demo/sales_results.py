"""Produces the files and logs of the demo's pipeline by running it, and stores the files."""

from __future__ import annotations

import io
import subprocess
import tempfile
from collections.abc import Sequence
from datetime import date
from pathlib import Path
from typing import Final, NamedTuple

import pyarrow.parquet as pq

from app.features.demo.sales_code import NAMESPACE, SalesCode
from app.features.demo.sales_runner import STEPS
from app.features.files.profiles import row_counts
from engine.core.errors import NotReady
from engine.core.program import program
from engine.files.code_archive import CodeArchive
from engine.files.store import Area, ContentStore
from engine.model.runs.report import AttemptReport, StoredFile
from engine.model.runs.stack import STACK_FILE
from engine.model.runs.tables import TableColumn, TableProfile

RUNNER: Final = "app.features.demo.sales_runner"
TIMEOUT_S: Final = 90.0
SQL_TYPES: Final = {"INT64": "BIGINT", "DOUBLE": "DOUBLE", "BYTE_ARRAY": "VARCHAR"}
"""DuckDB's names for the Parquet types of the pipeline's columns."""


class StepResult(NamedTuple):
    """What a step has left. `report` has its stored files, with their profiles and row counts."""

    step: str
    log: str
    report: AttemptReport

    @property
    def has_failed(self) -> bool:
        return any(file.name == STACK_FILE for file in self.report.files)


def run_pipeline(
    store: ContentStore, days_by_code: Sequence[tuple[SalesCode, Sequence[date]]]
) -> dict[date, list[StepResult]]:
    """Run each version for its days, and return the results of each day's steps. Blocks.

    Raises:
        NotReady: the pipeline could not be run, or its files could not be stored.
    """
    try:
        with tempfile.TemporaryDirectory(prefix="chronos-demo-") as name:
            root = Path(name).resolve()
            folders = [_prepare(root, code, days) for code, days in days_by_code if days]
            subprocess.run(
                program(RUNNER, *map(str, folders)),
                stdin=subprocess.DEVNULL,
                capture_output=True,
                text=True,
                timeout=TIMEOUT_S,
                check=True,
            )
            return {
                date.fromisoformat(day.name): [
                    _stored_result(store, day / step) for step in STEPS if (day / step).exists()
                ]
                for day in root.glob("*/days/*")
            }
    except subprocess.CalledProcessError as error:
        reason = error.stderr.strip().rpartition("\n")[2] or f"exit status {error.returncode}"
    except subprocess.TimeoutExpired:
        reason = f"it took more than {TIMEOUT_S:g} s"
    except OSError as error:
        reason = str(error)
    raise NotReady(
        f"the demo is only partly loaded, because its pipeline could not be run ({reason}); "
        "load the demo again"
    )


def _prepare(root: Path, code: SalesCode, days: Sequence[date]) -> Path:
    folder = root / code.digest[:12]
    (folder / "code").mkdir(parents=True)
    CodeArchive(io.BytesIO(code.archive)).unpack(folder / "code")
    for day in days:
        (folder / "days" / day.isoformat()).mkdir(parents=True)
    return folder


def _stored_result(store: ContentStore, folder: Path) -> StepResult:
    files = []
    for path in sorted(filter(Path.is_file, folder.rglob("*"))):
        content = path.read_bytes()
        files.append(
            StoredFile(
                name=path.relative_to(folder).as_posix(),
                size_bytes=len(content),
                digest=store.add(Area.FILES, NAMESPACE, [content]).digest,
                table=_profile(path) if path.suffix == ".parquet" else None,
            )
        )
    log = folder.with_suffix(".log").read_text(encoding="utf-8", errors="replace")
    return StepResult(
        folder.name, log, AttemptReport(files=tuple(files), metrics=row_counts(files))
    )


def _profile(path: Path) -> TableProfile:
    """Profile a table that has no missing values. The SQL sandbox would take seconds for all."""
    metadata = pq.read_metadata(path)
    columns = (
        TableColumn(name=column.name, type=SQL_TYPES[column.physical_type])
        for column in metadata.schema
    )
    return TableProfile(rows=metadata.num_rows, columns=tuple(columns))
