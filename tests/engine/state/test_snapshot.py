"""Tests for state snapshots: compatibility with older nodes, and shared objects."""

from __future__ import annotations

from pathlib import Path

import msgspec
import pytest

from engine.core.errors import Incompatible
from engine.model.events.event_batch import Intake
from engine.model.jobs.job import Job, WebhookAuth
from engine.raft.replica import Replica
from engine.state.entry import Entry, encode
from engine.state.messages import Command
from engine.state.messages.cluster import RegisterNode
from engine.state.messages.events import TakeEvents, TakenEvent
from engine.state.messages.jobs import CreateJobs, DisableJob, UpdateJob
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.snapshot import JOBS_PER_LINE, decode_state, encode_state
from tests.kit.jobs import new_job, spec

OLD = Path(__file__).parents[2] / "data" / "snapshots" / "level-1.json"
"""Snapshot of five entries, written by a node at log format level 1."""
MAIL = {"namespace": "ops", "schedule": "0 7 * * 1-5", "tags": {"team": "blue"}}


def replica(*commands: Command) -> Replica:
    node = Replica(watermark=lambda: 0, on_gap=lambda *_: None)
    for index, command in enumerate(commands, 1):
        node.apply(
            index, encode(Entry(at=index, actor="alice", request_id=f"r{index}", command=command))
        )
    return node


def get_job(node: Replica, ref: str) -> Job:
    job = node.view.job(ref)
    assert job is not None
    return job


def registered(name: str, level: int) -> RegisterNode:
    return RegisterNode(
        node=name, raft_address=f"{name}:1", http_address=f"{name}:2", version="", level=level
    )


def test_level_1_snapshot_can_be_restored() -> None:
    opened = replica()
    opened.restore([OLD.read_bytes()], 5)
    view = opened.view
    assert [job.name for job in view.jobs()] == ["backup", "mail", "copy"]
    mail, copy = get_job(opened, "default/mail"), get_job(opened, "ops/copy")
    assert mail.spec.retry_policy.max_attempts == 5
    assert mail.spec.webhook.auth == WebhookAuth(type="bearer", token="t")
    assert not copy.enabled
    assert view.next_us(copy.id) is None
    assert view.next_us("job_backup") == 20_000_000
    assert len(view.open_executions("job_backup")) == 1


def test_both_formats_restore_to_the_same_state() -> None:
    first, second = replica(), replica()
    first.restore([OLD.read_bytes()], 5)
    second.restore(first.snapshot(), 5)
    assert second.state_bytes() == first.state_bytes()
    for command in (registered("n1", 2), DisableJob(id="job_backup")):
        for node in (first, second):
            node.apply(6, encode(Entry(at=6, actor="a", request_id="r", command=command)))
    assert second.state_bytes() == first.state_bytes()


def test_state_unknown_to_older_nodes_uses_a_format_that_they_reject() -> None:
    team = Draft(kind="team", namespace="", name="data", body={})
    original, restored = replica(ApplyResources(save=(team,))), replica()
    lines = list(original.snapshot())
    assert msgspec.json.decode(lines[1])["format"] == 3
    restored.restore(lines, 1)
    assert restored.state_bytes() == original.state_bytes()
    assert restored.view.resource("team//data")


def test_newer_format_is_rejected() -> None:
    with pytest.raises(Incompatible, match="format 9"):
        decode_state([b'{"format":9}'])
    with pytest.raises(Incompatible, match="format 9"):
        replica().restore([b'{"format":9,"through":0,"pending":[]}'], 1)


def test_many_jobs_span_several_lines_and_keep_their_order() -> None:
    jobs = tuple(new_job(f"j{number}") for number in range(JOBS_PER_LINE + 1))
    original = replica(CreateJobs(jobs=jobs))
    lines = list(encode_state(original._state))
    assert len(lines) == 3
    assert list(decode_state(lines).jobs) == [job.id for job in jobs]
    assert all(line.count(b"\n") == 1 and line.endswith(b"\n") for line in lines)


def test_jobs_share_equal_values_in_memory() -> None:
    first, second = (new_job(name, retry_policy={"max_attempts": 7}, **MAIL) for name in "ab")
    original = replica(CreateJobs(jobs=(first,)), CreateJobs(jobs=(second,)))
    restored = replica()
    restored.restore(original.snapshot(), 2)
    for node in (original, restored):
        job_a, job_b = (get_job(node, f"job_{name}") for name in "ab")
        assert job_a.spec.tags is job_b.spec.tags
        assert job_a.spec.schedule is job_b.spec.schedule
        assert job_a.spec.retry_policy is job_b.spec.retry_policy
        assert job_a.spec.webhook.headers is job_b.spec.webhook.headers


def test_explicit_default_encodes_like_an_omitted_one() -> None:
    encoded = encode(
        Entry(
            at=1,
            actor="alice",
            request_id="",
            command=CreateJobs(jobs=(new_job(timeout="299s", timezone="Asia/Tokyo"),)),
        )
    )
    full = encoded.replace(b"299000000", b"300000000").replace(b"Asia/Tokyo", b"UTC")
    assert b"300000000" in full
    first, second = replica(), replica(CreateJobs(jobs=(new_job(),)))
    first.apply(1, full)
    explicit, implicit = (get_job(node, "job_backup") for node in (first, second))
    assert msgspec.json.encode(explicit) == msgspec.json.encode(implicit)


def test_an_edit_keeps_the_policy_that_others_share() -> None:
    edit = UpdateJob(id="job_a", spec=spec("a", timeout="9s"), enabled=True, next_us=None)
    node = replica(CreateJobs(jobs=(new_job("a"), new_job("b"))), edit)
    job_a, job_b = (get_job(node, f"job_{name}") for name in "ab")
    assert job_a.spec.retry_policy is job_b.spec.retry_policy
    assert job_a.spec.timeout_us == 9_000_000


def test_result_of_take_events_survives_a_snapshot() -> None:
    event = TakenEvent(0, 1, "exe_1", "", '{"id": "1"}')
    node = replica(
        CreateJobs(jobs=(new_job("a"),)),
        TakeEvents(intakes=(Intake("trigger/default/t", "job_a"),), events=(event,)),
    )
    state = decode_state(encode_state(node._state))
    assert state.requests["r2"] == node._state.requests["r2"]
    assert "exe_1" in state.batches.waiting


def test_restored_state_interns_ids_and_timestamps() -> None:
    original = replica(CreateJobs(jobs=(new_job("a"), new_job("b"))))
    restored = replica()
    restored.restore(original.snapshot(), 1)
    view, state = restored.view, restored._state
    assert view.next_us("job_a") is view.next_us("job_b")
    result = state.requests["r1"].accepted
    assert result is not None
    for job, job_id in zip(view.jobs(), result.value, strict=True):
        assert job.id is job_id
        assert state.by_name["default"][job.name] is job_id
    assert restored.state_bytes() == original.state_bytes()
