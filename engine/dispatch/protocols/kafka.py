"""The `kafka` protocol, which uses idempotent librdkafka producers.

The library sends from its own threads, and retries without reordering or duplicating messages.
It cannot withdraw a single message, and expiry is a setting of the producer. So there is one
producer for each server and job timeout.
"""

from __future__ import annotations

import asyncio
import math
import re
import time
from functools import partial
from pathlib import Path
from typing import Any, Final

from confluent_kafka import KafkaError, KafkaException, Message, Producer

from engine.core import limits
from engine.dispatch.carrier import closing_on_error
from engine.dispatch.credentials.tls import trusted_ca_pem
from engine.dispatch.dispatcher import Request, dispatchers
from engine.dispatch.publisher import Confirm, Publisher
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.model.connection import Connection
from engine.model.targets.kafka import Kafka as Options
from engine.model.targets.kafka import mechanism_of
from engine.model.targets.server import hosts_of

BUSY_POLL_S: Final = 0.001
"""How often the producer is polled while a connection or delivery is pending."""
IDLE_POLL_S: Final = 0.1
"""How often the producer is polled while it is idle."""
GRACE_S: Final = 1.0
"""How long all brokers may be down before undelivered messages fail."""
UNKNOWN_TOPIC_MS: Final = 5_000
"""How long to wait for an unknown topic, which brokers may create on the first write."""
EXPIRY_S_MAX: Final = 86_400
"""The longest time that a message waits in the producer's queue."""

_STATE_DURATION: Final = re.compile(r" \(after \d+ms in state [^()]*\)")
_IN_DOUBT: Final = frozenset(
    {
        KafkaError._ALL_BROKERS_DOWN,
        KafkaError._FATAL,
        KafkaError._PURGE_INFLIGHT,
        KafkaError._PURGE_QUEUE,
        KafkaError._TIMED_OUT,
        KafkaError._TRANSPORT,
        KafkaError.NETWORK_EXCEPTION,
        KafkaError.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
        KafkaError.REQUEST_TIMED_OUT,
    }
)
"""Errors after which the message may have been stored."""
_FINAL: Final = frozenset(
    {
        KafkaError.CLUSTER_AUTHORIZATION_FAILED,
        KafkaError.INVALID_MSG,
        KafkaError.INVALID_RECORD,
        KafkaError.MSG_SIZE_TOO_LARGE,
        KafkaError.RECORD_LIST_TOO_LARGE,
        KafkaError.TOPIC_AUTHORIZATION_FAILED,
        KafkaError.TOPIC_EXCEPTION,  # the topic's name is invalid
    }
)
"""Errors that would recur if the same message were retried."""


class KafkaClient:
    """A Kafka producer that is polled from the event loop.

    A polling thread would need the GIL for every message. Once all brokers are down, the client
    accepts no more attempts, and a new client connects or reports why it cannot.
    """

    def __init__(self, settings: dict[str, Any]):
        self.is_open = True
        self._loop = asyncio.get_running_loop()
        self._reason = "no broker is responding"
        self._disconnected_at_s = 0.0
        """The monotonic time when the last broker was lost, or 0 while one is connected."""
        self._producer = Producer({**settings, "error_cb": self._on_client_error})
        self._poll_timer = self._loop.call_later(BUSY_POLL_S, self._poll)

    async def wait_until_connected(self) -> None:
        """Wait until a broker accepts the connection.

        Raises:
            ConnectionError: no broker accepts it.
        """
        async with closing_on_error(self.close):
            while not self._has_broker():  # noqa: ASYNC110  # the library has no event for this
                await asyncio.sleep(BUSY_POLL_S)

    def _has_broker(self) -> bool:
        try:
            self._producer.cluster_id(0)  # known once a broker has accepted the connection
        except KafkaException:  # no broker has accepted it yet
            self._producer.poll(0)
            if self._disconnected_at_s:
                raise ConnectionError(self._reason) from None
            return False
        return True

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Produce a message and wait until the broker has stored it."""
        ended: asyncio.Future[Reply | Exception] = self._loop.create_future()

        def confirm(outcome: Reply | Exception) -> None:
            if not ended.done():  # otherwise the attempt has timed out
                ended.set_result(outcome)

        self.publish(options, headers, request, confirm)
        outcome = await ended
        if isinstance(outcome, Exception):
            raise outcome
        return outcome

    def can_publish(self, options: Options) -> bool:
        """Return True, because the producer queues messages for any topic."""
        return True

    def publish(
        self, options: Options, headers: dict[str, str], request: Request, confirm: Confirm
    ) -> None:
        """Produce a message, and call `confirm` when the broker has stored it or it has failed."""
        if not len(self._producer):
            self._schedule_poll(BUSY_POLL_S)
        try:
            self._producer.produce(
                options.topic,
                options.body.encode() or None,
                options.key.encode() or None,
                -1 if options.partition is None else options.partition,
                on_delivery=partial(self._on_delivery, confirm),
                headers=list(headers.items()),
            )
        except BufferError:
            raise NotSent("too many messages are already queued for the broker") from None
        except KafkaException as error:
            raise _refusal(error.args[0]) from None

    async def close(self) -> None:
        """Discard undelivered messages and disconnect from the brokers."""
        self._poll_timer.cancel()
        await asyncio.to_thread(self._destroy_producer)

    def _destroy_producer(self) -> None:
        self._producer.purge()
        # Dropping the last reference stops the library's threads. `close` would wait for messages.
        del self._producer

    def _poll(self) -> None:
        """Poll the producer, which runs its delivery and error callbacks."""
        self._producer.poll(0)
        if self._disconnected_at_s and time.monotonic() > self._disconnected_at_s + GRACE_S:
            self._producer.purge(blocking=False)
        self._schedule_poll(BUSY_POLL_S if len(self._producer) else IDLE_POLL_S)

    def _schedule_poll(self, wait_s: float) -> None:
        self._poll_timer.cancel()
        self._poll_timer = self._loop.call_later(wait_s, self._poll)

    # ---- called back by the library -------------------------------------------------------------

    def _on_delivery(self, confirm: Confirm, error: KafkaError | None, message: Message) -> None:
        if error is None:
            confirm(Reply(detail={"partition": message.partition(), "offset": message.offset()}))
        elif error.code() in _IN_DOUBT:
            confirm(ConnectionError(f"not stored: {self._failure_reason(error)}"))
        elif error.code() != KafkaError._MSG_TIMED_OUT:  # the attempt reports its own timeout
            confirm(_refusal(error))

    def _failure_reason(self, error: KafkaError) -> str:
        is_lost = error.code() in (KafkaError._PURGE_QUEUE, KafkaError._PURGE_INFLIGHT)
        return self._reason if is_lost else error.str()

    def _on_client_error(self, error: KafkaError) -> None:
        """Handle errors that concern the whole client, such as lost brokers."""
        if error.code() == KafkaError._ALL_BROKERS_DOWN or error.fatal():
            self.is_open = False
            self._disconnected_at_s = self._disconnected_at_s or time.monotonic()
        if error.code() != KafkaError._ALL_BROKERS_DOWN:
            self._reason = broker_error_text(error)


def broker_error_text(error: KafkaError) -> str:
    """Return librdkafka's error text without its timing details."""
    return _STATE_DURATION.sub("", error.str())


