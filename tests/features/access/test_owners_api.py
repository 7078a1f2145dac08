"""Tests that resources which act across namespaces use their owner's current permissions."""

# ruff: noqa: F811  # a fixture is imported

from __future__ import annotations

import pytest

from app.features.notifications.rules import rules_of
from app.features.notifications.sending import Undelivered
from app.node.health import suspension_alarms
from engine.core.alarms import AlarmCode
from engine.guard.caller import Caller
from engine.guard.delegation import OWNED_KINDS
from engine.model.kinds import KINDS, Spec
from engine.state.messages.audit import ErasePerson
from engine.state.snapshot import decode_state, encode_state
from tests.kit.access import bearer
from tests.kit.features.access import (
    JOB,
    URL,
    teams,  # noqa: F401
)
from tests.kit.steps import advance

RUN_PAYROLL = {"type": "job", "config": {"job": "alpha/payroll"}}
WORKFLOW = {"name": "x", "namespace": "beta", "nodes": {"pay": RUN_PAYROLL}}
TRIGGER = {"name": "x", "namespace": "beta", "job": "alpha/payroll"}
SUBSCRIPTION = {
    "name": "x",
    "namespace": "beta",
    "event_types": ["chronos.*"],
    "namespaces": ["alpha"],
    "url": URL,
}
REPORT = {"type": "report", "report": {"kind": "weekly", "namespace": "alpha"}}
CROSS_NAMESPACE_CASES = {
    "workflow": ("workflows", WORKFLOW, "job:trigger"),
    "trigger": ("triggers", TRIGGER, "job:trigger"),
    "subscription": ("subscriptions", SUBSCRIPTION, "execution:read"),
    "rule": ("rules", {"name": "x", "namespace": "beta", "jobs": ["alpha/*"]}, "execution:read"),
    "report": (
        "jobs",
        {"name": "x", "namespace": "beta", "schedule": "@daily", "dispatch": REPORT},
        "execution:read",
    ),
    "dependency": (
        "jobs",
        JOB | {"dependencies": {"depends_on": ["alpha/payroll"]}},
        "execution:read",
    ),
    "secret": (
        "jobs",
        JOB | {"webhook": {"url": URL, "body": "${secret:alpha/token}"}},
        "secret:use",
    ),
}
EVENT = {"id": "1", "source": "/test", "type": "test", "data": {"path": "admin"}}


async def test_everything_that_crosses_a_namespace_is_suspended_and_resumed(teams):
    for name, (plural, document, _) in CROSS_NAMESPACE_CASES.items():
        await teams.post(plural, document | {"name": name}, by="ann")
    await teams.post("jobs", JOB | {"name": "local"}, by="ann")
    await teams.monitor.review()
    assert not teams.view.suspensions()

    await teams.set_role("ann", None)
    for name, (plural, _, permission) in CROSS_NAMESPACE_CASES.items():
        path = f"{'jobs' if plural == 'workflows' else plural}/beta/{name}"
        expected = f"suspended: its owner ann no longer has {permission} in the namespace alpha"
        assert await teams.reason(path) == expected
    assert "rule/beta/rule" not in {rule.key for rule in rules_of(teams.view)}
    assert not teams.view.is_active(teams.view.resource("subscription/beta/subscription"))
    (alarm,) = suspension_alarms(teams.view)
    assert alarm.code == AlarmCode.RESOURCES_SUSPENDED
    state = teams.api_node.replica._state
    assert decode_state(encode_state(state)).ownerships == state.ownerships

    await teams.set_role("ann", None, team="beta")
    assert await teams.reason("jobs/beta/local") == ""
    await teams.set_role("ann", "operator")
    assert not teams.view.suspensions()


