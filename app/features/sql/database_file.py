"""Writes a cluster's SQL tables and views to a DuckDB file on the client's machine."""

from __future__ import annotations

import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import duckdb

from app.client.api import ApiClient
from app.features.sql.calls import MEDIA
from engine.core.errors import InvalidDocument, Problem

STORAGE_VERSION: Final = "v1.0.0"
"""The file's format, which is old enough for the DuckDB that is built into other tools."""


def export_database(client: ApiClient, file: Path) -> Iterator[tuple[str, int]]:
    """Write the rows that the caller may see, and yield each table's name and number of rows.

    The file is only created or replaced once it is complete.

    Raises:
        InvalidDocument: the file cannot be written.
    """
    tables = client.sql.describe_tables()["tables"]
    try:
        with tempfile.TemporaryDirectory(prefix=f".{file.name}.", dir=file.parent) as temporary:
            part, rows = Path(temporary, "history.duckdb"), Path(temporary, "rows.parquet")
            with duckdb.connect(
                part, config={"storage_compatibility_version": STORAGE_VERSION}
            ) as db:
                for table in sorted(tables, key=lambda table: "definition" in table):
                    if "definition" in table:
                        db.execute(f"CREATE VIEW {table['name']} AS {table['definition']}")
                        continue
                    with rows.open("wb") as sink:
                        query = f"FROM {table['name']}"
                        sink.writelines(client.stream_query({"sql": query}, MEDIA["parquet"]))
                    yield table["name"], _load_table(db, table, rows)
            Path(f"{file}.wal").unlink(missing_ok=True)  # DuckDB would apply it to the new file
            part.replace(file)
    except (OSError, duckdb.IOException) as error:
        hint = "choose a file in an existing directory with enough free space"
        raise InvalidDocument([Problem(str(file), f"cannot be written: {error}", hint)]) from None


def _load_table(db: duckdb.DuckDBPyConnection, table: dict[str, Any], rows: Path) -> int:
    name = table["name"]
    columns = ", ".join(f'"{column["name"]}" {column["type"]}' for column in table["columns"])
    db.execute(f"CREATE TABLE {name} ({columns})")
    for column in table["columns"]:
        comment = duckdb.ConstantExpression(column["description"])
        db.execute(f'COMMENT ON COLUMN {name}."{column["name"]}" IS {comment}')
    ((count,),) = db.execute(f"INSERT INTO {name} FROM read_parquet(?)", [str(rows)]).fetchall()
    return int(count)
