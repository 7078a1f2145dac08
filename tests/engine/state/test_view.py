"""Tests for the queries that derive their results from the state."""

from contextlib import nullcontext
from functools import partial

import pytest

from engine.guard.namespace_set import NamespaceSet
from engine.model.kinds.namespace import HISTORY_BYTES, JOBS
from engine.state.messages.backfills import CancelBackfill
from engine.state.messages.executions import CancelExecution
from engine.state.messages.jobs import DeleteJob, DisableJob
from engine.state.state import State
from engine.state.view import View
from tests.engine.state.machine import HEARTBEAT, HTTP, MINUTE, NOW, job_step
from tests.kit.jobs import DAY


def test_sorted_jobs_are_cached_until_a_job_changes(machine):
    view = machine.view
    second = machine.add("b")
    jobs = view.jobs()
    machine.trigger("b")
    assert view.jobs() is jobs
    first = machine.add("a")
    assert view.jobs() == (first, second)


def test_a_snapshot_counts_as_a_change_of_everything(machine):
    view = View(machine.state, nullcontext())
    assert view.spent_jobs(0) == []
    view.replace_state(State())
    assert (view.changes, view.job_changes, view.resource_changes, view.applied_index) == (
        1,
        1,
        1,
        0,
    )


def test_a_job_is_spent_only_when_nothing_can_run_any_more(machine):
    spent = partial(machine.view.spent_jobs, NOW)
    kept = machine.add("kept", None)
    machine.add("recurring", after_last_run="delete", ends_at="2036-01-01T00:00:00Z")
    assert spent() == []
    job = machine.add("a", None, after_last_run="delete", ends_at="2036-01-01T00:00:00Z")
    for name in ("kept", "recurring", "a"):
        machine.report(machine.start(machine.trigger(name)))
    machine.refused(DeleteJob(id=kept.id, if_spent=True))
    machine.backfill("other", "kept")
    run = machine.trigger()
    assert spent() == []
    machine.ok(CancelExecution(id=run))
    machine.backfill()
    assert spent() == []
    machine.ok(CancelBackfill(id="bf"))
    assert spent() == [job]
    machine.ok(DisableJob(id=job.id))
    assert spent() == []


def test_only_jobs_that_could_have_started_are_overdue(machine):
    for name in ("a", "busy", "paused"):
        machine.add(name)
    machine.add("external", **HEARTBEAT)
    machine.trigger("busy")
    machine.pause(scope="job:job_paused")
    assert [machine.view.count_due(NOW), machine.view.count_due(NOW + 1)] == [0, 1]


def test_holds_are_the_pauses_and_denials_that_overlap_a_period(machine):
    job = machine.add()
    machine.pause(0, 10)
    machine.pause(21, 30)
    machine.pause(scope="namespace:other")
    overlapping = [machine.pause(0, 11), machine.pause(20, 30)]
    assert [hold.id for hold in machine.view.holds_between(job, 10, 20)] == overlapping
    machine.deny()
    assert machine.view.holds_between(job, NOW, NOW) == [machine.view.held_at(job, NOW)]


def test_the_search_for_the_next_run_ends_after_fourteen_pauses(machine):
    job = machine.add()
    for minute in range(14):
        assert machine.view.next_run(job) == NOW + minute * MINUTE
        machine.pause(NOW + minute * MINUTE, NOW + (minute + 1) * MINUTE)
    assert machine.view.next_run(job) is None


def test_only_single_steps_are_awaited_by_their_workflow(machine):
    run = machine.launch({"load": HTTP, "fan": HTTP | {"each": "[1]"}})
    assert [
        key for key in (*machine.runs, "gone") if machine.view.is_awaited(key)
    ] == machine.steps("load")
    step = machine.runs[machine.steps("load")[0]]
    assert machine.view.sent_by(step).name == "flow.load"
    machine.ok(CancelExecution(id=run))
    assert machine.view.sent_by(step) is None


def test_the_limits_of_a_namespace_end_with_it(machine):
    machine.quotas({HISTORY_BYTES: 5})
    machine.save("namespace//other", quotas={JOBS: 1})
    assert machine.view.history_quotas() == {"default": 5}
    machine.delete("namespace//default")
    assert (machine.view.quotas("default"), machine.view.reach("default")) == ({}, None)


def assert_long_wait(machine, cause, after_us=MINUTE):
    """Assert that one wait becomes long right after `after_us`, in the default namespace only."""

    def waits(at, namespace="default"):
        return machine.view.long_waits(at, MINUTE, NamespaceSet(frozenset({namespace})))

    assert waits(NOW + after_us) == waits(DAY, "other") == {}
    assert waits(NOW + after_us + 1) == {cause: 1}


@pytest.mark.parametrize(
    ("fields", "cause"),
    [
        ({"semaphores": ["db"]}, "the semaphore default/db"),
        ({"concurrency": "queue"}, "another run of default/a to end"),
    ],
)
def test_a_queued_run_waits_long_after_the_limit(machine, fields, cause):
    machine.save("semaphore/default/db")
    machine.add(**fields)
    machine.start(machine.trigger())
    machine.fire()
    assert_long_wait(machine, cause)


def test_a_dependent_run_waits_long_after_half_its_timeout(machine):
    machine.add("a")
    machine.add("done")
    machine.add("b", dependencies={"depends_on": ["a", "done"], "timeout": "1h"})
    machine.report(machine.fire("done"))
    machine.fire("b")
    assert_long_wait(machine, "the dependency default/a", 30 * MINUTE)


def test_a_step_waits_long_only_for_the_runs_of_others(machine):
    machine.add(concurrency="forbid")
    machine.launch({"fan": job_step("a") | {"each": "[1, 2]"}}, name="first")
    machine.launch({"load": HTTP, "call": job_step("a")}, "load -> call")
    machine.now += MINUTE
    machine.report(*machine.steps("load"))
    assert_long_wait(machine, "another run of default/a to end", 2 * MINUTE)


def test_a_job_that_never_ran_is_not_spent_and_its_runs_end_with_its_schedule(machine):
    job = machine.add("a", None, after_last_run="delete", ends_at="1970-01-01T10:00:05Z")
    assert (machine.view.spent_jobs(0), [*machine.view.runs_from(job, NOW)]) == ([], [NOW])


def test_the_run_of_a_deleted_job_has_no_sender(machine):
    machine.add()
    run = machine.runs[machine.fire()]
    machine.ok(DeleteJob(id="job_a"))
    assert machine.view.sent_by(run) is None
