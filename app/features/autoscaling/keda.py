"""A KEDA external scaler: a gRPC server that reports how many workers are needed.

It has its own thread and event loop. KEDA divides the metric by its target, which is 1, so the
metric is the number of workers.
"""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import AsyncIterator, Callable
from functools import partial
from typing import Any, Final

import grpc

from app.config.load import split_address
from app.features.autoscaling.decisions import ScaleDecider
from app.features.autoscaling.keda_messages import MESSAGES, METHODS, SERVICE
from engine.core.certificates import TlsFiles
from engine.core.clock import Clock
from engine.core.errors import ChronosError
from engine.core.supervisor import critical_thread, spawn
from engine.guard.access import FULL_ACCESS, Access
from engine.guard.need import Need
from engine.model.resource import SCALER, Resource, key_of
from engine.state.view import View

METRIC: Final = "workers"
STREAM_INTERVAL_S: Final = 5.0
GRACE_S: Final = 1.0
CALLS_MAX: Final = 1_000
MESSAGE_MAX: Final = 64 << 10
API_KEY_FIELDS: Final = ("key", "keyFromEnv")
"""The KEDA trigger metadata fields that may hold the API key.

KEDA puts the value of an environment variable into the second.
"""

AccessOf = Callable[[str], Access | None]
"""Returns the permissions of an API key, or None if the key is not valid."""


class GrpcRefusal(ChronosError):
    """A KEDA call is refused, with the gRPC status code to return."""

    def __init__(self, code: grpc.StatusCode, reason: str):
        super().__init__(reason)
        self.code = code


class KedaServer:
    """The gRPC server that KEDA queries for the worker counts of autoscalers.

    Args:
        address: the address to listen on.
        view: the cluster state, with the autoscalers.
        decider: computes their worker counts.
        clock: the cluster clock.
        access_of: authenticates API keys, or None if no authentication is required.
        files: the TLS certificate files, or None to serve without TLS.
        is_serving: returns whether the node has caught up.
    """

    def __init__(
        self,
        address: str,
        view: View,
        decider: ScaleDecider,
        clock: Clock,
        *,
        access_of: AccessOf | None,
        files: TlsFiles | None,
        is_serving: Callable[[], bool],
    ):
        split_address(address)
        self._address = address
        self._view = view
        self._decider = decider
        self._clock = clock
        self._access_of = access_of
        self._files = files
        self._is_serving = is_serving
        self._loop = asyncio.new_event_loop()
        self._stopping = asyncio.Event()
        self._thread = critical_thread("keda", self._run)

    def start(self) -> None:
        """Start the KEDA server in its own thread, and return immediately."""
        self._thread.start()

    def stop(self) -> None:
        """Stop the KEDA server after a short grace period for calls in progress."""
        if self._thread.is_alive():
            self._loop.call_soon_threadsafe(self._stopping.set)
            self._thread.join(GRACE_S + 1)

    def _run(self) -> None:
        with asyncio.Runner(loop_factory=lambda: self._loop) as runner:
            runner.run(self._serve_until_stopped())

    async def _serve_until_stopped(self) -> None:
        serving = spawn("keda-server", self._serve)
        await self._stopping.wait()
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
        handlers = {}
        for name, (takes, returns) in METHODS.items():
            forms = MESSAGES[takes].FromString, MESSAGES[returns].SerializeToString
            if name in acts:
                act = partial(self._handle_call, acts[name])
                handlers[name] = grpc.unary_unary_rpc_method_handler(act, *forms)
            else:
                handlers[name] = grpc.unary_stream_rpc_method_handler(self._stream, *forms)
        return handlers

    async def _handle_call(
        self, act: Callable[[Any], Any], request: Any, context: grpc.aio.ServicerContext[Any, Any]
    ) -> Any:
        if not self._is_serving():
            await context.abort(grpc.StatusCode.UNAVAILABLE, "this node is not ready; see /health")
        try:
            return await asyncio.to_thread(act, request)
        except GrpcRefusal as refusal:
            await context.abort(refusal.code, str(refusal))

    async def _stream(
        self, request: Any, context: grpc.aio.ServicerContext[Any, Any]
    ) -> AsyncIterator[Any]:
        """Stream to KEDA whether any workers are needed, each time that this changes."""
        last_sent: bool | None = None
        while not self._stopping.is_set():
            now = await self._handle_call(self._is_active, request, context)
            if now.result != last_sent:
                last_sent = now.result
                yield now
            await asyncio.sleep(STREAM_INTERVAL_S / 2)
            # ends the stream if the key was revoked
            await self._handle_call(self._scaler, request, context)
            await asyncio.sleep(STREAM_INTERVAL_S / 2)

    # ---- in other threads ---------------------------------------------------------------------

    def _is_active(self, request: Any) -> Any:
        return MESSAGES["IsActiveResponse"](result=self._workers(request) > 0)

    def _metric_spec(self, request: Any) -> Any:
        self._scaler(request)
        spec = MESSAGES["MetricSpec"](metricName=METRIC, targetSize=1, targetSizeFloat=1.0)
        return MESSAGES["GetMetricSpecResponse"](metricSpecs=[spec])

    def _metrics(self, request: Any) -> Any:
        workers = self._workers(request.scaledObjectRef)
        value = MESSAGES["MetricValue"](
            metricName=request.metricName or METRIC, metricValue=workers, metricValueFloat=workers
        )
        return MESSAGES["GetMetricsResponse"](metricValues=[value])

    def _workers(self, request: Any) -> int:
        return self._decider.decide(self._scaler(request), self._clock.now_us()).workers

    def _scaler(self, request: Any) -> Resource:
        """Return the autoscaler that a KEDA trigger names.

        A caller who may not read it gets the same error as if it did not exist.
        """
        metadata = dict(request.scalerMetadata)
        name = metadata.get("scaler", "")
        if not name:
            reason = "the trigger's metadata must include `scaler`, such as etl/workers"
            raise GrpcRefusal(grpc.StatusCode.INVALID_ARGUMENT, reason)
        namespace, _, short = name.rpartition("/")
        namespace = namespace or "default"
        access: Access | None = FULL_ACCESS
        if self._access_of is not None:
            access = self._access_of(
                next((metadata[key] for key in API_KEY_FIELDS if metadata.get(key)), "")
            )
        if access is None:
            reason = f"the trigger's metadata has no valid API key in {' or '.join(API_KEY_FIELDS)}"
            raise GrpcRefusal(grpc.StatusCode.UNAUTHENTICATED, reason)
        scaler = self._view.resource(key_of(SCALER, namespace, short))
        if scaler is None or not access.permits(Need(f"{SCALER}:read", namespace)):
            raise GrpcRefusal(grpc.StatusCode.NOT_FOUND, f"there is no scaler {namespace}/{short}")
        if reason := self._view.suspension(scaler.key):
            raise GrpcRefusal(
                grpc.StatusCode.FAILED_PRECONDITION, f"{namespace}/{short} is {reason}"
            )
        return scaler


def _credentials(files: TlsFiles) -> grpc.ServerCredentials:
    """Return credentials that are read again for each connection, so that renewals apply."""

    def read() -> grpc.ServerCertificateConfiguration:
        pair = files.key.read_bytes(), files.cert.read_bytes()
        authority = files.client_ca.read_bytes() if files.client_ca else None
        return grpc.ssl_server_certificate_configuration([pair], authority)

    return grpc.dynamic_ssl_server_credentials(read(), read, files.verify_mode is ssl.CERT_REQUIRED)
