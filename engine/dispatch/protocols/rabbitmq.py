"""Dispatcher that publishes messages to RabbitMQ, using aiormq.

A message counts as delivered once the server has confirmed it.
"""

from __future__ import annotations

import asyncio
import logging
from dataclasses import replace
from typing import Any, Final
from urllib.parse import quote

import aiormq
from aiormq.abc import ChannelFrame
from aiormq.channel import Channel, ContentHeader  # type: ignore[attr-defined]

from engine.dispatch.carrier import connect_to_first_host
from engine.dispatch.credentials.tls import context_by_scheme
from engine.dispatch.dispatcher import Request, WorkerLimits, dispatchers
from engine.dispatch.http.headers import with_content_type
from engine.dispatch.pooling import HEARTBEAT_TIMEOUT_S
from engine.dispatch.publisher import Confirm, Publisher
from engine.dispatch.replies import EMPTY_REPLY, NotSent, Refusal, Reply
from engine.model.connection import Connection
from engine.model.credentials.hosts import HostPort
from engine.model.targets.rabbitmq import RabbitMq as Options
from engine.model.targets.server import hosts_of

CHANNELS_MAX: Final = 500
"""Maximum number of open channels, one per exchange. Servers allow about 2,000 per connection."""
PERSISTENT, TRANSIENT = 2, 1
ROUTING_HEADERS: Final = ("CC", "BCC")
"""Headers with further routing keys. The server closes the channel unless they are arrays."""
_CONNECTION_LOST: Final = "the connection was lost"

# Attempts already report the library's errors, and its logs may contain secret message content.
logging.getLogger("aiormq").setLevel(logging.CRITICAL)

# A server may respond to Connection.Open by closing the connection, for example for an unknown
# virtual host. Unless that is a valid response, the library drops the server's error text.
aiormq.spec.Connection.Open.valid_responses.append(aiormq.spec.Connection.Close.name)


class _WriteQueue(asyncio.Queue[ChannelFrame]):
    """A connection's outgoing frames. `get` joins those that are waiting into one socket write.

    The library's own queue holds ten messages, and it writes each separately. The dispatch worker's
    limits bound the length of this one.
    """

    async def get(self) -> ChannelFrame:
        last = await super().get()
        payloads = [last.payload]
        # The writer has to act after a frame that is awaited or that ends the connection.
        while not self.empty() and last.drain_future is None and not last.should_close:
            self.task_done()
            last = self.get_nowait()
            payloads.append(last.payload)
        return replace(last, payload=b"".join(payloads))


class RabbitClient:
    """Connection to RabbitMQ with a separate channel for each exchange.

    If an exchange is missing or forbidden, the server closes the channel and all messages in flight
    on it are lost. Separate channels keep that from affecting other exchanges.
    """

    def __init__(self, connection: aiormq.Connection):
        self._connection = connection
        self._channels: dict[str, asyncio.Task[Channel]] = {}
        """Channels by exchange name, with the most recently used last."""

    @property
    def is_open(self) -> bool:
        """Whether the client is connected to its RabbitMQ server."""
        return self._connection.is_opened

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Publish a message and wait until the RabbitMQ server confirms it."""
        properties = _properties(options, headers, request)
        try:
            channel = await self._channel(options.exchange)
            await channel.basic_publish(
                options.body.encode(),
                exchange=options.exchange,
                routing_key=options.routing_key,
                properties=properties,
                mandatory=options.mandatory,
                wait=False,
            )
        except aiormq.AMQPError as error:
            raise _publish_error(error, options) from None
        except asyncio.CancelledError:
            task = asyncio.current_task()
            if task is None or task.cancelling():
                raise
            # The library also raises CancelledError when it loses the connection.
            raise ConnectionResetError(_CONNECTION_LOST) from None
        except RuntimeError:  # the library raises this if the connection is already closed
            raise NotSent("the connection was lost before sending") from None
        return EMPTY_REPLY

    def can_publish(self, options: Options) -> bool:
        """Return whether the channel for a message's exchange is open."""
        opening = self._channels.get(options.exchange)
        return opening is not None and opening.done() and _is_usable(opening)

    def publish(
        self, options: Options, headers: dict[str, str], request: Request, confirm: Confirm
    ) -> None:
        """Publish a message on an open channel, and call `confirm` when the server has responded.

        This does what the library's `basic_publish` does, but needs no task, lock or timeout.
        """
        opening = self._channels[options.exchange] = self._channels.pop(options.exchange)
        channel, body, message_id = opening.result(), options.body.encode(), request.execution.id
        method = aiormq.spec.Basic.Publish(
            exchange=options.exchange, routing_key=options.routing_key, mandatory=options.mandatory
        )
        header = ContentHeader(
            body_size=len(body), properties=_properties(options, headers, request)
        )
        frames = ChannelFrame.marshall(channel.number, [method, header, *channel._split_body(body)])

        # The server numbers the messages that it receives, so nothing may fail from here on.
        channel.write_queue.put_nowait(frames)
        tag = channel.delivery_tag = channel.delivery_tag + 1
        confirmation = channel.confirmations[tag] = channel.create_future()
        channel.message_id_delivery_tag[message_id] = tag  # identifies a returned message

        def on_response(confirmation: asyncio.Future[object]) -> None:
            if channel.message_id_delivery_tag.get(message_id) == tag:
                del channel.message_id_delivery_tag[message_id]
            error = confirmation.exception()
            confirm(EMPTY_REPLY if error is None else _publish_error(error, options))

        confirmation.add_done_callback(on_response)

    async def _channel(self, exchange: str) -> Channel:
        opening = self._channels.pop(exchange, None)
        if opening is None or (opening.done() and not _is_usable(opening)):
            opening = asyncio.ensure_future(self.open_channel())
        self._channels[exchange] = opening
        if len(self._channels) > CHANNELS_MAX:
            await self._close_idle_channel()
        return await asyncio.shield(opening)

    async def open_channel(self) -> Channel:
        """Open a new channel on the RabbitMQ connection."""
        channel = await self._connection.channel()
        assert isinstance(channel, Channel)
        return channel

    async def _close_idle_channel(self) -> None:
        """Close the least recently used channel that has no unconfirmed messages."""
        for exchange, opening in self._channels.items():
            if opening.done() and not (_is_usable(opening) and opening.result().confirmations):
                del self._channels[exchange]
                if _is_usable(opening):
                    await opening.result().close()
                return

    async def close(self) -> None:
        """Close the connection to the RabbitMQ server."""
        await self._connection.close()


