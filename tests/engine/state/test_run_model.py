"""Tests for the admission check and for outcomes, across the ways in which runs wait."""

from datetime import UTC, datetime

import duckdb
import pytest

from engine.core.clock import from_datetime
from engine.model.runs.execution import Status, Trigger
from engine.model.runs.outcome import STOPPED_SUFFIX
from engine.model.runs.reason import Obstacle, Reason
from engine.state.messages.backfills import BeginBackfill
from engine.state.messages.executions import Fire, FiresSkipped, MarkRunDone, Skip, StartExecutions
from engine.state.migrations.reasons import OUTCOME_SQL
from engine.state.repeats import is_repeated_since, repair_position
from tests.engine.state.machine import HOUR, MINUTE, ON_WORKER, ONCE, job_step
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


def test_a_run_waits_for_its_worker_beyond_the_catch_up_window(machine):
    machine.add(catch_up_window="5s", **ON_WORKER)
    machine.fire()
    machine.now += 90 * SECOND
    machine.join()
    assert machine.claim()


@pytest.mark.parametrize(("level", "options"), [(5, {}), (6, {"max_wait": "5s"})])
def test_a_run_does_not_wait_for_its_worker_beyond_its_limit(machine, level, options):
    machine.level = level
    command = ON_WORKER["dispatch"]["command"] | options
    window = None if options else "5s"
    dispatch = {"type": "command", "command": command}
    machine.add(catch_up_window=window, **ON_WORKER | {"dispatch": dispatch})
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


def test_a_backfill_of_all_waits_for_the_scheduled_run_of_the_same_fire_time(machine):
    machine.add(next_us=10 * SECOND)
    machine.backfill()
    assert not begin_backfill(machine)
    run = machine.fire()
    assert not begin_backfill(machine)
    machine.report(run)
    assert begin_backfill(machine)


@pytest.mark.parametrize("is_paused", [True, False])
def test_a_skip_for_a_pause_needs_that_pause(machine, is_paused):
    job, now = machine.add(), machine.now
    if is_paused:
        machine.pause()
    skip = Skip(job.id, job.generation, now, now, 1, None, "paused by ops (all)")
    machine.do(StartExecutions(epoch=machine.state.epoch, skips=(skip,)))
    assert len(machine.history(FiresSkipped)) == is_paused


def test_a_resume_notices_a_repair_at_the_same_log_time(machine):
    machine.add(**ONCE)
    machine.report(run := machine.fire(), "failed")
    state, work = machine.state, machine.end(run).execution.full_context.work
    repair = rerun(machine, run)
    before = repair_position(state, state.now)
    machine.report(repair)
    assert state.now == before[0]
    assert is_repeated_since(state, work, before)
    assert not is_repeated_since(state, work, repair_position(state, state.now))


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
        (
            "skipped",
            "concurrency: e is open; the job is not due again for at least 12 hours",
            "missed",
        ),
        ("skipped", "paused by ann: missed", "skipped"),
        ("cancelled", "cancelled by ann", "skipped"),
    ],
)
def test_the_outcomes_of_released_rows_are_read_from_their_text(status, reason, outcome):
    query = f"SELECT {OUTCOME_SQL} FROM (SELECT ? AS status, ? AS reason)"
    with duckdb.connect() as db:
        assert db.execute(query, [status, reason]).fetchone() == (outcome,)


def health(machine):
    return machine.view.health(machine.state.jobs["job_a"], machine.now)


def manual_run(machine, **fields):
    machine.now += SECOND
    return machine.start(machine.trigger(**fields))


def rerun(machine, run):
    context = machine.end(run).execution.full_context
    return manual_run(machine, trigger=Trigger.REPLAY, replay_of=run, repeats=context)


