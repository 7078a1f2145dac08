"""Tests for the leader task that starts the runs of event batches."""

import pytest

from engine.core.errors import NotReady
from engine.scheduler import events
from engine.scheduler.events import DueBatches, EventRuns, prepare_batches
from engine.state.messages.events import ReadyBatch, StartBatches
from engine.state.messages.executions import CancelExecution
from engine.state.messages.jobs import DeleteJob
from engine.state.rules.registry import DECIDES
from tests.engine.state.machine import HEARTBEAT, MINUTE, NOW
from tests.kit.jobs import SECOND

TEMPLATED = {"webhook": {"url": "http://127.0.0.1:9/", "body": "${{ event.x }}"}}


def due_batches(leader):
    due = DueBatches(leader.view)
    due.rebuild()
    return due


def startable(leader, due=None):
    due = due_batches(leader) if due is None else due
    return [int(batch.id.removeprefix("evt_")) for _, batch in due.pop_startable(leader.now)]


def prepared(leader):
    return prepare_batches(leader.view, due_batches(leader).pop_startable(leader.now))


def start_task(leader):
    task = EventRuns("n1", leader, lambda: leader.view.epoch)
    leader.subscribe(task.on_committed)
    leader.spawn(task.run())
    return task


@pytest.mark.parametrize(
    ("policy", "open_runs", "marks"),
    [
        ("allow", 1, [2, 1]),
        ("forbid", 0, [2]),
        ("forbid", 1, []),
        ("replace", 1, [2]),
        ("queue", 1, [2]),
        ("queue", 2, []),
    ],
)
def test_batches_start_in_order_as_concurrency_allows(leader, policy, open_runs, marks, set_limit):
    set_limit("QUEUED_RUNS", 1)
    leader.add(concurrency=policy)
    for _ in range(open_runs):
        leader.trigger()
    leader.take(2, 1)
    assert startable(leader) == marks


@pytest.mark.parametrize(("limit", "value"), [("BATCHES_PER_ENTRY_MAX", 2), ("ENTRY_BYTES", 4)])
def test_jobs_take_turns_within_the_limits_of_an_entry(leader, monkeypatch, limit, value):
    monkeypatch.setattr(events, limit, value)
    leader.add("a")
    leader.add("b")
    leader.take(1, 2)
    leader.take(3, 4, name="b")
    assert startable(leader) == [1, 3]


def test_a_batch_is_queued_once_and_follows_its_due_time(leader):
    leader.add()
    leader.take(1, debounce_us=MINUTE)
    due = due_batches(leader)
    due.rebuild()
    leader.now += SECOND
    leader.take(2, debounce_us=MINUTE)
    due.add(leader.view.event_batch("evt_1"))
    leader.now = NOW + MINUTE
    assert startable(leader, due) == []
    assert due.next_us(NOW) == NOW + MINUTE + SECOND
    leader.now += SECOND
    assert startable(leader, due) == [1]
    assert not due


def test_a_paused_job_is_checked_every_second(leader):
    leader.add()
    leader.pause()
    leader.take(1)
    assert startable(leader) == []
    assert due_batches(leader).next_us(NOW) == NOW + SECOND


def test_batches_are_split_between_the_versions_of_a_canary(leader):
    leader.add()
    leader.start_canary()
    leader.take(*range(6))
    assert [batch.version for batch in prepared(leader)] == [2, 1, 2, 1, 2, 2]
    leader.lead(StartBatches, batches=prepared(leader))
    leader.trigger()
    assert leader.view.canary("job_a").runs == 6


def test_a_batch_fails_only_if_its_job_runs_elsewhere(leader):
    leader.add("external", **HEARTBEAT)
    leader.add("deleted")
    leader.add("plain")
    for mark, name in enumerate(("external", "deleted", "plain")):
        leader.take(mark, name=name, text="never parsed")
    leader.ok(DeleteJob(id="job_deleted"))
    external, deleted, plain = prepared(leader)
    assert "runs elsewhere" in external.error
    assert (deleted, plain) == (ReadyBatch("evt_1", 1), ReadyBatch("evt_2", 1, version=1))


def test_the_task_wakes_for_new_batches_ended_runs_and_due_times(leader):
    leader.add(concurrency="forbid")
    leader.take(1, 2)
    start_task(leader)
    for run in ("evt_1", "evt_2"):
        assert [*leader.runs] == [run]
        leader.ok(CancelExecution(id=run))
        leader.wait()
    leader.take(3, debounce_us=MINUTE)
    leader.wait(59)
    assert not leader.runs
    leader.wait(1.01)
    assert [*leader.runs] == ["evt_3"]


def test_a_failed_proposal_is_repeated_after_a_second(leader):
    leader.add()
    start_task(leader)
    leader.failures = [NotReady("no leader")]
    leader.take(1)
    leader.wait(0.9)
    assert not leader.runs
    leader.wait(0.2)
    assert [*leader.runs] == ["evt_1"]


def test_events_that_arrive_between_leaderships_start_afterwards(leader):
    leader.add()
    task = EventRuns("n1", leader, lambda: leader.view.epoch)
    leader.subscribe(task.on_committed)
    for mark in (1, 2):
        leader.take(mark)
        leader.spawn(task.run())
        leader.stop()
    assert [*leader.runs] == ["evt_1", "evt_2"]


def test_a_batch_that_does_not_apply_becomes_a_failed_run(leader, injector):
    injector.fail(
        DECIDES,
        StartBatches,
        lambda _, command, __: any(not batch.error for batch in command.batches),
    )
    leader.add()
    leader.take(1)
    start_task(leader)
    assert (leader.end("evt_1").status, injector.reported) == ("failed", [("run", "evt_1")])


def test_a_stopped_task_does_not_use_its_closed_event_loop(leader):
    leader.add()
    start_task(leader)
    leader.take(1, debounce_us=MINUTE)
    leader.wait()
    leader.trigger()
    leader.stop()
    leader.loop.close()
    assert leader.take(2).value == [["evt_1", 1]]
