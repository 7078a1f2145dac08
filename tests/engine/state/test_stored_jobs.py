"""An upgrade writes what a job relies on into its ordinary fields, or raises an alarm."""

from functools import reduce
from operator import getitem

import pytest
from msgspec import structs

from app.node.health import upgrade_alarms
from engine.core.errors import InvalidDocument
from engine.core.version import LEVEL
from engine.history.migrations.job_documents import stored_document
from engine.model.jobs.compact_form import compact_document
from engine.model.jobs.defaults import Defaults
from engine.model.jobs.document import parse_job
from engine.model.jobs.fields import READ_ONLY
from engine.model.jobs.job import unsaved_job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.target_document import recorded_document
from engine.model.workflows.workflow import step_job
from engine.state.messages.cluster import Barrier
from engine.state.messages.jobs import CreateJobs, DisableJob
from engine.state.migrations.behaviors import worker_wait_us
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


def upgraded_machine(level, fields, through=()):
    """Return a state with a job that was stored at a level, after entries of later levels."""
    machine = Machine(level)
    new = new_job("a", None, **fields)
    if level < 5:
        new = structs.replace(new, spec=structs.replace(new.spec, has_expressions=False))
    machine.ok(CreateJobs(jobs=(new,)))
    for machine.level in through:
        machine.do(Barrier())
    assert decode_state(encode_state(machine.state)) == machine.state
    return machine


def upgraded(level, fields, through=(LEVEL,)):
    return upgraded_machine(level, fields, through).state.jobs["job_a"]


def exported(job):
    return {name: value for name, value in job_document(job).items() if name not in READ_ONLY}


def source_of(job):
    """Return the file that the job's owner wrote before the upgrade."""
    return {name: value for name, value in exported(job).items() if name != "separate_streams"}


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


@pytest.mark.parametrize("through", [(7,), (6, 7)])
@pytest.mark.parametrize(("level", "fields", "behaviors"), CASES)
def test_level_7_lists_the_behaviors_that_affect_a_job(level, fields, behaviors, through):
    job = upgraded(level, fields, through)
    assert stored_document(job).get("compatibility", []) == behaviors
    assert not job.spec.separate_streams
    # A rollback to that version, and an edit while nodes of 0.2.0 remain:
    assert parse_job(recorded_document(stored_document(job)), job)[0] == job.spec


WORKFLOW = dispatch(
    "workflow", nodes={"call": HTTP, "run": {"type": "script", "config": {"run": "#!/bin/x\ntrue"}}}
)


@pytest.mark.parametrize("through", [(LEVEL,), (6, 7, LEVEL), (LEVEL, 7, LEVEL)])
@pytest.mark.parametrize(
    ("level", "fields", "path", "value"),
    [
        (3, SCRIPT, "dispatch.command.run", " #!/bin/sh -e\ntrue"),
        (4, {}, "webhook.whole_response", False),
        (5, ON_LAPTOP, "dispatch.command.max_wait", "3s"),
        (3, WORKFLOW, "dispatch.workflow.nodes.run.config.run", " #!/bin/x\ntrue"),
        (4, WORKFLOW, "dispatch.workflow.nodes.call.config.whole_response", False),
    ],
)
def test_a_behavior_becomes_its_ordinary_equivalent(level, fields, path, value, through):
    job = upgraded(level, fields, through)
    assert reduce(getitem, path.split("."), exported(job)) == value
    assert (job.version, job.spec.compatibility) == (1, ())


@pytest.mark.parametrize(
    ("level", "fields"), [*(case[:2] for case in CASES), (6, SCRIPT), (3, WORKFLOW)]
)
def test_applying_any_form_of_a_converted_job_is_no_edit(level, fields):
    job = upgraded(level, fields)
    for document in (exported(job), compact_document(job, Defaults()), job_document(job)):
        assert parse_job(document, job)[0] == job.spec


