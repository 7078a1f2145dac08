"""An Arrow dataset that produces its rows on demand, for DuckDB to scan."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from types import SimpleNamespace

import pyarrow as pa
from pyarrow.dataset import Dataset


class RowStream(Dataset):  # type: ignore[misc]  # pyarrow has no type annotations
    """Unlike a plain Arrow stream, it can be scanned repeatedly and reads only the needed columns.

    Args:
        schema: all columns.
        read: starts a new stream of the named columns.
    """

    def __init__(self, schema: pa.Schema, read: Callable[[Sequence[str]], pa.RecordBatchReader]):
        self._schema = schema
        self._read = read

    @property
    def schema(self) -> pa.Schema:
        """All columns."""
        return self._schema

    def scanner(self, columns: Sequence[str] | None = None, filter: object = None) -> object:
        """An object whose `to_reader` starts the scan. DuckDB calls this once for each scan."""
        if filter is not None:
            raise NotImplementedError("a row stream cannot apply the filter of a query")
        return SimpleNamespace(to_reader=lambda: self._read(columns or self._schema.names))
