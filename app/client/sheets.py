"""Reads CSV, Parquet and JSON files as numbered rows.

The content of rows is not validated here. An unreadable row is reported, and reading continues.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator
from datetime import UTC, datetime
from itertools import islice
from pathlib import PurePath
from typing import Any, BinaryIO, Final

from app.formats.csv_rows import LINE_MAX, NAMES, CsvRows, Line
from app.formats.document import parse
from app.formats.json_rows import flat, row_of, rows_in
from app.formats.text import decode, encoding_of, stream_lines
from engine.core.errors import InvalidDocument, Problem

__all__ = ["FORMS", "SAMPLE_LINES", "Line", "Sheet", "form_named", "form_of"]

FORMS: Final = ("csv", "parquet", "jsonl", "json")
SAMPLE_LINES: Final = 200
JSON_BYTES_MAX: Final = 256 << 20
"""Size limit for a single JSON value, which is read whole. JSON Lines has no limit."""

_HEAD_BYTES: Final = 64
_PAGE: Final = re.compile(rb"(?:\xef\xbb\xbf)?\s*<(?:!doctype|html|\?xml|table)", re.IGNORECASE)
_PARQUET: Final = b"PAR1"
_ENDINGS: Final = {
    ".csv": "csv",
    ".tsv": "csv",
    ".txt": "csv",
    ".parquet": "parquet",
    ".jsonl": "jsonl",
    ".ndjson": "jsonl",
    ".json": "json",
}


class Sheet:
    """An open CSV, Parquet or JSON file of rows. `lines` can be iterated repeatedly.

    Args:
        file: a seekable file, opened for reading bytes.
        form: the format: csv, parquet, jsonl or json.
        encoding: the text encoding, if it is not Unicode.
        names: the column names that identify a CSV header row; see `CsvRows`.

    Raises:
        InvalidDocument: the file is not in this format, or has no columns.
    """

    def __init__(
        self, file: BinaryIO, form: str, encoding: str = "", names: frozenset[str] = NAMES
    ):
        self._file = file
        head = _head(file)
        self.form = "parquet" if head.startswith(_PARQUET) else form
        self._encoding = encoding_of(head, encoding)
        self._rows: CsvRows | list[Line] | None = None
        if self.form != "parquet":
            if _PAGE.match(head):
                hint = "download the file itself, or save the table as CSV"
                raise InvalidDocument([Problem("file", "is a web page or XML", hint)])
            # A row that cannot be decoded must not stop an import halfway.
            for _ in self._texts():
                pass
            self._rows = CsvRows(self._texts, names) if self.form == "csv" else self._whole_json()
        self.columns = self._columns()
        if not self.columns:
            raise InvalidDocument([self._nothing(head)])

    @property
    def has_commas(self) -> bool:
        """Whether the CSV delimiter is ";", which suggests a comma as the decimal separator."""
        return isinstance(self._rows, CsvRows) and self._rows.delimiter == ";"

    def lines(self) -> Iterator[Line]:
        """Yield every row of the file, from the start."""
        if self._rows is not None:
            yield from self._rows
        elif self.form == "parquet":
            yield from self._parquet_lines()
        else:
            yield from self._json_lines()

    def sample(self) -> list[dict[str, Any]]:
        """Return the first readable rows of the file."""
        first = islice(self.lines(), SAMPLE_LINES)
        return [line.values for line in first if line.fault is None]

    def _columns(self) -> list[str]:
        if isinstance(self._rows, CsvRows):
            return self._rows.columns
        names: dict[str, None] = {}
        rows = [line.values for line in self._rows] if self._rows is not None else self.sample()
        for values in rows:
            names.update(dict.fromkeys(values))
        if not names and self.form == "parquet":
            return [str(name) for name in self._parquet().schema_arrow.names]
        return list(names)

    def _nothing(self, head: bytes) -> Problem:
        """Return the problem that explains why the file has no columns."""
        if not head.strip():
            return Problem("file", "is empty", "export it again")
        problem = next((line.fault for line in self.lines()), None)
        if problem is None:
            return Problem("file", "has no columns", "provide a header row and data rows")
        return Problem("file", problem.reason, problem.hint)

    def _texts(self) -> Iterator[str]:
        return stream_lines(self._file, self._encoding, LINE_MAX)

    # ---- JSON ------------------------------------------------------------------------------------

    def _whole_json(self) -> list[Line] | None:
        """Read the file as one JSON list or response. Return None if it is JSON Lines."""
        try:
            first = next((text for text in self._texts() if text.strip()), "")
            row_of(first)
        except ValueError, RecursionError:
            pass
        else:
            return None
        self._file.seek(0)
        data = self._file.read(JSON_BYTES_MAX + 1)
        if len(data) > JSON_BYTES_MAX:
            hint = "write one JSON object per line, for example with jq -c '.[]'"
            raise InvalidDocument(
                [Problem("file", "is a single JSON value larger than 256 MB", hint)]
            )
        try:
            values = parse(decode(data, "file", self._encoding), "file", allow_ambiguous=True)
        except InvalidDocument:
            if self.form == "jsonl":
                return None  # JSON Lines with an invalid first line
            raise
        rows = [row for value in values for row in rows_in(value)]
        if self.form == "jsonl" and not any(isinstance(row, dict) for row in rows):
            return None  # as above, but the text was parsed as a single YAML value
        return [
            Line(number, row)
            if isinstance(row, dict)
            else Line(
                number, {}, Problem("", "is not a JSON object", "provide a list of JSON objects")
            )
            for number, row in enumerate(rows, 1)
        ]

    def _json_lines(self) -> Iterator[Line]:
        for number, text in enumerate(self._texts(), 1):
            if not text.strip():
                continue
            try:
                yield Line(number, row_of(text))
            except (ValueError, RecursionError) as error:
                is_json = not isinstance(error, json.JSONDecodeError)
                reason = str(error) if is_json else f"is not JSON: {error}"
                yield Line(number, {}, Problem("", reason, "write one JSON object per line"))

    # ---- Parquet ---------------------------------------------------------------------------------

    def _parquet(self) -> Any:
        import pyarrow as pa  # imported late: it is large, and not always installed
        import pyarrow.parquet as pq

        self._file.seek(0)
        try:
            return pq.ParquetFile(self._file)
        except (pa.ArrowException, OSError) as error:
            reason = f"is not Parquet: {str(error).splitlines()[0]}"
            raise InvalidDocument(
                [Problem("file", reason, "specify the file's format with --format")]
            ) from None

    def _parquet_lines(self) -> Iterator[Line]:
        import pyarrow as pa

        number = 0
        file = self._parquet()
        schema = [file.schema.column(index) for index in range(len(file.schema))]
        # Spark's legacy INT96 timestamps are in UTC, although they have no time zone.
        instants = {column.path for column in schema if column.physical_type == "INT96"}
        try:
            for batch in file.iter_batches(batch_size=2_000):
                for values in batch.to_pylist():
                    number += 1
                    row = flat(values).items()
                    yield Line(
                        number, {name: _plain(value, name in instants) for name, value in row}
                    )
        except (pa.ArrowException, OSError) as error:
            reason = f"the file is corrupt from this row on: {str(error).splitlines()[0]}"
            yield Line(number + 1, {}, Problem("", reason, "export the file again"))


def _plain(value: Any, is_instant: bool) -> Any:
    if isinstance(value, bytes):  # Spark and Hive write text as untyped bytes
        return value.decode("utf-8", "replace")
    if is_instant and isinstance(value, datetime):
        return value.replace(tzinfo=UTC)
    return value


def _head(file: BinaryIO) -> bytes:
    file.seek(0)
    return file.read(_HEAD_BYTES)


def form_named(form: str) -> str:
    """Validate the name of a file format, and return it.

    Raises:
        InvalidDocument: the format is not supported.
    """
    if form not in FORMS:
        problem = Problem(
            "format", f"{form!r} is not a supported format", "one of " + ", ".join(FORMS)
        )
        raise InvalidDocument([problem])
    return form


def form_of(name: str, file: BinaryIO | None = None) -> str:
    """Detect a file's format from its first bytes or its name.

    >>> form_of("runs.ndjson")
    'jsonl'

    Raises:
        InvalidDocument: the format cannot be detected, or is not one that contains rows.
    """
    head = _head(file) if file is not None else b""
    if head.startswith(_PARQUET):
        return "parquet"
    form = _ENDINGS.get(PurePath(name).suffix.lower())
    if form is None:
        hint = (
            "unpack an archive first, save a spreadsheet as CSV, "
            "or specify the format with --format csv, parquet, jsonl or json"
        )
        raise InvalidDocument(
            [Problem("file", f"cannot detect the format from the file name {name!r}", hint)]
        )
    return form
