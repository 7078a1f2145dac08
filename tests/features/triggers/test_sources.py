"""Tests that each broker message starts a job once, even if its ack is lost."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import orjson
import pytest
from httpx import ASGITransport, AsyncClient

from app.features.triggers.metrics import GRACE_US, SourceStates, source_states
from app.features.triggers.source_reader import TOO_LARGE_REASON, SourceContext
from app.features.triggers.sources import SourceManager
from app.features.triggers.writes import EventWrites
from engine.core.supervisor import Supervisor
from engine.dispatch.dispatcher import WorkerLimits
from engine.dispatch.egress import Egress
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.source import SourceConfig, SourceMessage, sources
from engine.history.queries.events import latest_events
from engine.model.connection import Connection
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.clocks import SetClock
from tests.kit.features.triggers import until
from tests.kit.injection import InjectedError


class FakeBroker:
    """In-process message broker that redelivers unacknowledged messages."""

    def __init__(self) -> None:
        self.messages: list[SourceMessage] = []
        self.loses_answers = False
        self.readers: list[str] = []
        self._given = 0

    async def open(self, wanted: SourceConfig) -> FakeBroker:
        if wanted.topic != "orders":
            raise ConnectionRefusedError(f"{wanted.server.password} may not read it")
        self.readers.append(wanted.reader)
        return self

    async def read(self) -> Sequence[SourceMessage]:
        await asyncio.sleep(0.01)
        self._given = len(self.messages)
        return self.messages[:]

    async def settle(self) -> None:
        if self.loses_answers:
            self.loses_answers = False
            raise ConnectionResetError
        del self.messages[: self._given]

    async def lag(self) -> int:
        return len(self.messages)

    async def close(self) -> None:
        pass


SERVER = Connection("kept://127.0.0.1", password="s3cr3t-of-the-queue")


@asynccontextmanager
async def leader_with_source(
    folder: Path, **trigger: Any
) -> AsyncIterator[tuple[ApiNode, FakeBroker, SourceManager, SourceStates]]:
    """Yield a leader node with a trigger that reads from a fake broker."""
    server = FakeBroker()
    async with open_api_node(folder) as (api_node, client):
        job = {"name": "a", "schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9/"}}
        trigger_document = {
            "name": "t",
            "job": "a",
            "connection": "shop",
            "topic": "orders",
        } | trigger
        for kind, document in {
            "jobs": job,
            "connections": {"name": "shop", "url": SERVER.url},
            "triggers": trigger_document,
        }.items():
            response = await client.post(f"/api/v1/{kind}", json=document)
            assert response.is_success, response.text
        states = api_node.context.get(source_states)
        context = SourceContext(
            view=api_node.store.view,
            events=api_node.gate.writer(EventWrites),
            clock=api_node.clock,
            egress=Egress(HttpSettings(), api_node.store.view.reach, lambda _: SERVER),
            limits=WorkerLimits(),
            states=states,
        )
        with pytest.MonkeyPatch.context() as patch:
            patch.setitem(sources._by_name, "kept", server.open)
            yield api_node, server, SourceManager(context, api_node.history), states


@asynccontextmanager
async def running(read: SourceManager) -> AsyncIterator[None]:
    task = asyncio.create_task(read.run())
    try:
        yield
    finally:
        task.cancel()
        await asyncio.wait([task])


def queued_events(api_node: ApiNode) -> list[Any]:
    return [
        orjson.loads(text) for batch in api_node.store.view.event_batches() for text in batch.events
    ]


async def test_a_redelivered_message_starts_a_job_once(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("app.features.triggers.source_reader.RETRY_S", 0.01)
    async with leader_with_source(tmp_path) as (api_node, server, read, states):
        server.loses_answers = True
        server.messages += [
            SourceMessage("orders/0/1", b'{"n": 1}'),
            SourceMessage("orders/0/2", b"two"),
        ]
        async with running(read):
            await until(lambda: not server.messages and states.read["default/t"].lag == 0)
        async with running(read):  # simulate a new leader
            server.messages.append(SourceMessage("orders/0/2", b"two"))
            await until(lambda: not server.messages)
        assert [event["data"] for event in queued_events(api_node)] == [{"n": 1}, "two"]
        assert len(server.readers) == 3
        assert len({*server.readers}) == 1
        assert not states.read


async def test_an_error_while_storing_a_message_restarts_the_reader(tmp_path, monkeypatch):
    supervisor = Supervisor()
    supervisor.activate()
    async with leader_with_source(tmp_path) as (api_node, server, read, _):

        async def fail_once(*_, **__):
            monkeypatch.undo()
            raise InjectedError

        monkeypatch.setattr(type(api_node.gate.writer(EventWrites)), "take", fail_once)
        server.messages.append(SourceMessage("1", b"{}"))
        async with running(read):
            await until(lambda: not server.messages)
        assert [event["id"] for event in queued_events(api_node)] == ["1"]
        assert supervisor.restarts()["source-reader"] == 1


async def test_an_unreadable_source_raises_an_alarm_without_secrets(tmp_path: Path) -> None:
    async with leader_with_source(tmp_path, topic="secret") as (api_node, _server, read, states):
        client = AsyncClient(transport=ASGITransport(api_node.app), base_url="http://127.0.0.1")
        clock = states.clock = SetClock()
        clock.pass_(1)
        async with running(read):
            await until(lambda: states.read)
            assert not [*states.alarms()]
            (source,) = (await client.get("/api/v1/triggers/-/sources")).json()["data"]["sources"]
            assert (source["trigger"], source["up"]) == ("default/t", False)
            assert "may not read it" in source["error"]
            clock.pass_(GRACE_US)
            (alarm,) = states.alarms()
            assert [alarm.namespace for alarm in states.alarms()] == ["default"]
        assert "default/t cannot read its source" in alarm.message
        assert SERVER.password not in alarm.message
        assert not [*states.alarms()]


async def test_a_silent_source_raises_an_alarm_until_a_message_arrives(tmp_path, monkeypatch):
    async with leader_with_source(tmp_path, silence="1h") as (api_node, server, read, states):
        await read.check_silence()
        assert not [*states.alarms()]
        (trigger,) = api_node.store.view.resources("trigger")
        an_hour_later = SetClock()
        an_hour_later.wall = trigger.updated_us + 3_600_000_001
        monkeypatch.setattr(read, "_reading", replace(read._reading, clock=an_hour_later))
        await read.check_silence()
        assert [alarm.message for alarm in states.alarms()] == [
            "no event has reached the trigger default/t for 1h"
        ]
        assert [alarm.namespace for alarm in states.alarms()] == ["default"]
        server.messages.append(SourceMessage("orders/0/1", b"{}"))
        async with running(read):
            await until(lambda: queued_events(api_node))
            await until(lambda: api_node.history.watermark >= api_node.store.index)
            await read.check_silence()
            assert not [*states.alarms()]


async def test_an_oversized_message_is_skipped_without_blocking_others(
    tmp_path: Path,
) -> None:
    async with leader_with_source(tmp_path) as (api_node, server, read, states):
        server.messages += [
            SourceMessage("1", b'"' + b"a" * (1 << 20) + b'"'),
            SourceMessage("2", b"{}"),
        ]
        async with running(read):
            await until(lambda: not server.messages)
        assert [event["id"] for event in queued_events(api_node)] == ["2"]
        await until(lambda: api_node.history.watermark >= api_node.store.index)
        reasons = {
            event.event_id: event.reason
            for event in latest_events(api_node.history, "default", "t", 9)
        }
        assert reasons == {"1": TOO_LARGE_REASON, "2": ""}
        await read.check_lost_events()
        [alarm] = states.alarms()
        assert "default/t could not process an event" in alarm.message