@pytest.mark.parametrize("start_later", [manual_run, lambda machine: machine.fire()])
def test_an_older_success_does_not_hide_a_newer_failure(machine, start_later):
    machine.add(next_us=machine.now + MINUTE, **ONCE)
    older = manual_run(machine)
    machine.report(start_later(machine), "failed")
    machine.report(older)
    assert health(machine) == "failing"


@pytest.mark.parametrize("repeated", [0, 1])
def test_a_job_recovers_after_a_failed_fire_time_and_a_failed_manual_run(machine, repeated):
    machine.add(**ONCE)
    runs = [machine.fire(), manual_run(machine)]
    for run in runs:
        machine.report(run, "failed")
    machine.report(rerun(machine, runs[repeated]))
    assert health(machine) == "healthy"


def test_a_failed_rerun_leaves_a_success_in_place(machine):
    machine.add(**ONCE)
    machine.report(run := machine.fire())
    machine.report(rerun(machine, run), "failed")
    assert health(machine) == "healthy"


def test_each_failed_run_of_a_backfill_needs_its_own_repair(machine):
    machine.add(**ONCE)
    machine.report(machine.fire())
    machine.backfill(parallel=2)
    machine.lead(BeginBackfill, id="bf", fires=((10 * SECOND, 20 * SECOND), (20 * SECOND, None)))
    runs = [*machine.runs]
    for run in runs:
        machine.report(machine.start(run), "failed")
    for run in reversed(runs):
        assert health(machine) == "failing"
        machine.report(rerun(machine, run))
    assert health(machine) == "healthy"


def test_older_work_does_not_repair_a_failure_from_before_the_upgrade(machine):
    machine.level = 4
    machine.add(**ONCE)
    machine.report(machine.fire(), "failed")
    machine.level = 5
    machine.backfill()
    begin_backfill(machine)
    machine.report(machine.start(*machine.runs))
    assert health(machine) == "failing"


def test_a_run_with_inputs_does_not_replace_a_fire_time(machine):
    machine.add(concurrency="replace", inputs={"shop": "all"})
    runs = [machine.fire(), manual_run(machine, inputs={"shop": "one"})]
    machine.prepare()
    assert [machine.runs[run].wait_reason for run in runs] == [None, Reason.OVERLAP]


def test_a_repeat_does_not_get_the_default_of_a_renamed_input(machine):
    machine.add(inputs={"stage": "prod"}, **ONCE)
    run = manual_run(machine, inputs={"stage": "test"})
    machine.prepare()
    machine.report(run, "failed")
    machine.edit(inputs={"environment": "prod"})
    repeat = rerun(machine, run)
    machine.prepare()
    assert "inputs.stage: is no longer an input" in machine.end(repeat).reason


@pytest.mark.parametrize("inputs", [{}, {"unrelated": 1}])
def test_a_step_has_the_date_of_its_workflow(machine, inputs):
    machine.add(webhook={"url": "http://h/${{ run.date }}"})
    machine.now += 10 * HOUR
    machine.launch({"only": job_step("a", inputs=inputs)}, timezone="Asia/Tokyo")
    machine.prepare()
    assert machine.runs[machine.steps("only")[0]].change.url == "http://h/1970-01-02"


@pytest.mark.parametrize(
    ("body", "sent"),
    [
        ("${{ run.previous_date }}", "2026-12-25"),
        ("${{ inputs.b }}", "x-y"),
        ("${{ '$' }}{{ inputs.other }}", "${{ inputs.other }}"),
    ],
)
def test_values_in_the_first_run_of_an_interval(machine, body, sent):
    machine.add(
        next_us=from_datetime(datetime(2027, 1, 8, 9, tzinfo=UTC)),
        schedule="@every 2w from 2027-01-08 09:00",
        inputs={"a": "x", "b": "${{ inputs.a }}-y"},
        webhook={"url": "http://h/", "body": body},
    )
    run = machine.fire()
    machine.prepare()
    assert machine.runs[run].change.body == sent


