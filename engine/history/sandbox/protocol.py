"""The wire protocol between a node and its SQL workers.

It is separate so that the node does not have to import the worker.
"""

from __future__ import annotations

from typing import Any, BinaryIO, Final, Literal

import msgspec

from engine.model.runs.tables import TableProfile

Format = Literal["json", "objects", "csv", "arrow", "parquet"]
"""`objects` is a JSON file with an object for each row."""
Explain = Literal["", "plan", "analyze"]
LABEL_TYPES: Final = {"run_date": "DATE", "run_time": "TIMESTAMPTZ"}
MALFORMED_FIELD: Final = "file"
"""The field of a problem that lies in a table's content, and not in the limits of a query."""
REDUCE_QUERY_HINT: Final = (
    "narrow the query: fewer days (column d), columns or rows; explain shows what it reads"
)


def read_frame(source: BinaryIO) -> bytes | None:
    """Read the next length-prefixed frame, or return None at the end of the stream."""
    head = source.read(8)
    if len(head) < 8:  # size of the length prefix
        return None
    size = int.from_bytes(head, "big")
    body = source.read(size)
    return body if len(body) == size else None


class TableFile(msgspec.Struct, frozen=True, kw_only=True):
    """A stored Parquet or CSV file that a worker may read.

    Attributes:
        table: its profile, if one was recorded.
        labels: the values of further columns, which are text unless they are in `LABEL_TYPES`.
        path: where the file is once the node has it. A worker asks for it if it is not there.
        problem: the error of a query that needs the file, if it cannot be had.
    """

    path: str
    name: str
    table: TableProfile | None = None
    labels: dict[str, str] = {}
    problem: str = ""

    @property
    def subject(self) -> str:
        """The words by which a message refers to the file."""
        date = self.labels.get("run_date")
        return f"{self.name} of {date}" if date else self.name


class FileSeries(msgspec.Struct, frozen=True, kw_only=True):
    """The files that a call of `run_file` reads, newest first, or the `problem` with that call."""

    job: str
    name: str
    files: list[TableFile] = []
    problem: str = ""
    notice: str = ""
    """A warning for the query's caller."""


class FetchResult(msgspec.Struct, frozen=True):
    """The node's response to a worker that has asked for a `TableFile`."""

    problem: str = ""


class ProfileRequest(msgspec.Struct, frozen=True, tag=True):
    """Asks a worker for the `TableProfile` of a file."""

    file: TableFile


class QueryRequest(msgspec.Struct, frozen=True, kw_only=True, tag=True):
    """A query for a worker.

    If the query needs more than the request has, the worker responds with its `needs`, and the
    request is sent again with `older`, `computed` and, for a stream, `snapshot`.

    Attributes:
        limit: the number of rows to return, or None to stream all of them.
        hidden: for each table with rows that the SQL must not learn of, the condition for the rest.
        filters: further conditions by table, which protect nothing.
        has_steps: whether `runs` includes the inline steps of workflows.
        is_parallel: whether several threads read the export directly. Never for a user's SQL.
        cold_days: the days that cold storage has.
        older: files with attempts that were fetched from cold storage.
        computed: the rows of each computed table, as a JSON array of objects.
        snapshot: the files of some tables, instead of the current ones.
        series: the files for each call of `run_file` in the SQL.
    """

    sql: str
    limit: int | None
    format: Format = "json"
    parameters: dict[str, Any] = {}
    explain: Explain = ""
    hidden: dict[str, str] = {}
    filters: dict[str, str] = {}
    has_steps: bool = False
    is_parallel: bool = False
    cold_days: list[str] = []
    older: list[str] | None = None
    computed: dict[str, str] | None = None
    snapshot: dict[str, list[str]] = {}
    series: list[FileSeries] = []

    def condition(self, table: str) -> str:
        """Return the SQL condition for the rows of a table that the query reads."""
        parts = (
            conditions[table] for conditions in (self.hidden, self.filters) if table in conditions
        )
        return " AND ".join(f"({part})" for part in parts) or "true"


def write_frame(sink: BinaryIO, body: bytes) -> None:
    """Write one length-prefixed frame."""
    sink.write(len(body).to_bytes(8, "big"))
    sink.write(body)
