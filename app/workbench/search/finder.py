"""The search service: parses a query, finds matches and ranks them."""

from __future__ import annotations

from typing import Final, NamedTuple

from app.workbench.search.filters import Asked, read
from app.workbench.search.jobs import Jobs
from app.workbench.search.library import Library
from app.workbench.search.meanings import Meanings
from app.workbench.search.results import LEAST, Found, Search, Seen
from app.workbench.search.words import words_of
from engine.state.view import View

UNREAD: Final = "some jobs are missing because they are still being indexed"


class Answer(NamedTuple):
    """A parsed search query and its best results. `note` explains any limitation."""

    asked: Asked
    results: list[Found]
    note: str


class Finder:
    """Thread-safe search over jobs, runs, anomalies, templates, pages and the manual.

    Args:
        view: the unfiltered cluster state.
        meanings: the embeddings of texts and queries.
    """

    def __init__(self, view: View, meanings: Meanings):
        self.jobs = Jobs(view, meanings)
        self.library = Library(view, meanings)
        self._meanings = meanings

    def refresh(self) -> None:
        """Update the search indexes ahead of the next query."""
        self.library.shelves()
        self.jobs.read()

    def find(self, question: str, scope: Seen, limit: int) -> Answer:
        """Return the best results that a caller may see. An empty query lists pages and actions."""
        query = self._read(question, scope)
        likeness, note = self._meanings.of_question(query.words)
        search = Search(query, likeness, scope, limit)
        results = [*search.in_library(self.library.shelves())]
        if words_of(question):
            with self.jobs.table() as table:
                results += search.in_jobs(table)
                note = note if self.jobs.is_whole else UNREAD
            results += search.in_history()
        unique = dict[tuple[str, ...], Found]()
        for result in sorted(results, key=lambda result: -result.score):
            unique.setdefault(result.key, result)
        best = [*unique.values()][:limit]
        least = max(LEAST, best[0].score / 2) if best and query.name else 0.0
        return Answer(query, [result for result in best if result.score >= least], note)

    def _read(self, question: str, scope: Seen) -> Asked:
        namespaces = scope.access.where("job:read")

        def known(key: str, value: str) -> bool:
            with self.jobs.table() as table:
                return bool((table.having(key, value) & table.seen_in(namespaces)).any())

        return read(question, known, scope.view.now_us)
