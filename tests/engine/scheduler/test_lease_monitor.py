"""Tests for when the leader polls targets, and ends leases and overdue external runs."""

import pytest

from engine.model.runs.execution import Lease
from engine.scheduler import leases
from engine.scheduler.leases import ExternalRuns, LeaseMonitor
from engine.state.messages.executions import AttemptEnded, LostAttempt
from engine.state.messages.workers import DismissWorker, EndLeases, WorkerGone
from engine.state.rules.registry import EVOLVES
from tests.engine.state.machine import MINUTE, NOW, ON_NODE, dispatch
from tests.kit.clocks import SetClock
from tests.kit.jobs import SECOND


@pytest.fixture
def polls():
    return []


@pytest.fixture
def monitor(leader, polls):
    return LeaseMonitor("n1", leader, leader, poll_targets=polls.append)


def lease(leader, name="a", **fields):
    run = leader.start(leader.trigger(name))
    leader.report(run, lease=Lease(**fields))
    return run


def test_a_target_is_polled_when_due_and_again_if_no_result_arrives(leader, monitor, polls):
    leader.add()
    lease(leader)
    leader.put_off(lease(leader, status_url="http://h/"))
    run = lease(leader, status_url="http://h/", ask_us=NOW + SECOND)
    for seconds, count in ((0, 0), (1, 1), (1, 1), (118, 1), (1, 2)):
        leader.wait(seconds)
        leader.call(monitor.check_leases())
        assert polls == [[leader.runs[run]]] * count
    leader.report(run, lease=Lease(status_url="http://h/", ask_us=leader.now))
    leader.call(monitor.check_leases())
    assert len(polls) == 3
    leader.spawn(monitor.run())  # a new leadership
    leader.wait(1)
    assert (len(polls), leader.proposals) == (4, [])


def test_a_new_leader_ends_only_the_commands_of_nodes_during_its_grace_period(leader, monitor):
    leader.add()
    leader.add("command", **ON_NODE)
    leader.add("external", **dispatch("heartbeat", longest="1s"))
    leader.join()
    leader.ping("start", "external")
    request, command = lease(leader, until_us=NOW), lease(leader, "command", until_us=NOW)
    leader.now += MINUTE
    leader.spawn(monitor.run())
    leader.wait(29)
    assert leader.proposals == [EndLeases(attempts=(LostAttempt(command, 1),))]
    leader.wait(1)
    assert leader.proposals[-1] == EndLeases(attempts=(LostAttempt(request, 1),), workers=("w1",))
    assert leader.view.last_run("job_external").status == "failed"


def test_an_external_run_may_take_exactly_its_longest_time(leader, monitor):
    leader.add(**dispatch("heartbeat", longest="1m"))
    leader.ping("start")
    for passed_us, is_open in ((MINUTE, True), (1, False)):
        leader.now += passed_us
        leader.call(monitor.check_leases())
        assert bool(leader.runs) == is_open


def test_no_lease_ends_while_the_log_time_is_far_ahead(leader):
    clock = SetClock()
    monitor = LeaseMonitor("n1", leader, clock, poll_targets=list)
    leader.join()
    leader.now += MINUTE
    for lead_us, is_lost in ((5 * SECOND + 1, False), (5 * SECOND, True)):
        clock.wall = leader.now - lead_us
        leader.call(monitor.check_leases())
        assert leader.view.worker("w1").is_lost == is_lost


def test_the_monitor_reports_what_it_cannot_end(leader, monitor, injector):
    leader.add()
    leader.join()
    run = lease(leader, until_us=NOW)
    injector.fail(EVOLVES, WorkerGone, lambda *_: True)
    injector.fail(EVOLVES, AttemptEnded, lambda *_: True)
    leader.spawn(monitor.run())
    leader.wait(31)
    assert set(injector.reported) == {("run", run), ("worker", "w1")}


def test_a_broadcast_entry_fails_when_its_worker_does_not_return(leader, monitor):
    leader.join()
    step = {
        "type": "command",
        "config": {"run": "true", "labels": {"host": "db"}},
        "every_worker": True,
    }
    leader.launch({"all": step})
    (entry,) = leader.steps("all")
    leader.ok(DismissWorker(worker="w1", session="s"))
    leader.wait(30)
    leader.call(monitor.check_leases())
    assert leader.proposals == []
    leader.wait(1)
    leader.call(monitor.check_leases())
    assert leader.committed[-1].result.value == 1
    assert leader.end(entry).reason.startswith("the worker w1 has left the cluster")


def test_scans_are_rarer_with_many_runs_and_the_log_fills_the_gaps(leader, monkeypatch):
    monkeypatch.setattr(leases, "RUNS_PER_CHECK", 1)
    leader.add()
    first, _, _ = lease(leader), leader.trigger(), leader.trigger()
    following, scanning = ExternalRuns(leader.view), ExternalRuns(leader.view)
    leader.subscribe(following.on_committed)
    assert following.current() == scanning.current() == [leader.runs[first]]
    second = lease(leader)
    leader.report(first)
    assert following.current() == [leader.runs[second]]
    assert [len(scanning.current()) for _ in range(3)] == [0, 0, 1]
    lease(leader)
    scanning.reset()
    assert len(scanning.current()) == 2


def test_the_monitor_sees_old_and_new_leases_between_scans(leader, monitor, polls, monkeypatch):
    monkeypatch.setattr(leases, "RUNS_PER_CHECK", 1)
    leader.add()
    old, new = lease(leader, status_url="http://h/", ask_us=NOW + SECOND), leader.fire()
    leader.call(monitor.check_leases())
    leader.report(new, lease=Lease(status_url="http://h/"))
    leader.add("unrelated")
    leader.wait(1)
    leader.call(monitor.check_leases())
    assert polls == [[leader.runs[old], leader.runs[new]]]
