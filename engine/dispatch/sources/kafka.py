"""Message source that reads all partitions of a Kafka topic from the committed offsets.

Only the leader reads.
"""

from __future__ import annotations

import asyncio
import time
from collections.abc import Callable, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from typing import Any, Final

from confluent_kafka import Consumer, KafkaError, KafkaException, Message, TopicPartition

from engine.core.clock import rfc3339
from engine.dispatch.carrier import closing_on_error
from engine.dispatch.protocols.kafka import broker_error_text, settings_of
from engine.dispatch.source import WAIT_S, BatchSizer, SourceConfig, SourceMessage, sources

PRODUCER_SETTINGS: Final = frozenset(
    {"enable.idempotence", "partitioner", "linger.ms", "batch.size"}
)
"""Kafka settings that apply only to producers."""
BROKER_TIMEOUT_S: Final = 5.0
"""Timeout for Kafka broker calls, in seconds. A node that is stopping waits for the call."""
PARTITION_CHECK_READS: Final = 60
"""Number of reads between checks for new partitions of the Kafka topic."""
TRIES, TRY_S = 10, 0.3
COORDINATOR_ERRORS: Final = (
    KafkaError.NOT_COORDINATOR,
    KafkaError.COORDINATOR_NOT_AVAILABLE,
    KafkaError.COORDINATOR_LOAD_IN_PROGRESS,
)


