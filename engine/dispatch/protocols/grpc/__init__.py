"""The `grpc` protocol, which calls any unary method with messages written as JSON."""

from __future__ import annotations

import asyncio
import os
from base64 import b64decode
from typing import Final

import grpc
from google.protobuf.json_format import ParseError
from grpc import ChannelConnectivity, StatusCode
from grpc_reflection.v1alpha.reflection_pb2 import ServerReflectionRequest

from engine.dispatch import pooling
from engine.dispatch.carrier import Carrier, closing_on_error
from engine.dispatch.credentials.tls import trusted_ca_pem
from engine.dispatch.dispatcher import Request, dispatchers
from engine.dispatch.http.headers import USER_AGENT, auth_header
from engine.dispatch.protocols.grpc.methods import (
    DENIED_CODES,
    VERSIONS,
    Metadata,
    Method,
    Reflection,
    find_method,
)
from engine.dispatch.replies import NotSent, Refusal, Reply
from engine.model.connection import Connection
from engine.model.jobs.job import WebhookAuth
from engine.model.targets.grpc import Grpc as Options
from engine.model.targets.server import hosts_of

# Read when the first channel is created. A node only forks to write a snapshot, which makes no
# calls, and gRPC would log a warning on every fork.
os.environ.setdefault("GRPC_ENABLE_FORK_SUPPORT", "false")

FINAL: Final = frozenset(
    {
        *(StatusCode.INVALID_ARGUMENT, StatusCode.NOT_FOUND, StatusCode.ALREADY_EXISTS),
        *(StatusCode.PERMISSION_DENIED, StatusCode.UNAUTHENTICATED, StatusCode.UNIMPLEMENTED),
        *(StatusCode.FAILED_PRECONDITION, StatusCode.OUT_OF_RANGE),
    }
)
"""Status codes that are not retried, because the same call would fail the same way."""
REFUSED: Final = FINAL | {StatusCode.ABORTED}
"""Status codes that prove the server did nothing. Others may mean a lost connection."""
LOOKUP_S: Final = 5.0
"""The timeout of a call that the job did not ask for: a type lookup or a login check."""
_TOO_LARGE: Final = "message larger than max"
"""How gRPC describes a message over a size limit. It shares its status code with rate limits."""
_HEALTH: Final = "/grpc.health.v1.Health/Check"
_PASSED_LOGIN: Final = (StatusCode.OK, StatusCode.UNIMPLEMENTED)
_LOGIN_UNCHECKED: Final = (
    "the login was not checked, because the server's health and reflection services do not "
    "confirm credentials; run a job to check it"
)

_OPTIONS: Final = (
    ("grpc.primary_user_agent", USER_AGENT),
    ("grpc.enable_retries", 0),  # retries follow the job's policy, not gRPC's
    ("grpc.service_config_disable_resolution", 1),
    ("grpc.enable_http_proxy", 0),
    ("grpc.keepalive_time_ms", pooling.GRPC_PING_INTERVAL_S * 1000),
    ("grpc.keepalive_timeout_ms", pooling.KEEPALIVE_INTERVAL_S * pooling.KEEPALIVE_PROBES * 1000),
    ("grpc.http2.max_pings_without_data", 0),  # no limit, because a call may be silent for hours
    # Otherwise a new channel inherits the backoff of others that failed to reach the server.
    ("grpc.use_local_subchannel_pool", 1),
)


