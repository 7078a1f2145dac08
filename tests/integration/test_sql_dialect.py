"""Tests that users' SQL gives the same results as plain DuckDB over the same rows."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import duckdb
import pyarrow as pa
import pytest

from engine.core.clock import SystemClock
from engine.core.errors import InvalidDocument
from engine.guard.namespace_set import NamespaceSet
from engine.guard.visibility import FULL_VISIBILITY, Visibility
from engine.history.export.exporter import Exporter
from engine.history.sandbox.pool import SqlSandbox
from engine.history.storage.views import COMPUTED, EXPORTED, VIEWS, published_schema
from engine.history.store import History
from tests.engine.history.events import CurrentJobs, story

pytestmark = pytest.mark.slow

LINES = (Path(__file__).parents[1] / "data/duckdb_statements.sql").read_text("utf-8").splitlines()
STATEMENTS = [line for line in LINES if line and not line.startswith("--")]
REFUSED = ("FROM query(", "FROM duckdb_extensions(")
ALL_BUT_ONE = NamespaceSet(frozenset({"unused"}), others=True)
CALLERS = {
    "files": FULL_VISIBILITY,
    "streams": Visibility(ALL_BUT_ONE, ALL_BUT_ONE, ALL_BUT_ONE, (("secret", ALL_BUT_ONE),)),
}


@pytest.fixture(scope="module")
def export_dir(tmp_path_factory):
    folder = tmp_path_factory.mktemp("node")
    history = History(folder, node="n", clock=SystemClock(), export_every_s=0)
    history.start()
    history.set_jobs_source(CurrentJobs())
    for entry in story():
        history.project(entry)
    assert history.wait_for(12, 120)
    Exporter(history, clock=SystemClock()).run_once()
    history.stop()
    return history.export_dir


@pytest.fixture(scope="module")
def sandbox(export_dir):
    sandbox = SqlSandbox(export_dir, seconds_max=60.0)
    yield sandbox
    sandbox.stop()


@pytest.fixture(scope="module")
def plain(export_dir, sandbox):
    """An unrestricted DuckDB with views over the exported files."""
    with closing(duckdb.connect(config={"threads": "1"})) as db:
        db.execute("SET TimeZone='UTC'")
        for table in (table for table in published_schema() if table["name"] in EXPORTED):
            columns = ", ".join(
                f'"{c["name"]}"::{c["type"]} "{c["name"]}"' for c in table["columns"]
            )
            files = f"{export_dir}/{table['name']}/**/*.parquet"
            db.execute(f"CREATE VIEW {table['name']} AS SELECT {columns} FROM '{files}'")
        for name, view in VIEWS.items():
            db.execute(f"CREATE VIEW {name} AS {view.definition}")
        for name, table in COMPUTED.items():
            columns = ", ".join(f'"{column.name}" {column.type}' for column in table.columns)
            db.execute(f"CREATE TABLE {name} ({columns})")
        yield db


@pytest.mark.parametrize("caller", CALLERS)
@pytest.mark.parametrize("statement", STATEMENTS)
def test_a_statement_gives_the_result_of_plain_duckdb(sandbox, plain, statement, caller):
    expected = plain.sql(statement).to_arrow_table()
    if any(call in statement for call in REFUSED):
        with pytest.raises(InvalidDocument, match="which is not allowed"):
            sandbox.query(statement, 1, visibility=CALLERS[caller])
        return
    result = sandbox.query(statement, 10_000, "arrow", visibility=CALLERS[caller])
    assert pa.ipc.open_stream(result.data).read_all() == expected
