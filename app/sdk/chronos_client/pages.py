"""Iterators over the pages of API lists."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator, Mapping
from typing import Any, Generic, TypeVar

from .asking import Asks, AsyncAsks

Row = TypeVar("Row")
Page = TypeVar("Page")


class Pages(Generic[Row, Page]):
    """Iterator over the rows of a paginated list, which fetches pages as needed.

    The call's `limit` is the page size. `pages()` yields whole pages, including their `total`.
    """

    def __init__(self, asks: Asks, path: str, params: Mapping[str, Any], rows: str):
        self._asks = asks
        self._path = path
        self._params = dict(params)
        self._rows = rows

    def __iter__(self) -> Iterator[Row]:
        for page in self._each():
            yield from page[self._rows]

    def __bool__(self) -> bool:
        """Return whether the list has any rows, which takes one request."""
        return any(True for _ in self)

    def pages(self) -> Iterator[Page]:
        """Iterate over whole pages instead of rows."""
        return self._each()

    def first(self) -> Page:
        """Fetch only the first page of the list."""
        page: Page = next(self._each())
        return page

    def _each(self) -> Iterator[Any]:
        cursor = None
        while True:
            page = self._asks("GET", self._path, self._params | {"cursor": cursor})
            yield page
            if (cursor := page["next_cursor"]) is None:
                return


class AsyncPages(Generic[Row, Page]):
    """Async iterator over the rows of a paginated list, for use with `async for`."""

    def __init__(self, asks: AsyncAsks, path: str, params: Mapping[str, Any], rows: str):
        self._asks = asks
        self._path = path
        self._params = dict(params)
        self._rows = rows

    async def __aiter__(self) -> AsyncIterator[Row]:
        async for page in self._each():
            for row in page[self._rows]:
                yield row

    def pages(self) -> AsyncIterator[Page]:
        """Iterate over whole pages instead of rows."""
        return self._each()

    async def first(self) -> Page:
        """Fetch only the first page of the list."""
        page: Page = await anext(self._each())
        return page

    async def _each(self) -> AsyncIterator[Any]:
        cursor = None
        while True:
            page = await self._asks("GET", self._path, self._params | {"cursor": cursor})
            yield page
            if (cursor := page["next_cursor"]) is None:
                return