def test_a_dependent_waits_for_the_last_open_repair(machine):
    machine.add(**ONCE)
    machine.add("down", dependencies=["a"])
    machine.report(run := machine.fire(), "failed")
    first, second, dependent = rerun(machine, run), rerun(machine, run), machine.fire("down")
    machine.report(second, "failed")
    assert machine.runs[machine.start(dependent)].wait_reason is Reason.DEPENDENCY
    machine.report(first)
    assert machine.runs[machine.start(dependent)].status is Status.RUNNING


def test_marking_a_manual_run_settles_no_fire_time(machine):
    machine.add(**ONCE)
    machine.report(machine.fire(), "failed")
    machine.report(run := manual_run(machine), "failed")
    context = machine.end(run).execution.full_context
    fields = {"run": run, "ended_us": machine.now, "repeats": context}
    machine.ok(MarkRunDone(job_id="job_a", execution_id="m", note="x", **fields))
    assert health(machine) == "failing"


def test_only_a_repair_lets_a_failed_job_delete_itself(machine):
    job = machine.add(after_last_run="delete", **ONCE)
    (run,) = machine.lead(StartExecutions, fires=(Fire(job.id, job.generation, machine.now, None),))
    machine.report(run, "failed")
    machine.report(manual_run(machine))
    assert machine.view.spent_jobs(machine.now) == []
    machine.report(rerun(machine, run))
    assert machine.view.spent_jobs(machine.now) == [job]


def test_a_fire_time_of_a_moved_schedule_does_not_get_the_defaults(machine):
    def fields(schedule):
        values = {"inputs": {"shop": "berlin"}, "schedule_inputs": {schedule: {"shop": "paris"}}}
        return {"schedule": f"0 6 * * *; {schedule}", **values}

    machine.add(**fields("0 10 * * *"))
    run = machine.fire()
    machine.edit(**fields("0 11 * * *"))
    machine.prepare()
    assert "its inputs are unknown" in machine.end(run).reason


def test_a_failing_backfill_does_not_pause_its_job(machine):
    machine.add(pause_after_failures=1, **ONCE)
    machine.report(machine.fire())
    machine.backfill(parallel=2)
    machine.lead(BeginBackfill, id="bf", fires=((10 * SECOND, 20 * SECOND), (20 * SECOND, None)))
    for run in [*machine.runs]:
        machine.report(machine.start(run), "failed")
    machine.report(rerun(machine, run), "failed")
    assert machine.runs[machine.fire()].status is Status.RUNNING


def test_a_repeat_keeps_its_date_after_the_time_zone_changes(machine):
    fields = {"webhook": {"url": "http://h/${{ run.date }}"}, **ONCE}
    machine.add(next_us=20 * HOUR, timezone="Asia/Tokyo", **fields)
    run = machine.fire()
    machine.prepare()
    machine.report(run, "failed")
    machine.edit(**fields)
    repeat = rerun(machine, run)
    machine.prepare()
    assert machine.runs[repeat].change.url == "http://h/1970-01-02"


@pytest.mark.parametrize("policy", ["forbid", "replace"])
def test_the_step_of_a_backfill_and_a_fire_time_take_turns(machine, policy):
    machine.add(concurrency=policy)
    machine.workflow({"only": job_step("a")}, name="flow")
    machine.backfill(name="flow")
    begin_backfill(machine)
    machine.start(*machine.runs)
    machine.advance()
    assert machine.runs[machine.fire()].wait_reason is Reason.OVERLAP


def test_a_new_dependent_does_not_count_the_repair_of_an_older_fire_time(machine):
    machine.add(**ONCE)
    machine.report(run := machine.fire(), "failed")
    machine.pause(machine.now + SECOND, machine.now + 11 * SECOND)
    machine.fire()
    machine.report(rerun(machine, run))
    machine.add("down", next_us=machine.now, dependencies=["a"])
    machine.fire("down")
    assert "was not run" in machine.events(FiresSkipped)[0].reason
