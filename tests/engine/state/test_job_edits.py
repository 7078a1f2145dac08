"""Tests for the conditions and the side effects of editing jobs, calendars and resources."""

import pytest
from msgspec import structs

from engine.model.calendar_document import parse_calendar
from engine.model.jobs.canary import CanaryRule
from engine.state.messages import Accepted, Origin
from engine.state.messages.backfills import BackfillEnded
from engine.state.messages.calendars import CalendarSaved, SaveCalendar
from engine.state.messages.canaries import EndCanary, RaiseCanary
from engine.state.messages.executions import FiresSkipped, Skip
from engine.state.messages.jobs import CreateJobs, DeleteJob, DisableJob, EnableJob
from engine.state.messages.pauses import ResumeJobs
from engine.state.messages.resources import ApplyResources
from engine.state.messages.templates import PublishTemplate
from engine.state.messages.time import AimJobs, NextFireTime
from engine.state.replicas import ReplicationUpdate
from tests.engine.state.machine import HTTP, MINUTE, NOW, Machine, dispatch, draft, job_step
from tests.kit.jobs import DAY, new_job

HOURLY = {"schedule": "@hourly"}
DUE = Skip("job_a", 1, NOW, NOW, 1, NOW + MINUTE, "superseded")


def save_calendar(day, **options):
    return SaveCalendar(calendar=parse_calendar({"name": "office", "weekend": [day]}), **options)


def test_one_request_cannot_create_a_name_or_an_id_twice(machine):
    job = new_job()
    assert (
        machine.refused(CreateJobs(jobs=(job, structs.replace(job, id="other")))).field
        == "jobs[1].name"
    )
    machine.with_jobs(job)
    machine.refused(CreateJobs(jobs=(structs.replace(new_job("other"), id=job.id),)))


@pytest.mark.parametrize(
    ("level", "options", "expected"),
    [
        (3, {"if_version": 2}, (2, 1, "old")),
        (2, {}, (3, 1, "old")),
        (3, {"comment": "why"}, (3, 1, "old")),
        (3, {"enabled": False}, (3, 1, "old")),
        (3, {"generation": 7}, (3, 7, "old")),
        (4, {"ping_key": "new"}, (3, 1, "new")),
    ],
)
def test_an_edit_of_the_same_spec_is_a_version_only_if_it_adds_something(level, options, expected):
    machine = Machine(level)
    machine.add()
    machine.ok(machine.update(ping_key="old"))
    machine.ok(machine.update(**options))
    job = machine.view.job("job_a")
    assert (job.version, job.generation, job.ping_key) == expected
    assert not machine.state.former


@pytest.mark.parametrize(
    ("changes", "options", "is_accepted"),
    [
        ({"description": "x"}, {}, True),
        (HOURLY, {}, False),
        (HOURLY, {"superseded": DUE}, True),
        (HOURLY, {"superseded": DUE._replace(generation=9)}, False),
        (HOURLY, {"superseded": DUE, "next_us": NOW}, False),
        (HOURLY, {"superseded": DUE, "next_us": NOW, "enabled": False}, True),
        (HOURLY, {"superseded": DUE._replace(next_us=None), "next_us": None}, True),
    ],
)
def test_an_exact_edit_neither_drops_nor_repeats_a_due_fire_time(
    machine, changes, options, is_accepted
):
    machine.add()
    result = machine.do(machine.update("a", changes, is_exact=True, **options)).result
    assert isinstance(result, Accepted) == is_accepted


def test_a_job_is_enabled_only_for_a_future_fire_time(machine):
    machine.add()
    late = EnableJob(id="job_a", next_us=NOW, is_exact=True)
    machine.ok(late)
    machine.ok(DisableJob(id="job_a", superseded=DUE))
    assert machine.events(FiresSkipped)
    assert machine.refused(late).field == "superseded"
    machine.ok(EnableJob(id="job_a", next_us=NOW))
    machine.ok(DisableJob(id="job_a"))
    machine.edit()
    assert machine.view.next_us("job_a") == NOW + MINUTE


