"""Tests of jobs that belong to a machine: outages, slots, boots and health."""

import threading

import pytest
from msgspec import UNSET

from engine.model.machine import Machine
from engine.model.resource import Resource
from engine.state.machines import COPIES_MAX, follows_boots
from engine.state.messages.workers import DismissWorker, RegisterWorker
from engine.state.view import View
from tests.kit.engine.workers import claim, command, fire, join, waiting
from tests.kit.jobs import SECOND, new_job


@pytest.mark.parametrize(
    ("as_cron", "policy", "kept"),
    [(True, "ignore", 0), (True, "execute_one", 1), (True, "execute_all", 3), (False, "ignore", 3)],
)
def test_fire_times_follow_the_policy_while_the_machine_is_away(as_cron, policy, kept):
    log, epoch = waiting(command(as_cron=as_cron, missed_run_policy=policy))
    runs = [fire(log, epoch, at=at * SECOND) for at in (10, 20, 30)]
    log.now = 45 * SECOND
    join(log)
    assert claim(log) == runs[3 - kept :]
    assert len(log.state.executions) == kept


@pytest.mark.parametrize(("joined", "claimed"), [(5, 30), (15, 15)])
def test_a_slow_claim_or_a_quick_restart_loses_no_run(joined, claimed):
    log, epoch = waiting(command(as_cron=True, missed_run_policy="ignore"))
    if joined < 10:
        log.now = joined * SECOND
        join(log)
    run = fire(log, epoch)
    log.now = claimed * SECOND
    if joined > 10:
        join(log)
    assert claim(log) == [run]


def test_a_full_worker_still_gets_the_jobs_of_its_machine_and_the_others_are_reported():
    log, epoch = waiting(command("a"), command("b", as_cron=True))
    join(log)
    for at in range(10, 60, 10):
        fire(log, epoch, at=at * SECOND)
    claim(log, most=4)
    own = fire(log, epoch, "job_b")
    assert claim(log, turn=2, is_full=True) == [own]
    view, later = View(log.state, threading.RLock()), log.now + 600 * SECOND
    assert view.long_waits(later, SECOND) == {"a slot of the worker w1, which is busiest with a": 1}
    assert view.failing_jobs(log.now) == []
    assert [job.name for job in view.failing_jobs(later)] == ["a"]


@pytest.mark.parametrize(
    ("machine", "more"), [(Machine(), 0), (Machine(limits_all=True), 2), (UNSET, 2)]
)
def test_a_hanging_job_piles_up_only_to_the_limit_of_its_worker(machine, more):
    log, epoch = waiting(command(as_cron=True))
    log.ok(
        RegisterWorker(
            worker="w1", session="s1", labels=("host=db1",), version="", places=100, machine=machine
        )
    )
    for turn in range(1, COPIES_MAX + 3):
        fire(log, epoch, at=10 * turn * SECOND)
        claim(log, turn=turn)
    assert len(log.state.executions) == COPIES_MAX + more


def test_reboot_is_due_once_for_each_boot_of_its_own_machine():
    log, _ = waiting(
        command("a", schedule="@reboot", as_cron=True),
        command("b", "web", schedule="@reboot", as_cron=True),
        command("c", schedule="@reboot"),
    )

    def due_after(boot, previous, name="w1"):
        log.state.next_us.clear()
        machine = Machine(boot_id=boot, previous_boot_id=previous)
        log.ok(
            RegisterWorker(
                worker=name,
                session="s",
                labels=("host=db1",),
                version="",
                places=1,
                machine=machine,
            )
        )
        return [*log.state.next_us]

    assert due_after("1", "") == [], "cron has run it in this boot"
    assert due_after("2", "1") == ["job_a"]
    assert due_after("2", "1") == [], "a repeated registration"
    assert due_after("2", "1", "w2") == [], "a second worker of the machine"
    for session in ("s", ""):
        log.ok(DismissWorker(worker="w1", session=session))
    assert due_after("3", "2") == ["job_a"], "although the cluster has forgotten the worker"


