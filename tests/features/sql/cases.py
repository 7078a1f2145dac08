"""Valid requests for this feature's routes. See `tests/kit/routes/cases.py`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from tests.kit.routes.requests import Case

if TYPE_CHECKING:
    from tests.kit.routes.data import Data


CASES = {
    "run_sql": Case("sql", {"sql": "SELECT count(*) FROM executions"}),
    "draw_sql": Case("sql/chart", {"sql": "SELECT job, duration_ms FROM runs"}, is_expensive=True),
    "download_table": Case("sql/tables/executions.csv", is_expensive=True),
    "download_query": Case("sql/queries/$query.json", is_expensive=True),
    "cancel_sql": Case("sql/finished", status=404),
    "create_query": Case("queries", {"name": "$new_name", "sql": "SELECT 1"}),
    "read_query": Case("queries/$query"),
    "update_query": Case("queries/$query", {"sql": "SELECT 2"}),
    "patch_query": Case("queries/$query", {"title": "Patched"}),
    "delete_query": Case("queries/$new_query"),
    "run_query": Case("queries/$query/run", {}),
}

PAGES = [("sql.sql", {"sql_tab": "Saved queries"})]

WITHOUT_INPUT = ("describe_tables", "list_queries", "list_running_sql")


async def new_query(data: Data) -> str:
    return str((await data.call("queries", {"name": "$new_name", "sql": "SELECT 1"}))["name"])
