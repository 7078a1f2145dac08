"""An Arrow dataset that produces its rows on demand, for DuckDB to scan."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from types import SimpleNamespace

import pyarrow as pa
from pyarrow.dataset import Dataset


class RowStream(Dataset):  # type: ignore[misc]  # pyarrow has no type annotations
    """Arrow dataset that can be scanned repeatedly and reads only the needed columns.

    A plain Arrow stream can do neither.

    Args:
        schema: the schema with all columns.
        read: starts a new stream of the named columns.
    """

    def __init__(self, schema: pa.Schema, read: Callable[[Sequence[str]], pa.RecordBatchReader]):
        self._schema = schema
        self._read = read

    @property
    def schema(self) -> pa.Schema:
        """The Arrow schema with all columns of the stream."""
        return self._schema

    def scanner(self, columns: Sequence[str] | None = None, filter: object = None) -> object:
        """Return an object whose `to_reader` starts a scan. DuckDB calls this once per scan."""
        if filter is not None:
            raise NotImplementedError("a row stream cannot apply the filter of a query")
        return SimpleNamespace(to_reader=lambda: self._read(columns or self._schema.names))