async def test_suspended_job_runs_neither_on_schedule_nor_manually(teams):
    await teams.post("workflows", WORKFLOW | {"schedule": "@daily", "enabled": True}, by="ann")
    await teams.set_role("ann", None)
    for caller in ("ann", "root"):
        refused = await teams.call("POST", "workflows/beta/x/trigger", {}, by=caller)
        assert refused.status_code == 409
        assert "chronosctl access owner transfer" in refused.text
    job = await teams.ok("GET", "jobs/beta/x")
    assert job["next_run"] is None
    suspension = teams.view.held_at(teams.view.job("beta/x"), teams.view.next_us(job["id"]))
    assert suspension.reason == job["suspended_reason"]
    await teams.ok("PUT", "jobs/beta/x", job | {"description": "can be sent back"})


async def test_open_run_stays_suspended_after_its_step_is_edited_out(teams):
    await teams.post("workflows", WORKFLOW, by="ann")
    await teams.post("workflows/beta/x/trigger", {}, by="ann")
    harmless = {"pay": {"type": "http", "config": {"url": URL}}}
    await teams.set_role("ann", None)
    await teams.ok("PUT", "workflows/beta/x", WORKFLOW | {"nodes": harmless}, by="ann")
    await teams.monitor.review()
    assert teams.view.suspensions()
    assert advance(teams.api_node) == []


async def test_suspended_trigger_starts_nothing_and_reports_the_reason(teams):
    await teams.post("triggers", TRIGGER | {"debounce": "10s"}, by="ann")
    await teams.post("events", EVENT, by="ann")
    await teams.set_role("ann", None)
    (gathered,) = teams.start_batches()
    assert "its owner ann no longer has job:trigger" in gathered.error
    sent = await teams.post("events", EVENT | {"id": "2"}, by="ann")
    (result,) = sent["events"][0]["results"]
    assert not result["execution_id"]
    assert result["reason"].startswith("suspended")


async def test_a_suspended_webhook_is_refused_so_that_it_can_be_sent_again(teams):
    await teams.post("triggers", TRIGGER | {"webhook": "token", "secret": "t" * 20}, by="ann")
    await teams.set_role("ann", None)
    response = await teams.client.post("/hooks/beta/x", json={}, headers=bearer("t" * 20))
    assert response.status_code == 409


async def test_a_suspended_channel_is_sent_nothing(teams):
    await teams.ok("PATCH", "users/ann", {"roles": ["operator"]})
    await teams.post("channels", {"name": "all", "address": URL}, by="ann")
    await teams.ok("PATCH", "users/ann", {"roles": []})
    await teams.monitor.review()
    with pytest.raises(Undelivered, match="the channel is suspended"):
        teams.api_node.sender.test("channel/default/all", "root", 0)


async def test_only_those_who_may_read_the_events_can_resend_them(teams):
    await teams.post("subscriptions", SUBSCRIPTION, by="ann")
    path = "subscriptions/beta/x/-/resend"
    assert (await teams.call("POST", path, {}, by="dev")).status_code == 403
    await teams.post(path, {}, by="bob")


async def test_a_transfer_needs_an_administrator_and_a_permitted_owner(teams):
    await teams.post("workflows", WORKFLOW, by="ann")
    await teams.post("triggers", TRIGGER, by="ann")
    await teams.ok("DELETE", "users/ann")
    await teams.monitor.review()
    transfer = "owners/-/transfer"
    for body, caller, status in (
        ({"from": "ann", "to": "bob"}, "bob", 403),
        ({"from": "ann", "to": "dev"}, "root", 409),
        ({"from": "ann", "to": "nobody"}, "root", 404),
        ({"from": "anne", "to": "bob"}, "root", 404),
        ({"resources": ["job/beta/y"], "to": "bob"}, "root", 404),
        ({"to": "bob"}, "root", 400),
    ):
        assert (await teams.call("POST", transfer, body, by=caller)).status_code == status
    await teams.post(transfer, {"resources": ["job/beta/x"], "to": "bob"})
    assert list(teams.view.suspensions()) == ["trigger/beta/x"]
    await teams.post(transfer, {"from": "ann", "to": "bob"})
    await teams.monitor.review()
    assert not teams.view.suspensions()
    assert await teams.owners() == {"job/beta/x": "bob", "trigger/beta/x": "bob"}


