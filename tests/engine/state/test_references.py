"""Renames, moves, deletes and re-creates every kind, under every reference that can name it."""

import json
import re
from typing import Literal, get_args, get_origin

import pytest
from msgspec import structs
from pydantic import BaseModel

from app.writes.refused import Refused
from app.writes.step_approvals import check_approver
from engine.guard.directory import Directory
from engine.guard.need import Need
from engine.model.jobs.canary import CanaryRule
from engine.model.kinds import KINDS
from engine.model.kinds.key import KeySpec
from engine.model.ownership import Ownership
from engine.model.references import KINDS_USED_BY_JOBS, REFERENCES, Effect
from engine.state.messages import Rejected
from engine.state.messages.canaries import EndCanary
from engine.state.messages.jobs import DeleteJob, UpdateJob
from engine.state.messages.owners import Review, ReviewOwners, TransferOwnership
from engine.state.messages.resources import ApplyResources, Draft
from engine.state.snapshot import decode_state, encode_state
from tests.engine.state.machine import Machine, dispatch, job_step
from tests.kit.jobs import new_job
from tests.kit.routes.cases import RESOURCES

BUILT_IN_KINDS = [name for name, kind in KINDS.items() if kind.spec.__module__.startswith("engine")]
BY_NAME = {
    "exception": "about owner approved_by",
    "hold": "jobs people",
    "placement": "regions",
    "retention": "rules.namespace",
    "": "namespaces tags",
}
"""Fields that mean whatever has a name, by kind. The kind "" stands for all.

A namespace exists without its resource, a hold searches the history, an exception is requested
before its job can be saved, and a region's name is that of another cluster.
"""
PLAIN_TEXT = {
    "attestation": "evidence",
    "backup": "place every daily_at keep",
    "baseline": "documents clusters",
    "bin": "answers.headers answers.body answers.delay answers.body_time keep_for rate",
    "channel": "where subject",
    "cluster": "console labels proof",
    "connection": "url username role external_id token_url tenant scope audience ca certificate "
    "host_keys descriptors",
    "depot": "place after",
    "discussion": "about",
    "exception": "rule reason until",
    "experiment": "fault delay node peers duration lateness schedule",
    "hold": "reason",
    "key": "expires_at certificate",
    "namespace": "labels allowed_hosts denied_hosts allowed_machines.labels allowed_machines.users",
    "placement": "data_residency",
    "plugin": "module timeout settings",
    "policy": "name type hours rules.id rules.name rules.description rules.message metadata "
    "tests.document tests.at",
    "query": "sql parameters.name parameters.default parameters.description chart.x chart.y "
    "chart.color chart.panels columns.name columns.title columns.note",
    "rate": "protocols service since",
    "region": "country",
    "report": "queries.parameters queries.title queries.text queries.table period",
    "repository": "url branch path interval signers",
    "retention": "keep rules.keep results rules.results incidents keep_on_nodes",
    "role": "permissions denied not_own",
    "rota": "turn since",
    "rule": "done_by longer_than quiet escalate_after remind_every runbook attach",
    "scaler": "target wait startup cooldown workload url",
    "schema": "event_types definition",
    "secret": "hosts",
    "subscription": "event_types filter key url topic",
    "target": "address rate slow_after wait",
    "trigger": "event_types filter key debounce within throttle sequence without between files "
    "settle topic silence",
    "user": "email certificate chat sso_subject",
    "vault": "url username mount vault_namespace region project ca hosts refresh keep",
    "": "description title timezone",
}
"""Fields that name no job or resource, by kind."""
PLACEHOLDERS = {"url": "http://127.0.0.1:9", "folder": "/backups", "module": "0" * 64}
CONNECTION = {"connection": "default/old"}
NAMING_OLD = {
    "backup connection": CONNECTION | {"place": "bucket/backups"},
    "budget team": {"teams": ["old"]},
    "budget job": {"jobs": ["default/old"]},
    "cluster connection": CONNECTION,
    "depot connection": CONNECTION | {"place": "bucket/runs"},
    "discussion job": {"about": "job/job_old", "job": "job_old"},
    "exception policy": {"policy": "old"},
    "experiment job": {"jobs": ["old"]},
    "key user": {"owner": "old"},
    "key role": {"roles": ["old"]},
    "namespace team": {"owner": "old"},
    "plugin job": {"jobs": ["default/old"]},
    "rate job": {"jobs": ["default/old"]},
    "region connection": CONNECTION,
    "report query": {"queries": ["old"]},
    "repository connection": CONNECTION
    | {"forge_connection": "default/old", "forge": "gitea", "url": "/ops/jobs.git"},
    "retention job": {"rules": [{"job": "default/old", "keep": "7d"}]},
    "rota channel": {"channels": ["old"], "instead": {"2026-12-24": "old"}},
    "rule channel": {"channels": ["old"], "escalate_to": ["old"], "escalate_after": "5m"},
    "rule job": {"jobs": ["default/old"]},
    "scaler connection": CONNECTION | {"url": "/scale"},
    "subscription connection": CONNECTION | {"url": "", "topic": "events"},
    "team user": {"members": {"old": "viewer"}},
    "team role": {"members": {"ann": "old"}, "groups": {"staff": "old"}},
    "trigger connection": CONNECTION | {"topic": "orders"},
    "trigger job": {"job": "old"},
    "user role": {"roles": ["old"]},
}
"""The fields with which a kind names the job or resource `old`, by both kinds."""
CASES = [(kind, reference) for kind, references in REFERENCES.items() for reference in references]
JOB_CASES = [case for case in CASES if case[1].kind == "job"]
URL = PLACEHOLDERS["url"]
REPORT = {"kind": "default/old", "namespace": "default"}
JOBS_NAMING_OLD = {
    "secret": {"webhook": {"url": URL, "body": "${secret:old}"}},
    "vault": {"webhook": {"url": URL, "body": "${secret:old/path#field}"}},
    "semaphore": {"semaphores": ["old"]},
    "connection": {"webhook": {"url": "/run", "connection": "old"}},
    "query": dispatch("report", **REPORT),
    "report": dispatch("report", **REPORT),
    "channel": dispatch("report", kind="weekly", channel="old"),
}


