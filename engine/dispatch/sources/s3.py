"""Message source that detects new objects in an S3 bucket by listing it periodically."""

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
from engine.dispatch.carrier import closing_on_error
from engine.dispatch.credentials.signing import aws_headers
from engine.dispatch.egress import Route
from engine.dispatch.secrets.redactor import credentials_of, redact
from engine.dispatch.secrets.substitution import renewed
from engine.dispatch.source import (
    LOOKBACK_MAX_US,
    READ_BATCH_MAX,
    WAIT_S,
    SourceConfig,
    SourceMessage,
    sources,
)
from engine.dispatch.vaults.calls import StoreHttpClient
from engine.model.events.event import CLUSTER_EVENT_PREFIX, STRUCTURED

POLL_INTERVAL_US: Final = 10_000_000
POLL_BACKOFF_FACTOR: Final = 10
"""The pause between bucket listings is at least this many times as long as the last listing."""
PAGE: Final = 500
TYPE: Final = f"{CLUSTER_EVENT_PREFIX}file.appeared"
_WILD: Final = re.compile(r"[*?\[]")


class _Object(NamedTuple):
    key: str
    size: int
    modified_us: Instant
    tag: str


class S3Source:
    """Reports new S3 objects as messages, identified by key, size, time and ETag.

    A bucket stores no read position. A new leader therefore finds all objects of the last few days
    again, and the Raft log records which of them were already handled.
    """

    def __init__(self, config: SourceConfig):
        server, limits = config.server, config.limits
        self._config = config
        self._bucket, _, self._pattern = config.topic.partition("/")
        self._calls = StoreHttpClient(
            server.url, server.ca, Route.of_node(limits), limits.connect_us_max / 1e6
        )
        self._seen: set[_Object] = set()
        self._fresh: list[_Object] = []
        self._next_us = 0

    async def poll_bucket(self) -> None:
        """List the bucket to find new objects. A slow listing delays the next one."""
        begun_us = self._config.clock.monotonic_us()
        since_us = max(self._config.since_us, self._config.clock.now_us() - LOOKBACK_MAX_US)
        since_us -= since_us % SECOND_US  # buckets may only store whole seconds
        objects = {
            entry async for entry in self._matching_objects() if entry.modified_us >= since_us
        }
        self._seen &= objects
        self._fresh = sorted(objects - self._seen, key=lambda entry: (entry.modified_us, entry.key))
        now_us = self._config.clock.monotonic_us()
        self._next_us = now_us + max(POLL_INTERVAL_US, POLL_BACKOFF_FACTOR * (now_us - begun_us))

    async def read(self) -> Sequence[SourceMessage]:
        """Return the next batch of new S3 objects as messages."""
        if not self._fresh:
            if self._config.clock.monotonic_us() < self._next_us:
                await asyncio.sleep(WAIT_S)
                return ()
            await self.poll_bucket()
        return [self._source_message(entry) for entry in islice(self._fresh, READ_BATCH_MAX)]

    async def settle(self) -> None:
        """Mark the S3 objects that have been read as seen."""
        self._seen.update(self._fresh[:READ_BATCH_MAX])
        del self._fresh[:READ_BATCH_MAX]

    async def lag(self) -> int:
        """Return the number of new S3 objects that have not been processed yet."""
        return len(self._fresh)

    async def close(self) -> None:
        """Close the HTTP client for the S3 server."""
        await self._calls.close()

    async def _matching_objects(self) -> AsyncIterator[_Object]:
        """Yield the S3 objects whose keys match the source's prefix or pattern."""
        prefix = _WILD.split(self._pattern, maxsplit=1)[0]
        query = {"encoding-type": "url", "list-type": "2", "max-keys": str(PAGE), "prefix": prefix}
        while True:
            page = await self._page(query)
            for entry in _objects(page):
                if entry.key.startswith(self._pattern) or fnmatchcase(entry.key, self._pattern):
                    yield entry
            token = page.findtext("{*}NextContinuationToken")
            if not token:
                return
            query["continuation-token"] = token

    async def _page(self, query: dict[str, str]) -> ElementTree.Element:
        server = await renewed(self._config.server)
        now_us = self._config.clock.now_us()
        url = f"{server.at('/' + quote(self._bucket))}?{urlencode(query, quote_via=quote)}"
        headers = aws_headers(server, "GET", url, {}, b"", now_us)
        response = await self._calls.call("GET", url, headers=headers)
        try:
            # Expat loads no external entities and rejects unbounded entity expansion.
            page = ElementTree.fromstring(response.content)  # noqa: S314  # see above
        except ElementTree.ParseError:
            raise ConnectionError(
                f"the response did not come from an S3 server: HTTP {response.status}"
            ) from None
        if not response.is_good:
            reason = page.findtext("{*}Message") or f"HTTP {response.status}"
            raise ConnectionError(redact(reason, credentials_of(server)))
        return page

    def _source_message(self, entry: _Object) -> SourceMessage:
        event_id = sha256(repr(entry).encode()).hexdigest()
        modified = rfc3339(entry.modified_us)
        event = {
            "specversion": "1.0",
            "id": event_id,
            "source": f"/s3/{self._bucket}",
            "type": TYPE,
            "time": modified,
            "data": {
                "bucket": self._bucket,
                "key": entry.key,
                "name": entry.key.rpartition("/")[2],
                "size": entry.size,
                "modified": modified,
            },
        }
        return SourceMessage(event_id, orjson.dumps(event), kind=STRUCTURED)


def _objects(page: ElementTree.Element) -> Iterator[_Object]:
    for element in page.iterfind("{*}Contents"):
        key = unquote_plus(element.findtext("{*}Key") or "")
        if not key.endswith("/"):  # skip folder markers
            modified = datetime.fromisoformat(element.findtext("{*}LastModified") or "")
            size, tag = int(element.findtext("{*}Size") or 0), element.findtext("{*}ETag") or ""
            yield _Object(key, size, from_datetime(modified), tag)


@sources.register("s3")
async def open_s3(wanted: SourceConfig) -> S3Source:
    """Return a message source for an S3 bucket, after checking that it can be listed."""
    if wanted.server.auth != "aws":
        raise ConnectionError("reading an S3 bucket needs a connection with auth: aws")
    source = S3Source(wanted)
    async with closing_on_error(source.close):
        await source.poll_bucket()
    return source