class GrpcClient:
    """A gRPC channel to one server, with a cache of its method descriptors."""

    def __init__(self, channel: grpc.aio.Channel, server: Connection):
        self._channel = channel
        self._descriptors = server.descriptors
        self._login = _login(server)
        self._methods: dict[tuple[str, str], Method] = {}

    @property
    def is_open(self) -> bool:
        """Whether the channel is connected to its server."""
        return self._channel.get_state() is ChannelConnectivity.READY

    async def send(self, options: Options, headers: dict[str, str], request: Request) -> Reply:
        """Call the gRPC method, using the job's timeout as the deadline."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + request.job.spec.timeout_us / 1e6
        reflection = Reflection(self._channel, _metadata(self._login | options.headers))
        method, message = await self._serialize_request(options, reflection)
        call = self._channel.unary_unary(f"/{options.method}")
        try:
            response = await call(
                message,
                timeout=request.job.spec.timeout_us / 1e6,
                metadata=_metadata(self._login | headers),
            )
        except grpc.aio.AioRpcError as error:
            raise _refusal(error) from None
        # A slow type lookup must not turn a call that has succeeded into a timeout.
        reflection = reflection._replace(timeout_s=min(LOOKUP_S, (deadline - loop.time()) / 4))
        captures_output = request.execution.captures_output
        return await method.reply(response, reflection, captures_output=captures_output)

    async def check_login(self) -> bool:
        """Test the credentials on standard gRPC services, because connecting does not send them.

        Returns:
            Whether the login is proven: a service accepts the credentials and also requires them.

        Raises:
            NotSent: the server rejects the credentials.
        """
        listing = ServerReflectionRequest(list_services="*").SerializeToString()
        calls = {_HEALTH: b""} | {
            f"/grpc.reflection.{version}.ServerReflection/ServerReflectionInfo": listing
            for version in VERSIONS
        }

        async def probe(path: str, login: dict[str, str]) -> StatusCode:
            call = self._channel.unary_unary(path)
            try:
                await call(calls[path], metadata=_metadata(login), timeout=LOOKUP_S / len(calls))
            except grpc.aio.AioRpcError as error:
                if login and error.code() is StatusCode.UNAUTHENTICATED:
                    raise NotSent(f"the login failed: {_refusal(error)}") from None
                return error.code()
            return StatusCode.OK

        passed = [path for path in calls if await probe(path, self._login) in _PASSED_LOGIN]
        return any([await probe(path, {}) in DENIED_CODES for path in passed])

    async def _serialize_request(
        self, options: Options, reflection: Reflection
    ) -> tuple[Method, bytes]:
        """Look up the method, and return it with the serialized request message."""
        key = options.method, options.descriptors or self._descriptors
        cached = self._methods.get(key)
        if cached is not None:
            try:
                return cached, await cached.serialize_request(options.body, reflection)
            except ParseError:  # the server's schema may have changed since it was cached
                pass
        method = self._methods[key] = await find_method(reflection, *key)
        try:
            return method, await method.serialize_request(options.body, reflection)
        except ParseError as error:
            reason = f"the job's body is not a valid {method.request_type}: {error}"
            raise Refusal(reason, is_final=True) from None

    async def close(self) -> None:
        """Close the channel."""
        await self._channel.close()


@dispatchers.register("grpc")
class GrpcDispatcher(Carrier[Options]):
    """Dispatcher that calls unary gRPC methods."""

    async def connect(self, server: Connection) -> GrpcClient:
        """Open a gRPC channel and wait until it is connected."""
        (host, port), *other_hosts = hosts_of(server)
        if other_hosts:
            raise ValueError(
                "the connection lists several hosts; use one DNS name that resolves to all of them"
            )
        address = f"ipv6:[{host}]:{port}" if ":" in host else f"dns:///{host}:{port}"
        if Options.is_encrypted(server):
            credentials = grpc.ssl_channel_credentials(
                trusted_ca_pem(server, self.limits.ca_file).encode(),
                server.private_key.encode() or None,
                server.certificate.encode() or None,
            )
            channel = grpc.aio.secure_channel(address, credentials, _OPTIONS)
        else:
            channel = grpc.aio.insecure_channel(address, _OPTIONS)
        async with closing_on_error(channel.close):
            await _ready(channel)
        return GrpcClient(channel, server)

    async def _test_login(self, server: Connection) -> str:
        client = await self._connect_with_timeout(server)
        assert isinstance(client, GrpcClient)
        try:
            # Without a password here, the jobs may bring their own credentials as metadata.
            return _LOGIN_UNCHECKED if server.password and not await client.check_login() else ""
        finally:
            await client.close()


async def _ready(channel: grpc.aio.Channel) -> None:
    """Wait until a channel is connected, or raise an error on its first failure."""
    while (state := channel.get_state(try_to_connect=True)) is not ChannelConnectivity.READY:
        if state is ChannelConnectivity.TRANSIENT_FAILURE:
            try:  # only a call reveals the reason; it fails immediately
                await channel.unary_unary(_HEALTH)(b"")
            except grpc.aio.AioRpcError as error:
                if error.code() is StatusCode.UNAVAILABLE:
                    raise ConnectionError(error.details()) from None
        else:
            await channel.wait_for_state_change(state)


def _login(server: Connection) -> dict[str, str]:
    """Return the authorization metadata. A password without a username is a bearer token."""
    if not server.password:
        return {}
    auth = WebhookAuth(
        type="basic" if server.username else "bearer",
        username=server.username,
        password=server.password,
        token=server.password,
    )
    return {"authorization": auth_header(auth).partition(": ")[2]}


def _metadata(headers: dict[str, str]) -> Metadata:
    """Convert headers to gRPC metadata, decoding `-bin` values from base64."""
    try:
        return tuple(
            (key, b64decode(value) if key.endswith("-bin") else value)
            for key, value in {name.lower(): value for name, value in headers.items()}.items()
        )
    except ValueError:
        raise Refusal(
            "metadata whose name ends in -bin must have a base64 value", is_final=True
        ) from None


def _refusal(error: grpc.aio.AioRpcError) -> Refusal:
    code = error.code()
    is_too_large = code is StatusCode.RESOURCE_EXHAUSTED and _TOO_LARGE in (error.details() or "")
    return Refusal(
        f"{code.name}: {error.details()}" if error.details() else code.name,
        Reply(detail={"code": code.name}),
        is_final=code in FINAL or is_too_large,
        is_doubtful=code not in REFUSED,
    )
