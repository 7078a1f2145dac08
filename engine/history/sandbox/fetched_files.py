"""Fetches the files of `run_file` that a node lacks, each when the query opens it.

A query therefore downloads only the days that it reads, and they need not all fit on the disk.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence

from engine.core.errors import InvalidDocument
from engine.history.sandbox.interface import QueryContext
from engine.history.sandbox.protocol import REDUCE_QUERY_HINT, FileSeries


class FetchedFiles:
    """The files that one query has had fetched."""

    def __init__(self, calls: Sequence[FileSeries], context: QueryContext):
        self._context = context
        self._files = {
            file.path: (series, file) for series in calls for file in series.files if file.path
        }
        self._fetched = set[str]()

    def fetch(self, path: str) -> str:
        """Fetch a file of the query, and return its problem if that fails."""
        if path not in self._files:  # a worker runs a user's SQL, so it is not trusted
            return "the query has no such file"
        problem = self._context.fetch_file(*self._files[path])
        if not problem:
            self._fetched.add(path)
        return problem

    def repeat_if_late[T](self, run: Callable[[], T]) -> T:
        """Run a query, and run it again while downloads are what uses up its time."""
        while True:
            fetched_before = len(self._fetched)
            try:
                return run()
            except InvalidDocument as error:
                is_over_limit = error.problems[0].hint == REDUCE_QUERY_HINT
                if not (is_over_limit and len(self._fetched) > fetched_before):
                    raise
