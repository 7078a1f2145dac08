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

from engine.core.clock import to_datetime
from engine.dispatch.protocols.rabbitmq import PERSISTENT, RabbitClient
from engine.dispatch.source import SourceConfig

OFFSET: Final = "x-stream-offset"
"""Name of the consumer argument for the start position, and of a message's offset header."""

Position = int | datetime
"""Position in a RabbitMQ stream: the next offset, or the time from which to read."""


async def is_stream(client: RabbitClient, queue: str) -> bool:
    """Return whether a RabbitMQ queue is a stream.

    AMQP has no query for this, but other queue types reject an offset argument.
    """
    channel = await client.open_channel()
    await channel.basic_qos(prefetch_count=1)
    try:
        await channel.basic_consume(queue, _ignore, arguments={OFFSET: "next"})
    except aiormq.ChannelPreconditionFailed:  # the server has closed the channel
        return False
    await channel.close()
    return True


async def _ignore(_message: object) -> None:
    """Ignore a RabbitMQ message, leaving it unacknowledged."""


class OffsetStore:
    """Stores one reader's position in a RabbitMQ stream.

    It needs its own channel, because the server closes a channel when it denies a request.
    """

    def __init__(self, channel: Channel, config: SourceConfig):
        self._channel = channel
        self._config = config

    async def load(self) -> Position:
        """Return the stream position from which to start reading.

        The first call also stores the position, so that an outage cannot move it.

        Raises:
            ConnectionError: the user may not store it, and so would miss messages in an outage.
        """
        channel, config = self._channel, self._config
        try:
            await channel.queue_declare(
                config.reader,
                durable=True,
                arguments={"x-queue-type": "classic", "x-max-length": 1},
            )
            stored = await channel.basic_get(config.reader)
            if stored.delivery_tag is None:
                position: Position = to_datetime(max(config.since_us, config.last_event_us))
                await self.save(position)
                return position
            await channel.basic_nack(stored.delivery_tag, requeue=True)
        except aiormq.ChannelAccessRefused as error:
            reason = f"its offset cannot be stored in the queue {config.reader}: {error}"
            raise ConnectionError(reason) from None
        text = stored.body.decode()
        return int(text) if text.isdecimal() else datetime.fromisoformat(text)

    async def save(self, position: Position) -> None:
        """Replace the stored stream position, and wait until RabbitMQ has confirmed it."""
        await self._channel.basic_publish(
            str(position).encode(),
            routing_key=self._config.reader,
            properties=aiormq.spec.Basic.Properties(delivery_mode=PERSISTENT),
            mandatory=True,
        )
