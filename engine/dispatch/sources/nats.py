"""Message source that reads a NATS JetStream subject through a durable consumer."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import nats  # noqa: F401  # threads that begin with different submodules can deadlock
from nats.aio.msg import Msg
from nats.errors import TimeoutError as NothingCame
from nats.js.api import ConsumerConfig, DeliverPolicy, RetentionPolicy
from nats.js.client import JetStreamContext
from nats.js.errors import NotFoundError

from engine.core.clock import rfc3339
from engine.dispatch.carrier import closing_on_error
from engine.dispatch.protocols.nats import NatsClient, client_of
from engine.dispatch.source import (
    READ_BATCH_MAX,
    WAIT_S,
    BatchSizer,
    SourceConfig,
    SourceMessage,
    sources,
)

ACK_WAIT_S: Final = 10
"""Seconds before NATS redelivers an unacknowledged message, for example after a leader fails."""
CONSUMER_EXPIRY_S: Final = 30 * 86_400
"""Seconds for which NATS keeps an unused consumer, whose trigger may have been deleted."""


class NatsSource:
    """Reads the messages of a NATS subject from a JetStream stream."""

    def __init__(self, client: NatsClient, reader: JetStreamContext.PullSubscription):
        self._client = client
        self._reader = reader
        self._unacknowledged: Sequence[Msg] = ()
        self._batch_size = BatchSizer()
        self._backlog = 0

    async def read(self) -> Sequence[SourceMessage]:
        """Return the next batch of messages from the NATS stream."""
        try:
            # Request no more than the backlog: `fetch` waits the full timeout to fill a batch.
            count = min(self._batch_size.count, max(1, self._backlog))
            self._unacknowledged = await self._reader.fetch(count, WAIT_S)
        except NothingCame:
            self._unacknowledged = ()
        if not self._unacknowledged and not self._client.is_open:
            raise ConnectionError("the connection to the server was lost")
        self._batch_size.learn(len(message.data) for message in self._unacknowledged)
        return [_source_message(message) for message in self._unacknowledged]

    async def settle(self) -> None:
        """Acknowledge the NATS messages that were read, and wait for the last confirmation."""
        *earlier, last = self._unacknowledged
        for message in earlier:
            await message.ack()
        await last.ack_sync()
        self._unacknowledged = ()

    async def lag(self) -> int:
        """Return the number of NATS messages that are unread or unacknowledged."""
        about = await self._reader.consumer_info()
        self._backlog = (about.num_pending or 0) + (about.num_ack_pending or 0)
        return self._backlog

    async def close(self) -> None:
        """Disconnect from NATS, releasing unacknowledged messages to the next reader at once."""
        try:
            for message in self._unacknowledged:
                await message.nak()
            await self._client.flush()
        finally:
            await self._client.close()


def _source_message(message: Msg) -> SourceMessage:
    about, headers = message.metadata, dict(message.headers or {})
    written_us = int(about.timestamp.timestamp() * 1e6)
    # Include the timestamp, because a recreated stream reuses the same sequence numbers.
    position = f"{about.stream}/{about.sequence.stream}@{written_us // 1_000}"
    kind = headers.get("Content-Type") or headers.get("ce-datacontenttype", "")
    return SourceMessage(position, message.data, headers, kind, rfc3339(written_us))


@sources.register("nats")
async def open_nats(wanted: SourceConfig) -> NatsSource:
    """Connect to NATS and return a message source, creating its consumer on first use."""
    client = await client_of(wanted.server, wanted.limits)
    async with closing_on_error(client.close):
        return NatsSource(client, await _pull_subscription(client.streams(), wanted))


async def _pull_subscription(
    streams: JetStreamContext, config: SourceConfig
) -> JetStreamContext.PullSubscription:
    try:
        stream = await streams.find_stream_name_by_subject(config.topic)
    except NotFoundError:
        raise ConnectionError(f"no JetStream stream stores the subject {config.topic}") from None
    consumer_config = ConsumerConfig(
        ack_wait=ACK_WAIT_S,
        max_ack_pending=2 * READ_BATCH_MAX,
        inactive_threshold=CONSUMER_EXPIRY_S,
    )
    # A work queue must deliver every message, so its consumers cannot skip the oldest ones.
    if (await streams.stream_info(stream)).config.retention != RetentionPolicy.WORK_QUEUE:
        consumer_config.deliver_policy = DeliverPolicy.BY_START_TIME
        consumer_config.opt_start_time = rfc3339(config.since_us)  # type: ignore[assignment]  # str works too
    return await streams.pull_subscribe(config.topic, config.reader, stream, consumer_config)