def case_id(value):
    return value if isinstance(value, str) else f"{value.field}-{value.kind}"


def text_fields(annotation, path=""):
    """Yield the paths of the fields that can hold text, at most two models deep."""
    if annotation is str:
        yield path
    elif isinstance(annotation, type) and issubclass(annotation, BaseModel):
        for name, field in annotation.model_fields.items() if "." not in path else ():
            yield from text_fields(field.annotation, f"{path}.{name}".lstrip("."))
    elif get_origin(annotation) is not Literal:
        for argument in get_args(annotation):
            yield from text_fields(argument, path)


def create(machine, kind, name, *, own=None, **fields):
    """Save a valid resource of a kind, after whatever it requires, and return its key."""
    text = re.sub(
        r"\$(\w+)(:\w+)?",
        lambda match: PLACEHOLDERS.get(match[1], "other"),
        json.dumps(RESOURCES[kind]),
    )
    name = "default" if kind == "retention" else name
    item = KINDS[kind].read(json.loads(text) | {KINDS[kind].identity: name} | fields)
    for key in item.refs:
        if key not in machine.state.resources:
            machine.save(key)
    draft = Draft(
        kind=kind, namespace=item.namespace, name=name, body=item.body, refs=item.refs, own=own
    )
    machine.ok(ApplyResources(save=(draft,)))
    return draft.key


def referrer(machine, kind, reference):
    key = create(machine, kind, "user", **NAMING_OLD[f"{kind} {reference.kind}"])
    assert reference.names(machine.state.resources[key].body)
    return key