class KafkaSource:
    """Kafka consumer that assigns its partitions itself instead of joining a group.

    A new leader therefore does not have to wait for the previous one to leave the group. The
    library blocks, so all calls run in order on one thread.
    """

    def __init__(self, config: SourceConfig):
        self._config = config
        self._thread = ThreadPoolExecutor(1, "kafka-source")
        self._consumer: Consumer
        self._next_offsets: dict[int, int] = {}
        """Next offset to read, by partition."""
        self._reads = 0
        self._batch_size = BatchSizer()
        self._brokers_down = False
        self._reason = ""
        """The library's latest error message about unreachable brokers."""

    async def connect(self) -> None:
        """Look up the topic's partitions and the offset to continue from in each."""
        await self._call(self._connect)

    async def read(self) -> Sequence[SourceMessage]:
        """Return the next batch of messages from the Kafka topic."""
        return await self._call(self._read)

    async def settle(self) -> None:
        """Commit the offsets of the Kafka messages that have been read."""
        await self._call(self._commit)

    async def lag(self) -> int:
        """Return the number of unread messages in the Kafka topic."""
        return await self._call(self._lag)

    async def close(self) -> None:
        """Close the Kafka consumer. Its thread ends when the library call returns."""
        self._thread.submit(self._close)
        self._thread.shutdown(wait=False)

    async def _call[T](self, work: Callable[[], T]) -> T:
        try:
            return await asyncio.get_running_loop().run_in_executor(self._thread, work)
        except KafkaException as error:
            raise ConnectionError(self._reason or error.args[0].str()) from None

    # ---- in the consumer thread ------------------------------------------------------------------

    def _connect(self) -> None:
        config = self._config
        limits = config.limits
        settings = settings_of(config.server, limits.connect_us_max, limits.ca_file)
        consumer_settings: dict[str, Any] = {
            "group.id": config.reader,
            "error_cb": self._on_error,
            "enable.auto.commit": False,
            "enable.auto.offset.store": False,
            "auto.offset.reset": "earliest",  # if retention has deleted the next message
            "socket.timeout.ms": int(2_000 * BROKER_TIMEOUT_S),
            "enable.partition.eof": True,  # transaction markers have offsets too
        }
        plain = {name: value for name, value in settings.items() if name not in PRODUCER_SETTINGS}
        self._consumer = Consumer(plain | consumer_settings)
        partitions = [TopicPartition(config.topic, number) for number in self._partitions()]
        committed = self._committed_offsets(partitions)
        fresh = [
            TopicPartition(position.topic, position.partition, config.since_us // 1_000)
            for position in committed
            if position.offset < 0
        ]
        starts = {position.partition: position for position in committed}
        for position in self._consumer.offsets_for_times(fresh, BROKER_TIMEOUT_S) if fresh else ():
            if position.offset < 0:  # no messages since then
                position.offset = self._consumer.get_watermark_offsets(position, BROKER_TIMEOUT_S)[
                    1
                ]
            starts[position.partition] = position
        self._next_offsets = {number: position.offset for number, position in starts.items()}
        if fresh:
            self._commit()  # otherwise the next leader would start from a later time
        self._consumer.assign(self._positions())
        self._brokers_down = False  # a broker has been reached in the meantime

    def _committed_offsets(self, partitions: list[TopicPartition]) -> list[TopicPartition]:
        """Return the group's committed offsets, retrying while a new group has no coordinator."""
        for _ in range(TRIES):
            try:
                return self._consumer.committed(partitions, BROKER_TIMEOUT_S)
            except KafkaException as error:
                if error.args[0].code() not in COORDINATOR_ERRORS:
                    raise
                time.sleep(TRY_S)
        return self._consumer.committed(partitions, BROKER_TIMEOUT_S)

    def _partitions(self) -> list[int]:
        try:
            metadata = self._consumer.list_topics(self._config.topic, BROKER_TIMEOUT_S)
        except KafkaException:
            self._consumer.poll(0)  # triggers the error callback, which records the cause
            raise
        topic = metadata.topics[self._config.topic]
        if topic.error is not None:
            raise ConnectionError(
                f"cannot read the Kafka topic {self._config.topic}: {topic.error.str()}"
            )
        return sorted(topic.partitions)

    def _read(self) -> list[SourceMessage]:
        self._reads += 1
        if not self._reads % PARTITION_CHECK_READS and self._partitions() != sorted(
            self._next_offsets
        ):
            raise ConnectionError("the topic's partitions have changed")
        batch = []
        # Wait for one message only: `consume` would wait the full timeout to fill a batch.
        messages = self._consumer.consume(1, WAIT_S)
        messages += self._consumer.consume(self._batch_size.count, 0) if messages else []
        self._batch_size.learn(map(len, messages))
        for message in messages:
            error, partition, offset = message.error(), message.partition(), message.offset()
            assert partition is not None
            assert offset is not None
            if error is None:
                batch.append(_source_message(message, partition, offset))
                self._next_offsets[partition] = offset + 1
            elif error.code() == KafkaError._PARTITION_EOF:
                self._next_offsets[partition] = max(offset, self._next_offsets[partition])
            else:
                raise KafkaException(error)
        if self._brokers_down and not batch:
            raise ConnectionError(self._reason or "no broker is responding")
        return batch

    def _on_error(self, error: KafkaError) -> None:
        """Record a Kafka error. No call fails when brokers are down; the library just waits."""
        if error.code() == KafkaError._ALL_BROKERS_DOWN or error.fatal():
            self._brokers_down = True
        else:
            self._reason = broker_error_text(error)

    def _commit(self) -> None:
        self._consumer.commit(offsets=self._positions(), asynchronous=False)

    def _positions(self) -> list[TopicPartition]:
        topic = self._config.topic
        return [
            TopicPartition(topic, number, offset) for number, offset in self._next_offsets.items()
        ]

    def _lag(self) -> int:
        ends = (
            self._consumer.get_watermark_offsets(position, BROKER_TIMEOUT_S, cached=True)[1]
            - position.offset
            for position in self._positions()
        )
        return sum(max(0, lag) for lag in ends)

    def _close(self) -> None:
        if hasattr(self, "_consumer"):
            self._consumer.close()


def _source_message(message: Message, partition: int, offset: int) -> SourceMessage:
    raw_headers: Mapping[str, Any] = dict(message.headers() or ())
    headers = {name: (value or b"").decode(errors="replace") for name, value in raw_headers.items()}
    kind = next((text for name, text in headers.items() if name.lower() == "content-type"), "")
    _, written_ms = message.timestamp()
    # Include the timestamp, because a recreated topic reuses the same offsets.
    position = f"{message.topic()}/{partition}/{offset}@{written_ms}"
    time = rfc3339(written_ms * 1_000) if written_ms > 0 else None
    return SourceMessage(position, message.value() or b"", headers, kind, time)


@sources.register("kafka")
async def open_kafka(wanted: SourceConfig) -> KafkaSource:
    """Connect to Kafka and return a message source for the topic."""
    source = KafkaSource(wanted)
    async with closing_on_error(source.close):
        await source.connect()
    return source