@pytest.mark.parametrize(
    ("fields", "message"),
    [
        ({"calendar": "x"}, "no calendar"),
        ({"semaphores": ["x"]}, "no semaphore"),
        ({"dependencies": ["x"]}, "no job"),
        ({"webhook": {"url": "/", "connection": "x"}}, "no connection"),
        ({"webhook": {"url": "http://h/", "body": "${secret:x}"}}, "no secret"),
        ({"webhook": {"url": "http://h/", "body": "${secret:x/app#key}"}}, "no vault"),
        ({"webhook": {"url": "http://h/", "body": "${secret:private/app#key}"}}, "not for jobs"),
    ],
)
def test_a_job_cannot_refer_to_what_is_missing(machine, fields, message):
    machine.save("vault//private", namespaces=["other"])
    machine.add(webhook={"url": "http://h/", "body": "${file:/only/on/the/node}"})
    assert message in machine.refused(CreateJobs(jobs=(new_job(**fields),))).message
    assert message in machine.refused(machine.update("a", fields | {"namespace": "n"})).message


def test_a_job_that_others_start_cannot_be_deleted(machine):
    job, deletion = machine.add(), DeleteJob(id="job_a")
    assert not machine.view.is_referenced(job)
    machine.add("flow", **dispatch("workflow", nodes={"call": job_step("a")}))
    assert machine.refused(deletion).message == "the workflow default/flow starts a"
    machine.start_canary("flow", **dispatch("workflow", nodes={"call": HTTP}))
    assert (machine.state.run_by, machine.view.is_referenced(job)) == ({}, True)
    machine.ok(DeleteJob(id="job_flow"))
    machine.save("trigger/n/t", job="default/a")
    assert (
        machine.refused(deletion).message == "a is used by jobs or resources that you may not see"
    )
    replicated = machine.do(deletion, origin=Origin(notes=ReplicationUpdate()))
    assert (replicated.result, replicated.origin.notes) == (Accepted(value="job_a"), None)


def test_a_deleted_job_leaves_nothing_behind(machine):
    machine.add()
    machine.report(machine.fire())
    machine.hand_off()
    machine.lead(AimJobs, left=0, done=0, aims=(NextFireTime("job_a", DAY, ((1, 2),)),))
    machine.ok(DeleteJob(id="job_a"))
    del machine.state.deleted_jobs["job_a"]  # it is kept for a while, so that it can be restored
    assert "job_a" not in repr(machine.state)
    assert machine.state.by_name == {}


def test_during_a_canary_only_the_switch_of_a_job_can_be_edited(machine):
    machine.add()
    rule, tried = CanaryRule(steps=(5,)), {"timeout": "7s"}
    assert machine.refused(machine.update(canary=rule)).message == "nothing is new"
    machine.start_canary()
    assert machine.refused(machine.update()).field == "canary"
    assert machine.refused(machine.update("a", tried, canary=rule)).field == "canary"
    assert machine.refused(RaiseCanary(job_id="job_a", version=2, step=2)).field == "step"
    machine.ok(machine.update("a", tried, enabled=False))
    machine.ok(EndCanary(job_id="job_a", version=2, is_promoted=True))
    assert machine.state.former == {}


def test_a_waiting_run_stays_on_its_side_of_a_canary(machine):
    machine.add(window="5s")
    machine.add("other")
    machine.start_canary(window="5s")
    runs = [machine.fire(), machine.fire(), machine.trigger("other")]
    assert [machine.runs[machine.start(run)].job_version for run in runs] == [2, 1, 1]


@pytest.mark.parametrize(("level", "version"), [(2, 2), (3, 1)])
def test_a_calendar_conflict_explains_the_stored_version(level, version):
    machine = Machine(level)
    assert "any more" in machine.refused(save_calendar("SUN", if_version=1)).message
    machine.ok(save_calendar("SUN"))
    assert "already" in machine.refused(save_calendar("SUN", if_version=0)).message
    assert "version 1, not 5" in machine.refused(save_calendar("SUN", if_version=5)).message
    assert machine.ok(save_calendar("SUN")) == version


