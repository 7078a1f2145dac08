"""Messages to a connected broker cost no task, timer or socket write of their own."""

import asyncio
import json

import pytest
from aiormq.abc import ChannelFrame
from msgspec import structs

from engine.core.clock import SystemClock
from engine.dispatch.dispatcher import TargetRejection, WorkerLimits, result_of
from engine.dispatch.protocols.rabbitmq import _WriteQueue
from engine.dispatch.publisher import Publisher
from engine.dispatch.reactor import Reactor
from engine.dispatch.replies import Refusal, Reply
from engine.dispatch.secrets.substitution import no_connections, no_secrets, with_server
from engine.model.egress import EgressPolicy
from engine.model.runs.execution import AttemptOutcome
from tests.kit.cluster import wait_for
from tests.kit.engine.dispatch_worker import request
from tests.kit.jobs import known, spec


class FakeClient:
    """Confirms at once through `send`, and leaves `publish` for the test to confirm."""

    def __init__(self):
        self.is_open = True
        self.published = []

    async def send(self, options, headers, request):
        return Reply("sent by a task")

    def can_publish(self, options):
        return True

    def publish(self, options, headers, request, confirm):
        self.published.append((headers, confirm))

    async def close(self):
        pass


class FakePublisher(Publisher):
    is_leader = True

    async def connect(self, server):
        self.broker = FakeClient()
        return self.broker

    def on_loop(self, call, *arguments):
        """Call a function on the event loop, after everything that is already queued there."""

        async def run():
            return call(*arguments)

        return asyncio.run_coroutine_threadsafe(run(), self._loop).result()

    def result(self):
        (ended,) = wait_for(self.collect)
        return result_of(ended)

    def published(self, attempt):
        """Begin an attempt, and return its headers and the callback that confirms it."""
        self.begin(attempt)
        return self.on_loop(self.broker.published.pop)


def message(name, **job):
    options = {"url": "kafka://127.0.0.1", "topic": "t", "headers": {"A": "b"}}
    document = {"webhook": None, "dispatch": {"type": "kafka", "kafka": options}, **job}
    attempt = structs.replace(request(name, "http"), job=known("job_a", spec("a", **document)))
    return with_server(attempt, no_secrets, no_connections)[0]


@pytest.fixture
def publisher():
    """A publisher that has connected."""
    clock = SystemClock()
    reactor = Reactor(clock)
    publisher = FakePublisher(reactor, WorkerLimits(), clock, lambda: publisher.is_leader)
    publisher.begin(message("first"))
    assert publisher.result().response == "sent by a task"
    yield publisher
    publisher.close()
    reactor.close()


def test_messages_share_one_timer_and_need_no_task(publisher):
    def count_tasks_and_timers():
        return len(asyncio.all_tasks()) + len(publisher._loop._scheduled)

    before = publisher.on_loop(count_tasks_and_timers)
    for number in range(10):
        publisher.published(message(f"m{number}"))
    assert publisher.on_loop(count_tasks_and_timers) == before + 1


def test_a_message_succeeds_when_it_is_confirmed(publisher):
    attempt = message("a")
    headers, confirm = publisher.published(attempt)
    assert (headers["A"], headers["Idempotency-Key"]) == ("b", attempt.execution.id)
    assert not publisher.collect()
    publisher.on_loop(confirm, Reply(detail={"offset": 7}))
    (ended,) = publisher.collect()
    result = result_of(ended)
    assert result.outcome is AttemptOutcome.SUCCESS
    assert json.loads(result.trace)[-2][2] == {"status": 0, "offset": 7}
    assert result_of(ended) == result, "its duration does not depend on when it is built"


@pytest.mark.parametrize(("error", "reached"), [(Refusal("no"), False), (OSError("no"), True)])
def test_an_error_fails_the_attempt(publisher, error, reached):
    _, confirm = publisher.published(message("a"))
    publisher.on_loop(confirm, error)
    result = publisher.result()
    assert (result.error, result.reached) == ("no", reached)
    assert isinstance(result, TargetRejection) != reached


def test_each_message_times_out_at_its_own_deadline(publisher):
    publisher.published(message("long"))
    short = [message("a", timeout="10ms"), message("b", timeout="20ms")]
    confirms = [publisher.published(attempt)[1] for attempt in short]
    wait_for(lambda: len(publisher._ended) == 2)
    assert {result.execution_id: result.outcome for result in publisher.collect()} == {
        attempt.execution.id: AttemptOutcome.TIMEOUT for attempt in short
    }
    publisher.on_loop(confirms[0], Reply())
    assert not publisher.collect()
    assert [entry.users for entry in publisher._replaced] == [1]


def test_an_aborted_message_reports_nothing(publisher):
    attempt = message("a")
    _, confirm = publisher.published(attempt)
    publisher.abort(attempt)
    publisher.on_loop(confirm, Reply())
    assert not publisher.collect()
    assert (publisher._clients, publisher._replaced) == ({}, [])


def test_nothing_is_published_without_the_lease(publisher):
    publisher.is_leader = False
    publisher.begin(message("a"))
    assert not publisher.result().reached
    assert not publisher.broker.published


def test_addresses_are_checked_although_a_client_is_connected(publisher):
    reach = EgressPolicy("default", denied=("127.0.0.0/8",))
    publisher.begin(structs.replace(message("a"), reach=reach))
    assert "is denied" in publisher.result().error
    assert not publisher.broker.published


def test_a_disconnected_client_is_replaced(publisher):
    publisher.broker.is_open = False
    publisher.begin(message("a"))
    assert publisher.result().response == "sent by a task"
    assert publisher.broker.is_open


def test_rabbitmq_frames_are_joined_up_to_one_that_is_awaited_or_closes():
    async def check():
        queue, drained = _WriteQueue(), asyncio.Future()
        for frame in (
            ChannelFrame(b"a", False),
            ChannelFrame(b"b", False, drained),
            ChannelFrame(b"c", False),
            ChannelFrame(b"d", True),
            ChannelFrame(b"e", False),
        ):
            queue.put_nowait(frame)
        assert await queue.get() == ChannelFrame(b"ab", False, drained)
        assert await queue.get() == ChannelFrame(b"cd", True)
        assert await queue.get() == ChannelFrame(b"e", False)

    asyncio.run(check())
