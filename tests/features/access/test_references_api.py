"""Tests that a new user or role inherits nothing, and that references do not bind another team."""

from __future__ import annotations

import pytest

from app.features.notifications.rules import rules_of
from app.writes.refused import Refused
from app.writes.step_approvals import check_approver
from engine.state.entry import Entry, encode
from engine.state.messages.resources import ApplyResources
from tests.kit.access import bearer
from tests.kit.features.access import JOB, PAYROLL, URL, teams

__all__ = ["teams"]
WARNINGS = "X-Chronos-Warnings"
RULE = {"name": "spy", "namespace": "beta", "jobs": ["beta/*"], "channels": ["alpha/pager"]}
ROTA = {"name": "spy", "namespace": "beta", "channels": ["alpha/pager"], "since": "2026-01-01"}


async def create_user(teams, name, **fields):
    response = await teams.call("POST", "users", {"name": name, **fields})
    key = await teams.post("keys", {"name": f"{name}-new", "owner": name})
    teams.keys[name] = bearer(key["secret"])
    return response


async def may_run_payroll(teams, user):
    return (await teams.call("POST", "jobs/alpha/payroll/trigger", {}, by=user)).is_success


def delete_as_earlier_release(teams, *keys):
    store = teams.api_node.store
    store.index += 1
    command = ApplyResources(delete=keys)
    entry = Entry(at=store.now_us(), actor="root", request_id="", command=command, level=4)
    teams.api_node.replica.apply(store.index, encode(entry))
    assert teams.api_node.history.wait_for(store.index, 60)


async def test_a_new_user_inherits_nothing_from_a_deleted_one(teams):
    await teams.post("jobs", JOB | {"dependencies": ["alpha/payroll"]}, by="ann")
    posted = await teams.post("comments", {"about": "job/beta/x", "text": "Mine."}, by="ann")
    await teams.ok("DELETE", "users/ann")
    await create_user(teams, "ann", roles=["viewer"], namespaces=["beta"])
    assert not await may_run_payroll(teams, "ann")

    await teams.ok("PATCH", "users/ann", {"roles": ["developer"], "namespaces": []})
    await teams.monitor.review()
    assert "ann, who was deleted," in await teams.reason("jobs/beta/x")
    path = f"comments/{posted['comments'][0]['id']}?about=job/beta/x"
    assert (await teams.call("DELETE", path, by="ann")).status_code == 403


async def test_members_that_an_earlier_release_left_behind_are_not_inherited(teams):
    await teams.set_role("cy", "operator")
    delete_as_earlier_release(teams, "user//ann", "key//ann-laptop")
    assert "does not take its place" in (await create_user(teams, "ann")).headers[WARNINGS]
    assert not await may_run_payroll(teams, "ann")

    await create_user(teams, "cy")
    assert await may_run_payroll(teams, "cy"), "a team may be created before its members"
    await teams.ok("DELETE", "users/cy")
    await teams.set_role("cy", "operator")
    await create_user(teams, "cy")
    assert await may_run_payroll(teams, "cy"), "also if the name was used before"


async def test_comments_move_with_their_job(teams):
    await teams.post("comments", {"about": "job/alpha/payroll", "text": "Careful."}, by="ann")
    await teams.post("rules", {"name": "r", "namespace": "alpha", "jobs": ["alpha/payroll"]})
    move = "PUT", "jobs/alpha/payroll", PAYROLL | {"namespace": "beta"}
    assert "the rule alpha/r" in (await teams.call(*move)).json()["error"]["message"]
    await teams.ok("DELETE", "rules/alpha/r")
    await teams.ok(*move)
    listed = await teams.ok("GET", "comments?about=job/beta/payroll", by="dev")
    assert [comment["text"] for comment in listed["comments"]] == ["Careful."]