async def test_only_a_change_of_behavior_changes_the_owner(teams):
    await teams.post("workflows", WORKFLOW, by="ann")
    await teams.post("subscriptions", SUBSCRIPTION, by="ann")
    await teams.ok("PATCH", "jobs/beta/x", {"schedule": "@daily"})
    await teams.ok("PATCH", "subscriptions/beta/x", {"enabled": False, "description": "off"})
    assert set((await teams.owners()).values()) == {"ann"}
    await teams.ok("PUT", "workflows/beta/x", WORKFLOW | {"nodes": {"a": RUN_PAYROLL}}, by="bob")
    await teams.ok("PATCH", "subscriptions/beta/x", {"url": f"{URL}/bob"}, by="bob")
    assert set((await teams.owners()).values()) == {"bob"}
    await teams.ok("DELETE", "jobs/beta/x")
    await teams.ok("DELETE", "subscriptions/beta/x")
    assert teams.view.ownerships() == {}


async def test_a_teammate_can_edit_a_job_that_depends_on_a_namespace_they_cannot_read(teams):
    await teams.post("jobs", CROSS_NAMESPACE_CASES["dependency"][1] | {"enabled": False}, by="ann")
    await teams.ok("PATCH", "jobs/beta/x", {"webhook": {"url": f"{URL}/new"}}, by="dev")
    assert await teams.owners() == {"job/beta/x": "ann"}


async def test_a_teammate_can_disable_a_subscription_but_not_enable_or_redirect_it(teams):
    await teams.post("subscriptions", SUBSCRIPTION, by="ann")
    path = "subscriptions/beta/x"
    await teams.ok("PATCH", path, {"enabled": False}, by="dev")
    for changes in ({"enabled": True}, {"url": f"{URL}/dev"}):
        assert (await teams.call("PATCH", path, changes, by="dev")).status_code == 403


async def test_the_list_shows_only_what_the_caller_may_see(teams):
    await teams.post("triggers", {"name": "y", "namespace": "alpha", "job": "beta/z"}, by="ann")
    await teams.post("triggers", TRIGGER, by="ann")
    assert await teams.owners(by="dev") == {"trigger/beta/x": "ann"}


async def test_a_service_key_owns_what_it_saves_and_can_be_rotated(teams):
    key = await teams.post("keys", {"name": "ci", "roles": ["developer"]})
    teams.keys["ci"] = bearer(key["secret"])
    await teams.post("triggers", TRIGGER, by="ci")
    await teams.post("keys/ci/-/rotate")
    await teams.monitor.review()
    assert await teams.reason("triggers/beta/x") == ""
    await teams.ok("DELETE", "keys/ci")
    await teams.monitor.review()
    assert "its owner key:ci" in await teams.reason("triggers/beta/x")


async def test_git_managed_resource_uses_the_permissions_of_its_repository(teams):
    await teams.ok("PATCH", "users/ann", {"roles": ["admin"]})
    repository = {"name": "ops", "url": f"{URL}/ops.git", "namespaces": ["alpha", "beta"]}
    await teams.post("repositories", repository, by="ann")
    await teams.api_node.gate.resources.apply(
        [(KINDS["trigger"], TRIGGER)], actor=Caller("repository:ops"), request_id="sync"
    )
    await teams.ok("PATCH", "repositories/ops", {"namespaces": ["beta"]}, by="ann")
    await teams.monitor.review()
    assert "its owner repository:ops" in await teams.reason("triggers/beta/x")

    await teams.ok("PATCH", "repositories/ops", repository, by="ann")
    await teams.ok("PATCH", "users/ann", {"roles": []})
    for _ in range(2):
        await teams.monitor.review()
    assert set(teams.view.suspensions()) == {"repository//ops", "trigger/beta/x"}

    await teams.ok("DELETE", "repositories/ops")
    await teams.monitor.review()
    assert await teams.owners() == {"trigger/beta/x": "ann"}
    assert not teams.view.suspensions()