@pytest.mark.parametrize(
    ("level", "fields", "changes"),
    [
        (3, APPROVED, ["approvers must name a service", "a step passes on its output"]),
        (3, POLLED, ["an event without a source", "an unknown state"]),
        (5, CRONJOB, ["its retry_policy applies"]),
    ],
)
def test_a_behavior_without_an_equivalent_raises_one_alarm_until_an_edit(level, fields, changes):
    machine = upgraded_machine(level, fields, (LEVEL,))
    (alarm,) = upgrade_alarms(machine.view)
    assert (alarm.subject, alarm.namespace) == ("default/a", "default")
    assert all(text in alarm.message for text in ("default/a behaves differently", *changes))
    machine.edit(description="checked", **fields)
    assert [*upgrade_alarms(machine.view)] == []


@pytest.mark.parametrize(
    ("is_disabled", "trigger", "alarms"),
    [
        (True, {"files": "/in/*"}, 1),
        (False, {"files": "/in/*"}, 0),
        (True, {"files": "/in/*", "enabled": False}, 0),
        (True, {}, 1),
    ],
)
def test_a_disabled_job_that_a_trigger_used_to_start_raises_an_alarm(is_disabled, trigger, alarms):
    machine = Machine(7)
    machine.add()
    machine.save("trigger/default/t", job="a", **trigger)
    if is_disabled:
        machine.ok(DisableJob(id="job_a"))
    machine.level = LEVEL
    machine.do(Barrier())
    assert len([*upgrade_alarms(machine.view)]) == alarms


def test_a_disabled_job_that_only_a_trigger_starts_is_enabled():
    machine = Machine(7)
    machine.add(schedule="@manually")
    machine.save("trigger/default/t", job="a")
    machine.ok(DisableJob(id="job_a"))
    assert not machine.view.holds_events(machine.state.jobs["job_a"])
    machine.level = LEVEL
    machine.do(Barrier())
    assert (machine.state.jobs["job_a"].enabled, [*upgrade_alarms(machine.view)]) == (True, [])


@pytest.mark.parametrize(("schedule", "alarms"), [("@manually", 1), ("@daily", 0)])
def test_a_dependent_job_is_affected_only_by_an_upstream_without_a_schedule(schedule, alarms):
    machine = Machine(5)
    machine.add("load", schedule=schedule)
    machine.add(dependencies=["load"])
    machine.level = LEVEL
    machine.do(Barrier())
    assert len([*upgrade_alarms(machine.view)]) == alarms


def test_the_field_is_refused_with_the_step_to_take():
    with pytest.raises(InvalidDocument, match="is no longer a field"):
        parse_job(exported(upgraded(6, {})) | {"compatibility": [LONG]})


def test_a_job_keeps_its_behavior_until_all_nodes_can_convert_it():
    machine = Machine(5)
    machine.add(**ON_LAPTOP)
    machine.level = 6
    machine.do(Barrier())
    job = machine.state.jobs["job_a"]
    assert (worker_wait_us(job), job.spec.compatibility) == (3 * SECOND, ())


def test_a_job_is_converted_once_even_if_the_level_drops():
    machine = Machine(7)
    job = machine.add(**SCRIPT)
    for machine.level in (6, 7):
        machine.do(Barrier())
    assert machine.state.jobs["job_a"] == job


def test_a_value_that_a_user_wrote_is_removed_with_its_line():
    job = upgraded(5, SCRIPT)
    separated = unsaved_job(parse_job(source_of(job) | {"separate_streams": True}, job)[0])
    assert separated.spec.separate_streams
    assert parse_job(source_of(job), separated)[0] == job.spec


def test_a_short_document_with_the_former_shell_is_no_edit_of_an_upgraded_job():
    short = {"name": "a", "schedule": "@daily", "command": "true"}
    fields = exported(unsaved_job(parse_job(short)[0]))
    del fields["name"]
    job = upgraded(6, fields | {"webhook": None})
    assert parse_job(short | {"command": {"run": "true", "shell": "/bin/sh"}}, job)[0] == job.spec


def test_steps_have_the_fields_of_their_workflow():
    nodes = {"call": HTTP, "run": {"type": "script", "config": {"run": "true"}}}
    assert step_job(upgraded(6, dispatch("workflow", nodes=nodes)), "run").spec.separate_streams
