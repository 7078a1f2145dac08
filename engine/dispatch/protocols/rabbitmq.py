"""RabbitMQ, by aiormq: what its server has confirmed is delivered."""

from __future__ import annotations

import asyncio
import logging
from typing import Final
from urllib.parse import quote

import aiormq
from aiormq.channel import Channel

from engine.dispatch.carrier import Carrier, first_of
from engine.dispatch.dispatcher import Request, WorkerLimits, dispatchers
from engine.dispatch.headers import with_content_type
from engine.dispatch.replies import NOTHING, NotSent, Refusal, Reply
from engine.dispatch.tls import context_by_scheme
from engine.model.connection import Connection
from engine.model.hosts import Place
from engine.model.targets.rabbitmq import RabbitMq as Options
from engine.model.targets.server import hosts_of

CHANNELS_MAX: Final = 500
"""So many exchanges are kept ready; servers allow some 2,000 channels a connection."""
PERSISTENT, TRANSIENT = 2, 1

# An attempt reports what the library meets, and what that writes down of messages may be secret.
logging.getLogger("aiormq").setLevel(logging.CRITICAL)

# A server may also end a connection that is to be opened, as for an unknown virtual host. What the
# library does not know as an answer it reports without the server's words.
aiormq.spec.Connection.Open.valid_responses.append(aiormq.spec.Connection.Close.name)


class RabbitClient:
    """A connection, with a channel for each exchange.

    Where an exchange is missing or forbidden, the server closes the channel, and all that is under
    way there is lost: no other exchange shall suffer from it.
    """

    def __init__(self, connection: aiormq.Connection):
        self._connection = connection
        self._channels: dict[str, asyncio.Task[Channel]] = {}
        """By exchange, the last used at the end."""

    @property
    def is_open(self) -> bool:
        """Whether it has its server."""
        return self._connection.is_opened

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Publish, and wait until the server says that it has taken the message."""
        content_type, others = with_content_type(headers)
        properties = aiormq.spec.Basic.Properties(
            content_type=content_type,
            headers=dict(others),
            message_id=request.execution.id,
            app_id="chronos",
            delivery_mode=PERSISTENT if options.persistent else TRANSIENT,
            priority=options.priority,
            expiration=None if options.expiration_ms is None else str(options.expiration_ms),
        )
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
        except aiormq.PublishError:
            raise Refusal(_unroutable(options)) from None
        except aiormq.DeliveryError:
            # Other queues of the exchange may have taken it.
            reason = "a queue did not take the message; it may be full"
            raise Refusal(reason, is_doubtful=bool(options.exchange)) from None
        except (aiormq.ChannelAccessRefused, aiormq.ChannelPreconditionFailed) as no:
            raise Refusal(f"the server refused it: {no}", is_final=True) from None
        except aiormq.ChannelNotFoundEntity as no:
            raise Refusal(f"the server refused it: {no}") from None
        except asyncio.CancelledError:
            task = asyncio.current_task()
            if task is None or task.cancelling():
                raise
            # So the library says, too, that it has lost its server.
            raise ConnectionResetError("the connection was lost") from None
        except RuntimeError:  # as the library says that it had been closed
            raise NotSent("the connection was lost before") from None
        return NOTHING

    async def _channel(self, exchange: str) -> Channel:
        opening = self._channels.pop(exchange, None)
        if opening is None or (opening.done() and not _is_usable(opening)):
            opening = asyncio.ensure_future(self.opened())
        self._channels[exchange] = opening
        if len(self._channels) > CHANNELS_MAX:
            await self._close_one()
        return await asyncio.shield(opening)

    async def opened(self) -> Channel:
        """A channel of its own."""
        channel = await self._connection.channel()
        assert isinstance(channel, Channel)
        return channel

    async def _close_one(self) -> None:
        """Close the channel that was not used for longest, if it has nothing under way."""
        for exchange, opening in self._channels.items():
            if opening.done() and not (_is_usable(opening) and opening.result().confirmations):
                del self._channels[exchange]
                if _is_usable(opening):
                    await opening.result().close()
                return

    async def close(self) -> None:
        """Leave the server."""
        await self._connection.close()


def _is_usable(opening: asyncio.Task[Channel]) -> bool:
    return (
        not opening.cancelled() and opening.exception() is None and not opening.result().is_closed
    )


def _unroutable(options: Options) -> str:
    remedy = "create it, or write mandatory: false"
    if not options.exchange:
        return f"there is no queue {options.routing_key}; {remedy}"
    key = f"the routing key {options.routing_key}" if options.routing_key else "no routing key"
    return f"the exchange {options.exchange} has no queue for {key}; {remedy}"


def _reason(error: aiormq.AMQPError) -> Exception:
    """Why a server was not reached: what the system says, or what the server itself wrote."""
    if isinstance(error.__cause__, OSError):
        return error.__cause__
    if isinstance(error, aiormq.exceptions.ConnectionClosed):  # with a number before the words
        return ConnectionRefusedError(error.args[-1])
    return error


async def client_of(server: Connection, limits: WorkerLimits) -> RabbitClient:
    """A client that is logged in: by a password, or by a certificate where there is no user.

    Raises:
        Exception: any: it cannot be reached, or lets nobody in.
    """
    context = context_by_scheme(server, Options.SECURED, limits.ca_file)
    login = ":".join(quote(text, safe="") for text in (server.username, server.password))
    how = "external" if server.certificate and not server.username else "plain"

    async def reach(host: str, port: int) -> RabbitClient:
        url = f"{server.scheme}://{login}@{Place(host, port)}?name=chronos&auth={how}"
        connection = aiormq.Connection(url, context=context)
        connection.vhost = server.path or "/"
        connection.READER_CLOSE_TIMEOUT = 1  # of a server that no longer answers
        try:
            await connection.connect()
        except aiormq.AMQPError as error:
            raise _reason(error) from None
        return RabbitClient(connection)

    return await first_of(hosts_of(server), reach, limits.connect_us_max)


@dispatchers.register("rabbitmq")
class RabbitDispatcher(Carrier[Options]):
    """See `Carrier`."""

    async def connect(self, server: Connection) -> RabbitClient:
        """As `client_of` does."""
        return await client_of(server, self.limits)
