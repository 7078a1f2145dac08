"""Message source that reads a Redis stream through a group with a single consumer."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

import orjson
import redis  # noqa: F401  # threads that begin with different submodules can deadlock
from redis.exceptions import ResponseError

from engine.core.clock import rfc3339
from engine.dispatch.carrier import closing_on_error
from engine.dispatch.protocols.redis import RedisClient, client_of
from engine.dispatch.source import WAIT_S, BatchSizer, SourceConfig, SourceMessage, sources

CONSUMER: Final = "chronos"
"""Consumer name shared by all leaders, so a new leader first reads unacknowledged entries."""
BODY: Final = "body"


class RedisSource:
    """Reads the entries of a Redis stream as messages."""

    def __init__(self, client: RedisClient, topic: str, group: str):
        self._client = client
        self._topic = topic
        self._group = group
        self._unacknowledged: list[str] = []
        self._batch_size = BatchSizer()
        self._may_have_pending = True
        """Whether there may be entries that were delivered earlier but not acknowledged."""

    async def read(self) -> Sequence[SourceMessage]:
        """Return the next batch of entries from the Redis stream."""
        group = "GROUP", self._group, CONSUMER, "COUNT", self._batch_size.count
        block = () if self._may_have_pending else ("BLOCK", int(WAIT_S * 1_000))
        after = "0" if self._may_have_pending else ">"
        response = await self.execute_command(
            "XREADGROUP", *group, *block, "STREAMS", self._topic, after
        )
        entries = response[0][1] if response else []
        self._may_have_pending = self._may_have_pending and bool(entries)
        self._batch_size.learn(sum(map(len, fields or ())) for _, fields in entries)
        # An entry that was deleted in the meantime has only its id.
        if deleted := [entry_id.decode() for entry_id, fields in entries if not fields]:
            await self.execute_command("XACK", self._topic, self._group, *deleted)
        response = [
            _source_message(entry_id.decode(), fields) for entry_id, fields in entries if fields
        ]
        self._unacknowledged = [message.place for message in response]
        return response

    async def settle(self) -> None:
        """Acknowledge the Redis stream entries that have been read."""
        await self.execute_command("XACK", self._topic, self._group, *self._unacknowledged)

    async def lag(self) -> int | None:
        """Return the number of unprocessed stream entries, or None before Redis 7.0."""
        for group_info in await self.execute_command("XINFO", "GROUPS", self._topic):
            about = dict(zip(group_info[::2], group_info[1::2], strict=True))
            if about[b"name"].decode() == self._group and about.get(b"lag") is not None:
                return int(about[b"lag"]) + int(about[b"pending"])
        return None

    async def close(self) -> None:
        """Close the connection to the Redis server."""
        await self._client.close()

    async def execute_command(self, *command: str | int) -> Any:
        """Send a Redis command and return its response, raising it if it is an error."""
        response = await self._client.execute_command(*command)
        if isinstance(response, Exception):
            raise response
        return response


def _source_message(entry_id: str, fields: Sequence[bytes]) -> SourceMessage:
    """Convert a Redis stream entry to a message. Without `body`, its fields are the body."""
    texts = (field.decode(errors="replace") for field in fields)
    values: Mapping[str, str] = dict(zip(texts, texts, strict=True))
    time = rfc3339(int(entry_id.partition("-")[0]) * 1_000)
    if BODY not in values:
        return SourceMessage(entry_id, orjson.dumps(values), {}, "application/json", time)
    body = next(
        value for name, value in zip(fields[::2], fields[1::2], strict=True) if name == b"body"
    )
    headers = {name: value for name, value in values.items() if name != BODY}
    kind = next((text for name, text in headers.items() if name.lower() == "content-type"), "")
    return SourceMessage(entry_id, body, headers, kind, time)


@sources.register("redis")
async def open_redis(wanted: SourceConfig) -> RedisSource:
    """Connect to Redis and return a message source, creating its group on first use."""
    client = await client_of(wanted.server, wanted.limits)
    source = RedisSource(client, wanted.topic, wanted.reader)
    async with closing_on_error(source.close):
        try:
            start = f"{wanted.since_us // 1_000}-0"
            await source.execute_command(
                "XGROUP", "CREATE", wanted.topic, wanted.reader, start, "MKSTREAM"
            )
        except ResponseError as error:
            if not str(error).startswith("BUSYGROUP"):  # the group already exists
                raise
    return source
