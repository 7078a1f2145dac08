"""Tests for the alarm about history writes that keep failing."""

import asyncio
from types import SimpleNamespace

from app.node import health
from engine.history import write_queue, writer
from tests.kit.door import open_door

JOB = {"name": "a", "schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9/"}}


async def test_only_persistent_write_failures_raise_an_alarm(tmp_path, monkeypatch):
    monkeypatch.setattr(write_queue, "RETRY_S", 0.001)
    status = SimpleNamespace(snapshot_fault="")
    healthy_raft = SimpleNamespace(status=lambda: status, quarantined_files=())
    counts = []

    def alarms():
        return list(health.storage_alarms(healthy_raft, door.history, "", "n1"))

    def fail_until_the_alarm():
        if not any(counts):
            counts.append(len(alarms()))
            raise OSError("the disk is full")

    async with open_door(tmp_path) as (door, client):
        door.history.writer.before_write = fail_until_the_alarm
        assert (await client.post("/api/v1/jobs", json=JOB)).is_success
        assert await asyncio.to_thread(door.history.wait_for, door.store.index, 60)
    assert counts == [0] * writer.ALARM_FAILURES + [1]
    assert not alarms()
