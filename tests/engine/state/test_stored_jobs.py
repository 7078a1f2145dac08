"""An upgrade writes what a job relies on into its document, and edits keep that."""

import pytest
from msgspec import structs

from engine.core.errors import InvalidDocument
from engine.model.jobs.compact_form import compact_document
from engine.model.jobs.compatibility import Behavior
from engine.model.jobs.document import READ_ONLY, Defaults, job_document, parse_job
from engine.model.jobs.job import unsaved_job
from engine.model.workflows.workflow import step_job
from engine.state.messages.cluster import Barrier
from engine.state.messages.jobs import CreateJobs
from engine.state.snapshot import decode_state, encode_state
from tests.engine.state.machine import HTTP, Machine, dispatch
from tests.kit.jobs import SECOND, new_job

SCRIPT = dispatch("command", run="#!/bin/sh -e\ntrue")
ON_LAPTOP = dispatch("command", run="true", labels={"host": "laptop"}) | {"catch_up_window": "3s"}
CRONJOB = dispatch("kubernetes", url="https://k8s.example", cronjob="old")
APPROVED = dispatch(
    "workflow", nodes={"sign": {"type": "approval", "config": {"approvers": ["a"]}}}
)
POLLED = {"webhook": {"url": "http://a.example/${{ event.type }}", "accepted": {}}}
LONG = "status_decides_long_response"


def upgraded(level, fields, *, through_0_1_4=False):
    """Return a job that was stored at a level, as it is after the upgrade."""
    machine = Machine(level)
    new = new_job("a", None, **fields)
    if level < 5:
        new = structs.replace(new, spec=structs.replace(new.spec, has_expressions=False))
    machine.ok(CreateJobs(jobs=(new,)))
    for machine.level in (6, 7) if through_0_1_4 else (7,):
        machine.do(Barrier())
    assert decode_state(encode_state(machine.state)) == machine.state
    return machine.state.jobs["job_a"]


def exported(job):
    return {name: value for name, value in job_document(job).items() if name not in READ_ONLY}


def source_of(job):
    """Return the file that the job's owner wrote before the upgrade."""
    return {name: value for name, value in exported(job).items() if name not in UPGRADE_FIELDS}


UPGRADE_FIELDS = ("compatibility", "separate_streams")
CASES = [
    (3, SCRIPT, ["shebang_is_comment"]),
    (3, APPROVED, ["approvers_by_client_name", "response_is_step_output"]),
    (
        3,
        POLLED,
        ["events_without_defaults", "expressions_are_text", LONG, "unknown_state_is_success"],
    ),
    (4, SCRIPT, []),
    (4, {}, [LONG]),
    (4, ON_LAPTOP, []),
    (5, {}, []),
    (5, ON_LAPTOP, ["catch_up_limits_worker_wait"]),
    (5, CRONJOB, ["cronjob_decides_retries"]),
    (6, CRONJOB, []),
]


@pytest.mark.parametrize("through_0_1_4", [False, True])
@pytest.mark.parametrize(("level", "fields", "behaviors"), CASES)
def test_a_job_lists_only_the_behaviors_that_affect_it(level, fields, behaviors, through_0_1_4):
    job = upgraded(level, fields, through_0_1_4=through_0_1_4)
    assert exported(job).get("compatibility", []) == behaviors
    assert [*filter(job.keeps, sorted(Behavior))] == behaviors
    assert not job.spec.separate_streams


@pytest.mark.parametrize(("level", "fields"), [*(case[:2] for case in CASES), (6, SCRIPT)])
def test_a_copy_is_the_same_job_and_applying_any_form_is_no_edit(level, fields):
    job = upgraded(level, fields)
    compact = compact_document(job, Defaults())
    for document in (exported(job), compact):
        assert parse_job(document)[0] == structs.replace(job.spec, set_by_upgrade=())
    for document in (source_of(job), exported(job), compact, job_document(job)):
        assert parse_job(document, job)[0] == job.spec


def test_a_job_keeps_its_behavior_until_all_nodes_can_convert_it():
    machine = Machine(5)
    machine.add(**ON_LAPTOP)
    machine.level = 6
    machine.do(Barrier())
    job = machine.state.jobs["job_a"]
    assert (job.max_wait_us, job.spec.compatibility) == (3 * SECOND, ())


def test_a_job_is_converted_once_even_if_the_level_drops():
    machine = Machine(7)
    job = machine.add(**SCRIPT)
    for machine.level in (6, 7):
        machine.do(Barrier())
    assert machine.state.jobs["job_a"] == job


def test_the_wait_for_a_worker_follows_an_edited_catch_up_window():
    job = upgraded(5, ON_LAPTOP)
    spec, _ = parse_job(source_of(job) | {"catch_up_window": "9s"}, job)
    assert unsaved_job(spec).max_wait_us == 9 * SECOND


def test_a_new_request_keeps_only_the_behaviors_that_its_author_lists():
    job = upgraded(3, POLLED)
    request = {"webhook": {"url": "http://b.example/${{ run.id }}"}}
    for document in (source_of(job), job_document(job)):
        spec, _ = parse_job(document | request, job)
        assert (spec.compatibility, spec.has_expressions) == ((LONG,), True)
    spec, _ = parse_job(exported(job) | request, job)
    assert (spec.compatibility, spec.has_expressions) == (job.spec.compatibility, False)


def test_a_copy_is_edited_like_its_original():
    job = upgraded(3, POLLED)
    copy = unsaved_job(parse_job(exported(job))[0])
    assert parse_job(source_of(job), copy)[0] == copy.spec
    patched = job_document(copy) | {"webhook": {"url": "http://b.example/"}}
    assert parse_job(patched, copy)[0].compatibility == (LONG,)


def test_an_empty_list_selects_todays_behavior():
    job = upgraded(3, POLLED)
    spec, _ = parse_job(source_of(job) | {"compatibility": []}, job)
    assert spec == parse_job(source_of(job))[0]


def test_a_value_that_a_user_wrote_is_removed_with_its_line():
    job = upgraded(5, SCRIPT)
    separated = unsaved_job(parse_job(source_of(job) | {"separate_streams": True}, job)[0])
    assert separated.spec.separate_streams
    assert parse_job(source_of(job), separated)[0] == job.spec


def test_a_short_document_is_no_edit_of_the_job_that_it_created_before_the_upgrade():
    short = {"name": "a", "schedule": "@daily", "command": "true"}
    fields = exported(unsaved_job(parse_job(short | {"repeatable": False})[0]))
    del fields["name"]
    job = upgraded(6, fields | {"webhook": None})
    assert parse_job(short, job)[0] == job.spec
    assert parse_job(short | {"repeatable": True}, job)[0].repeatable


def test_steps_have_the_fields_of_their_workflow():
    nodes = {"call": HTTP, "run": {"type": "script", "config": {"run": "true"}}}
    assert step_job(upgraded(6, dispatch("workflow", nodes=nodes)), "run").spec.separate_streams
    step = step_job(upgraded(4, dispatch("workflow", nodes=nodes)), "call")
    assert step.keeps(Behavior.STATUS_DECIDES_LONG_RESPONSE)


@pytest.mark.parametrize(
    ("value", "message"),
    [(["shebang_comment"], "did you mean shebang_is_comment"), ("0.1.2", "is not a list")],
)
def test_an_unknown_behavior_is_refused(value, message):
    with pytest.raises(InvalidDocument) as refusal:
        parse_job(source_of(upgraded(6, {})) | {"compatibility": value})
    assert message in str(refusal.value.problems[0])
