"""Tests for when a run may start: windows, queues, semaphores, quotas and workers."""

import pytest

from engine.guard.namespace_set import NamespaceSet
from engine.model.kinds.namespace import PER_MINUTE, RUNNING
from engine.model.runs.execution import Lease
from engine.scheduler.backfills import plan_backfills
from engine.state.broadcast import failure_summary
from engine.state.flows import Items
from engine.state.messages.backfills import BeginBackfill
from engine.state.messages.cluster import Barrier, ClusterStarted, ReportNodeStart
from engine.state.messages.executions import (
    CancelExecution,
    CountTestRequest,
    ExecutionEnded,
    FiresSkipped,
    LostAttempt,
)
from engine.state.messages.jobs import DisableJob
from engine.state.messages.redrives import BeginRedrive, CancelRedrive
from engine.state.messages.workers import EndLeases, ReportAttempts
from engine.state.slots import exhausted
from tests.engine.state.machine import (
    APPROVAL,
    HEARTBEAT,
    HOUR,
    MINUTE,
    NOW,
    ON_NODE,
    ON_WORKER,
    ONCE,
    Machine,
    dispatch,
)
from tests.kit.jobs import DAY, SECOND

DB = {"semaphores": ["db"]}


@pytest.fixture
def machine(machine):
    machine.save("semaphore/default/db")
    return machine


def startable(machine, most=9):
    return [run.id for run in machine.view.next_in_line(most)]


@pytest.mark.parametrize("is_reached", [False, True])
def test_a_run_with_a_window_starts_at_its_planned_time(machine, is_reached):
    start = machine.add(window="5s").planned_start(NOW)
    machine.now = start if is_reached else start - 1
    run = machine.runs[machine.fire()]
    assert (run.due_us, run.planned_us) == (start, start)
    assert (run.status, run.started_us, run.attempt_started_us, run.epoch, run.node) == (
        ("running", start, start, 1, "n1") if is_reached else ("pending", 0, 0, 0, "")
    )


@pytest.mark.parametrize(
    ("fields", "late_us"), [({"concurrency": "queue"}, 0), (ON_WORKER, 0), (DB, 6 * SECOND)]
)
def test_a_waiting_run_keeps_the_start_time_of_its_window(machine, fields, late_us):
    job = machine.add(window="5s", **fields)
    machine.start(machine.trigger())
    machine.now += late_us
    assert machine.runs[machine.fire()].due_us == job.planned_start(NOW)


def test_queued_runs_start_in_order_even_after_the_policy_changes(machine):
    machine.add(concurrency="queue")
    first, second = machine.trigger(), machine.start(machine.trigger())
    machine.edit(concurrency="forbid")
    assert machine.runs[machine.start(second)].is_queued
    assert machine.runs[machine.start(first)].status == "running"


@pytest.mark.parametrize("target", [{}, ON_WORKER])
def test_a_new_queue_waits_for_a_later_run_that_is_already_under_way(machine, target):
    machine.add(**target)
    earlier = machine.trigger()
    machine.fire()
    machine.edit(concurrency="queue", **target)
    assert machine.runs[machine.start(earlier)].is_queued


def test_a_retry_does_not_join_a_new_queue(machine):
    machine.add()
    _, run = machine.fire(), machine.fire()
    machine.report(run, "failed")
    machine.edit(concurrency="queue")
    assert machine.runs[machine.start(run)].status == "running"


@pytest.mark.parametrize(("policy", "starts"), [("replace", True), ("allow", False)])
def test_a_run_can_count_on_the_permit_of_the_run_that_it_replaces(machine, policy, starts):
    machine.add(concurrency=policy, on_full="skip", **DB)
    machine.fire()
    assert (machine.fire() in machine.runs) == starts


def test_a_run_can_count_on_the_queue_position_of_the_run_that_it_replaces(machine):
    machine.add("holder", **DB)
    machine.add(concurrency="replace", on_full="skip", **DB)
    holder = machine.fire("holder")
    machine.start(machine.trigger())
    assert machine.fire() not in machine.runs
    machine.report(holder)
    assert machine.fire() in machine.runs


def test_a_pause_takes_precedence_over_dependencies_and_capacity(machine):
    machine.add("b")
    machine.add(dependencies=["b"], on_full="skip", **DB)
    machine.pause()
    machine.fire()
    assert machine.events(FiresSkipped)[0].reason.startswith("paused")


@pytest.mark.parametrize(
    ("on_full", "outcome", "reason"),
    [
        ("skip", "success", "no room"),
        ("skip", "cancelled", "dependencies"),
        ("wait", "success", None),
    ],
)
def test_capacity_is_checked_once_the_dependencies_are_met(machine, on_full, outcome, reason):
    machine.add("holder", **DB)
    machine.add("b")
    machine.add(dependencies=["b"], on_full=on_full, **DB)
    machine.fire("holder")
    run = machine.fire()
    machine.report(machine.fire("b"), outcome)
    machine.start(run)
    assert (
        next((end.reason.partition(":")[0] for end in machine.events(ExecutionEnded)), None)
        == reason
    )


