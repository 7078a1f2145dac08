"""Tests for creating, editing and deleting jobs in the state machine."""

from __future__ import annotations

from threading import Lock
from typing import Any

from msgspec import structs

from engine.model.runs.execution import AttemptOutcome
from engine.state.messages.executions import Fire, RecordExecutions, StartExecutions
from engine.state.messages.jobs import CreateJobs, DeleteJob, DisableJob, EnableJob, UpdateJob
from engine.state.spent import is_spent
from engine.state.state import State
from engine.state.view import View
from tests.kit.engine.executions import lead, result
from tests.kit.jobs import SECOND, Log, new_job, spec

JOB = "job_backup"


def test_a_batch_with_a_taken_name_creates_nothing() -> None:
    log = Log().with_jobs(new_job("backup"))
    refused = log.refused(CreateJobs(jobs=(new_job("fresh"), new_job("backup"))))
    assert (refused.code, refused.field) == ("CONFLICT", "jobs[1].name")
    assert list(log.state.jobs) == [JOB]


def test_repeated_request_returns_the_first_result_and_changes_nothing() -> None:
    log = Log()
    command = CreateJobs(jobs=(new_job(),))
    first = log.do(command, "req_1")
    repeated = log.do(command, "req_1")
    assert first.result == repeated.result
    assert not repeated.events


def test_an_edit_of_the_schedule_opens_a_new_generation() -> None:
    log = Log().with_jobs(new_job())
    changed = UpdateJob(id=JOB, spec=spec(schedule="@every 20s"), enabled=True, next_us=20 * SECOND)
    assert log.ok(changed) == 2
    assert log.state.jobs[JOB].generation == 2
    assert log.state.next_us[JOB] == 20 * SECOND


def test_an_edit_of_anything_else_keeps_a_due_fire_time() -> None:
    log = Log().with_jobs(new_job())
    log.ok(UpdateJob(id=JOB, spec=spec(description="x"), enabled=True, next_us=90 * SECOND))
    assert log.state.jobs[JOB].generation == 1
    assert log.state.next_us[JOB] == 10 * SECOND


def test_an_edit_of_a_stale_version_is_refused() -> None:
    log = Log().with_jobs(new_job())
    stale = UpdateJob(id=JOB, spec=spec(), enabled=True, next_us=None, if_version=7)
    assert log.refused(stale).code == "CONFLICT"


def test_renaming_a_job_frees_its_old_name() -> None:
    log = Log().with_jobs(new_job())
    log.ok(UpdateJob(id=JOB, spec=spec("other"), enabled=True, next_us=None))
    log.ok(
        CreateJobs(
            jobs=(
                new_job("backup").__class__(id="job_2", spec=spec(), enabled=False, next_us=None),
            )
        )
    )
    assert log.state.by_name == {"default": {"other": JOB, "backup": "job_2"}}


def test_disabling_and_enabling_do_not_change_the_version() -> None:
    log = Log().with_jobs(new_job())
    log.ok(DisableJob(id=JOB))
    assert JOB not in log.state.next_us
    log.ok(EnableJob(id=JOB, next_us=70 * SECOND))
    assert log.state.next_us[JOB] == 70 * SECOND
    assert log.state.jobs[JOB].version == 1


def test_enabling_with_an_outdated_schedule_is_rejected() -> None:
    log = Log().with_jobs(new_job())
    log.ok(DisableJob(id=JOB))
    log.ok(UpdateJob(id=JOB, spec=spec(schedule="@every 7s"), enabled=False, next_us=None))
    stale = EnableJob(id=JOB, next_us=70 * SECOND, is_exact=True, generation=1)
    refusal = log.refused(stale)
    assert (refusal.code, refusal.field) == ("CONFLICT", "moved")
    log.ok(EnableJob(id=JOB, next_us=77 * SECOND, is_exact=True, generation=2))
    assert log.state.next_us[JOB] == 77 * SECOND


def test_one_off_job_is_deleted_only_after_its_last_run_ends() -> None:
    log = Log().with_jobs(new_job(schedule="@at 1970-01-01T00:00:10Z", after_last_run="delete"))
    log.now = 10 * SECOND
    epoch = lead(log)
    delete = DeleteJob(id=JOB, if_spent=True)
    assert log.refused(delete).code == "CONFLICT", "it is still to fire"
    (run,) = log.ok(StartExecutions(epoch=epoch, fires=(Fire(JOB, 1, 10 * SECOND, None),)))
    assert log.refused(delete).code == "CONFLICT", "its run is open"
    log.ok(RecordExecutions(results=(result(run, AttemptOutcome.SUCCESS),)))
    assert is_spent(log.state, log.state.jobs[JOB], log.now)
    log.ok(delete)
    assert JOB not in log.state.jobs


def test_batch_requires_the_permissions_of_all_its_jobs_without_duplicates() -> None:
    state = View(State(), Lock())
    different: list[dict[str, Any]] = [
        {},
        {"namespace": "etl"},
        {"tags": {"team": "data"}},
        {"semaphores": ["ops/db"]},
        {"webhook": {"url": "http://h/", "body": "${secret:ops/token}"}},
        {
            "webhook": None,
            "dispatch": {"type": "report", "report": {"kind": "weekly", "namespace": "web"}},
        },
    ]
    jobs = [new_job(f"a{index}", **fields) for index, fields in enumerate(different)]
    jobs.append(structs.replace(new_job("off"), enabled=False))
    alone = [need for job in jobs for need in CreateJobs(jobs=(job,)).required_permissions(state)]
    assert {need.permission for need in alone} >= {"semaphore:use", "secret:use", "execution:read"}
    assert list(CreateJobs(jobs=tuple(jobs)).required_permissions(state)) == alone
    alike = CreateJobs(jobs=tuple(new_job(f"b{number}") for number in range(3)))
    assert len(list(alike.required_permissions(state))) == 2
