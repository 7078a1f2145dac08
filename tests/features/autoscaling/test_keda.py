"""Tests for the KEDA external scaler, using messages hand-encoded from its protocol."""

from __future__ import annotations

import asyncio
import struct
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import grpc
import pytest

from app.config.load import Config, load_config
from app.features.autoscaling.lifespan import serve_keda
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports

SCALER = {"name": "workers", "namespace": "etl", "min_workers": 3}


def text(field: int, value: bytes | str) -> bytes:
    """Encode a length-delimited protobuf field."""
    data = value.encode() if isinstance(value, str) else value
    return bytes([field << 3 | 2, len(data)]) + data


def trigger(**metadata: str) -> bytes:
    """Encode a `ScaledObjectRef`."""
    pairs = [text(3, text(1, name) + text(2, value)) for name, value in metadata.items()]
    return text(1, "consumer") + text(2, "default") + b"".join(pairs)


ONE, THREE = struct.pack("<d", 1.0), struct.pack("<d", 3.0)
NAMED = text(1, "workers")


@contextmanager
def keda_client(api_node: ApiNode, address: str) -> Iterator[Callable[[str, bytes], bytes]]:
    """Start the node's KEDA listener, and yield a function that calls it."""
    with serve_keda(api_node.context), grpc.insecure_channel(address) as channel:

        def ask(method: str, message: bytes) -> bytes:
            call = channel.unary_unary(f"/externalscaler.ExternalScaler/{method}")
            response: bytes = call(message, timeout=20, wait_for_ready=True)
            return response

        ask.channel = channel
        yield ask


def config_with_listener(folder: Path, address: str, *, is_guarded: bool = False) -> Config:
    """Return settings that enable the KEDA listener."""
    config = config_with_auth(str(folder))
    if not is_guarded:
        config = config.model_copy(
            update={"auth": config.auth.model_copy(update={"type": "none", "keys": ()})}
        )
    keda = config.server.keda.model_copy(update={"address": address})
    return config.model_copy(update={"server": config.server.model_copy(update={"keda": keda})})


async def test_keda_receives_the_worker_count(tmp_path: Path) -> None:
    address = f"127.0.0.1:{free_ports(1)[0]}"
    async with scratch_api_node(tmp_path, config_with_listener(tmp_path, address)) as (
        api_node,
        client,
    ):
        await client.post("/api/v1/scalers", json=SCALER)
        reference = trigger(scalerAddress=address, scaler="etl/workers")

        def talk() -> None:
            with keda_client(api_node, address) as call:
                assert call("IsActive", reference) == b"\x08\x01"
                spec = text(1, NAMED + b"\x10\x01" + b"\x19" + ONE)
                assert call("GetMetricSpec", reference) == spec
                value = text(1, NAMED + b"\x10\x03" + b"\x19" + THREE)
                assert call("GetMetrics", text(1, reference) + text(2, "workers")) == value
                stream = call.channel.unary_stream("/externalscaler.ExternalScaler/StreamIsActive")
                assert next(stream(reference, timeout=20)) == b"\x08\x01"
                for wrong, code in (
                    (trigger(scaler="etl/others"), grpc.StatusCode.NOT_FOUND),
                    (trigger(), grpc.StatusCode.INVALID_ARGUMENT),
                ):
                    with pytest.raises(grpc.RpcError) as refused:
                        call("IsActive", wrong)
                    assert refused.value.code() is code

        await asyncio.to_thread(talk)


async def test_a_renewed_certificate_is_served_and_a_lagging_node_refuses(tmp_path: Path) -> None:
    address = f"127.0.0.1:{free_ports(1)[0]}"
    authorities = [Authority(tmp_path / "tls", name) for name in ("old", "new")]
    cert, key = authorities[0].issue("node")
    server = {"keda": {"address": address}, "http": {"tls": {"cert_file": cert, "key_file": key}}}
    config = load_config(None, {"cluster": {"data_dir": tmp_path}, "server": server})
    async with scratch_api_node(tmp_path, config) as (api_node, _):
        api_node.is_serving = lambda: False

        def call_trusting(authority: Authority) -> None:
            trust = grpc.ssl_channel_credentials(authority.file.read_bytes())
            with grpc.secure_channel(address, trust) as channel:
                call = channel.unary_unary("/externalscaler.ExternalScaler/IsActive")
                with pytest.raises(grpc.RpcError, match="this node is not ready"):
                    call(trigger(), timeout=30, wait_for_ready=True)

        with serve_keda(api_node.context):
            call_trusting(authorities[0])
            authorities[1].issue("node")
            call_trusting(authorities[1])


async def test_key_gives_access_only_to_autoscalers_that_it_may_read(tmp_path: Path) -> None:
    address = f"127.0.0.1:{free_ports(1)[0]}"
    config = config_with_listener(tmp_path, address, is_guarded=True)
    async with scratch_api_node(tmp_path, config) as (api_node, client):
        root = bearer(ADMIN)
        await client.post("/api/v1/scalers", json=SCALER, headers=root)
        role = {"name": "keda", "permissions": ["scaler:read"]}
        assert (await client.post("/api/v1/roles", json=role, headers=root)).is_success
        etl_key = await issue_key(client, "own", ["keda"], "etl")
        web_key = await issue_key(client, "other", ["keda"], "web")

        def talk() -> None:
            with keda_client(api_node, address) as call:
                for headers, code in (
                    (etl_key, None),
                    (web_key, grpc.StatusCode.NOT_FOUND),
                    ({}, grpc.StatusCode.UNAUTHENTICATED),
                ):
                    key = headers.get("Authorization", "").removeprefix("Bearer ")
                    message = trigger(scaler="etl/workers", keyFromEnv=key)
                    if code is None:
                        assert call("IsActive", message) == b"\x08\x01"
                        continue
                    with pytest.raises(grpc.RpcError) as refused:
                        call("IsActive", message)
                    assert refused.value.code() is code

        await asyncio.to_thread(talk)