def test_free_permits_go_to_the_first_runs_of_the_queue(machine):
    machine.add(**DB)
    _, *waiting = (machine.fire() for _ in range(4))
    machine.save("semaphore/default/db", permits=3)
    assert (startable(machine), startable(machine, 1)) == (waiting[:2], waiting[:1])
    machine.edit()
    assert not machine.view.has_queued_runs


def test_runs_of_different_queues_share_the_slots_of_their_namespace(machine):
    machine.quotas({RUNNING: 1})
    machine.add("a")
    machine.add("b", **DB)
    holder, first, second = machine.fire(), machine.fire("b"), machine.fire()
    machine.report(holder)
    assert startable(machine) == [first]
    machine.quotas({})
    assert (startable(machine), startable(machine, 1)) == ([first, second], [first])
    assert machine.runs[machine.start(second)].permits == ()
    assert startable(machine) == [first]


def test_a_new_quota_counts_each_run_that_the_cluster_is_running_once(machine):
    machine.add()
    machine.add("external", **HEARTBEAT)
    machine.fire()
    machine.trigger()
    machine.ping("start", "external")
    for most in (5, 6):
        machine.quotas({RUNNING: most})
    machine.launch({"ask": APPROVAL})
    assert [len(run.permits) for run in machine.runs.values()] == [1, 0, 0, 0]


def test_runs_and_test_requests_share_the_quota_of_a_minute(machine):
    machine.now += SECOND
    machine.quotas({PER_MINUTE: 2})
    machine.add()
    machine.add("external", **HEARTBEAT)
    machine.ping("start", "external")
    machine.fire()
    assert machine.view.begun_this_minute("default") == 1
    machine.ok(CountTestRequest(namespace="default"))
    assert machine.refused(CountTestRequest(namespace="default")).code == "QUOTA_EXCEEDED"
    runs = [machine.trigger() for _ in range(3)]
    assert machine.view.begun_this_minute("default") == 2
    assert [(machine.runs[run].due_us - NOW) / MINUTE for run in runs] == [1, 1, 2]
    machine.quotas({PER_MINUTE: 1})
    assert [(machine.runs[run].due_us - NOW) / MINUTE for run in runs] == [1, 2, 3]
    machine.quotas({})
    assert machine.view.begun_this_minute("default") == 0


@pytest.mark.parametrize(("level", "holders"), [(3, 1), (4, 0)])
def test_a_retry_that_waits_for_its_target_frees_its_permit_from_level_4_on(
    machine, level, holders
):
    machine.level = level
    machine.add(**DB)
    run = machine.fire()
    machine.report(run, "failed")
    machine.put_off(machine.start(run))
    assert machine.view.use_of("semaphore/default/db", 9).taken == holders


@pytest.mark.parametrize(("level", "lost"), [(6, 1), (7, 0)])
def test_a_silent_worker_loses_no_run_to_a_worker_of_another_namespace(machine, level, lost):
    machine.level = level
    machine.add(**ON_WORKER)
    machine.join()
    machine.start(machine.trigger())
    machine.claim()
    machine.now += 60 * SECOND
    machine.join("w2", namespaces=("other",), others=False)
    assert machine.ok(EndLeases(workers=("w1",))) == lost


@pytest.mark.parametrize(
    ("wait_us", "waited"), [(SECOND - 1, ""), (SECOND, "a worker with host=db")]
)
def test_a_run_takes_its_permit_when_a_worker_claims_it(machine, wait_us, waited):
    machine.add(**ON_WORKER, **DB)
    machine.join()
    run = machine.start(machine.trigger())
    machine.now += wait_us
    assert not machine.runs[machine.start(run)].permits
    worker = machine.view.worker("w1")
    assert [machine.view.has_work(worker, scope) for scope in (worker.scope, NamespaceSet())] == [
        True,
        False,
    ]
    machine.claim()
    started = machine.runs[run]
    assert (started.waited, started.started_us, len(started.permits)) == (waited, machine.now, 1)


@pytest.mark.parametrize("level", [3, 4])
def test_the_namespaces_of_a_worker_are_stored_from_level_4_on(level):
    machine = Machine(level)
    machine.join(namespaces=("a",))
    assert machine.view.worker("w1").namespaces == (("a",) if level == 4 else ())
    machine.claim(namespaces=("b",))
    assert machine.view.worker("w1").namespaces == (("b",) if level == 4 else ())


