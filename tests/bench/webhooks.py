"""A burst of webhooks at a bin of one node, which is then killed: what is there to the byte."""

from __future__ import annotations

import asyncio
import hashlib
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path
from statistics import quantiles

from app.features.webhook_studio.capture import Capture, parse_capture_id
from app.features.webhook_studio.store import CaptureStore
from app.features.webhook_studio.studio import FOLDER
from engine.core.clock import SystemClock
from tests.bench.table import Row
from tests.kit.cluster import Cluster

CONNECTIONS = 100


def webhooks(number: int) -> Iterator[Row]:
    """Send so many over a hundred connections, kill the node, and read its file."""
    with tempfile.TemporaryDirectory() as folder:
        cluster = Cluster(Path(folder), 1)
        node = cluster.nodes[0]
        try:
            cluster.start()
            document = {"name": "burst", "keep": 100_000, "rate": "off"}
            path = node.request("POST", "/api/v1/bins", json=document)["capture_path"]
            begun = time.monotonic()
            sent, waits = asyncio.run(_send(node.http, path, number))
            took = time.monotonic() - begun
            node.kill()
        finally:
            node.stop()
        store = CaptureStore(node.data_dir / FOLDER, node.name, SystemClock(), lambda: None)
        whole = sum(_is_whole(_read(store, identity), place) for identity, place in sent.items())
    p50, p99 = (quantiles(waits, n=100)[place] * 1e3 for place in (49, 98))
    what = f"{number:,} webhooks over {CONNECTIONS} connections"
    yield Row(
        f"{what}: captures a second; p50 / p99", f"{number / took:,.0f}; {p50:.0f} / {p99:.0f} ms"
    )
    yield Row(f"{what}, then SIGKILL: lost or changed", f"{number - whole}")


def _body(place: int) -> bytes:
    return hashlib.shake_128(b"%d" % place).digest(1 + place * 37 % 5_000)


async def _send(address: str, path: str, number: int) -> tuple[dict[str, int], list[float]]:
    """What was answered, by the ids of the captures, and how long each answer took."""
    host, _, port = address.partition(":")
    sent: dict[str, int] = {}
    waits: list[float] = []

    async def caller(first: int) -> None:
        reader, writer = await asyncio.open_connection(host, int(port))
        for place in range(first, number, CONNECTIONS):
            body, begun = _body(place), time.monotonic()
            head = f"POST {path}/{place} HTTP/1.1\r\nHost: {address}\r\nContent-Length: {len(body)}"
            writer.write(f"{head}\r\n\r\n".encode() + body)
            answer = await reader.readuntil(b"\r\n\r\n")
            assert answer.startswith(b"HTTP/1.1 200"), answer
            identity = answer.partition(b"x-chronos-capture: ")[2].partition(b"\r\n")[0]
            sent[identity.decode()] = place
            waits.append(time.monotonic() - begun)
        writer.close()

    await asyncio.gather(*(caller(first) for first in range(CONNECTIONS)))
    return sent, waits


def _read(store: CaptureStore, identity: str) -> Capture | None:
    place = parse_capture_id(identity)
    return store.one("default/burst", place[0]) if place else None


def _is_whole(found: Capture | None, place: int) -> bool:
    return found is not None and (found.path, found.body) == (f"/{place}", _body(place))
