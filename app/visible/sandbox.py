"""SQL over what somebody may see."""

from __future__ import annotations

from engine.guard.sight import ALL, Sight
from engine.history.sandbox import Explain, Format, Running, Sql, SqlAnswer
from engine.model.job import Document


class VisibleSandbox:
    """As `SqlSandbox`; of what is running it knows its own questions.

    Args:
        whole: where they are run.
        sight: of whoever asks.
    """

    def __init__(self, whole: Sql, sight: Sight):
        self._whole = whole
        self._sight = sight

    def query(
        self,
        sql: str,
        limit: int,
        format: Format = "json",  # the API's word
        *,
        parameters: Document | None = None,
        explain: Explain = "",
        query_id: str = "",
        sight: Sight = ALL,
    ) -> SqlAnswer:
        """As in `SqlSandbox`, but that it sees by its own."""
        return self._whole.query(
            sql,
            limit,
            format,
            parameters=parameters,
            explain=explain,
            query_id=query_id,
            sight=self._sight,
        )

    def schema(self) -> list[Document]:
        """As in `SqlSandbox`."""
        return self._whole.schema()

    def running(self) -> list[Running]:
        """The queries that were started here. Callers choose the IDs, so those prove nothing."""
        return [query for query in self._whole.running() if query.sight is self._sight]

    def cancel(self, query_id: str) -> bool:
        """As in `SqlSandbox`."""
        is_own = any(query.id == query_id for query in self.running())
        return is_own and self._whole.cancel(query_id)
