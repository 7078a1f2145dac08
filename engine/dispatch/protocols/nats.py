"""Dispatcher that publishes messages to NATS, using the official client library."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Mapping
from typing import Any, Final

import msgspec
import nats  # noqa: F401  # threads that begin with different submodules can deadlock
from nats.aio.client import Client as Nats
from nats.aio.msg import Msg
from nats.errors import ConnectionClosedError, Error, MaxPayloadError, NoServersError
from nats.js.client import JetStreamContext

from engine.core.supervisor import spawn
from engine.dispatch import pooling
from engine.dispatch.carrier import Carrier
from engine.dispatch.credentials.tls import tls_context
from engine.dispatch.dispatcher import Request, WorkerLimits, dispatchers
from engine.dispatch.replies import EMPTY_REPLY, NotSent, Refusal, Reply
from engine.model.connection import Connection
from engine.model.targets.nats import Nats as Options
from engine.model.targets.server import hosts_of

FLUSH_TIMEOUT_S: Final = 86_400
"""Flush timeout in seconds, effectively unlimited. `Carrier` enforces the job's own timeout."""
CONNECTION_POLL_S: Final = 0.1
"""Interval in seconds at which a NATS client checks that it is still connected."""
NO_RESPONDERS_STATUS: Final = "503"
"""Status that the NATS server returns when a request's subject has no subscribers."""
SERVICE_ERROR_HEADERS: Final = ("Nats-Service-Error-Code", "Nats-Service-Error")
_DENIED: Final = re.compile(
    r'permissions violation for (publish|subscription) to "([^"]*)"', re.IGNORECASE
)


class _PublishAck(msgspec.Struct):
    """JetStream's response to a publish. `error` is set if the message was not stored."""

    stream: str = ""
    seq: int = 0
    duplicate: bool = False
    error: Mapping[str, Any] | None = None


_decode_publish_ack = msgspec.json.Decoder(_PublishAck).decode