async def test_resource_from_an_earlier_release_keeps_running_and_gets_an_owner(teams):
    await teams.post("workflows", WORKFLOW, by="ann")
    await teams.post("triggers", TRIGGER, by="bob")
    teams.api_node.replica._state.ownerships.clear()
    await teams.set_role("bob", None)
    assert await teams.owners() == {"job/beta/x": "ann", "trigger/beta/x": ""}
    assert not teams.view.suspensions()
    await teams.ok("PATCH", "triggers/beta/x", {"description": "reviewed"}, by="ann")
    await teams.monitor.review()
    await teams.set_role("ann", None)
    assert list(teams.view.suspensions()) == [teams.view.job("beta/x").id]


@pytest.mark.slow
async def test_erasing_an_owner_removes_the_name_and_keeps_the_suspension(teams):
    await teams.post("triggers", TRIGGER, by="ann")
    for team in ("alpha", "beta"):
        await teams.set_role("ann", None, team=team)
    await teams.ok("DELETE", "users/ann")
    await teams.api_node.gate.proposer.propose(ErasePerson(name="ann"), "root", "erase")
    await teams.monitor.review()
    (reason,) = teams.view.suspensions().values()
    assert "ann" not in reason


def test_every_cross_namespace_kind_is_owned_or_cluster_scoped():
    reaching = {
        name
        for name, kind in KINDS.items()
        for method in ("reads", "starts", "uses", "asks")
        if getattr(kind.spec, method) is not getattr(Spec, method)
        and kind.spec.__module__.startswith("engine.")
    }
    assert reaching - OWNED_KINDS == {"backup", "budget", "cluster", "depot", "region"}


# ---- inputs ---------------------------------------------------------------------------------


def job_with_inputs(source, **webhook):
    url = f"{URL}/${{{{ {source}.path }}}}"
    return JOB | {"name": "taking", "concurrency": "allow", "webhook": {"url": url} | webhook}


PASS_INPUTS = {"type": "job", "config": {"job": "taking", "inputs": {"path": "admin"}}}
INPUT_SOURCES = {
    "workflows": ("inputs", {"name": "x", "namespace": "beta", "nodes": {"a": PASS_INPUTS}}),
    "triggers": ("event.data", {"name": "x", "namespace": "beta", "job": "taking"}),
}


@pytest.mark.parametrize("plural", INPUT_SOURCES)
async def test_passing_inputs_needs_the_permissions_of_a_manual_run(teams, plural):
    source, document = INPUT_SOURCES[plural]
    document = document | {"enabled": False}
    await teams.post("jobs", job_with_inputs(source))
    await teams.post(plural, document, by="dev")

    await teams.ok("PUT", "jobs/beta/taking", job_with_inputs(source, body="${secret:token}"))
    await teams.monitor.review()
    (reason,) = teams.view.suspensions().values()
    assert reason.endswith("dev no longer has secret:use in the namespace beta")
    refused = await teams.call("POST", plural, document | {"name": "y"}, by="dev")
    assert refused.status_code == 403
    assert "secret:use" in refused.text
    await teams.post(plural, document | {"name": "y"}, by="ann")


async def test_the_inputs_of_a_workflow_need_the_permissions_of_the_steps_that_take_them(teams):
    request = {"url": URL, "body": "${{ inputs.path }} ${secret:token}"}
    common = {"namespace": "beta", "inputs": {"path": "orders"}, "concurrency": "allow"}
    call = {"type": "sub_workflow", "config": {"workflow": "inner", "inputs": {"path": "x"}}}
    nodes = {"inner": {"type": "http", "config": request}, "outer": call}
    for name, node in nodes.items():
        await teams.post("workflows", common | {"name": name, "nodes": {"a": node}})
        path = f"workflows/beta/{name}/trigger"
        refused = await teams.call("POST", path, {"inputs": {"path": "admin"}}, by="dev")
        assert refused.status_code == 403
        assert "secret:use" in refused.text
        await teams.post(path, {"inputs": {"path": "admin"}}, by="ann")
        await teams.post(path, {"inputs": {"path": "orders"}}, by="dev")
    await teams.post("triggers", {"name": "x", "namespace": "beta", "job": "outer"}, by="dev")


