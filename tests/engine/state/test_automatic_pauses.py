"""Tests for `pause_after_failures`."""

import pytest

from engine.core.errors import InvalidDocument
from engine.model.pause import AUTOMATIC_PAUSE
from engine.state.messages.executions import FiresSkipped, RecordExecutions
from engine.state.messages.jobs import DeleteJob
from engine.state.messages.pauses import ResumeJobs
from engine.state.snapshot import decode_state, encode_state
from tests.engine.state.machine import HEARTBEAT, HTTP, ONCE
from tests.kit.jobs import SECOND, spec


def pause_after(machine, *outcomes):
    for outcome in outcomes:
        machine.report(machine.fire(), outcome)
    machine.now += SECOND
    return machine.view.pause_at(machine.view.job("job_a"), machine.now)


def test_only_consecutive_failures_pause_a_job(machine):
    machine.add(pause_after_failures=2, **ONCE)
    assert not pause_after(machine, "failed", "success", "failed", "cancelled")
    pause = pause_after(machine, "failed")
    assert (pause.by, pause.until_us) == (AUTOMATIC_PAUSE, None)
    assert machine.fire() not in machine.runs
    assert "2 consecutive runs failed" in machine.events(FiresSkipped)[0].reason


def test_a_failed_attempt_that_is_retried_does_not_count(machine):
    machine.add(pause_after_failures=1)
    assert not pause_after(machine, "failed")


def test_a_resumed_job_is_paused_by_its_next_failure_unless_it_succeeds_first(machine):
    machine.add(pause_after_failures=2, **ONCE)
    machine.ok(ResumeJobs(id=pause_after(machine, "failed", "failed").id))
    assert not pause_after(machine, "cancelled")
    machine.ok(ResumeJobs(id=pause_after(machine, "failed").id))
    assert not pause_after(machine, "success", "failed")


def test_further_failures_add_no_second_pause(machine):
    machine.add(pause_after_failures=1, **ONCE)
    *runs, last = (machine.fire() for _ in range(3))
    machine.ok(RecordExecutions(results=tuple(machine.result(run, "failed") for run in runs)))
    machine.report(last, "failed")
    assert len(machine.view.pauses()) == 1


def test_a_workflow_is_paused(machine):
    machine.launch({"only": HTTP}, pause_after_failures=1)
    machine.report(machine.steps("only")[0], "failed", retry_after_us=None)
    machine.advance()
    assert [pause.scope.value for pause in machine.view.pauses()] == ["job_flow"]


def test_automatic_pauses_leave_the_limit_to_users(machine, set_limit):
    set_limit("PAUSES", 1)
    machine.add(pause_after_failures=1, **ONCE)
    assert pause_after(machine, "failed")
    machine.pause()


def test_the_index_of_pauses_is_the_same_after_a_snapshot(machine):
    machine.add()
    later = machine.now + SECOND
    ids = [machine.pause(later, scope=scope) for scope in ("all", "job:job_a", "namespace:default")]
    assert [pause.id for pause in machine.view.pauses_for(machine.view.job("job_a"))] == ids
    for command in (ResumeJobs(id=ids[0]), DeleteJob(id="job_a"), ResumeJobs(id=ids[2])):
        machine.ok(command)
        assert (
            decode_state(encode_state(machine.state)).pauses_by_job == machine.state.pauses_by_job
        )


@pytest.mark.parametrize(("count", "fields"), [(-1, {}), ("3", {}), (True, {}), (1, HEARTBEAT)])
def test_invalid_settings_are_refused(count, fields):
    with pytest.raises(InvalidDocument, match="pause_after_failures"):
        spec(pause_after_failures=count, **fields)