def _is_usable(opening: asyncio.Task[Channel]) -> bool:
    return (
        not opening.cancelled() and opening.exception() is None and not opening.result().is_closed
    )


def _properties(
    options: Options, headers: dict[str, str], request: Request
) -> aiormq.spec.Basic.Properties:
    content_type, other_headers = with_content_type(headers)
    table: dict[str, Any] = dict(other_headers)
    for name in ROUTING_HEADERS:
        if name in table:
            table[name] = [key.strip() for key in table[name].split(",")]
    return aiormq.spec.Basic.Properties(
        content_type=content_type,
        headers=table,
        message_id=request.execution.id,
        app_id="chronos",
        delivery_mode=PERSISTENT if options.persistent else TRANSIENT,
        priority=options.priority,
        expiration=None if options.expiration_ms is None else str(options.expiration_ms),
    )


def _publish_error(error: BaseException, options: Options) -> Exception:
    """Return the error to report for a message that the server did not confirm."""
    match error:
        case aiormq.PublishError():
            return Refusal(_unroutable_message(options))
        case aiormq.DeliveryError():
            # Other queues bound to the exchange may have accepted the message.
            reason = "a queue rejected the message; it may be full"
            return Refusal(reason, is_doubtful=bool(options.exchange))
        case aiormq.ChannelAccessRefused() if _is_about_another_topic(error, options):
            reason = "the server closed the channel because another job used a forbidden topic"
            return Refusal(reason, is_doubtful=True)
        case aiormq.ChannelAccessRefused() | aiormq.ChannelPreconditionFailed():
            return Refusal(f"the server refused the message: {error}", is_final=True)
        case aiormq.ChannelNotFoundEntity():
            return Refusal(f"the server refused the message: {error}")
        case Exception():
            return error
        case _:  # the library's CancelledError
            return ConnectionResetError(_CONNECTION_LOST)


def _is_about_another_topic(error: BaseException, options: Options) -> bool:
    """Return whether a denial, which fails all messages on the channel, names another's topic."""
    text = str(error)
    return "access to topic '" in text and f"topic '{options.routing_key}' in exchange" not in text


def _unroutable_message(options: Options) -> str:
    remedy = "create it, or set mandatory: false"
    if not options.exchange:
        return f"there is no queue {options.routing_key}; {remedy}"
    key = f"the routing key {options.routing_key}" if options.routing_key else "no routing key"
    return f"the exchange {options.exchange} has no queue for {key}; {remedy}"


def _connection_error(error: aiormq.AMQPError) -> Exception:
    """Return the cause of a failed connection: the OS error or the server's message."""
    if isinstance(error.__cause__, OSError):
        return error.__cause__
    # its arguments are a code and then the message
    if isinstance(error, aiormq.exceptions.ConnectionClosed):
        return ConnectionRefusedError(error.args[-1])
    return error


async def client_of(server: Connection, limits: WorkerLimits) -> RabbitClient:
    """Connect to RabbitMQ with a password, or with a certificate if there is no user.

    Raises:
        Exception: any error if the server is unreachable or rejects the login.
    """
    context = context_by_scheme(server, Options.SECURED, limits.ca_file)
    login = ":".join(quote(text, safe="") for text in (server.username, server.password))
    mechanism = "external" if server.certificate and not server.username else "plain"

    async def reach(host: str, port: int) -> RabbitClient:
        url = f"{server.scheme}://{login}@{HostPort(host, port)}?name=chronos&auth={mechanism}"
        connection = aiormq.Connection(f"{url}&heartbeat={HEARTBEAT_TIMEOUT_S}", context=context)
        connection.vhost = server.path or "/"
        connection.write_queue = _WriteQueue()
        connection.READER_CLOSE_TIMEOUT = 1  # limits the wait for an unresponsive server
        try:
            await connection.connect()
        except aiormq.AMQPError as error:
            raise _connection_error(error) from None
        return RabbitClient(connection)

    return await connect_to_first_host(hosts_of(server), reach, limits.connect_us_max)


@dispatchers.register("rabbitmq")
class RabbitDispatcher(Publisher[Options]):
    """Dispatcher for jobs that publish a message to RabbitMQ."""

    async def connect(self, server: Connection) -> RabbitClient:
        """Open an authenticated connection to the RabbitMQ server."""
        return await client_of(server, self.limits)