NO_ADMIN_PATH = {
    "name": "no-admin",
    "type": "job",
    "action": "deny",
    "rules": [
        {
            "message": "stay out of /admin",
            "condition": {"field": "webhook.url", "operator": "not_contains", "value": "/admin"},
        }
    ],
}


async def test_step_inputs_are_checked_against_policies(teams):
    await teams.post("policies", NO_ADMIN_PATH)
    await teams.post("jobs", job_with_inputs("inputs"))
    await teams.post("workflows", INPUT_SOURCES["workflows"][1])
    run = await teams.post("workflows/beta/x/trigger", {})
    assert advance(teams.api_node) == []
    assert teams.api_node.history.wait_for(teams.api_node.store.index, 60)
    assert "stay out of /admin" in (await teams.ok("GET", f"executions/{run['id']}"))["error"]


async def test_event_values_are_checked_against_policies(teams):
    await teams.post("policies", NO_ADMIN_PATH)
    await teams.post("jobs", job_with_inputs("event.data"))
    await teams.post("triggers", INPUT_SOURCES["triggers"][1])
    await teams.post("events", [EVENT, EVENT | {"id": "2", "data": {"path": "orders"}}])
    denied, allowed = teams.start_batches()
    teams.api_node.prepare()
    assert teams.api_node.history.wait_for(teams.api_node.store.index, 60)
    assert "stay out of /admin" in (await teams.ok("GET", f"executions/{denied.id}"))["reason"]
    assert teams.view.execution(allowed.id).change.url == f"{URL}/orders"


# ---- permissions of single writes -----------------------------------------------------------


async def test_a_moved_job_needs_permission_for_the_connection_of_its_new_namespace(teams):
    await teams.set_role("ann", "developer")
    for namespace in ("alpha", "beta"):
        await teams.post("connections", {"name": "q", "namespace": namespace, "url": "redis://q"})
    dispatch = {"type": "redis", "redis": {"connection": "q", "key": "c"}}
    job = {"name": "x", "namespace": "beta", "schedule": "@daily", "dispatch": dispatch}
    await teams.post("jobs", job | {"enabled": False}, by="ann")
    refused = await teams.call("PATCH", "jobs/beta/x", {"namespace": "alpha"}, by="ann")
    assert refused.status_code == 403
    assert "connection:use" in refused.text


async def test_rolling_out_a_command_needs_permission_to_run_commands(teams):
    def command(text):
        dispatch = {"type": "command", "command": {"run": text, "labels": {"pool": "a"}}}
        return {"name": "x", "namespace": "beta", "schedule": "@daily", "dispatch": dispatch}

    await teams.post("jobs", command("true"))
    await teams.post("jobs/beta/x/canary", {"changes": command("false")})
    refused = await teams.call("POST", "jobs/beta/x/canary/promote", {}, by="dev")
    assert refused.status_code == 403
    assert "command:run" in refused.text
    await teams.post("jobs/beta/x/canary/rollback", {}, by="dev")


async def test_each_workflow_of_a_batch_is_checked(teams):
    def workflow(name, job):
        nodes = {"a": {"type": "job", "config": {"job": job}}}
        dispatch = {"type": "workflow", "workflow": {"nodes": nodes}}
        fields = {"namespace": "beta", "schedule": "@manually", "enabled": False}
        return {"name": name, "dispatch": dispatch} | fields

    jobs = [workflow("a", "local"), workflow("b", "alpha/payroll")]
    refused = await teams.call("POST", "jobs/batch", {"jobs": jobs}, by="dev")
    assert refused.status_code == 403
    assert "job:trigger in the namespace alpha" in refused.text