def named(machine, key, reference):
    """Return the keys that a stored resource names in a field, and check that it is still valid."""
    resource = machine.state.resources[key]
    KINDS[resource.kind].spec.model_validate(resource.body)
    return reference.keys(resource.namespace, resource.body)


def is_refused(machine, command, referrer_name):
    result = machine.do(command).result
    if isinstance(result, Rejected):
        assert result.code == "CONFLICT"
        assert referrer_name in result.message or "that you may not see" in result.message
    return isinstance(result, Rejected)


@pytest.mark.parametrize("kind", BUILT_IN_KINDS)
def test_every_field_is_a_declared_reference_or_known_not_to_be_one(kind):
    declared = {f"{item.field}.{item.part}".rstrip(".*") for item in REFERENCES.get(kind, ())}
    others = {
        field
        for table in (BY_NAME, PLAIN_TEXT)
        for field in f"{table.get(kind, '')} {table['']}".split()
    }
    fields = set(text_fields(KINDS[kind].spec))
    assert fields - declared - others == set(), "add it to REFERENCES, BY_NAME or PLAIN_TEXT"
    assert declared <= fields


@pytest.mark.parametrize("kind", BUILT_IN_KINDS)
def test_a_deleted_resource_leaves_nothing_for_the_next_of_its_name(machine, kind):
    key = create(machine, kind, "recycled", own={"inherited": True})
    machine.delete(key)
    assert b"recycled" not in b"".join(encode_state(machine.state))
    fresh = machine.state.resources[create(machine, kind, "recycled")]
    assert (fresh.version, fresh.own) == (1, {})


@pytest.mark.parametrize(
    ("kind", "reference"), [case for case in CASES if case not in JOB_CASES], ids=case_id
)
def test_a_reference_blocks_a_deletion_or_does_not_reach_the_next_of_that_name(
    machine, kind, reference
):
    target = create(machine, reference.kind, "old")
    key = referrer(machine, kind, reference)
    assert target in named(machine, key, reference)
    if is_refused(machine, ApplyResources(delete=(target,)), key):
        machine.delete(target, key)
        return
    create(machine, reference.kind, "old")
    assert key not in machine.state.resources or target not in named(machine, key, reference)


@pytest.mark.parametrize("kind", KINDS_USED_BY_JOBS)
def test_a_resource_cannot_be_deleted_while_a_job_uses_it(machine, kind):
    target = create(
        machine, kind, "old", **({"namespaces": ["default"]} if kind == "vault" else {})
    )
    machine.add("user", **JOBS_NAMING_OLD[kind])
    refusal = machine.refused(ApplyResources(delete=(target,)))
    assert refusal.message == f"the job default/user names {target}"


@pytest.mark.parametrize(("level", "is_protected"), [(4, False), (5, True)])
def test_the_connection_of_a_step_is_in_use(level, is_protected):
    machine = Machine(level)
    target = create(machine, "connection", "old")
    machine.workflow({"call": {"type": "http", "config": {"url": "/run", "connection": "old"}}})
    assert is_refused(machine, ApplyResources(delete=(target,)), "nightly") == is_protected


@pytest.mark.parametrize("change", [{"name": "new"}, {"namespace": "moved"}], ids=str)
@pytest.mark.parametrize(("kind", "reference"), JOB_CASES, ids=case_id)
def test_a_reference_blocks_a_rename_or_follows_the_job(machine, kind, reference, change):
    machine.add("old")
    key = referrer(machine, kind, reference)
    if is_refused(machine, machine.update("old", change), "default/user"):
        assert is_refused(machine, DeleteJob(id="job_old"), "default/user")
        return
    job = machine.state.jobs["job_old"]
    if reference.effect is Effect.BELONG:
        assert [item.namespace for item in machine.view.resources(kind)] == [job.namespace]
        machine.ok(DeleteJob(id="job_old"))
        assert not machine.view.resources(kind)
        return
    # A team's selector does not follow a job to another team. The API warns about that.
    follows = KINDS[kind].is_global or job.namespace == "default"
    assert (f"job/{job.namespace}/{job.name}" in named(machine, key, reference)) == follows


