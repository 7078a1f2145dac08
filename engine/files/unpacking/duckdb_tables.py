"""Reads the text in the tables of a DuckDB database, whose compression hides it in the file."""

from __future__ import annotations

import os
import shutil
import tempfile
from collections.abc import Iterator
from functools import partial
from importlib.util import find_spec
from typing import IO, TYPE_CHECKING, Final

from engine.files.unpacking.documents import BATCH_ROWS
from engine.files.unpacking.signatures import Unsearchable

if TYPE_CHECKING:
    from duckdb import DuckDBPyConnection

# The file is a user's, so nothing in it may reach another file or load an extension.
_SETTINGS: Final = {
    "enable_external_access": "false",
    "autoinstall_known_extensions": "false",
    "autoload_known_extensions": "false",
    "temp_directory": "",
    "memory_limit": "512MB",
    "threads": "1",
}
_TEXT_COLUMNS: Final = """
SELECT schema_name, table_name, list(column_name)
FROM system.main.duckdb_columns() SEMI JOIN system.main.duckdb_tables() USING (table_oid)
WHERE regexp_matches(data_type, 'VARCHAR|JSON|BLOB|VARIANT|ENUM')
GROUP BY ALL
"""


def database_texts(file: IO[bytes]) -> Iterator[bytes]:
    """Yield the values of the columns that can hold text. Views are not evaluated."""
    if not find_spec("duckdb"):  # a worker has only the base installation
        raise Unsearchable("reading it needs duckdb")
    with _open_database(file) as database:
        for schema, table, columns in database.execute(_TEXT_COLUMNS).fetchall():
            values = ", ".join(f"{_quoted(column)}::VARCHAR" for column in columns)
            database.execute(
                f"SELECT concat_ws(chr(10), {values}) FROM {_quoted(schema)}.{_quoted(table)}"  # noqa: S608  # the names are quoted
            )
            while rows := database.fetchmany(BATCH_ROWS):
                yield "".join(f"\n{text}" for (text,) in rows).encode(errors="replace")


def _open_database(file: IO[bytes]) -> DuckDBPyConnection:
    import duckdb

    connect = partial(duckdb.connect, read_only=True, config={**_SETTINGS})
    if os.fstat(file.fileno()).st_nlink:
        return connect(f"/dev/fd/{file.fileno()}")
    try:
        # DuckDB opens only a file with a name. The copy loses its name once it is open.
        with tempfile.NamedTemporaryFile() as copy:
            shutil.copyfileobj(file, copy)
            copy.flush()
            return connect(copy.name)
    except OSError:
        raise Unsearchable("there is no room for a temporary copy") from None


def _quoted(name: str) -> str:
    return '"' + name.replace('"', '""') + '"'