def test_only_the_key_of_a_worker_reports_its_results(machine):
    machine.add(**ON_WORKER)
    machine.join()
    run = machine.fire()
    machine.claim()
    machine.actor = "mallory"
    assert machine.ok(ReportAttempts(worker="w1", results=(machine.result(run),))) == [0]


def test_turns_start_afresh_once_no_run_waits_for_a_worker(machine):
    machine.add(**ON_WORKER)
    machine.join()
    assert [machine.fire() for _ in range(3)] == machine.claim()
    assert (machine.state.workers.turn, machine.state.workers.turns) == (0, {})


def test_a_run_without_a_worker_raises_an_alarm_but_keeps_waiting(machine):
    machine.add(**ON_WORKER)
    run = machine.fire()
    assert [len(machine.view.missed_workers(NOW + 30 * SECOND + more)) for more in (0, 1)] == [0, 1]
    machine.now += HOUR
    assert machine.ok(EndLeases(attempts=(LostAttempt(run, 1),))) == 0


def test_a_worker_is_lost_after_thirty_seconds_and_removed_after_a_day(machine):
    machine.join()
    for silent_us, is_over in (
        (30 * SECOND, []),
        (30 * SECOND + 1, [False]),
        (DAY, []),
        (DAY + 1, [True]),
    ):
        machine.now = NOW + silent_us
        assert len(machine.view.silent_workers(machine.now, ())) == len(is_over)
        machine.ok(EndLeases(workers=("w1",)))
        assert [event.is_over for event in machine.events()] == is_over


@pytest.mark.parametrize("lease", [Lease(until_us=NOW + MINUTE), Lease(silence_us=MINUTE)])
@pytest.mark.parametrize(("level", "outcome"), [(3, "timeout"), (4, "lost")])
def test_a_lease_ends_right_after_its_deadline(lease, level, outcome):
    machine = Machine(level)
    machine.add(**ON_NODE)
    run = machine.fire()
    machine.report(run, lease=lease)
    for passed_us, attempt, ended in ((MINUTE, 1, 0), (1, 2, 0), (0, 1, 1)):
        machine.now += passed_us
        assert machine.ok(EndLeases(attempts=(LostAttempt(run, attempt),))) == ended
    assert machine.events()[0].result.outcome == outcome


def test_the_entries_of_a_broadcast_fail_with_their_unresponsive_worker(machine):
    step = {
        "type": "command",
        "config": {"run": "true", "labels": {"host": "db"}},
        "every_worker": True,
    }
    machine.join("web", ("host=web",))
    machine.join("foreign", others=False)
    assert (
        "no worker has" in machine.end(machine.launch({"all": step}, name="early", **ONCE)).reason
    )
    machine.join("w1")
    machine.join("w2")
    machine.launch({"all": step})
    _, waiting = machine.steps("all")
    machine.claim("w1")
    machine.now += MINUTE
    assert machine.ok(EndLeases(workers=("w1",), attempts=(LostAttempt(waiting, 1),))) == 2
    assert machine.end(waiting).reason.startswith("the worker w2 is not responding")


def test_a_backfill_starts_each_fire_time_once_within_its_parallel_limit(machine):
    machine.add()
    machine.backfill(parallel=2)
    fires = ((10 * SECOND, 20 * SECOND), (20 * SECOND, 30 * SECOND), (30 * SECOND, None))
    assert machine.lead(BeginBackfill, id="gone", fires=fires) == 0
    assert machine.lead(BeginBackfill, id="bf", fires=fires[1:]) == 0
    assert machine.lead(BeginBackfill, id="bf", fires=fires) == 2
    assert plan_backfills(machine.view, epoch=1, now=NOW) == ([], [])
    for _ in range(3):
        assert machine.view.backfills()[0].state == "running"
        machine.ok(CancelExecution(id=next(iter(machine.runs))))
        machine.lead(BeginBackfill, id="bf", fires=fires[2:])
    assert machine.view.backfills()[0].state == "done"


def test_a_redrive_starts_its_own_runs_at_its_rate(machine):
    machine.add()
    machine.redrive(names="aa")
    runs = ("unknown", "old_0", "old_1")
    assert [machine.lead(BeginRedrive, id=key, runs=runs) for key in ("gone", "rd")] == [0, 1]
    machine.ok(CancelRedrive(id="rd"))
    machine.lead(BeginRedrive, id="rd", runs=runs)
    assert machine.view.redrives()[0].state == "cancelled"