def test_retention_also_keeps_the_name_that_earlier_runs_have(machine):
    machine.add("old")
    key = create(machine, "retention", "default", **NAMING_OLD["retention job"])
    for name in ("new", "old", "new"):
        machine.ok(machine.update("old", {"name": name}))
    jobs = [rule["job"] for rule in machine.state.resources[key].body["rules"]]
    assert sorted(jobs) == ["default/new", "default/old"]


def test_a_full_selector_stays_valid(machine):
    machine.add("old")
    jobs = ["old", *(f"job-{number}" for number in range(999))]
    key = create(machine, "rule", "full", jobs=jobs)
    machine.ok(machine.update("old", {"name": "new"}))
    KINDS["rule"].spec.model_validate(machine.state.resources[key].body)


def test_comments_join_those_that_an_earlier_release_left_behind(machine):
    machine.add("old")
    fields = NAMING_OLD["discussion job"]
    for namespace in ("moved", "default"):
        own = {"comments": [{"by": "ann", "text": namespace}]}
        create(machine, "discussion", "job-job_old", namespace=namespace, own=own, **fields)
    of_run = create(machine, "discussion", "run-1", about="run/1", job="job_old")
    machine.ok(machine.update("old", {"namespace": "moved"}))
    comments = machine.state.resources["discussion/moved/job-job_old"].own["comments"]
    assert [comment["text"] for comment in comments] == ["moved", "default"]
    assert of_run in machine.state.resources


def test_a_key_that_loses_its_only_role_does_not_get_the_access_of_its_owner(machine):
    create(machine, "user", "ann", roles=["admin"])
    key = create(machine, "key", "narrow", owner="ann", roles=["old"])
    machine.delete(create(machine, "role", "old"))
    create(machine, "role", "old")
    directory = Directory(machine.view.resources, identity=machine.view.identity)
    access = directory.access_of_key(KeySpec.model_validate(machine.state.resources[key].body))
    assert not access.permits(Need("job:read", "default"))


def test_earlier_levels_replay_without_following_references():
    machine = Machine(4)
    team = create(machine, "team", "a", members={"old": "viewer"})
    machine.delete(create(machine, "user", "old"))
    assert machine.state.resources[team].body["members"] == {"old": "viewer"}
    create(machine, "rule", "r", namespace="b", jobs=["b/*"], channels=["a/pager"])
    assert not machine.state.ownerships
    refusal = machine.refused(ApplyResources(delete=("channel/a/pager",)))
    assert refusal.message == "rule/b/r names channel/a/pager"
    machine.add("old")
    create(machine, "trigger", "t", namespace="b", job="default/old")
    refusal = machine.refused(DeleteJob(id="job_old"))
    assert refusal.message == "a trigger in the namespace b starts old"
    machine.add("late", namespace="b", dependencies=["default/old"])
    assert machine.refused(DeleteJob(id="job_old")).message == "the job b/late waits for old"


def test_a_new_key_inherits_neither_workers_nor_resources(machine):
    key = create(machine, "key", "ci")
    machine.actor = "key:ci"
    machine.join()
    trigger = create(machine, "trigger", "t")
    machine.actor = "root"
    machine.delete(key)
    create(machine, "key", "ci")
    assert [worker.by for worker in machine.state.workers.known.values()] == [""]
    assert machine.state.ownerships[trigger].is_deleted
    machine.ok(TransferOwnership(keys=(trigger,), owner="key:ci"))
    assert machine.state.ownerships[trigger] == Ownership(owner="key:ci")