class NatsClient:
    """NATS client that never reconnects, so that an attempt reports a broken connection.

    Responses arrive in the client's own inbox. The library's request method is not used because it
    keeps waiting after the server disconnects or denies permission to publish.
    """

    def __init__(self) -> None:
        self._client = Nats()
        self._inbox = ""
        self._count = 0
        self._pending_requests: dict[str, tuple[str, asyncio.Future[Msg]]] = {}
        """Subject and future of each pending request, by the last token of its reply subject."""
        self._denied: dict[str, str] = {}
        """The server's error message for each subject that this client may not publish to.

        The library lowercases error messages, so the subjects are lower case too.
        """
        self._subscribe_error = ""
        """The server's error message if this client may not subscribe to responses."""
        self._lost: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._errors: list[Exception] = []

    async def connect(self, **how: Any) -> None:
        """Connect and log in to one of the NATS servers.

        Raises:
            Exception: the error from the last server tried, or the network error in reaching it.
        """
        try:
            await self._client.connect(
                name="chronos",
                allow_reconnect=False,
                max_reconnect_attempts=1,
                reconnect_time_wait=0,
                ping_interval=pooling.KEEPALIVE_IDLE_S,
                max_outstanding_pings=pooling.KEEPALIVE_PROBES,
                error_cb=self._on_error,
                **how,
            )
        except BaseException as error:
            await self._client.close()  # the library does not close it after a failure
            if not isinstance(error, Error):
                raise
            # "No servers available" is not informative, so raise the last server's error instead.
            if not isinstance(error, NoServersError) or not self._errors:
                raise ConnectionError(_error_text(error)) from None
            raise self._errors[-1] from None
        self._watching = spawn("broker-watcher", self._watch, may_return=True)
        self._inbox = self._client.new_inbox()
        await self._client.subscribe(f"{self._inbox}.*", cb=self._on_response)

    @property
    def is_open(self) -> bool:
        """Whether the client is connected to its NATS server."""
        return self._client.is_connected

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Publish a message and wait for the confirmation that the job's delivery mode needs."""
        data = options.body.encode()
        try:
            if options.delivery == "core":
                return await self._publish(options.subject, data, headers)
            if options.delivery == "request":
                response = await self._request(options.subject, data, headers)
                if _is_no_responders(response):
                    raise Refusal(f"no subscriber responds to requests on {options.subject}")
                return _service_reply(response)
            # All attempts share one id, so a stream stores a recently seen message only once.
            headers["Nats-Msg-Id"] = request.execution.id
            response = await self._request(options.subject, data, headers)
        except MaxPayloadError:
            raise Refusal(
                "the message exceeds the server's maximum payload size", is_final=True
            ) from None
        except ConnectionClosedError:
            raise NotSent("the connection to the server was lost") from None
        if _is_no_responders(response):
            reason = (
                f"no stream stores the subject {options.subject}; create one, or set delivery "
                "to core"
            )
            raise Refusal(reason)
        try:
            stored = _decode_publish_ack(response.data)
        except msgspec.DecodeError:
            stored = _PublishAck()
        if stored.error is not None:
            raise Refusal(f"the stream refused the message: {stored.error.get('description')}")
        if not stored.stream:
            reason = "the response did not come from a stream; set delivery to request"
            raise Refusal(reason, Reply(response.data), is_doubtful=True)
        detail = {"stream": stored.stream, "sequence": stored.seq, "duplicate": stored.duplicate}
        return Reply(detail=detail)

    def streams(self) -> JetStreamContext:
        """Return the NATS library's JetStream context for this connection."""
        return self._client.jetstream()

    async def flush(self) -> None:
        """Wait until the NATS server has received everything that was sent."""
        await self._client.flush()

    async def close(self) -> None:
        """Close the connection to the NATS server."""
        self._watching.cancel()
        await self._client.close()

    async def _publish(self, subject: str, data: bytes, headers: dict[str, str]) -> Reply:
        """Publish a message and wait until the NATS server has received it."""
        self._denied.pop(subject.lower(), None)
        await self._client.publish(subject, data, headers=headers)
        flushed = asyncio.ensure_future(self._client.flush(FLUSH_TIMEOUT_S))
        try:
            await asyncio.wait((flushed, self._lost), return_when=asyncio.FIRST_COMPLETED)
            if self._lost.done():
                self._lost.result()
            await flushed
        finally:
            flushed.cancel()
        if reason := self._denied.get(subject.lower()):
            raise Refusal(reason)
        return EMPTY_REPLY

    async def _request(self, subject: str, data: bytes, headers: dict[str, str]) -> Msg:
        """Publish a request message and wait for its response."""
        if self._subscribe_error:
            raise Refusal(self._subscribe_error)
        if self._lost.done():
            raise ConnectionClosedError
        self._count += 1
        token = str(self._count)
        response: asyncio.Future[Msg] = self._lost.get_loop().create_future()
        self._pending_requests[token] = subject, response
        try:
            reply = f"{self._inbox}.{token}"
            await self._client.publish(subject, data, reply=reply, headers=headers)
            return await response
        finally:
            del self._pending_requests[token]

    # ---- server callbacks ------------------------------------------------------------------------

    async def _on_response(self, message: Msg) -> None:
        _, response = self._pending_requests.get(message.subject.rpartition(".")[2], ("", None))
        if response is not None and not response.done():
            response.set_result(message)

    async def _on_error(self, error: Exception) -> None:
        """Record an error from the NATS library, which would otherwise log a traceback."""
        self._errors.append(error)
        del self._errors[:-1]
        denied = _DENIED.search(str(error))
        if denied is None:
            return
        if denied[1].lower() == "publish":
            self._denied[denied[2]] = _error_text(error)
            self._fail(Refusal(_error_text(error)), denied[2])
        else:
            self._subscribe_error = _error_text(error)
            self._fail(
                Refusal(self._subscribe_error, is_doubtful=True)
            )  # the messages were already published

    async def _watch(self) -> None:
        """Fail all pending requests when the connection to the NATS server is lost.

        The library does not call its own disconnect callback if it still has unsent data.
        """
        while self._client.is_connected:  # noqa: ASYNC110  # the library has no event for this
            await asyncio.sleep(CONNECTION_POLL_S)
        error = ConnectionError(
            ": ".join(["the connection to the server was lost", *map(_error_text, self._errors)])
        )
        self._fail(error)
        if not self._lost.done():
            self._lost.set_exception(error)
            self._lost.exception()  # mark it as retrieved; there may be no waiter

    def _fail(self, error: Exception, subject: str = "") -> None:
        """Fail the pending requests, or only those for `subject` if it is given."""
        for about, response in self._pending_requests.values():
            if not response.done() and subject in ("", about.lower()):
                response.set_exception(error)


def _service_reply(response: Msg) -> Reply:
    """Return a service's reply, or raise `Refusal` if it has the standard error headers."""
    headers = dict(response.headers or {})
    reply = Reply(response.data, detail={"headers": headers})
    if error := " ".join(headers.get(name, "") for name in SERVICE_ERROR_HEADERS).strip():
        raise Refusal(f"the service reported an error: {error[:500]}", reply)
    return reply


def _is_no_responders(response: Msg) -> bool:
    return not response.data and (response.headers or {}).get("Status") == NO_RESPONDERS_STATUS


def _error_text(error: Exception) -> str:
    return str(error).removeprefix("nats: ").strip("'")


async def client_of(server: Connection, limits: WorkerLimits) -> NatsClient:
    """Connect to NATS and log in with a password, or with a token if there is no user.

    Raises:
        Exception: any error if the server is unreachable or rejects the login.
    """
    arguments: dict[str, Any] = {"user": server.username, "password": server.password}
    if server.password and not server.username:
        arguments = {"token": server.password}
    if Options.is_encrypted(server):
        arguments["tls"] = tls_context(server, limits.ca_file)
    client = NatsClient()
    await client.connect(
        servers=[f"{server.scheme}://{address}" for address in hosts_of(server)],
        connect_timeout=max(1, limits.connect_us_max // 1_000_000),
        **{name: value for name, value in arguments.items() if value},
    )
    return client


@dispatchers.register("nats")
class NatsDispatcher(Carrier[Options]):
    """Dispatcher for jobs that publish a message to NATS."""

    async def connect(self, server: Connection) -> NatsClient:
        """Open an authenticated connection to the NATS server."""
        return await client_of(server, self.limits)
