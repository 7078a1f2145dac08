"""Tests that the live event buffer is bounded, ordered and reports gaps."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator

import pytest

from app.node.event_stream import KINDS, EventPosition, LiveHub, describe
from engine.model.jobs.job import Job
from engine.state.messages import Committed
from engine.state.messages.cluster import LeadershipClaimed, NodeRegistered
from engine.state.messages.executions import AttemptBegun
from engine.state.messages.jobs import JobCreated, JobSwitched
from tests.engine.history.events import committed, make_job, story
from tests.kit.cluster import wait_for


def find_job(identity: str) -> Job | None:
    job = make_job()
    return job if job.id == identity else None


@pytest.fixture
def hub() -> Iterator[LiveHub]:
    hub = LiveHub(find_job, ring=5)
    hub.start()
    yield hub
    hub.stop()


def created(index: int, count: int = 1) -> Committed:
    facts = [JobCreated(job=make_job(number), next_us=None) for number in range(1, count + 1)]
    return committed(index, "CreateJobs", *facts)


def has_published(hub: LiveHub, index: int) -> bool:
    return hub.newest.entry == index


def test_released_entries_are_rendered_without_a_reader(hub: LiveHub) -> None:
    hub.on_committed(created(1))
    hub.release_entries()
    wait_for(lambda: not hub._waiting)
    assert has_published(hub, 1)


def test_every_event_is_described_with_a_known_kind() -> None:
    entries = [
        *story(),
        committed(90, "ClaimLeadership", LeadershipClaimed(node="n2", epoch=90)),
        committed(
            91,
            "RegisterNode",
            NodeRegistered(node="n2", raft_address="a:1", http_address="a:2", version="1"),
        ),
        committed(92, "EnableJob", JobSwitched(job=make_job(), next_us=None)),
        committed(93, "DisableJob", JobSwitched(job=make_job(enabled=False), next_us=None)),
    ]
    documents = [event.document for entry in entries for event in describe(entry, find_job)]
    kinds = {document["kind"] for document in documents}
    assert kinds <= set(KINDS)
    assert {"claimed", "ended", "skipped", "job_created", "leader", "node"} <= kinds
    assert {"job_enabled", "job_disabled"} <= kinds
    assert len({document["id"] for document in documents}) == len(documents)


def test_run_of_a_deleted_job_is_described_by_job_id() -> None:
    (begun,) = (
        entry for entry in story()[:4] if any(isinstance(e, AttemptBegun) for e in entry.events)
    )
    document = next(describe(begun, lambda _: None)).document
    assert document["job_id"] == "job_1"
    assert document["job_name"] == ""


def test_buffer_keeps_the_newest_events_and_reports_the_gap(hub: LiveHub) -> None:
    for index in range(1, 10):
        hub.on_committed(created(index))
    wait_for(lambda: has_published(hub, 9))
    happenings, missed = hub.after(EventPosition(2, 0))
    assert [event.position.entry for event in happenings] == [5, 6, 7, 8, 9]
    assert missed
    assert hub.after(EventPosition(4, 0)) == (happenings, False)
    happenings, missed = hub.after(EventPosition(8, 0))
    assert [str(event.position) for event in happenings] == ["9-0"]
    assert not missed


def test_entry_larger_than_the_buffer_causes_a_gap(hub: LiveHub) -> None:
    hub.on_committed(created(1))
    hub.on_committed(created(2, 8))
    wait_for(lambda: has_published(hub, 2))
    happenings, missed = hub.after(EventPosition(1, 0))
    assert [str(event.position) for event in happenings] == [
        f"2-{number}" for number in range(3, 8)
    ]
    assert missed


def test_snapshot_restore_is_reported_as_a_gap_once(hub: LiveHub) -> None:
    hub.record_restore(40)
    assert hub.after(EventPosition(12, 0)) == ([], True)
    assert hub.newest == hub.horizon
    assert hub.after(hub.horizon) == ([], False)
    hub.on_committed(created(41))
    wait_for(lambda: has_published(hub, 41))
    happenings, missed = hub.after(hub.horizon)
    assert [event.position.entry for event in happenings] == [41]
    assert not missed
    assert not hub.after(EventPosition(41, 0))[1]


def test_entries_without_changes_produce_no_events(hub: LiveHub) -> None:
    hub.on_committed(committed(1, "Barrier"))
    hub.on_committed(created(2))
    wait_for(lambda: has_published(hub, 2))
    assert [event.position.entry for event in hub.after(EventPosition(0, 0))[0]] == [2]


async def test_follower_wakes_only_on_an_event(hub: LiveHub) -> None:
    with hub.follower() as follower:
        assert hub.followers == 1
        assert not await follower.wait(0.01)
        waiting = asyncio.create_task(follower.wait(30))
        hub.on_committed(created(1))
        assert await waiting
        assert hub.newest == EventPosition(1, 0)
    assert hub.followers == 0


async def test_stopping_the_hub_wakes_waiting_followers() -> None:
    hub = LiveHub(find_job)
    hub.start()
    with hub.follower() as follower:
        hub.stop()
        assert await follower.wait(30)
    assert hub.stopped


@pytest.mark.parametrize("text", ["", "7", "a-b", "7-0-1"])
def test_invalid_event_position_is_rejected(text: str) -> None:
    with pytest.raises(ValueError, match=r"."):
        EventPosition.parse(text)
