"""Tests for the write service's responses under concurrent writes."""

from __future__ import annotations

from pathlib import Path
from types import SimpleNamespace

import pytest

from app.features.pauses.writes import PauseWrites
from app.node.keyring import Keyring
from app.writes import level
from app.writes.gate import Gate
from app.writes.refused import Refused
from engine.core.clock import SystemClock
from engine.core.version import LEVEL
from engine.model.pause import Pause, Scope, ScopeKind
from engine.raft.replica import Replica
from engine.state.messages import Command, Result
from engine.state.messages.cluster import RegisterNode
from engine.state.messages.jobs import DeleteJob, EnableJob, UpdateJob
from engine.state.messages.pauses import PauseJobs
from engine.state.view.cluster import Roster
from tests.kit.api_node import LogStore

JOB = {"name": "a", "schedule": "@yearly", "webhook": {"url": "http://127.0.0.1:9/"}}


class DeletingStore(LogStore):
    """Store that deletes each job right after it is edited, enabled or disabled."""

    async def propose(self, command: Command, *, actor: str, request_id: str = "") -> Result:
        result = await super().propose(command, actor=actor, request_id=request_id)
        if isinstance(command, UpdateJob | EnableJob):
            self.apply(DeleteJob(id=command.id))
        return result


class LaggingStore(LogStore):
    """Store that applies another node's write only when the next command is proposed."""

    elsewhere: Command | None = None

    async def propose(self, command: Command, *, actor: str, request_id: str = "") -> Result:
        if self.elsewhere is not None:
            self.apply(self.elsewhere)
            self.elsewhere = None
        return await super().propose(command, actor=actor, request_id=request_id)


def store(kind: type[LogStore]) -> LogStore:
    replica = Replica(watermark=lambda: 1 << 60, on_gap=lambda *_: None)
    return kind(replica, SystemClock())


def gate(own: LogStore, members=()) -> Gate:
    own.view.roster = Roster(members)
    return Gate(
        own,
        SystemClock(),
        find_version=lambda _id, _version: None,
        find_execution=lambda _id: None,
        find_imported=lambda _label, _ids, latest, _wait: (latest, set()),
        keyring=Keyring(Path("none")),
    )


async def test_applied_edit_succeeds_even_if_the_job_is_then_deleted() -> None:
    writes = gate(store(DeletingStore))
    (job,) = await writes.jobs.create([JOB], actor="a", request_id="1")
    edited = await writes.jobs.update(
        job.id, JOB | {"description": "again"}, actor="a", request_id="2"
    )
    assert (edited.version, edited.spec.description) == (2, "again")


async def test_applied_enable_succeeds_even_if_the_job_is_then_deleted() -> None:
    writes = gate(store(DeletingStore))
    (job,) = await writes.jobs.create([JOB], actor="a", request_id="1")
    switched = await writes.jobs.set_enabled(job.id, True, actor="a", request_id="2")
    assert switched.enabled


async def test_pause_not_yet_replicated_to_this_node_can_be_ended() -> None:
    lagging = LaggingStore(
        Replica(watermark=lambda: 1 << 60, on_gap=lambda *_: None), SystemClock()
    )
    scope = Scope(kind=ScopeKind.ALL)
    pause = Pause(id="pau_1", scope=scope, from_us=0, until_us=None, note="", by="alice")
    lagging.elsewhere = PauseJobs(pause=pause)
    assert (
        await gate(lagging).writer(PauseWrites).resume("pau_1", actor="a", request_id="1")
    ).id == "pau_1"
    (ended,) = lagging.view.pauses()
    assert ended.until_us is not None


def register(log: LogStore, name: str) -> None:
    log.apply(
        RegisterNode(
            node=name, raft_address=f"{name}:7000", http_address="", version="", level=LEVEL
        )
    )


async def test_first_write_to_a_new_cluster_waits_for_its_nodes_to_register(monkeypatch) -> None:
    log = store(LogStore)
    register(log, "n1")
    jobs = gate(log, ("n1:7000", "n2:7000")).jobs
    document = {"name": "a", "schedule": "@daily", "command": "true", "fresh": True}
    monkeypatch.setattr(level, "REGISTRATION_POLL_S", 0)
    with pytest.raises(Refused, match="n2:7000 must join the cluster first"):
        await jobs.create([document], actor="a", request_id="1")

    async def register_meanwhile(_seconds):
        register(log, "n2")

    monkeypatch.setattr(level, "asyncio", SimpleNamespace(sleep=register_meanwhile))
    await jobs.create([document], actor="a", request_id="2")
    assert log.view.job("default/a")