async def test_a_move_is_refused_while_expressions_name_the_job(teams):
    identity = (await teams.ok("GET", "jobs/alpha/payroll"))["id"]
    await teams.post("jobs", PAYROLL | {"name": "next"})
    events = {"namespace": "alpha", "event_types": ["chronos.job.*"]}
    for name, fields in {
        "chain": {"filter": "event.data.job == 'payroll'"},
        "steps": {"sequence": ['event.source == "/jobs/alpha/payroll"'], "within": "1h"},
        "by-id": {"filter": f"event.data.job_id == '{identity}'"},
        "other": {"filter": "event.data.job == 'payroll-2'"},
        "external": {"filter": "event.data.job == 'payroll'", "event_types": ["order"]},
    }.items():
        await teams.post("triggers", events | {"name": name, "job": "next"} | fields)
    feed = {"name": "feed", "namespace": "gamma", "namespaces": ["*"], "url": URL}
    await teams.post("subscriptions", events | feed | {"filter": "event.subject == 'payroll'"})

    async def readers(fields, **caller):
        path = f"jobs/{identity}?dry_run=true"
        error = (await teams.call("PUT", path, PAYROLL | fields, **caller)).json()["error"]
        details = error["details"] if error else ()
        return {problem["reason"].partition(" names ")[0] for problem in details}

    assert await readers({"name": "pay"}) == set()  # they follow a rename
    moved = {"name": "pay", "namespace": "beta"}
    triggers = {f"the trigger alpha/{name}" for name in ("chain", "steps", "by-id")}
    assert await readers(moved) == {*triggers, "the subscription gamma/feed"}
    assert await readers({"namespace": "beta"}) == triggers  # the subscription reads all
    await teams.set_role("ann", "admin")
    await teams.post(
        "subscriptions",
        events | feed | {"name": "start", "filter": "event.subject.startsWith('payroll')"},
    )
    assert await readers({"name": "pay"}, by="ann") == {"a job or resource"}


@pytest.mark.parametrize(("plural", "document"), [("rules", RULE), ("rotas", ROTA)])
async def test_a_suspended_reference_neither_blocks_nor_is_named(teams, plural, document):
    await teams.post("channels", {"name": "pager", "namespace": "alpha", "address": URL})
    await teams.post(plural, document, by="ann")
    await teams.post("jobs", JOB | {"name": "spy", "dependencies": ["alpha/payroll"]}, by="ann")
    await teams.set_role("bob", None, team="beta")
    paths = ("channels/alpha/pager", "jobs/alpha/payroll")
    for path in paths:
        refused = await teams.call("DELETE", path, by="bob")
        assert refused.status_code == 409
        assert "spy" not in refused.text
        assert "beta" not in refused.text
        assert "beta/spy" in (await teams.call("DELETE", path)).text
    key = f"{plural[:-1]}/beta/spy"
    assert (await teams.ok("GET", paths[0]))["used_by"] == [key]

    await teams.set_role("ann", None)
    assert "no longer has channel:read in the namespace alpha" in teams.view.suspension(key)
    assert await teams.owners() == {key: "ann", "job/beta/spy": "ann"}
    assert key not in {rule.key for rule in rules_of(teams.view)}
    assert (await teams.ok("GET", paths[0]))["used_by"] == []
    for path in paths:
        await teams.ok("DELETE", path, by="bob")
    await teams.set_role("ann", "operator")
    assert "alpha/pager was deleted" in await teams.reason(f"{plural}/beta/spy")
    assert "alpha/payroll was deleted" in await teams.reason("jobs/beta/spy")


async def test_a_misspelled_role_is_refused_and_a_later_one_is_accepted(teams):
    for plural, fields, meant in (
        ("teams", {"members": {"ann": "veiwer"}}, "viewer"),
        ("keys", {"roles": ["opperator"]}, "operator"),
    ):
        refused = await teams.call("POST", plural, {"name": "typo", **fields})
        assert (refused.status_code, f"did you mean {meant}?" in refused.text) == (400, True)
    early = await teams.call("POST", "users", {"name": "cy", "roles": ["reviewer"]})
    assert (early.status_code, "no role reviewer" in early.headers[WARNINGS]) == (201, True)
    documents = [
        {"kind": "team", "name": "t", "members": {"dan": "veiwer"}},
        {"kind": "user", "name": "dan"},
        {"kind": "role", "name": "veiwer"},
    ]
    await teams.post("apply", {"documents": documents})


