"""An external scaler for KEDA, which asks by gRPC how many workers there are to be.

It has a thread and a loop of its own. KEDA has the metric divided by its target, which is one: so
the metric is the number of workers.
"""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import AsyncIterator, Callable
from functools import partial
from typing import Any, Final

import grpc

from app.config import split_address
from app.scaling.deciding import Decider
from app.scaling.keda_messages import MESSAGES, METHODS, SERVICE
from engine.core.certificates import Files
from engine.core.clock import Clock
from engine.core.errors import ChronosError
from engine.core.supervisor import critical_thread, spawn
from engine.guard.access import FULL, Access
from engine.guard.need import Need
from engine.model.resource import SCALER, Resource, key_of
from engine.state.view import View

METRIC: Final = "workers"
LOOK_S: Final = 5.0
GRACE_S: Final = 1.0
CALLS_MAX: Final = 1_000
MESSAGE_MAX: Final = 64 << 10
KEYS: Final = ("key", "keyFromEnv")
"""Where the metadata of a trigger have the API key; KEDA puts a variable's value in the second."""

AccessOf = Callable[[str], Access | None]
"""What the owner of an API key may do; None where it is nobody's."""


class Refusal(ChronosError):
    """A call cannot be answered, and by which code of gRPC."""

    def __init__(self, code: grpc.StatusCode, reason: str):
        super().__init__(reason)
        self.code = code


class KedaServer:
    """See the module.

    Args:
        address: where it listens.
        view: where the scalers are.
        decider: says what they ask for.
        clock: the cluster's time.
        access_of: who is let in; None where everybody is.
        files: by which it speaks TLS; None where it does not.
    """

    def __init__(
        self,
        address: str,
        view: View,
        decider: Decider,
        clock: Clock,
        *,
        access_of: AccessOf | None,
        files: Files | None,
    ):
        split_address(address)
        self._address = address
        self._view = view
        self._decider = decider
        self._clock = clock
        self._access_of = access_of
        self._files = files
        self._loop = asyncio.new_event_loop()
        self._ends = asyncio.Event()
        self._thread = critical_thread("keda", self._run)

    def start(self) -> None:
        """Listen; returns at once."""
        self._thread.start()

    def stop(self) -> None:
        """End what is under way, and close."""
        if self._thread.is_alive():
            self._loop.call_soon_threadsafe(self._ends.set)
            self._thread.join(GRACE_S + 1)

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._serve_until_stopped())

    async def _serve_until_stopped(self) -> None:
        serving = spawn("keda-server", self._serve)
        await self._ends.wait()
        serving.cancel()
        await asyncio.wait([serving])

    async def _serve(self) -> None:
        server = grpc.aio.server(
            options=[("grpc.max_receive_message_length", MESSAGE_MAX), ("grpc.so_reuseport", 0)],
            maximum_concurrent_rpcs=CALLS_MAX,
        )
        server.add_generic_rpc_handlers(
            (grpc.method_handlers_generic_handler(SERVICE, self._handlers()),)
        )
        try:
            if self._files is None:
                server.add_insecure_port(self._address)
            else:
                server.add_secure_port(self._address, _credentials(self._files))
            await server.start()
            await asyncio.Event().wait()
        finally:
            await server.stop(GRACE_S)

    def _handlers(self) -> dict[str, grpc.RpcMethodHandler[Any, Any]]:
        acts = {
            "IsActive": self._is_active,
            "GetMetricSpec": self._metric_spec,
            "GetMetrics": self._metrics,
        }
        found = {}
        for name, (takes, answers) in METHODS.items():
            forms = MESSAGES[takes].FromString, MESSAGES[answers].SerializeToString
            if name in acts:
                act = partial(self._answered, acts[name])
                found[name] = grpc.unary_unary_rpc_method_handler(act, *forms)
            else:
                found[name] = grpc.unary_stream_rpc_method_handler(self._stream, *forms)
        return found

    async def _answered(
        self, act: Callable[[Any], Any], asked: Any, context: grpc.aio.ServicerContext[Any, Any]
    ) -> Any:
        try:
            return await asyncio.to_thread(act, asked)
        except Refusal as refusal:
            await context.abort(refusal.code, str(refusal))

    async def _stream(
        self, asked: Any, context: grpc.aio.ServicerContext[Any, Any]
    ) -> AsyncIterator[Any]:
        """Say whether workers are needed, each time that this changes."""
        said: bool | None = None
        while not self._ends.is_set():
            now = await self._answered(self._is_active, asked, context)
            if now.result != said:
                said = now.result
                yield now
            await asyncio.sleep(LOOK_S / 2)
            await self._answered(self._scaler, asked, context)  # ends it if the key was revoked
            await asyncio.sleep(LOOK_S / 2)

    # ---- in other threads ---------------------------------------------------------------------

    def _is_active(self, asked: Any) -> Any:
        return MESSAGES["IsActiveResponse"](result=self._workers(asked) > 0)

    def _metric_spec(self, asked: Any) -> Any:
        self._scaler(asked)
        spec = MESSAGES["MetricSpec"](metricName=METRIC, targetSize=1, targetSizeFloat=1.0)
        return MESSAGES["GetMetricSpecResponse"](metricSpecs=[spec])

    def _metrics(self, asked: Any) -> Any:
        workers = self._workers(asked.scaledObjectRef)
        value = MESSAGES["MetricValue"](
            metricName=asked.metricName or METRIC, metricValue=workers, metricValueFloat=workers
        )
        return MESSAGES["GetMetricsResponse"](metricValues=[value])

    def _workers(self, asked: Any) -> int:
        return self._decider.decide(self._scaler(asked), self._clock.now_us()).workers

    def _scaler(self, asked: Any) -> Resource:
        """The scaler that a trigger names; who may not see it learns nothing of it."""
        said = dict(asked.scalerMetadata)
        name = said.get("scaler", "")
        if not name:
            reason = "the trigger's metadata lack `scaler`, such as etl/workers"
            raise Refusal(grpc.StatusCode.INVALID_ARGUMENT, reason)
        place, _, short = name.rpartition("/")
        place = place or "default"
        access: Access | None = FULL
        if self._access_of is not None:
            access = self._access_of(next((said[key] for key in KEYS if said.get(key)), ""))
        if access is None:
            reason = f"the trigger's metadata have no good API key as {' or '.join(KEYS)}"
            raise Refusal(grpc.StatusCode.UNAUTHENTICATED, reason)
        found = self._view.resource(key_of(SCALER, place, short))
        if found is None or not access.permits(Need(f"{SCALER}:read", place)):
            raise Refusal(grpc.StatusCode.NOT_FOUND, f"there is no scaler {place}/{short}")
        if reason := self._view.suspension(found.key):
            raise Refusal(grpc.StatusCode.FAILED_PRECONDITION, f"{place}/{short} is {reason}")
        return found


def _credentials(files: Files) -> grpc.ServerCredentials:
    pair = files.key.read_bytes(), files.cert.read_bytes()
    authority = files.client_ca.read_bytes() if files.client_ca else None
    is_asked = files.asks is ssl.CERT_REQUIRED
    return grpc.ssl_server_credentials([pair], authority, require_client_auth=is_asked)
