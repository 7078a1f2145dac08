"""Tests that `@reboot` jobs run once for each start of the cluster."""

import threading

import pytest

from engine.core.errors import InvalidDocument
from engine.scheduler.planner import GRACE_US
from engine.scheduler.queue import DueQueue
from engine.state.messages.cluster import ClusterStarted, ReportNodeStart
from engine.state.messages.executions import CancelExecution, FiresSkipped
from engine.state.messages.jobs import DisableJob
from engine.state.messages.time import SetTimeBack
from engine.state.snapshot import decode_state, encode_state
from engine.state.view import View
from engine.timing.explain import explain
from tests.kit.engine.executions import lead
from tests.kit.engine.scheduler import JOB, add_pause, planned
from tests.kit.jobs import DAY, SECOND, Log, new_job, spec


def with_reboot_job(created_us=0, **fields):
    log = Log()
    log.now = created_us
    lead(log.with_jobs(new_job(next_us=None, **{"schedule": "@reboot"} | fields)))
    return log


def report(log, node="a", started_s=10, joined_s=12, quorum=1):
    log.now = joined_s * SECOND
    started_us = started_s * SECOND
    return log.do(ReportNodeStart(node=node, started_us=started_us, quorum=quorum, jobs=(JOB,)))


def decide(log, since=0):
    return log.do(planned(log, max(log.now, since), since).command).events


@pytest.mark.parametrize(
    ("quorum", "reports", "expected"),
    [
        pytest.param(1, "a:1-2 a:1-3 a:4-5", [2, 5], id="single node, one report repeated"),
        pytest.param(2, "a:1-4 b:3-5 c:2-6 a:7-9 c:8-10", [5, 10], id="two full starts"),
        pytest.param(2, "a:1-4 b:3-5 c:20-21", [5], id="a late node"),
        pytest.param(2, "a:1-2 b:3-4 c:5-6 a:7-8", [], id="rolling restart"),
        pytest.param(2, "a:1-4 a:5-7 b:2-8 c:3-9", [8], id="the first leader crashes"),
        pytest.param(2, "a:1-4 b:2-5 a:6-7 c:3-8", [5], id="the leader crashes afterwards"),
        pytest.param(3, "a:2-3 b:4-5 c:1-6", [], id="rolling restart beside an isolated node"),
    ],
)
def test_the_cluster_starts_when_a_majority_starts_together(quorum, reports, expected):
    log, starts = with_reboot_job(), []
    for text in reports.split():
        node, times = text.split(":")
        events = report(log, node, *map(int, times.split("-")), quorum).events
        starts += [event.at // SECOND for event in events if isinstance(event, ClusterStarted)]
        log.state = decode_state(encode_state(log.state))
    assert starts == expected


def test_a_start_runs_the_job_once_even_if_a_much_later_leader_decides_it():
    log = with_reboot_job(missed_run_policy="ignore", after_last_run="delete")
    view = View(log.state, threading.Lock())
    queue = DueQueue(view)
    assert (view.reboot_jobs(), decide(log)) == ((JOB,), ())
    queue.on_committed(report(log))
    assert queue.pop_fires(log.now, 10) == [JOB]
    lead(log)
    decide(log, since=log.now + 2 * GRACE_US)
    (run,) = view.open_executions()
    log.ok(CancelExecution(id=run.id))
    assert (decide(log), view.next_us(JOB), view.spent_jobs(0)) == ((), None, [])


def test_a_pause_and_an_open_run_skip_the_start():
    log = with_reboot_job()
    report(log)
    decide(log)
    report(log, started_s=20, joined_s=22)
    (overlap,) = decide(log)
    add_pause(log, 25 * SECOND)
    report(log, started_s=30, joined_s=32)
    (paused,) = decide(log)
    assert {type(overlap), type(paused)} == {FiresSkipped}
    assert overlap.reason.startswith("concurrency")
    assert paused.reason.startswith("paused")
    assert not log.state.next_us


def test_disabled_new_ended_and_rescheduled_jobs_do_not_run():
    disabled = with_reboot_job()
    disabled.ok(DisableJob(id=JOB))
    new, ended = with_reboot_job(11 * SECOND), with_reboot_job(ends_at="1970-01-01T00:00:11Z")
    for log in (disabled, new, ended, with_reboot_job(schedule="@manually")):
        assert report(log).events[-1].jobs == ()


def test_a_start_counts_after_the_time_was_set_back():
    log = with_reboot_job()
    for node in "ab":
        report(log, node, DAY // SECOND, DAY // SECOND + 1, quorum=2)
    log.ok(SetTimeBack(epoch=log.state.epoch, to_us=SECOND))
    assert log.state.cluster_started_us == SECOND
    assert not log.state.node_starts


def test_the_schedule_is_explained_and_takes_no_calendar():
    job = spec(schedule="@Reboot")
    assert explain(job.timing) == "Each time Chronos starts"
    with pytest.raises(InvalidDocument, match="cannot be combined with @reboot"):
        spec(schedule="@reboot", calendar="de")
