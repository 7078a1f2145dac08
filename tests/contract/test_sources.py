"""Contract tests that every trigger source must pass against a real server."""

from __future__ import annotations

import asyncio
import json
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from app.node.event_sender import EventRequestBuilder, EventSender
from engine.core.clock import DAY_US, SystemClock
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.source import Source, SourceConfig, SourceMessage, event_from_message, sources
from engine.dispatch.worker import Worker
from engine.model.connection import Connection, connection_of
from engine.model.resource import Resource
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from tests.kit.certificates import Authority
from tests.kit.clocks import SetClock
from tests.kit.cluster import wait_for
from tests.kit.loop import Loop
from tests.kit.servers import PASSWORD, Broker, kafka, mosquitto, nats, rabbitmq, redis
from tests.kit.servers import SECRET as GUESTS
from tests.kit.servers.ministack import KEY, REGION, SECRET, Ministack

pytestmark = pytest.mark.external

CLOCK = SystemClock()
RUN = "Idempotency-Key"


class Peer(NamedTuple):
    """A server, the topic to read, and a function that publishes a message with an ID."""

    protocol: str
    server: Connection
    topic: str
    put: Callable[[str], None]
    stop: Callable[[], None]
    broker: Any = None


def of_broker(broker: Broker) -> Peer:
    broker.start()
    options = broker.options()
    (topic,) = (options[name] for name in options if name != "url")
    server = connection_of(options["url"].replace(f"${{secret:{GUESTS}}}", PASSWORD))

    def put(run: str) -> None:
        broker.publish([{RUN: run}], 1)

    return Peer(broker.protocol, server, topic, put, broker.close, broker)


def bucket(folder: Path) -> Peer:
    stack = Ministack(folder, Authority(folder / "tls").issue("aws")).start()
    client = stack.client("s3")
    bucket_config = {"LocationConstraint": REGION}
    client.create_bucket(Bucket="incoming", CreateBucketConfiguration=bucket_config)

    def put(run: str) -> None:
        client.put_object(Bucket="incoming", Key=f"new/{run}", Body=b"1")

    url, scope = f"http://127.0.0.1:{stack.port}", f"{REGION}/s3"
    server = Connection(url, KEY, SECRET, auth="aws", scope=scope)

    def stop() -> None:
        client.close()
        stack.stop()

    return Peer("s3", server, "incoming/new/", put, stop)


PEERS: dict[str, Callable[[Path], Peer]] = {
    "kafka": lambda folder: of_broker(kafka.broker(folder)),
    "mqtt": lambda folder: of_broker(mosquitto.broker(folder)),
    "nats": lambda folder: of_broker(nats.broker(folder)),
    "rabbitmq": lambda folder: of_broker(rabbitmq.broker(folder)),
    "redis": lambda folder: of_broker(redis.broker(folder)),
    "s3": bucket,
}


AUTO_CREATING = {"mqtt", "redis"}
"""Protocols that create a missing topic automatically."""


@pytest.fixture(scope="module", params=sources.names())
def peer(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Peer]:
    instance = PEERS[request.param](tmp_path_factory.mktemp(request.param))
    yield instance
    instance.stop()


@pytest.fixture(scope="module")
def loop() -> Iterator[Loop]:
    loop = Loop()
    yield loop
    loop.close()


