"""Stores how far a trigger has read a RabbitMQ stream.

A stream keeps its messages after they are acknowledged, and over AMQP the server does not remember
a consumer's position. The position is therefore the only message of a durable queue that is named
after the reader, where the next leader finds it.
"""

from __future__ import annotations

from datetime import datetime
from typing import Final, Literal

import aiormq
from aiormq.channel import Channel

from engine.core.clock import SECOND_US, to_datetime
from engine.dispatch.protocols.rabbitmq import PERSISTENT, RabbitClient
from engine.dispatch.source import SourceConfig

OFFSET: Final = "x-stream-offset"
"""Name of the consumer argument for the start position, and of a message's offset header."""
FIRST_READ_US: Final = 60 * SECOND_US
"""How far back in time a stream reader without a stored position starts, at most.

Earlier releases stored no position, and messages that they read must not start jobs again.
"""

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
        self.refusal = ""
        """Why the position cannot be stored, if it cannot."""

    async def load(self) -> Position | Literal["next"]:
        """Return the stream position from which to start reading.

        The first call also stores the position, so that an outage cannot move it. A user who lacks
        the permission to store it reads only new messages.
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
                since_us = max(config.since_us, config.clock.now_us() - FIRST_READ_US)
                position: Position = to_datetime(since_us)
                await self.save(position)
                return position
            await channel.basic_nack(stored.delivery_tag, requeue=True)
        except aiormq.ChannelAccessRefused as error:
            self.refusal = f"its offset cannot be stored in the queue {config.reader}: {error}"
            return "next"
        text = stored.body.decode()
        return int(text) if text.isdecimal() else datetime.fromisoformat(text)

    async def save(self, position: Position) -> None:
        """Replace the stored stream position, and wait until RabbitMQ has confirmed it."""
        if self.refusal:
            return
        await self._channel.basic_publish(
            str(position).encode(),
            routing_key=self._config.reader,
            properties=aiormq.spec.Basic.Properties(delivery_mode=PERSISTENT),
            mandatory=True,
        )
