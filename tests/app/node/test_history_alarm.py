"""Tests for the alarm about history writes that keep failing."""

import asyncio
from types import SimpleNamespace

from app.node import health
from engine.history import write_queue, writer
from tests.kit.api_node import open_api_node

JOB = {"name": "a", "schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9/"}}


async def test_only_persistent_write_failures_raise_an_alarm(tmp_path, monkeypatch):
    monkeypatch.setattr(write_queue, "RETRY_S", 0.001)
    status = SimpleNamespace(snapshot_fault="")
    healthy_raft = SimpleNamespace(status=lambda: status, quarantined_files=())
    counts = []

    def alarms():
        return list(health.storage_alarms(healthy_raft, api_node.history, "", "n1"))

    def fail_until_the_alarm():
        if not any(counts):
            counts.append(len(alarms()))
            raise OSError("the disk is full")

    async with open_api_node(tmp_path) as (api_node, client):
        api_node.history.writer.before_write = fail_until_the_alarm
        assert (await client.post("/api/v1/jobs", json=JOB)).is_success
        assert await asyncio.to_thread(api_node.history.wait_for, api_node.store.index, 60)
    assert counts == [0] * writer.ALARM_FAILURES + [1]
    assert not alarms()
