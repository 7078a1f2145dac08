"""Stores how far a trigger has read a RabbitMQ stream.

A stream keeps its messages after they are acknowledged, and over AMQP the server does not remember
a consumer's position. The position is therefore the only message of a durable queue that is named
after the reader, where the next leader finds it.
"""

from __future__ import annotations

from datetime import datetime
from typing import Final

import aiormq
from aiormq.channel import Channel

from engine.core.clock import SECOND_US, to_datetime
from engine.dispatch.protocols.rabbitmq import PERSISTENT, RabbitClient
from engine.dispatch.source import Wanted

OFFSET: Final = "x-stream-offset"
"""The consumer argument that says where to start, and the header with a message's offset."""
FIRST_READ_US: Final = 60 * SECOND_US
"""How far back a reader without a stored position starts at most. Earlier releases stored none, and
the messages that they have read must not start their jobs again."""

Position = int | datetime
"""The offset of the next message, or the time from which to read."""


async def is_stream(client: RabbitClient, queue: str) -> bool:
    """Whether a queue is a stream. AMQP has no query for that, but other queues refuse offsets."""
    channel = await client.opened()
    await channel.basic_qos(prefetch_count=1)
    try:
        await channel.basic_consume(queue, _ignore, arguments={OFFSET: "next"})
    except aiormq.ChannelPreconditionFailed:  # the server has closed the channel
        return False
    await channel.close()
    return True


async def _ignore(_message: object) -> None:
    """Leave a message unacknowledged."""


class OffsetStore:
    """The position of one reader."""

    def __init__(self, channel: Channel, wanted: Wanted):
        self._channel = channel
        self._wanted = wanted

    async def load(self) -> Position:
        """Return where to start. The first call also stores that, so no outage can move it.

        Raises:
            ConnectionError: the user lacks a permission that is needed to store the position.
        """
        channel, wanted = self._channel, self._wanted
        try:
            await channel.queue_declare(
                wanted.reader,
                durable=True,
                arguments={"x-queue-type": "classic", "x-max-length": 1},
            )
            stored = await channel.basic_get(wanted.reader)
            if stored.delivery_tag is None:
                since_us = max(wanted.since_us, wanted.clock.now_us() - FIRST_READ_US)
                position: Position = to_datetime(since_us)
                await self.save(position)
                return position
            await channel.basic_nack(stored.delivery_tag, requeue=True)
        except aiormq.ChannelAccessRefused as error:
            raise ConnectionError(
                f"{wanted.topic} is a stream, and its offset cannot be stored in the queue "
                f"{wanted.reader}: {error}"
            ) from None
        text = stored.body.decode()
        return int(text) if text.isdecimal() else datetime.fromisoformat(text)

    async def save(self, position: Position) -> None:
        """Replace the stored position, and wait until the server has confirmed it."""
        await self._channel.basic_publish(
            str(position).encode(),
            routing_key=self._wanted.reader,
            properties=aiormq.spec.Basic.Properties(delivery_mode=PERSISTENT),
            mandatory=True,
        )