def _refusal(error: KafkaError) -> Refusal:
    return Refusal(f"{error.name()}: {error.str()}", is_final=error.code() in _FINAL)


def settings_of(server: Connection, connect_us_max: int, ca_file: Path | None) -> dict[str, Any]:
    """Return the librdkafka configuration for a connection.

    Raises:
        ValueError: the connection's URL or TLS settings are invalid.
    """
    is_secured = Options.is_encrypted(server)
    settings: dict[str, Any] = {
        "bootstrap.servers": ",".join(map(str, hosts_of(server))),
        "client.id": "chronos",
        "enable.idempotence": True,  # also waits for all in-sync replicas
        "partitioner": "murmur2_random",  # the same partitioning by key as the Java client
        "linger.ms": 1,
        # A topic's size limit applies per batch, and an oversized batch fails all its messages.
        "batch.size": limits.PAYLOAD.maximum,
        "topic.metadata.propagation.max.ms": UNKNOWN_TOPIC_MS,
        "socket.connection.setup.timeout.ms": max(1_000, connect_us_max // 1_000),
        "socket.keepalive.enable": True,  # the library leaves the timing to the operating system
        "log_level": 0,  # errors arrive by callback and are reported with their attempts
        "security.protocol": "SSL" if is_secured else "PLAINTEXT",
    }
    mechanism = mechanism_of(server)
    if server.username or server.password:
        settings["security.protocol"] = "SASL_SSL" if is_secured else "SASL_PLAINTEXT"
        settings["sasl.mechanism"] = mechanism
        settings["sasl.username"], settings["sasl.password"] = server.username, server.password
    if is_secured:
        settings["ssl.ca.pem"] = trusted_ca_pem(server, ca_file)
    if server.certificate:
        settings["ssl.certificate.pem"] = server.certificate
        settings["ssl.key.pem"] = server.private_key
    return settings


@dispatchers.register("kafka")
class KafkaDispatcher(Publisher[Options]):
    """Dispatcher that produces messages to Kafka topics."""

    async def connect(self, server: Connection) -> KafkaClient:
        """Connect to the brokers, using the SASL mechanism that the URL specifies."""
        return await self.connect_variant(server, "")

    def client_variant(self, request: Request) -> str:
        """Return the milliseconds after which an attempt's message expires."""
        return str(min(math.ceil(request.job.spec.timeout_us / 1e6), EXPIRY_S_MAX) * 1000)

    async def connect_variant(self, server: Connection, variant: str) -> KafkaClient:
        """Connect a producer whose messages expire after `variant` milliseconds."""
        settings = settings_of(server, self.limits.connect_us_max, self.limits.ca_file)
        try:
            client = KafkaClient(settings | {"message.timeout.ms": variant or EXPIRY_S_MAX * 1000})
        except KafkaException as error:  # for example, an invalid certificate
            raise ValueError(error.args[0].str()) from None
        await client.wait_until_connected()
        return client
