"""S3: objects that appear in a bucket, found by listing it again and again."""

from __future__ import annotations

import asyncio
import re
from collections.abc import AsyncIterator, Iterator, Sequence
from datetime import datetime
from fnmatch import fnmatchcase
from hashlib import sha256
from itertools import islice
from typing import Final, NamedTuple
from urllib.parse import quote, unquote_plus, urlencode
from xml.etree import ElementTree

import orjson

from engine.core.clock import SECOND_US, from_datetime, rfc3339
from engine.core.ids import Instant
from engine.dispatch.egress import Route
from engine.dispatch.signing import aws_headers
from engine.dispatch.source import AT_ONCE, BACK_US, WAIT_S, Came, Wanted, sources
from engine.dispatch.vaults.calls import Calls
from engine.model.event import OWN, STRUCTURED

LOOK_US: Final = 10_000_000
SHARE: Final = 10
"""A long list is asked for less often: that takes one part in so many of the time."""
PAGE: Final = 500
TYPE: Final = f"{OWN}file.appeared"
_WILD: Final = re.compile(r"[*?\[]")


class _Object(NamedTuple):
    key: str
    size: int
    modified_us: Instant
    tag: str


class S3Source:
    """A bucket keeps no place for a reader, so objects are known by what they are.

    A new leader finds all of the last days again, and the log knows which of them were taken.
    """

    def __init__(self, wanted: Wanted):
        server, limits = wanted.server, wanted.limits
        self._wanted = wanted
        self._bucket, _, self._pattern = wanted.topic.partition("/")
        self._calls = Calls(
            server.url, server.ca, Route.of_node(limits), limits.connect_us_max / 1e6
        )
        self._seen: set[_Object] = set()
        self._fresh: list[_Object] = []
        self._next_us = 0

    async def look(self) -> None:
        """Find what is new; the time until the next look follows from how long it took."""
        begun_us = self._wanted.clock.monotonic_us()
        since_us = max(self._wanted.since_us, self._wanted.clock.now_us() - BACK_US)
        since_us -= since_us % SECOND_US  # buckets may know no less
        found = {one async for one in self._listed() if one.modified_us >= since_us}
        self._seen &= found
        self._fresh = sorted(found - self._seen, key=lambda one: (one.modified_us, one.key))
        now_us = self._wanted.clock.monotonic_us()
        self._next_us = now_us + max(LOOK_US, SHARE * (now_us - begun_us))

    async def read(self) -> Sequence[Came]:
        """As in `Source`."""
        if not self._fresh:
            if self._wanted.clock.monotonic_us() < self._next_us:
                await asyncio.sleep(WAIT_S)
                return ()
            await self.look()
        return [self._came(one) for one in islice(self._fresh, AT_ONCE)]

    async def settle(self) -> None:
        """Remember them."""
        self._seen.update(self._fresh[:AT_ONCE])
        del self._fresh[:AT_ONCE]

    async def lag(self) -> int:
        """As in `Source`."""
        return len(self._fresh)

    async def close(self) -> None:
        """As in `Source`."""
        await self._calls.close()

    async def _listed(self) -> AsyncIterator[_Object]:
        """The objects whose keys fit."""
        prefix = _WILD.split(self._pattern, maxsplit=1)[0]
        asked = {"encoding-type": "url", "list-type": "2", "max-keys": str(PAGE), "prefix": prefix}
        while True:
            page = await self._page(asked)
            for one in _objects(page):
                if one.key.startswith(self._pattern) or fnmatchcase(one.key, self._pattern):
                    yield one
            more = page.findtext("{*}NextContinuationToken")
            if not more:
                return
            asked["continuation-token"] = more

    async def _page(self, asked: dict[str, str]) -> ElementTree.Element:
        server, now_us = self._wanted.server, self._wanted.clock.now_us()
        url = f"{server.at('/' + quote(self._bucket))}?{urlencode(asked, quote_via=quote)}"
        headers = aws_headers(server, "GET", url, {}, b"", now_us)
        answer = await self._calls.call("GET", url, headers=headers)
        try:
            # Expat reads nothing from elsewhere, and refuses what would grow without end.
            page = ElementTree.fromstring(answer.content)  # noqa: S314  # as it says
        except ElementTree.ParseError:
            raise ConnectionError(f"who answered is no S3: HTTP {answer.status}") from None
        if not answer.is_good:
            raise ConnectionError(page.findtext("{*}Message") or f"HTTP {answer.status}")
        return page

    def _came(self, one: _Object) -> Came:
        place = sha256(repr(one).encode()).hexdigest()
        modified = rfc3339(one.modified_us)
        event = {
            "specversion": "1.0",
            "id": place,
            "source": f"/s3/{self._bucket}",
            "type": TYPE,
            "time": modified,
            "data": {
                "bucket": self._bucket,
                "key": one.key,
                "name": one.key.rpartition("/")[2],
                "size": one.size,
                "modified": modified,
            },
        }
        return Came(place, orjson.dumps(event), kind=STRUCTURED)


def _objects(page: ElementTree.Element) -> Iterator[_Object]:
    for one in page.iterfind("{*}Contents"):
        key = unquote_plus(one.findtext("{*}Key") or "")
        if not key.endswith("/"):  # as programs mark folders
            modified = datetime.fromisoformat(one.findtext("{*}LastModified") or "")
            size, tag = int(one.findtext("{*}Size") or 0), one.findtext("{*}ETag") or ""
            yield _Object(key, size, from_datetime(modified), tag)


@sources.register("s3")
async def open_s3(wanted: Wanted) -> S3Source:
    """As `Open` says; the first look shows whether the bucket may be listed."""
    if wanted.server.auth != "aws":
        raise ConnectionError("a bucket needs a connection with auth: aws")
    source = S3Source(wanted)
    try:
        await source.look()
    except BaseException:
        await source.close()
        raise
    return source