@pytest.mark.parametrize(
    ("fields", "started_us", "runs"),
    [
        ({}, NOW, False),
        ({}, NOW + HOUR, True),
        (HEARTBEAT, NOW + 1, False),
        ({"starts_at": "1970-01-01T11:00:00Z"}, NOW + 1, True),
        ({"starts_at": "1970-01-01T11:00:01Z"}, NOW + 1, False),
        ({"ends_at": "1970-01-01T11:00:00Z"}, NOW + 1, False),
        ({"ends_at": "1970-01-01T11:00:01Z"}, NOW + 1, True),
    ],
)
def test_a_reboot_job_runs_if_it_predates_the_start_and_is_within_its_dates(
    machine, fields, started_us, runs
):
    for name, schedule in (("a", "@reboot"), ("disabled", "@reboot"), ("daily", "@daily")):
        machine.add(name, None, schedule=schedule, **fields)
    machine.ok(DisableJob(id="job_disabled"))
    assert machine.view.reboot_jobs() == ("job_a",)
    machine.now += HOUR
    machine.ok(ReportNodeStart(node="n1", started_us=started_us, quorum=1, jobs=("job_a", "gone")))
    assert bool(machine.view.next_us("job_a")) == runs
    machine.ok(ReportNodeStart(node="n1", started_us=1, quorum=1, jobs=()))  # its clock was behind
    assert machine.events(ClusterStarted)


def test_a_retry_on_a_worker_does_not_wait_for_a_semaphore_that_was_added_meanwhile(machine):
    machine.add(**ON_WORKER)
    machine.add("holder", **DB)
    machine.join()
    run, _ = machine.fire(), machine.fire("holder")
    machine.claim()
    machine.report(run, "failed")
    machine.edit(**ON_WORKER, **DB)
    assert [machine.start(run)] == machine.claim()


def test_a_run_that_queued_for_a_permit_keeps_it_while_it_waits_for_its_worker(machine):
    machine.add(**ON_WORKER, **DB)
    machine.join()
    first, second = machine.fire(), machine.fire()
    machine.claim()
    assert machine.runs[machine.start(second)].is_waiting_for_permits
    machine.report(first)
    machine.start(second)
    assert machine.view.use_of("semaphore/default/db", 9).holders == (machine.runs[second],)


def test_a_run_is_blocked_only_by_the_semaphores_without_a_free_permit(machine):
    machine.save("semaphore/default/wide", permits=2)
    machine.quotas({RUNNING: 1})
    machine.add(semaphores=["db", "wide"])
    machine.fire()
    assert exhausted(machine.state, machine.runs[machine.fire()]) == ["semaphore/default/db"]


def test_the_last_permit_is_reserved_for_the_first_run_of_its_queue(machine):
    machine.save("semaphore/default/other")
    for name, semaphores in (("holder", ["other"]), ("both", ["db", "other"]), ("one", ["db"])):
        machine.add(name, semaphores=semaphores)
        machine.fire(name)
    assert startable(machine) == []


def test_level_4_frees_the_namespace_slots_of_running_workflows():
    machine = Machine(3)
    machine.quotas({RUNNING: 1})
    running = machine.launch({"ask": APPROVAL}, concurrency="allow")
    waiting = machine.start(machine.trigger("flow", inputs={"x": 1}))
    machine.level = 4
    machine.ok(Barrier())
    assert (machine.runs[running].permits, startable(machine)) == ((), [waiting])


def test_a_run_keeps_its_permit_and_start_time_when_its_retry_moves_to_another_worker(machine):
    machine.add(**ON_WORKER, **DB)
    machine.join()
    run = machine.fire()
    machine.claim()
    machine.join()  # the same process again
    assert machine.report(run, "failed") == 1
    machine.now += SECOND
    machine.start(run)
    machine.edit(**ON_WORKER | dispatch("command", run="true", labels={"host": "web"}), **DB)
    machine.join("w2", ("host=web",))
    assert [machine.start(run)] == machine.claim("w2")
    assert (machine.runs[run].started_us, len(machine.runs[run].permits)) == (NOW, 1)


def test_permits_other_than_the_last_are_not_reserved(machine):
    machine.save("semaphore/default/other")
    for name, semaphores in (("holder", ["other"]), ("both", ["db", "other"]), ("one", ["db"])):
        machine.add(name, semaphores=semaphores)
        run = machine.fire(name)
    machine.save("semaphore/default/db", permits=2)
    assert startable(machine) == [run]


def test_any_worker_runs_the_entries_of_an_ordinary_fan_out(machine):
    machine.join()
    machine.launch(
        {
            "fan": {
                "type": "command",
                "config": {"run": "true", "labels": {"host": "db"}},
                "each": "['x']",
            }
        }
    )
    assert len(machine.claim()) == 1


@pytest.mark.parametrize(("count", "ending"), [(20, "w19"), (21, "w19 and 1 more")])
def test_a_failed_broadcast_names_up_to_twenty_workers(count, ending):
    items = Items(
        values=[f"w{number}" for number in range(count)], failed=dict.fromkeys(range(count))
    )
    assert failure_summary(items).endswith(ending)