def test_a_calendar_edit_resets_everything_that_followed_the_old_fire_times(machine):
    machine.ok(save_calendar("SUN"))
    machine.with_jobs(
        structs.replace(new_job("a", NOW, schedule="@daily", calendar="office"), by_calendar=1)
    )
    job = machine.view.job("job_a")
    machine.backfill()
    machine.hand_off()
    machine.lead(AimJobs, left=0, done=0, aims=(NextFireTime(job.id, NOW, ((2 * DAY, 3 * DAY),)),))
    edit = save_calendar(
        "FRI", moved=((job.id, 1, 2 * DAY),), superseded=(DUE,)
    )  # day 1 is a Friday
    assert machine.view.fires(job).next_after(DAY) == 4 * DAY
    assert (
        machine.view.fires_of(job.spec, job.id, edit.calendar.closures).next_after(NOW) == 2 * DAY
    )
    machine.ok(edit)
    assert [*map(type, machine.events())] == [FiresSkipped, CalendarSaved, BackfillEnded]
    assert machine.view.fires(job).next_after(NOW) == 2 * DAY
    assert machine.view.replicated.handoff(job.id).active_from_us == 2 * DAY
    machine.add("b", 2 * DAY, dependencies=["a"])
    machine.fire("b")
    machine.ok(save_calendar("MON", moved=((job.id, 2, None),)))
    assert (len(machine.events()), len(machine.view.next_in_line(9))) == (1, 1)
    machine.ok(DisableJob(id=job.id))
    machine.ok(save_calendar("TUE", moved=((job.id, 3, 9 * DAY),)))
    assert machine.view.next_us(job.id) is None


def test_a_resource_version_records_who_changed_which_field(machine):
    machine.save("other//x", same=1, changed=1, removed=1)
    machine.actor, edit = "bob", draft("other//x", same=1, changed=2)
    machine.ok(ApplyResources(save=(edit,)))
    assert machine.events()[0].fields == ("changed", "removed")
    assert machine.ok(ApplyResources(save=(structs.replace(edit, own={"hash": "h"}),))) == [3]
    assert machine.ok(ApplyResources(save=(edit,), comment="why")) == [4]
    resource = machine.view.resource(edit.key)
    assert (resource.set_by, resource.own) == ({"same": "alice", "changed": "bob"}, {"hash": "h"})
    for name, version, message in (
        ("x", 0, "already"),
        ("x", 1, "version 4, not 1"),
        ("y", 1, "any more"),
    ):
        assert (
            message
            in machine.refused(
                ApplyResources(save=(structs.replace(edit, name=name, if_version=version),))
            ).message
        )


@pytest.mark.parametrize(("level", "changed_us"), [(2, 0), (3, NOW)])
def test_resuming_ends_only_a_pause_that_is_still_to_end(level, changed_us):
    machine = Machine(level)
    over, current, unbegun = machine.pause(0, NOW), machine.pause(0, DAY), machine.pause(NOW)
    assert [len(machine.do(ResumeJobs(id=key)).events) for key in (over, current, unbegun)] == [
        0,
        1,
        1,
    ]
    assert [(pause.until_us, pause.changed_us) for pause in machine.view.pauses()] == [
        (NOW, changed_us)
    ] * 2


def test_a_template_needs_a_namespace_a_category_and_a_name(machine):
    assert (
        machine.refused(PublishTemplate(id="name", version="1.0.0", text="")).code
        == "VALIDATION_ERROR"
    )


def test_a_new_job_needs_a_free_name_and_may_use_an_existing_connection(machine):
    machine.save("connection/default/api")
    machine.add(webhook={"url": "/", "connection": "api"})
    assert (
        machine.refused(CreateJobs(jobs=(structs.replace(new_job("a"), id="other"),))).field
        == "name"
    )


def test_deleting_a_job_spares_the_backfills_of_others(machine):
    machine.add()
    machine.backfill()
    machine.ok(DeleteJob(id=machine.add("b").id))
    assert machine.view.backfills()[0].state == "running"
