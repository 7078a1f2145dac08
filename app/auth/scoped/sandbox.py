"""SQL queries restricted to the data that a caller may see."""

from __future__ import annotations

from engine.guard.visibility import FULL_VISIBILITY, Visibility
from engine.history.sandbox.interface import (
    PLAIN_QUERY,
    QueryContext,
    RunningQuery,
    Sql,
    SqlQueryResult,
    SqlStream,
)
from engine.history.sandbox.protocol import Explain, Format, TableFile
from engine.model.jobs.job import Document
from engine.model.runs.tables import TableProfile


class VisibleSandbox:
    """A `SqlSandbox` wrapper that only exposes one caller's data and running queries.

    Args:
        unscoped: the unrestricted sandbox that runs the queries.
        visibility: the caller's read permissions.
    """

    def __init__(self, unscoped: Sql, visibility: Visibility):
        self._unscoped = unscoped
        self._visibility = visibility

    def query(
        self,
        sql: str,
        limit: int,
        format: Format = "json",  # the parameter's name in the API
        *,
        parameters: Document | None = None,
        explain: Explain = "",
        query_id: str = "",
        visibility: Visibility = FULL_VISIBILITY,
        context: QueryContext = PLAIN_QUERY,
    ) -> SqlQueryResult:
        """Run a query with the caller's read permissions, whatever `visibility` is."""
        return self._unscoped.query(
            sql,
            limit,
            format,
            parameters=parameters,
            explain=explain,
            query_id=query_id,
            visibility=self._visibility,
            context=context,
        )

    def stream(
        self,
        sql: str,
        format: Format,
        *,
        parameters: Document | None = None,
        query_id: str = "",
        visibility: Visibility = FULL_VISIBILITY,
        context: QueryContext = PLAIN_QUERY,
    ) -> SqlStream:
        """Stream a result with the caller's read permissions, whatever `visibility` is."""
        return self._unscoped.stream(
            sql,
            format,
            parameters=parameters,
            query_id=query_id,
            visibility=self._visibility,
            context=context,
        )

    def profile(self, file: TableFile, visibility: Visibility = FULL_VISIBILITY) -> TableProfile:
        """Profile a file that the caller has been found to be allowed to read."""
        return self._unscoped.profile(file, self._visibility)

    def running(self) -> list[RunningQuery]:
        """Return the running SQL queries that were started through this caller's sandbox.

        Callers choose query IDs, so an ID does not prove ownership.
        """
        return [query for query in self._unscoped.running() if query.visibility is self._visibility]

    def cancel(self, query_id: str) -> bool:
        """Cancel a query if this caller started it, and return whether it was cancelled."""
        is_own = any(query.id == query_id for query in self.running())
        return is_own and self._unscoped.cancel(query_id)
