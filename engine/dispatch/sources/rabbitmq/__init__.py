"""Message source that reads a RabbitMQ queue or stream.

Messages are acknowledged only after they have been stored.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from datetime import datetime
from typing import Any

import aiormq
from aiormq.abc import DeliveredMessage
from aiormq.channel import Channel

from engine.core.clock import rfc3339
from engine.dispatch.carrier import closing_on_error
from engine.dispatch.protocols.rabbitmq import RabbitClient, client_of
from engine.dispatch.source import (
    PREFETCH_MAX,
    SourceConfig,
    SourceMessage,
    receive_batch,
    sources,
    truncate_body,
)
from engine.dispatch.sources.rabbitmq.offsets import OFFSET, OffsetStore, is_stream


class RabbitSource:
    """RabbitMQ consumer that identifies messages by `message_id`. Streams need `offsets`."""

    def __init__(
        self, client: RabbitClient, channel: Channel, queue: str, offsets: OffsetStore | None
    ):
        self._offsets = offsets
        self._next_offset: int | None = None
        """The stream offset after the last message that was read."""
        self._client = client
        self._channel = channel
        self._queue = queue
        self._deliveries: asyncio.Queue[tuple[int, SourceMessage]] = asyncio.Queue()
        self._tag = ""
        self._last_delivery_tag = 0
        """Delivery tag of the last message that was read on this channel."""

    async def begin(self) -> None:
        """Start consuming, so that the RabbitMQ server pushes messages."""
        await self._channel.basic_qos(prefetch_count=PREFETCH_MAX)
        arguments: dict[str, Any] = {OFFSET: await self._offsets.load()} if self._offsets else {}
        begun = await self._channel.basic_consume(
            self._queue, self._on_message, arguments=arguments
        )
        self._tag = begun.consumer_tag or ""

    async def _on_message(self, message: DeliveredMessage) -> None:
        await self._deliveries.put((message.delivery_tag or 0, _source_message(message)))

    async def read(self) -> Sequence[SourceMessage]:
        """Return the next batch of messages from the RabbitMQ queue or stream."""
        deliveries = await receive_batch(self._deliveries)
        if deliveries:
            self._last_delivery_tag, last = deliveries[-1]
            if self._offsets and OFFSET in last.headers:
                self._next_offset = int(last.headers[OFFSET]) + 1
        elif self._channel.is_closed or not self._client.is_open:
            raise ConnectionError("the connection to the server was lost")
        elif self._tag not in self._channel.consumers:
            raise ConnectionError("the RabbitMQ queue was deleted")
        return [message for _, message in deliveries]

    async def settle(self) -> None:
        """Acknowledge the RabbitMQ messages that were read, and save a stream's offset."""
        if self._offsets and self._next_offset is not None:
            await self._offsets.save(self._next_offset)
        await self._channel.basic_ack(self._last_delivery_tag, multiple=True)

    async def lag(self) -> int | None:
        """Return the number of unread messages in a RabbitMQ queue, or None for a stream.

        A stream's message count includes messages that have already been read.
        """
        if self._offsets:
            return None
        about = await self._channel.queue_declare(self._queue, passive=True)
        return (about.message_count or 0) + self._deliveries.qsize()

    async def close(self) -> None:
        """Close the connection to the RabbitMQ server."""
        await self._client.close()


def _source_message(message: DeliveredMessage) -> SourceMessage:
    about = message.header.properties
    headers = {name: str(value) for name, value in (about.headers or {}).items()}
    time = about.timestamp
    written = rfc3339(int(time.timestamp() * 1e6)) if isinstance(time, datetime) else None
    return SourceMessage(
        about.message_id or "",
        truncate_body(message.body),
        headers,
        about.content_type or "",
        written,
    )


@sources.register("rabbitmq")
async def open_rabbitmq(wanted: SourceConfig) -> RabbitSource:
    """Connect to RabbitMQ and return a message source. The queue must already exist."""
    client = await client_of(wanted.server, wanted.limits)
    async with closing_on_error(client.close):
        try:
            channel = await client.open_channel()
            offsets = None
            if await is_stream(client, wanted.topic):
                offsets = OffsetStore(await client.open_channel(), wanted)
            source = RabbitSource(client, channel, wanted.topic, offsets)
            await source.begin()
        except aiormq.ChannelNotFoundEntity:
            raise ConnectionError(f"the RabbitMQ queue {wanted.topic} does not exist") from None
    return source