@pytest.mark.delivery
def test_the_next_reader_resumes_after_the_last_acknowledged_message(
    peer: Peer, loop: Loop, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("engine.dispatch.sources.s3.POLL_INTERVAL_US", 0)
    peer.put("old")
    since_us = CLOCK.now_us() + 1_100_000  # S3 timestamps have whole seconds
    wait_for(lambda: CLOCK.now_us() > since_us)

    def opened() -> Source:
        limits = WorkerLimits(connect_us_max=20_000_000)
        options = SourceConfig(peer.server, peer.topic, "chronos-t", since_us, limits, CLOCK)
        return loop.run(_open(peer.protocol, options))

    def read(source: Source) -> Sequence[SourceMessage]:
        # the type of `_read`
        return wait_for(lambda: loop.run(_read(source)))  # type: ignore[no-any-return]

    first = opened()
    if peer.protocol == "rabbitmq":  # a queue also delivers older messages
        assert len(read(first)) == 1
        loop.run(first.settle())
    peer.put("1")
    (acknowledged,) = read(first)
    loop.run(first.settle())
    peer.put("2")
    (lost,) = read(first)
    loop.run(first.close())  # before it is acknowledged

    second = opened()
    messages = read(second)
    # S3 stores no reader offset. The log removes duplicates by their position.
    assert _names(messages) == (["1", "2"] if peer.protocol == "s3" else ["2"])
    assert lost.place == messages[-1].place
    assert acknowledged.place != lost.place or not acknowledged.place
    loop.run(second.settle())
    assert loop.run(_lag(second)) in (0, None)
    loop.run(second.close())


@pytest.mark.parametrize("peer", ["rabbitmq"], indirect=True, scope="module")
@pytest.mark.delivery
def test_a_rabbitmq_stream_resumes_where_the_last_reader_stopped(peer: Peer, loop: Loop) -> None:
    peer.broker.declare_stream("log")

    def opened() -> Source:
        limits = WorkerLimits(connect_us_max=20_000_000)
        options = SourceConfig(peer.server, "log", "chronos-log", CLOCK.now_us(), limits, CLOCK)
        return loop.run(_open(peer.protocol, options))

    def read_after_outage(message: str, *, settle: bool) -> list[str]:
        """Publish while no reader is connected; return what the next one reads up to there."""
        peer.broker.publish_to("log", {RUN: message})
        source, names = opened(), []
        wait_for(lambda: names.extend(_names(loop.run(_read(source)))) or message in names)
        if settle:
            loop.run(source.settle())
        loop.run(source.close())
        return names

    loop.run(opened().close())
    assert read_after_outage("1", settle=True) == ["1"]
    assert read_after_outage("2", settle=False) == ["2"]
    assert read_after_outage("3", settle=True) == ["2", "3"]
    assert read_after_outage("4", settle=True) == ["4"]


@pytest.mark.parametrize("peer", ["rabbitmq"], indirect=True, scope="module")
@pytest.mark.delivery
def test_a_rabbitmq_stream_waits_for_the_permission_to_store_its_offset(
    peer: Peer, loop: Loop
) -> None:
    peer.broker.declare_stream("audit")
    reader = "amq.audit"  # no user has permission to declare a queue with this prefix
    limits = WorkerLimits(connect_us_max=20_000_000)
    options = SourceConfig(peer.server, "audit", reader, CLOCK.now_us(), limits, CLOCK)
    with pytest.raises(ConnectionError, match=r"offset cannot be stored in the queue amq\.audit"):
        loop.run(_open(peer.protocol, options))
    peer.broker.publish_to("audit", {RUN: "1"})
    a_day_later = SetClock()
    a_day_later.wall = CLOCK.now_us() + DAY_US
    source = loop.run(_open(peer.protocol, options._replace(reader="audit-2", clock=a_day_later)))
    assert _names(wait_for(lambda: loop.run(_read(source)))) == ["1"]
    loop.run(source.close())


@pytest.mark.parametrize("peer", sorted(set(PEERS) - {"s3"}), indirect=True, scope="module")
@pytest.mark.delivery
def test_an_event_sent_by_a_subscription_is_read_back_unchanged(peer: Peer, loop: Loop) -> None:
    connection = Resource(
        kind="connection", namespace="default", name="p", body={"url": peer.server.url}
    )
    to = {"event_types": ["order.*"], "connection": "p", "topic": peer.topic}
    wants = Resource(kind="subscription", namespace="default", name="s", body=to)
    letters = EventRequestBuilder(wants, {connection.key: connection}.get)
    about = {"id": "e1", "source": "/s", "type": "order.paid", "time": "2027-01-01T00:00:00Z"}
    event = {"specversion": "1.0", **about, "data": {"n": 1}}
    limits = WorkerLimits(connect_us_max=20_000_000)
    options = SourceConfig(peer.server, peer.topic, "chronos-s", CLOCK.now_us(), limits, CLOCK)
    source = loop.run(_open(peer.protocol, options))
    result = loop.run(_sent(peer.server, letters.request(event, "exe_1", "k", 1, CLOCK.now_us())))
    assert result.outcome is AttemptOutcome.SUCCESS, result.error
    messages = wait_for(lambda: loop.run(_read(source)))
    assert event_from_message(messages[-1], peer.protocol, peer.topic, "") == event
    loop.run(source.settle())
    loop.run(source.close())


async def _sent(server: Connection, request: Request) -> AttemptResult:
    """Send an event through an `EventSender`, and return the result."""
    courier = EventSender(
        lambda on_results: Worker(
            limits=WorkerLimits(),
            clock=CLOCK,
            may_send=lambda: True,
            on_results=on_results,
            resolver=Resolver(open_connection=lambda _: server),
        ),
        CLOCK,
    )
    result: asyncio.Future[AttemptResult] = asyncio.get_running_loop().create_future()
    courier.send(request, result.set_result)
    try:
        return await result
    finally:
        await courier.close()


@pytest.mark.parametrize("peer", sorted(set(PEERS) - AUTO_CREATING), indirect=True, scope="module")
def test_a_missing_topic_is_reported(peer: Peer, loop: Loop) -> None:
    limits = WorkerLimits(connect_us_max=5_000_000)
    options = SourceConfig(peer.server, "nothing", "chronos-t", 0, limits, CLOCK)
    with pytest.raises(Exception, match=r"nothing|[Uu]nknown topic|bucket"):
        loop.run(_open(peer.protocol, options))


def _names(messages: Sequence[SourceMessage]) -> list[str]:
    def name(one: SourceMessage) -> Any:
        return one.headers[RUN] if one.headers else json.loads(one.body)["data"]["name"]

    return [name(message) for message in messages]


async def _open(protocol: str, options: SourceConfig) -> Source:
    return await sources.get(protocol)(options)


async def _read(source: Source) -> Sequence[SourceMessage]:
    return await source.read()


async def _lag(source: Source) -> int | None:
    return await source.lag()
