"""Benchmark of how many broker messages per second one trigger source consumes."""

from __future__ import annotations

import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from tests.bench.table import Row
from tests.cluster.event_load import (
    CountingTarget,
    counting_target,
    create_broker_trigger,
    create_triggers,
)
from tests.kit.cluster import Cluster, cluster, wait_for
from tests.kit.servers import Broker, brokers

IN_FLIGHT = 50
KEY = "Idempotency-Key"


def sources(count: int) -> Iterator[Row]:
    """For each available broker, time one node draining a backlog of `count` messages."""
    for make in brokers():
        with (
            tempfile.TemporaryDirectory() as folder,
            counting_target() as sink,
            cluster(Path(folder) / "nodes", 1) as nodes,
        ):
            broker = make(Path(folder) / "broker")
            broker.start()
            try:
                took = _drain_seconds(nodes, broker, sink, count)
            finally:
                broker.close()
        yield Row(
            f"{count:,} messages that wait in {broker.protocol}: a second, into runs of 1,000",
            f"{count / took:,.0f}",
        )


def _drain_seconds(nodes: Cluster, broker: Broker, sink: CountingTarget, count: int) -> float:
    """Return the seconds until every message has reached the target."""
    create_triggers(nodes, sink.url)
    trigger = create_broker_trigger(nodes, broker.options(), within="1s", batch=1_000)
    sources = "/api/v1/triggers/-/sources"
    node = nodes.leader()
    wait_for(lambda: any(source["up"] for source in node.request("GET", sources)["sources"]))
    path = f"/api/v1/triggers/default/{trigger['name']}"
    node.request("PUT", path, json=trigger | {"enabled": False})
    wait_for(lambda: not node.request("GET", sources)["sources"])
    broker.publish([{KEY: str(number)} for number in range(count)], IN_FLIGHT)
    node.request("PUT", path, json=trigger)
    begun = time.monotonic()
    wait_for(lambda: len(sink.counts()) >= count, what="all messages")
    return time.monotonic() - begun
