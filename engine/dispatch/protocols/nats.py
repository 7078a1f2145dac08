"""NATS, by its own client."""

from __future__ import annotations

import asyncio
import re
from collections.abc import Mapping
from typing import Any, Final

import msgspec
from nats.aio.client import Client as Nats
from nats.aio.msg import Msg
from nats.errors import ConnectionClosedError, Error, MaxPayloadError, NoServersError
from nats.js.client import JetStreamContext

from engine.core.supervisor import spawn
from engine.dispatch.carrier import Carrier
from engine.dispatch.dispatcher import Request, WorkerLimits, dispatchers
from engine.dispatch.replies import NOTHING, NotSent, Refusal, Reply
from engine.dispatch.tls import tls_context
from engine.model.connection import Connection
from engine.model.targets.nats import Nats as Options
from engine.model.targets.server import hosts_of

FOREVER: Final = 86_400
"""How long an answer may take is the job's to say, and is seen to by the carrier."""
LOOK_S: Final = 0.1
"""So often a client looks whether it has its server."""
NOBODY: Final = "503"
"""The status of an answer by the server itself: nobody listens there."""
_DENIED: Final = re.compile(
    r'permissions violation for (publish|subscription) to "([^"]*)"', re.IGNORECASE
)


class _Stored(msgspec.Struct):
    """What a stream answers; `error` where it did not store the message."""

    stream: str = ""
    seq: int = 0
    duplicate: bool = False
    error: Mapping[str, Any] | None = None


_stored = msgspec.json.Decoder(_Stored).decode