@pytest.mark.parametrize(("back_s", "is_run"), [(40, True), (60, False)])
def test_a_run_that_is_due_while_the_worker_stops_survives_only_a_restart(back_s, is_run):
    log, epoch = waiting(command(as_cron=True, missed_run_policy="ignore"))
    log.now = 5 * SECOND
    join(log)
    run = fire(log, epoch)
    log.now = 35 * SECOND
    log.ok(DismissWorker(worker="w1", session="s1"))
    log.now = back_s * SECOND
    view = View(log.state, threading.RLock())
    assert (view.obstacle(view.execution(run), log.now) is None) is is_run
    log.ok(
        RegisterWorker(
            worker="w1", session="s1", labels=("host=db1",), version="", places=1, machine=Machine()
        )
    )
    assert claim(log) == [run] * is_run


def restart(number, boot="1", holds=()):
    machine = Machine(boot_id=boot, directory_id="d", started_us=number)
    usual = {"worker": "w1", "labels": ("host=db1",), "version": "", "places": 4}
    return RegisterWorker(session=f"s{number}", machine=machine, holds=holds or UNSET, **usual)


def test_a_restarted_worker_loses_only_the_attempts_that_it_does_not_hold():
    log, epoch = waiting(command("a"), command("b"))
    log.ok(restart(1))
    held, dropped = fire(log, epoch), fire(log, epoch, "job_b")
    claim(log)
    log.ok(restart(2, holds=((held, 1), (dropped, 2))))
    assert [run.id for run in log.state.executions.values() if run.lease] == [held]


def test_the_late_request_of_a_killed_worker_does_not_replace_its_successor():
    log, _ = waiting(command())
    log.ok(restart(2))
    log.refused(restart(1))
    log.ok(restart(1, boot="2"))


def test_a_reboot_is_named_as_the_cause_of_a_lost_attempt():
    log, epoch = waiting(command(guarantee="at_most_once"))
    log.ok(restart(1))
    fire(log, epoch)
    claim(log)
    assert "was shut down or lost power" in str(log.do(restart(2, boot="2")).events)


@pytest.mark.parametrize(("back_s", "boot", "kept"), [(34, "1", 3), (34, "2", 1), (45, "1", 0)])
def test_fire_times_wait_for_a_worker_that_has_left_its_commands(back_s, boot, kept):
    log, epoch = waiting(command(as_cron=True, missed_run_policy="ignore"))
    log.now = 5 * SECOND
    log.ok(restart(1))
    runs = [fire(log, epoch, at=at * SECOND) for at in (10, 20, 30)]
    log.now = back_s * SECOND
    log.ok(restart(2, boot))
    assert claim(log, session="s2") == runs[3 - kept :]


def test_reboot_keeps_its_former_meaning_on_an_outdated_worker():
    log, _ = waiting(command(schedule="@reboot", as_cron=True))
    assert follows_boots(log.state, log.state.jobs["job_a"])
    join(log)
    assert not follows_boots(log.state, log.state.jobs["job_a"])


@pytest.mark.parametrize(
    ("options", "scaled", "kept"),
    [({"max_wait": "1h"}, "default", 3), ({"max_wait": "1h"}, "other", 1), ({}, "default", 0)],
)
def test_max_wait_keeps_runs_for_a_worker_that_starts_on_demand(options, scaled, kept):
    target = {"webhook": None, "command": {"run": "true", **options}, "host": "db1"}
    log, epoch = waiting(new_job("a", concurrency="allow", missed_run_policy="ignore", **target))
    scaler = Resource(kind="scaler", namespace=scaled, name="pool", body={"startup": "20m"})
    log.state.resources[scaler.key] = scaler
    runs = [fire(log, epoch, at=at * SECOND) for at in (10, 20, 30)]
    log.now = 600 * SECOND
    assert bool(View(log.state, threading.RLock()).failing_jobs(log.now)) is (scaled == "other")
    join(log)
    assert claim(log) == runs[3 - kept :]