@pytest.mark.parametrize(
    ("kind", "name", "actor"),
    [("user", "old", "old"), ("key", "key:old", "key:old"), ("team", "old", "ann")],
)
def test_the_next_of_a_name_is_no_approver_until_it_is_added_again(machine, kind, name, actor):
    fields = {"members": {"ann": "viewer"}} if kind == "team" else {}
    key = create(machine, kind, "old", **fields)
    machine.workflow({"sign": {"type": "approval", "config": {"approvers": [name]}}})
    workflow = machine.state.jobs["job_nightly"]
    check_approver(machine.view, workflow, "sign", actor)
    machine.delete(key)
    create(machine, kind, "old", **fields)
    assert decode_state(encode_state(machine.state)).deleted_approvers == {workflow.id: (key,)}

    def save(spec):
        machine.ok(UpdateJob(id=workflow.id, spec=spec, enabled=True, next_us=None, comment="ok"))

    save(workflow.spec)
    with pytest.raises(Refused, match="an approver was deleted"):
        check_approver(machine.view, workflow, "sign", actor)
    options = workflow.spec.target.options | {"nodes": {"sign": {"type": "approval"}}}
    target = structs.replace(workflow.spec.target, options=options)
    save(structs.replace(workflow.spec, target=target))
    save(workflow.spec)
    check_approver(machine.view, workflow, "sign", actor)


def suspend(machine, key):
    suspended = Ownership(owner="alice", missing="execution:read")
    machine.lead(ReviewOwners, reviews=(Review(key, machine.state.ownerships[key], suspended),))


@pytest.mark.parametrize("change", [None, {"name": "new"}, {"namespace": "moved"}], ids=str)
def test_a_suspended_dependency_gives_way_and_does_not_attach_to_the_next_job(machine, change):
    machine.add("old")
    dependent = {"namespace": "b", "dependencies": ["default/old"]}
    machine.add("late", **dependent)
    waiting = machine.fire("late")
    command = machine.update("old", change) if change else DeleteJob(id="job_old")
    assert "late" not in machine.refused(command).message
    suspend(machine, "job_late")
    machine.ok(command)
    machine.start(waiting)
    assert waiting not in machine.runs
    machine.add("last", namespace="b")
    machine.edit("last", namespace="b", dependencies=["late"])

    machine.with_jobs(structs.replace(new_job("old"), id="job_next"))
    machine.ok(TransferOwnership(keys=("job_late",), owner="bob"))
    assert "the job default/old was deleted or renamed" in machine.view.suspension("job_late")
    machine.edit("late", namespace="b")
    assert not machine.view.suspension("job_late")
    assert list(machine.state.awaited.users) == ["job_late"]


def test_a_suspended_reference_still_blocks_its_own_team(machine):
    machine.add("old")
    machine.add("remote", namespace="b")
    machine.workflow({"near": job_step("old"), "far": job_step("b/remote")})
    suspend(machine, "job_nightly")
    machine.ok(DeleteJob(id="job_remote"))
    assert is_refused(machine, DeleteJob(id="job_old"), "default/nightly")


def test_a_new_key_does_not_inherit_the_name_of_a_stopped_worker(machine):
    key = create(machine, "key", "ci")
    machine.actor = "key:ci"
    machine.join()
    workers = machine.state.workers
    workers.stopped, workers.known = workers.known, {}
    machine.delete(key)
    assert [worker.by for worker in workers.stopped.values()] == [""]


def test_a_canary_rollback_does_not_restore_a_deleted_approver(machine):
    key = create(machine, "user", "old")
    machine.workflow({"sign": {"type": "approval", "config": {"approvers": ["old"]}}})
    workflow = machine.state.jobs["job_nightly"]
    options = workflow.spec.target.options | {"nodes": {"sign": {"type": "approval"}}}
    target = structs.replace(workflow.spec.target, options=options)
    spec, rule = structs.replace(workflow.spec, target=target), CanaryRule(steps=(50,))
    machine.ok(UpdateJob(id=workflow.id, spec=spec, enabled=True, next_us=None, canary=rule))
    machine.delete(key)
    machine.ok(EndCanary(job_id=workflow.id, version=2, is_promoted=False))
    assert machine.view.deleted_approvers(workflow) == (key,)