class NatsClient:
    """A client that does not reconnect: an attempt that met a broken connection shall say so.

    Answers come to an inbox of its own. The library's requests would wait on when the server is
    gone, or says that nobody may publish there.
    """

    def __init__(self) -> None:
        self._client = Nats()
        self._inbox = ""
        self._count = 0
        self._asked: dict[str, tuple[str, asyncio.Future[Msg]]] = {}
        """Who waits for an answer, by the end of the inbox: the subject, and what it becomes."""
        self._denied: dict[str, str] = {}
        """What the server said of subjects that it does not let us publish to.

        The library gives its words in small letters, and so the subjects.
        """
        self._deaf = ""
        """What it said if it does not let us hear answers."""
        self._lost: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._faults: list[Exception] = []

    async def connect(self, **how: Any) -> None:
        """Log in at one of the servers.

        Raises:
            Exception: what the last of them said, or the system of the way there.
        """
        try:
            await self._client.connect(
                name="chronos",
                allow_reconnect=False,
                max_reconnect_attempts=1,
                reconnect_time_wait=0,
                error_cb=self._hear,
                **how,
            )
        except BaseException as error:
            await self._client.close()  # which it leaves to us
            if not isinstance(error, Error):
                raise
            # That there is none says nothing; what the last of them said does.
            if not isinstance(error, NoServersError) or not self._faults:
                raise ConnectionError(_words(error)) from None
            raise self._faults[-1] from None
        self._watching = spawn("broker-watcher", self._watch, may_return=True)
        self._inbox = self._client.new_inbox()
        await self._client.subscribe(f"{self._inbox}.*", cb=self._take)

    @property
    def is_open(self) -> bool:
        """Whether it has its server."""
        return self._client.is_connected

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Publish, and wait for what the job wants to count."""
        data = options.body.encode()
        try:
            if options.delivery == "core":
                return await self._publish(options.subject, data, headers)
            if options.delivery == "request":
                answer = await self._ask(options.subject, data, headers)
                if _is_nobody(answer):
                    raise Refusal(f"nobody answers requests on {options.subject}")
                return Reply(answer.data, detail={"headers": dict(answer.headers or {})})
            # One id for all attempts: a stream stores what it has seen lately once.
            headers["Nats-Msg-Id"] = request.execution.id
            answer = await self._ask(options.subject, data, headers)
        except MaxPayloadError:
            raise Refusal("the message is longer than the server takes", is_final=True) from None
        except ConnectionClosedError:
            raise NotSent("the server is gone") from None
        if _is_nobody(answer):
            reason = f"no stream takes the subject {options.subject}; add one, or deliver by core"
            raise Refusal(reason)
        try:
            stored = _stored(answer.data)
        except msgspec.DecodeError:
            reason = "who answered is no stream; deliver by request"
            raise Refusal(reason, Reply(answer.data), is_doubtful=True) from None
        if stored.error is not None:
            raise Refusal(f"the stream refused it: {stored.error.get('description')}")
        detail = {"stream": stored.stream, "sequence": stored.seq, "duplicate": stored.duplicate}
        return Reply(detail=detail)

    def streams(self) -> JetStreamContext:
        """The library's own way to its streams."""
        return self._client.jetstream()

    async def flush(self) -> None:
        """Wait until the server has all that was written."""
        await self._client.flush()

    async def close(self) -> None:
        """Leave the server."""
        self._watching.cancel()
        await self._client.close()

    async def _publish(self, subject: str, data: bytes, headers: dict[str, str]) -> Reply:
        """Publish, and wait until the server has it."""
        self._denied.pop(subject.lower(), None)
        await self._client.publish(subject, data, headers=headers)
        flushed = asyncio.ensure_future(self._client.flush(FOREVER))
        try:
            await asyncio.wait((flushed, self._lost), return_when=asyncio.FIRST_COMPLETED)
            if self._lost.done():
                self._lost.result()
            await flushed
        finally:
            flushed.cancel()
        if reason := self._denied.get(subject.lower()):
            raise Refusal(reason)
        return NOTHING

    async def _ask(self, subject: str, data: bytes, headers: dict[str, str]) -> Msg:
        """Publish, and wait for the answer."""
        if self._deaf:
            raise Refusal(self._deaf)
        if self._lost.done():
            raise ConnectionClosedError
        self._count += 1
        token = str(self._count)
        answer: asyncio.Future[Msg] = self._lost.get_loop().create_future()
        self._asked[token] = subject, answer
        try:
            reply = f"{self._inbox}.{token}"
            await self._client.publish(subject, data, reply=reply, headers=headers)
            return await answer
        finally:
            del self._asked[token]

    # ---- what the server says -------------------------------------------------------------------

    async def _take(self, message: Msg) -> None:
        _, answer = self._asked.get(message.subject.rpartition(".")[2], ("", None))
        if answer is not None and not answer.done():
            answer.set_result(message)

    async def _hear(self, fault: Exception) -> None:
        """The library would log it with a traceback."""
        self._faults.append(fault)
        del self._faults[:-1]
        denied = _DENIED.search(str(fault))
        if denied is None:
            return
        if denied[1].lower() == "publish":
            self._denied[denied[2]] = _words(fault)
            self._fail(Refusal(_words(fault)), denied[2])
        else:
            self._deaf = _words(fault)
            self._fail(Refusal(self._deaf, is_doubtful=True))  # these were published

    async def _watch(self) -> None:
        """End who waits once the server is gone.

        The library's own call of that does not come if it had something left to write.
        """
        while self._client.is_connected:  # noqa: ASYNC110  # it has no event for that
            await asyncio.sleep(LOOK_S)
        fault = ConnectionError(": ".join(["the server is gone", *map(_words, self._faults)]))
        self._fail(fault)
        if not self._lost.done():
            self._lost.set_exception(fault)
            self._lost.exception()  # perhaps nobody waits for it

    def _fail(self, fault: Exception, subject: str = "") -> None:
        """Tell those who wait for an answer; of one subject only, where it is named."""
        for about, answer in self._asked.values():
            if not answer.done() and subject in ("", about.lower()):
                answer.set_exception(fault)


def _is_nobody(answer: Msg) -> bool:
    return not answer.data and (answer.headers or {}).get("Status") == NOBODY


def _words(fault: Exception) -> str:
    return str(fault).removeprefix("nats: ").strip("'")


async def client_of(server: Connection, limits: WorkerLimits) -> NatsClient:
    """A client that is logged in: by a password, or by a token where there is no user.

    Raises:
        Exception: any: it cannot be reached, or lets nobody in.
    """
    how: dict[str, Any] = {"user": server.username, "password": server.password}
    if server.password and not server.username:
        how = {"token": server.password}
    if Options.is_encrypted(server):
        how["tls"] = tls_context(server, limits.ca_file)
    client = NatsClient()
    await client.connect(
        servers=[f"{server.scheme}://{place}" for place in hosts_of(server)],
        connect_timeout=max(1, limits.connect_us_max // 1_000_000),
        **{name: value for name, value in how.items() if value},
    )
    return client


@dispatchers.register("nats")
class NatsDispatcher(Carrier[Options]):
    """See `Carrier`."""

    async def connect(self, server: Connection) -> NatsClient:
        """As `client_of` does."""
        return await client_of(server, self.limits)
