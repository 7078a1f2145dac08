"""Tests for the admission check and for outcomes, across the ways in which runs wait."""

import duckdb
import pytest

from engine.model.runs.execution import Status, Trigger
from engine.model.runs.outcome import OUTCOME_SQL, OVERRUN_SUFFIX, STOPPED_SUFFIX, outcome_of
from engine.model.runs.reason import Obstacle, Reason
from engine.state.messages.backfills import BeginBackfill
from engine.state.messages.executions import FiresSkipped, MarkRunDone
from tests.engine.state.machine import HOUR, MINUTE, ON_WORKER, ONCE
from tests.kit.jobs import SECOND

# Each function yields a waiting run, and then ends its wait.


def window(machine):
    machine.add(schedule="@daily", window="5m", window_start="drawn")
    yield machine.fire()
    machine.now += 5 * MINUTE


def dependency(machine):
    machine.add("up")
    machine.add(dependencies=["up"])
    upstream = machine.fire("up")
    yield machine.fire()
    machine.report(upstream)


def worker(machine):
    machine.add(**ON_WORKER)
    yield machine.fire()
    machine.claim()


def semaphore(machine):
    machine.save("semaphore/default/db", permits=1)
    machine.add(semaphores=["db"])
    holder = machine.fire()
    yield machine.fire()
    machine.report(holder)


def queue(machine):
    machine.add(concurrency="queue")
    first = machine.fire()
    yield machine.fire()
    machine.report(first)


def circuit_breaker(machine):
    machine.add()
    machine.put_off(run := machine.fire())
    yield run


@pytest.mark.parametrize(
    ("wait", "reason"),
    [
        (window, Reason.START_TIME),
        (dependency, Reason.DEPENDENCY),
        (worker, Reason.WORKER),
        (semaphore, Reason.CAPACITY),
        (queue, Reason.OVERLAP),
        (circuit_breaker, Reason.TARGET),
    ],
)
def test_a_pause_holds_a_run_that_was_already_waiting(machine, wait, reason):
    machine.join()
    run = next(story := wait(machine))
    assert machine.runs[run].wait_reason is reason
    machine.pause(machine.now, machine.now + HOUR)
    next(story, None)
    assert machine.runs[machine.start(run)].wait_reason is Reason.PAUSE
    assert not any(machine.state.shares.holders.values())

    machine.now += HOUR
    machine.start(run)
    machine.claim()
    assert machine.runs[run].status is Status.RUNNING


def test_a_pause_holds_only_the_manual_runs_that_were_requested_before_it(machine):
    machine.add()
    before = machine.trigger()
    machine.now += SECOND
    machine.pause(machine.now)
    runs = [machine.runs[machine.start(run)] for run in (before, machine.trigger())]
    assert [run.wait_reason for run in runs] == [Reason.PAUSE, None]


def test_a_run_does_not_wait_for_its_worker_beyond_the_catch_up_window(machine):
    machine.add(catch_up_window="5s", **ON_WORKER)
    run = machine.fire()
    machine.now += 90 * SECOND
    machine.join()
    assert not machine.claim()
    assert machine.end(run).reason.startswith("missed:")
    assert machine.view.health(machine.state.jobs["job_a"], machine.now) == "missed"


def test_a_worker_gets_no_run_that_data_residency_forbids(machine):
    machine.add(**ON_WORKER)
    run = machine.fire()
    machine.join()
    assert not machine.claim(restrictions={"job_a": Obstacle(Reason.RESIDENCY, "only in DE")})
    assert machine.end(run).status is Status.FAILED
    assert machine.end(run).reason.startswith("only in DE")


def begin_backfill(machine, key="bf"):
    return machine.lead(BeginBackfill, id=key, fires=((10 * SECOND, 20 * SECOND),))


@pytest.mark.parametrize("policy", ["forbid", "replace", "queue"])
def test_a_backfill_and_a_fire_time_take_turns(machine, policy):
    machine.add(concurrency=policy)
    machine.backfill()
    begin_backfill(machine)
    past = machine.start(*machine.runs)
    today = machine.start(machine.fire())
    assert machine.runs[today].wait_reason is Reason.OVERLAP
    machine.report(past)
    assert not machine.lead(BeginBackfill, id="bf", fires=((20 * SECOND, None),))
    assert machine.runs[machine.start(today)].status is Status.RUNNING
    assert not machine.history(FiresSkipped)


@pytest.mark.parametrize(("outcome", "repeats"), [("success", 0), ("failed", 1)])
def test_a_second_backfill_repeats_only_what_the_first_left_undone(machine, outcome, repeats):
    machine.add(**ONCE)
    for key in ("first", "second"):
        machine.backfill(key, skips_done=True)
    assert [begin_backfill(machine, key) for key in ("first", "second")] == [1, 0]
    machine.report(machine.start(*machine.runs), outcome)
    assert begin_backfill(machine, "second") == repeats


def test_a_run_that_is_marked_as_done_counts_as_a_success(machine):
    job = machine.add(**ONCE)
    machine.add("down", dependencies=["a"])
    machine.report(run := machine.fire(), "failed")
    context = machine.end(run).execution.full_context
    fields = {
        "job_id": job.id,
        "run": run,
        "ended_us": machine.now,
        "repeats": context,
        "note": "x",
    }
    repeat = machine.trigger(trigger=Trigger.REPLAY, replay_of=run, repeats=context)
    assert "is being repeated" in machine.refused(MarkRunDone(execution_id="m", **fields)).message
    machine.report(machine.start(repeat), "failed")

    machine.ok(MarkRunDone(execution_id="m", **fields))
    assert machine.view.health(job, machine.now) == "healthy"
    assert machine.runs[machine.fire("down")].status is Status.RUNNING
    assert "is already done" in machine.refused(MarkRunDone(execution_id="n", **fields)).message


@pytest.mark.parametrize(
    ("status", "reason", "outcome"),
    [
        ("success", "", "succeeded"),
        ("unknown", "the attempt was lost", "failed"),
        ("failed", "step sign was rejected" + STOPPED_SUFFIX, "skipped"),
        ("skipped", "no ping came", "missed"),
        ("skipped", "dependencies: a failed", "missed"),
        ("skipped", "concurrency: execution e is still open", "skipped"),
        ("skipped", "concurrency: execution e is still open" + OVERRUN_SUFFIX, "missed"),
        ("skipped", "paused by ann: missed", "skipped"),
        ("cancelled", "cancelled by ann", "skipped"),
    ],
)
def test_python_and_sql_agree_on_outcomes(status, reason, outcome):
    query = f"SELECT {OUTCOME_SQL} FROM (SELECT ? AS status, ? AS reason)"
    with duckdb.connect() as db:
        assert db.execute(query, [status, reason]).fetchone() == (outcome,)
    assert outcome_of(status, reason) == outcome