@pytest.mark.parametrize("is_team_deleted", [False, True])
async def test_a_rollback_does_not_restore_a_deleted_member(teams, is_team_deleted):
    members = {"cy": "operator", "eve": "operator"}
    await create_user(teams, "cy")
    await teams.post("teams", {"name": "t", "namespaces": ["alpha"], "members": members})
    await create_user(teams, "eve")
    if is_team_deleted:
        await teams.ok("DELETE", "teams/t")
    await teams.ok("DELETE", "users/cy")
    await create_user(teams, "cy")
    restored = await teams.call("POST", "teams/t/-/rollback/1")
    assert "the user cy of version 1 was deleted" in restored.headers[WARNINGS]
    assert not await may_run_payroll(teams, "cy")
    assert await may_run_payroll(teams, "eve"), "a team may be created before its members"


async def test_a_rollback_does_not_give_a_key_a_new_role_or_owner(teams):
    role = {"name": "custom", "permissions": ["job:read"]}
    await teams.post("roles", role)
    await teams.post("keys", {"name": "k", "roles": ["custom", "viewer"]})
    await teams.ok("DELETE", "roles/custom")
    await teams.post("roles", role)
    restored = await teams.post("keys/k/-/rollback/1", None)
    assert restored["resource"]["roles"] == ["deleted:custom", "viewer"]

    await teams.ok("DELETE", "users/ann")
    await create_user(teams, "ann")
    refused = await teams.call("POST", "keys/ann-laptop/-/rollback/1")
    assert (refused.status_code, "create a new key" in refused.text) == (409, True)


async def test_a_rollback_warns_about_the_old_name_of_a_job(teams):
    await teams.post("rules", {"name": "r", "namespace": "alpha", "jobs": ["alpha/payroll"]})
    await teams.ok("PATCH", "jobs/alpha/payroll", {"name": "pay"})
    assert WARNINGS not in (await teams.call("POST", "rules/alpha/r/-/rollback/2")).headers
    restored = await teams.call("POST", "rules/alpha/r/-/rollback/1")
    assert "alpha/payroll matches no job" in restored.headers[WARNINGS]


@pytest.mark.parametrize("path", ["upgrade", "rollback"])
async def test_a_new_user_is_not_the_approver_of_an_earlier_version(teams, path):
    def workflow(approver):
        step = {"type": "approval", "config": {"approvers": [approver]}}
        return {"name": "w", "namespace": "alpha", "nodes": {"sign": step}}

    await teams.post("workflows", workflow("ann"))
    if path == "upgrade":
        delete_as_earlier_release(teams, "user//ann", "key//ann-laptop")
        assert "approvers of a workflow" in (await create_user(teams, "ann")).headers[WARNINGS]
    else:
        await teams.ok("PUT", "workflows/alpha/w", workflow("bob"))
        await teams.ok("DELETE", "users/ann")
        await create_user(teams, "ann")
        restored = await teams.call("POST", "jobs/alpha/w/rollback/1")
        assert "the approver ann of version 1 was deleted" in restored.headers[WARNINGS]
    with pytest.raises(Refused, match="must be approved by"):
        check_approver(teams.view, teams.view.job("alpha/w"), "sign", "ann")


async def test_a_new_team_does_not_approve_in_place_of_a_deleted_user(teams):
    step = {"type": "approval", "config": {"approvers": ["ann"]}}
    await teams.post("workflows", {"name": "w", "namespace": "alpha", "nodes": {"sign": step}})
    await teams.ok("DELETE", "users/ann")
    await teams.post("teams", {"name": "ann", "namespaces": ["alpha"], "members": {"cy": "viewer"}})
    with pytest.raises(Refused, match="an approver was deleted"):
        check_approver(teams.view, teams.view.job("alpha/w"), "sign", "cy")
