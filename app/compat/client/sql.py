"""Client methods for ad hoc SQL and saved queries."""

from __future__ import annotations

from typing import Any, Final, NamedTuple

from .transport import Json, Transport

MEDIA: Final = {
    "csv": "text/csv",
    "arrow": "application/vnd.apache.arrow.stream",
    "parquet": "application/vnd.apache.parquet",
}
QUERIES: Final = "/api/v1/queries"


class RowsAsBytes(NamedTuple):
    """A query result as file content, and whether it was truncated at the row limit."""

    data: bytes
    truncated: bool


class SqlCalls(Transport):
    """API calls for ad hoc SQL and saved queries."""

    def sql(self, sql: str, limit: int = 1000, **how: Any) -> Json:
        """Run a read-only SQL query on the run history.

        The result has columns, rows, truncated, elapsed_ms, as_of and plan.

        Args:
            sql: a single SELECT statement, in which `$name` is a parameter.
            limit: the maximum number of rows.
            how: the options `parameters`, `id` (used to cancel the query), `explain` and `analyze`.
        """
        return self._write("POST", "/api/v1/sql", {"sql": sql, "limit": limit, **how})

    def sql_bytes(self, sql: str, limit: int, form: str, **how: Any) -> RowsAsBytes:
        """Return a query's result as csv, arrow or parquet. Options are `parameters` and `id`."""
        headers = {"Accept": MEDIA[form]}
        body = {"sql": sql, "limit": limit, **how}
        response = self._call("POST", "/api/v1/sql", json=body, headers=headers)
        return RowsAsBytes(response.content, response.headers.get("X-Chronos-Truncated") == "true")

    def sql_schema(self, *, facts: bool = False) -> Json:
        """List the tables and columns available to SQL; with `facts`, describe their contents."""
        return self._get("/api/v1/sql/schema", {"facts": "true"} if facts else None)

    def sql_running(self) -> Json:
        """List the SQL queries that are running on the node."""
        return self._get("/api/v1/sql/running")

    def cancel_sql(self, query_id: str) -> Json:
        """Cancel a running SQL query."""
        return self._write("DELETE", f"/api/v1/sql/{query_id}")

    def saved_queries(self, q: str | None = None) -> Json:
        """List the saved queries: the cluster's own first, then the built-in ones."""
        return self._get(QUERIES, {"q": q})

    def saved_query(self, name: str) -> Json:
        """Return a saved query by its name."""
        return self._get(f"{QUERIES}/{name}")

    def create_query(self, document: Json, *, idempotency_key: str | None = None) -> Json:
        """Save a new query."""
        return self._write("POST", QUERIES, document, key=idempotency_key)

    def update_query(self, document: Json, *, idempotency_key: str | None = None) -> Json:
        """Update a saved query. The document's `version` must be the version that was read."""
        path = f"{QUERIES}/{document['name']}"
        return self._write("PUT", path, document, key=idempotency_key)

    def delete_query(self, name: str, *, idempotency_key: str | None = None) -> Json:
        """Delete a saved query."""
        return self._write("DELETE", f"{QUERIES}/{name}", key=idempotency_key)

    def run_query(self, name: str, limit: int = 1000, **how: Any) -> Json:
        """Run a saved query. It takes the same options as `sql`."""
        return self._write("POST", f"{QUERIES}/{name}/run", {"limit": limit, **how})
