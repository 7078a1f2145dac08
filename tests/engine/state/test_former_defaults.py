"""A job of release 0.2.0 keeps what it does, also when its document is read and saved again."""

import pytest
from msgspec import structs

from engine.model.jobs.compact_form import compact_document
from engine.model.jobs.defaults import BUILT_IN
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import RetryPolicy, unsaved_job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.written_fields import as_written
from engine.model.workflows.workflow_document import as_job
from engine.state.messages.cluster import Barrier, RegisterNode
from engine.state.messages.jobs import CreateJobs, NewJob
from tests.engine.state.machine import Machine

FORMER_LIMITS = {"timeout_us": 300_000_000, "retry_policy": RetryPolicy(), "as_cron": False}
URL = "http://127.0.0.1:9/"


def parsed(**fields):
    document = {"name": "a", "schedule": "@daily", **fields}
    return parse_job(as_job(document) if "nodes" in fields else document)[0]


def create(machine, spec):
    machine.ok(CreateJobs(jobs=(NewJob(id="job_a", spec=spec, enabled=False, next_us=None),)))


def upgraded(spec):
    """Return a job that was stored at level 7, after checking that each of its forms gives it."""
    machine = Machine(7)
    create(machine, spec)
    during_upgrade = machine.view.as_upgraded(machine.view.job("job_a"))
    machine.level = 8
    machine.do(Barrier())
    job = machine.view.job("job_a")
    assert job == during_upgrade
    recorded = job_document(unsaved_job(spec))
    rolled_back = machine.view.version_as_upgraded(recorded, 0, job.spec, BUILT_IN)
    assert parse_job(rolled_back)[0] == structs.replace(job.spec, written=())
    assert machine.view.version_as_upgraded(recorded, machine.now, job.spec, BUILT_IN) == recorded
    for document in (
        job_document(job),
        as_written(job.spec, False),
        compact_document(job, BUILT_IN),
    ):
        assert parse_job(document)[0] == structs.replace(job.spec, written=())
    return job.spec


def test_a_command_keeps_its_shell_and_its_limits():
    spec = upgraded(structs.replace(parsed(command="false | true"), **FORMER_LIMITS))
    assert (spec.target.options["shell"], spec.timeout_us) == ("/bin/sh", 300_000_000)


def test_a_command_in_an_image_keeps_its_shell():
    spec = upgraded(
        parsed(
            command="false | true", image="debian", container={"url": "docker+tcp://127.0.0.1:9"}
        )
    )
    assert spec.target.options["run"] == "#!/bin/sh\nfalse | true"


def test_the_steps_of_a_workflow_keep_their_limits():
    retried = {"type": "http", "config": {"url": URL}, "retry_policy": {"max_attempts": 2}}
    spec = parsed(nodes={"load": {"type": "script", "config": {"run": "true"}}, "call": retried})
    steps = spec.steps | {"load": structs.replace(spec.steps["load"], **FORMER_LIMITS)}
    load, call = upgraded(structs.replace(spec, steps=steps)).steps.values()
    assert (load.timeout_us, load.retry_policy.max_attempts) == (300_000_000, 3)
    assert (load.target.options["shell"], call.webhook.retry_codes) == ("/bin/sh", ("100-599",))


@pytest.mark.parametrize(("written", "codes"), [((), ("100-599",)), (("-retry_policy",), ())])
def test_only_a_request_with_a_stated_policy_is_retried_after_any_status(written, codes):
    assert upgraded(structs.replace(parsed(url=URL), written=written)).webhook.retry_codes == codes


def test_a_new_job_is_not_converted_if_the_level_drops_and_rises():
    machine = Machine(8)
    create(machine, spec := parsed(command="true"))
    for machine.level in (7, 8):
        machine.do(Barrier())
    assert machine.view.job("job_a").spec == spec
    assert machine.view.as_upgraded(unsaved_job(spec)).spec == spec


@pytest.mark.parametrize(("first", "zone"), [("Asia/Tokyo", "Asia/Tokyo"), ("", "UTC")])
def test_a_cluster_takes_its_zone_only_from_its_first_machine(first, zone):
    machine, addresses = Machine(), {"raft_address": "", "http_address": "", "version": ""}
    for node, timezone in (("one", first), ("two", "Europe/Berlin"), ("one", "Europe/Berlin")):
        machine.ok(RegisterNode(node=node, timezone=timezone, **addresses))
    assert machine.view.timezone == zone


@pytest.mark.parametrize(("fields", "undoes"), [({}, []), ({"undoes": "a"}, "a")])
def test_a_cleanup_step_still_undoes_only_what_it_names(fields, undoes):
    step = {"type": "http", "config": {"url": URL}}
    nodes = {"a": step, "b": step, "c": step | fields}
    spec = upgraded(parsed(nodes=nodes, edges=["a -> b", "b -> c: complete"]))
    stored = spec.target.options["nodes"]
    assert [node.get("undoes") for node in stored.values()] == [None, None, undoes]


def test_a_failure_edge_still_makes_up_for_the_failure():
    nodes = {name: {"type": "http", "config": {"url": URL}} for name in "abc"}
    spec = upgraded(parsed(nodes=nodes, edges=["a -> b: complete", "a -> c: failure"]))
    stored = spec.target.options["nodes"]
    assert [node.get("recovers") for node in stored.values()] == [None, None, "until_retry"]
