from __future__ import annotations

from pathlib import Path

import pytest

from engine.history.storage.schema import DAY, JOBS, STEPS, STORED, Table
from engine.history.storage.views import ANOMALIES, COMPUTED, RUNS

PAGE = Path(__file__).resolve().parents[3] / "docs" / "reference" / "sql-tables.md"
SHARED = [
    column
    for column in (*STORED[0].columns, DAY)
    if all(column in (*t.columns, DAY) for t in STORED)
]


def section(name: str) -> str:
    return PAGE.read_text("utf-8").split(f"## {name}\n", 1)[1].split("\n## ", 1)[0]


def rows(name: str) -> list[str]:
    return [line for line in section(name).splitlines() if line.startswith("| `")]


@pytest.mark.parametrize(
    "table",
    [*STORED, JOBS, STEPS, RUNS, ANOMALIES, *COMPUTED.values()],
    ids=lambda table: table.name,
)
def test_the_reference_lists_every_column_in_order(table: Table) -> None:
    columns = [column for column in table.columns if table not in STORED or column not in SHARED]
    assert rows(table.name) == [
        f"| `{column.name}` | {column.type} | {column.description} |" for column in columns
    ]
    assert table.description in " ".join(section(table.name).split())


def test_shared_columns_are_documented_once() -> None:
    assert [column.name for column in SHARED] == ["raft_index", "raft_pos", "recorded_at", "d"]
    assert rows("Shared columns") == [
        f"| `{column.name}` | {column.type} | {column.description} |" for column in SHARED
    ]
