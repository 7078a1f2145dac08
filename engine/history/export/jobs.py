"""Exports the current jobs as one Parquet file, which is replaced whenever a job changes."""

from __future__ import annotations

from collections.abc import Iterator
from datetime import datetime
from functools import lru_cache
from itertools import islice
from pathlib import Path
from typing import Any, Final, Protocol

import orjson
import pyarrow.parquet as pq

from engine.core.clock import from_datetime
from engine.core.files import atomic_path
from engine.core.ids import Instant
from engine.history.storage import transfer
from engine.history.storage.schema import JOBS
from engine.model.jobs.job import Document
from engine.model.targets import PROTOCOLS, read_options

ROWS_AT_ONCE: Final = 2_000
TIMESTAMP_CACHE_SIZE: Final = 4_096
"""Number of parsed timestamps to cache. Jobs created by one request share a timestamp."""


class JobsSource(Protocol):
    """The public documents of the current jobs, which are built each time they are iterated."""

    @property
    def changes(self) -> int:
        """A counter that changes whenever any job document may have changed."""
        ...

    def __len__(self) -> int: ...

    def __iter__(self) -> Iterator[Document]: ...


def write_jobs(export_dir: Path, documents: JobsSource) -> None:
    """Replace `export/jobs/jobs.parquet` with these public job documents.

    They are written in batches, because a document takes ten times the memory of its job.
    """
    folder = export_dir / "jobs"
    folder.mkdir(parents=True, exist_ok=True)
    rows = map(_row, documents)
    with (
        atomic_path(folder / "jobs.parquet") as temporary,
        pq.ParquetWriter(temporary, JOBS.arrow, compression="zstd") as writer,
    ):
        while part := list(islice(rows, ROWS_AT_ONCE)):
            writer.write_table(transfer.batch(JOBS, part))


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
