"""Client methods for keyword and semantic search, and for the pages of the manual."""

from __future__ import annotations

from urllib.parse import quote

from .transport import Json, Transport


class SearchCalls(Transport):
    """API calls for keyword and semantic search, and for the pages of the manual."""

    def search(self, question: str, limit: int = 20) -> Json:
        """Run a search, and return `{results, total, filters, note}` with the best match first."""
        return self._get("/api/v1/search", {"q": question, "limit": limit})

    def manual(self, name: str) -> Json:
        return self._get(f"/api/v1/manual/{quote(name)}")
