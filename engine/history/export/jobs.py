"""Exports the current jobs as one Parquet file, which is replaced whenever a job changes."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from datetime import datetime
from functools import lru_cache
from itertools import islice
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, Protocol

import orjson

from engine.core.clock import from_datetime, rfc3339
from engine.core.files import atomic_path
from engine.core.ids import Instant
from engine.history.storage.columns import arrow_array, arrow_table
from engine.history.storage.schema import JOBS
from engine.model.jobs.job import Document, Job
from engine.model.jobs.job_document import job_document
from engine.model.targets import PROTOCOLS, read_options

if TYPE_CHECKING:
    import pyarrow as pa

BURST_RUNS: Final = 500
BURST_POLL_S: Final = 0.1
BURST_POLLS_MAX: Final = 100
ROWS_AT_ONCE: Final = 500
"""Number of jobs converted at once. Larger buffers would need fresh memory pages each time."""
PAGE_BYTES: Final = 256 * 1024  # small for the same reason
PARTS_PER_ROW_GROUP: Final = 4
TIMESTAMP_CACHE_SIZE: Final = 4_096
"""Number of converted timestamps to cache. Many jobs share their creation time or a fire time."""
NO_JOBS: Final = "SELECT {} LIMIT 0".format(
    ", ".join(
        f"NULL::{column.type.replace('JSON', 'VARCHAR')} AS {column.name}"
        for column in JOBS.columns
    )
)
"""A query with the columns of the jobs file, and no rows."""
_RUN_TIMES_START: Final = ',"next_run":'
"""Start of the last two fields of a job's JSON document, the only ones that runs change."""


class JobsSource(Protocol):
    """The current jobs, their health, and the times of their next and last runs."""

    @property
    def changes(self) -> int:
        """A counter that changes whenever any job document may have changed."""
        ...

    def __len__(self) -> int: ...

    def count_open_runs(self) -> int: ...

    def jobs(self) -> Sequence[Job]:
        """Return all jobs. The same object is only returned again if no job has changed."""
        ...

    def run_times(self, job: Job) -> tuple[Instant | None, Instant | None]:
        """Return a job's next fire time and its last one."""
        ...

    def health_lookup(self) -> Callable[[Job], str]:
        """Return a function that gives a job's current health."""
        ...

    def health_key(self) -> object:
        """Return a value that changes when runs or pauses change the health of any job."""
        ...


class JobsFile:
    """The file `export/jobs/jobs.parquet`, which has the public documents of the current jobs."""

    def __init__(self, export_dir: Path) -> None:
        self.path = export_dir / "jobs" / "jobs.parquet"
        self._written: Sequence[Job] | None = None

    def write(self, source: JobsSource) -> None:
        """Replace the file.

        If no job has changed, its rows are copied with new run times and health, which is faster
        than building the documents again.
        """
        import pyarrow as pa  # large, and not needed by an empty node
        import pyarrow.parquet as pq

        jobs = source.jobs()
        is_unchanged = jobs is self._written and self.path.exists()
        self._written = None  # after an error, the old file is not read again
        self.path.parent.mkdir(parents=True, exist_ok=True)
        with (
            atomic_path(self.path) as temporary,
            pq.ParquetWriter(
                temporary,
                JOBS.arrow,
                compression="zstd",
                use_dictionary=False,
                data_page_size=PAGE_BYTES,
                write_batch_size=100,  # rows between checks of the page size
            ) as writer,
        ):
            parts = (self._copied_rows if is_unchanged else _new_rows)(jobs, source)
            parts = _pausing_for_bursts(parts, source)
            while group := list(islice(parts, PARTS_PER_ROW_GROUP)):
                writer.write_table(pa.concat_tables(group))
        self._written = jobs

    def _copied_rows(self, jobs: Sequence[Job], source: JobsSource) -> Iterator[pa.Table]:
        """Yield the rows of the file, which has these jobs, with new run times and health."""
        import pyarrow as pa
        import pyarrow.parquet as pq

        remaining, health_of = iter(jobs), source.health_lookup()
        with pq.ParquetFile(self.path, pre_buffer=False) as file:
            for batch in file.iter_batches(ROWS_AT_ONCE, use_threads=False):
                rows, part = pa.Table.from_batches([batch]), [*islice(remaining, len(batch))]
                configs = [
                    config[: config.rindex(_RUN_TIMES_START)] + _ending(*source.run_times(job))
                    for job, config in zip(part, rows["config"].to_pylist(), strict=True)
                ]
                rows = _with_texts(rows, "config", configs)
                yield _with_texts(rows, "health", [str(health_of(job)) for job in part])


def _pausing_for_bursts(parts: Iterator[pa.Table], source: JobsSource) -> Iterator[pa.Table]:
    """Yield parts of the file, and wait for a limited time if a burst of runs starts meanwhile.

    Both together can keep the Raft thread from the interpreter until the leader is voted out.
    """
    open_runs_max, polls = source.count_open_runs() + BURST_RUNS, 0
    for part in parts:
        yield part
        while source.count_open_runs() > open_runs_max and polls < BURST_POLLS_MAX:
            time.sleep(BURST_POLL_S)
            polls += 1


def _with_texts(rows: pa.Table, column: str, texts: list[str]) -> pa.Table:
    field = JOBS.arrow.field(column)
    return rows.set_column(
        JOBS.names.index(column), field, arrow_array(texts, "VARCHAR", field.type)
    )


def _new_rows(jobs: Sequence[Job], source: JobsSource) -> Iterator[pa.Table]:
    health_of = source.health_lookup()
    for start in range(0, len(jobs), ROWS_AT_ONCE):
        rows = []
        for job in jobs[start : start + ROWS_AT_ONCE]:
            next_us, last_us = source.run_times(job)
            document = job_document(job, next_us=next_us, last_us=last_us)
            rows.append((*_row(document), str(health_of(job))))
        yield arrow_table(JOBS, rows)


@lru_cache(maxsize=TIMESTAMP_CACHE_SIZE)
def _ending(next_us: Instant | None, last_us: Instant | None) -> str:
    """Return the end of a job's JSON document, from `_RUN_TIMES_START` on."""
    times = {"next_run": rfc3339(next_us), "last_run": rfc3339(last_us)}
    return "," + orjson.dumps(times).decode()[1:]


def _row(document: Document) -> tuple[Any, ...]:
    target = document.get("webhook") or {}
    dispatch = document.get("dispatch") or {}
    if order := dispatch.get("report"):
        target = {"url": f"report:{order['kind']}", "method": "WRITE"}
    elif dispatch:
        kind = dispatch["type"]
        read = read_options(kind, dispatch[kind], "", []) if kind in PROTOCOLS else None
        target = {"url": read.address, "method": read.method} if read else {}
    return (
        document["id"],
        document["name"],
        document["namespace"],
        document.get("description", ""),
        document["schedule"],
        document["timezone"],
        document["enabled"],
        document["version"],
        target.get("url", ""),
        target.get("method", ""),
        document.get("concurrency", ""),
        document.get("missed_run_policy", ""),
        orjson.dumps(document.get("tags") or {}).decode(),
        _instant(document.get("created_at")),
        _instant(document.get("updated_at")),
        document.get("updated_by", ""),
        orjson.dumps(document).decode(),
    )


@lru_cache(maxsize=TIMESTAMP_CACHE_SIZE)
def _instant(text: str | None) -> Instant | None:
    return from_datetime(datetime.fromisoformat(text)) if text else None
