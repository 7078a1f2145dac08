"""A team maintains its command jobs and adds its workers, within the limits of its namespace."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path
from typing import Any

import httpx
import pytest
from msgspec import structs

from engine.state.messages.jobs import UpdateJob
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node

DUMP = "jobs/shop/dump"


class Shop:
    """The namespace `shop`, with the keys `root` and `ann`, who administers the namespace."""

    def __init__(self, api_node: ApiNode, client: httpx.AsyncClient):
        self.api_node, self.client, self.keys = api_node, client, {"root": bearer(ADMIN)}
        self.warnings = ""

    async def call(self, user: str, request: str, status: int = 0, /, **body: Any) -> Any:
        method, path = request.split()
        response = await self.client.request(
            method, f"/api/v1/{path}", json=body or None, headers=self.keys[user]
        )
        assert response.status_code == status if status else response.is_success, response.text
        self.warnings = response.headers.get("X-Chronos-Warnings", "")
        return response.json()["data"] if response.is_success else response.text

    async def add(self, name: str = "dump", status: int = 0, **options: Any) -> Any:
        job = {"name": name, "namespace": "shop", "schedule": "0 2 * * *", "enabled": True}
        dispatch = {"type": "command", "command": {"run": "dump", **options}}
        return await self.call("root", "POST jobs", status, **job, dispatch=dispatch)

    def options(self) -> dict[str, Any]:
        job = self.api_node.store.view.job("shop/dump")
        assert job is not None
        assert job.spec.target is not None
        return job.spec.target.options


@pytest.fixture
async def shop(tmp_path: Path) -> AsyncIterator[Shop]:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        opened = Shop(api_node, client)
        opened.keys["ann"] = await issue_key(client, "ann", ["namespace:admin"], "shop")
        yield opened


def running(text: str) -> dict[str, Any]:
    return {"type": "command", "command": {"run": text}}


async def test_a_team_changes_when_its_command_runs_but_not_what(shop: Shop) -> None:
    await shop.add()
    edit = {"schedule": "5 2 * * *", "timeout": "1h", "tags": {"a": "b"}, "description": "Dumps."}
    assert (await shop.call("ann", f"PATCH {DUMP}", **edit))["schedule"] == "5 2 * * *"
    refusal = await shop.call("ann", f"PATCH {DUMP}", 403, dispatch=running("other"))
    assert "may not change the target of a job that runs commands: it needs command:run" in refusal
    await shop.call("ann", f"POST {DUMP}/canary", 403, changes={"dispatch": running("other")})
    assert shop.options() == {"run": "dump"}


async def test_a_rollback_or_promotion_needs_the_permission_for_another_command(shop: Shop) -> None:
    await shop.add()
    await shop.call("root", f"PATCH {DUMP}", dispatch=running("second"))
    await shop.call("ann", f"POST {DUMP}/canary", changes={"timeout": "1h"})
    await shop.call("ann", f"POST {DUMP}/canary/promote")
    await shop.call("ann", f"POST {DUMP}/rollback/2")
    await shop.call("ann", f"POST {DUMP}/rollback/1", 403)
    await shop.call("root", f"POST {DUMP}/canary", changes={"dispatch": running("third")})
    await shop.call("ann", f"POST {DUMP}/canary/promote", 403)


async def test_a_team_reruns_a_command_with_more_time_but_no_other_values(shop: Shop) -> None:
    await shop.add(env={"TABLE": "${{ inputs.table }}"})
    await shop.call("root", f"PATCH {DUMP}", inputs=[{"name": "table", "default": "a"}])
    await shop.call("ann", f"POST {DUMP}/trigger", 403, inputs={"table": "b"})
    run = await trigger(shop)
    shop.api_node.finish(run)
    rerun = f"POST executions/{run}/replay"
    await shop.call("ann", rerun, 403, change={"timeout": "1h", "options": {"run": "other"}})
    await shop.call("ann", rerun, change={"timeout": "1h"})


async def test_a_team_applies_a_night_plan_with_commands(shop: Shop) -> None:
    for name in "abc":
        await shop.add(name)
    plan = await shop.call("ann", "POST night/plan", hours="01:00-04:00")
    done = await shop.call("ann", "POST night/apply", moves=plan["moves"])
    assert len(done["changed"]) == len(plan["moves"]) > 0
    await shop.call("ann", "POST balance/undo", batch=done["batch"])


@pytest.mark.parametrize(
    ("kind", "body"),
    [
        ("placement", {"tags": {"tier": "gold"}}),
        ("plugin", {"tags": ["tier:gold"], "module": "0" * 64}),
        ("policy", {"tags": ["tier=gold"], "namespaces": ["sh*"]}),
    ],
)
async def test_a_tag_that_selects_a_rule_needs_the_permission(
    shop: Shop, kind: str, body: dict[str, Any]
) -> None:
    await shop.add()
    await shop.call("root", f"PATCH {DUMP}", tags={"tier": "gold"})
    rule = Draft(kind=kind, namespace="", name="gold", body=body)
    shop.api_node.store.apply(ApplyResources(save=(rule,)))
    await shop.call("ann", f"PATCH {DUMP}", tags={"other": "tag"})
    assert f"a {kind} selects" in await shop.call("ann", f"PATCH {DUMP}", 403, tags={"tier": "tin"})


async def test_an_edit_cannot_bring_back_a_command_that_was_just_replaced(
    shop: Shop, monkeypatch: pytest.MonkeyPatch
) -> None:
    await shop.add()
    store, propose = shop.api_node.store, shop.api_node.store.propose

    async def after_another_edit(command: Any, **how: Any) -> Any:
        if isinstance(command, UpdateJob) and command.spec.target:
            target = structs.replace(command.spec.target, options={"run": "fixed"})
            store.apply(structs.replace(command, spec=structs.replace(command.spec, target=target)))
        return await propose(command, **how)

    monkeypatch.setattr(store, "propose", after_another_edit)
    job = await shop.call("ann", f"GET {DUMP}")
    del job["version"]
    await shop.call("ann", f"PUT {DUMP}", 409, **job | {"timeout": "1h"})
    assert shop.options() == {"run": "fixed"}


# ---- allowed machines ----------------------------------------------------------------------------

OWN = {"type": "own_workers"}
DB1 = {"host": "db1"}
AS_SHOP = {"type": "shared_workers", "labels": DB1, "users": ["shop"], "modes": ["sandbox"]}


async def allow(shop: Shop, *machines: dict[str, Any]) -> None:
    await shop.call("root", "POST namespaces", name="shop", allowed_machines=machines)


async def start_worker(shop: Shop, name: str, *namespaces: str) -> None:
    """Register a worker with host=db1. Without namespaces, it serves the whole cluster."""
    shop.keys[name] = await issue_key(shop.client, name, ["worker"], *namespaces)
    await shop.call(name, f"PUT workers/{name}", session="s", labels=DB1, places=2)


async def trigger(shop: Shop) -> str:
    run: str = (await shop.call("ann", f"POST {DUMP}/trigger"))["id"]
    shop.api_node.begin(run)
    return run


async def claimed(shop: Shop, worker: str) -> list[str]:
    response = await shop.call(worker, f"POST workers/{worker}/claim", session="s", turn=1)
    return [order["execution_id"] for order in response.get("orders", ())]


@pytest.mark.parametrize(
    "options",
    [
        {},
        {"user": "shop", "mode": "sandbox"},
        {"labels": {"host": "db2"}, "user": "shop", "mode": "sandbox"},
        {"labels": DB1, "mode": "sandbox"},
        {"labels": DB1, "user": "zebra", "mode": "sandbox"},
        {"labels": DB1, "user": "shop"},
    ],
)
async def test_a_command_outside_the_list_is_refused(shop: Shop, options: dict[str, Any]) -> None:
    await allow(shop, AS_SHOP)
    refusal = await shop.add(status=409, **options)
    assert "allows only shared workers with host=db1, as shop, in the mode sandbox" in refusal
    await shop.add(labels=DB1, user="shop", mode="sandbox")


async def test_the_list_holds_for_steps_containers_moves_and_overrides(shop: Shop) -> None:
    await allow(shop, AS_SHOP, {"type": "nodes", "modes": ["sandbox"]})
    job = {"name": "a", "namespace": "shop", "schedule": "@daily"}
    nodes = {"load": {"type": "script", "config": {"run": "load"}}}
    assert "nodes.load.config" in await shop.call("root", "POST workflows", 409, **job, nodes=nodes)
    container = {"type": "container", "container": {"image": "alpine"}}
    await shop.call("root", "POST jobs", 409, **job, dispatch=container)
    await shop.call("root", "POST jobs", **job | {"namespace": "free"}, dispatch=container)
    await shop.call("root", "PATCH jobs/free/a", 409, namespace="shop")
    await shop.add(mode="sandbox")
    run = await trigger(shop)
    shop.api_node.finish(run)
    rerun = f"POST executions/{run}/replay"
    await shop.call("root", rerun, 409, change={"options": {"mode": "host"}})
    await shop.call("root", rerun, change={"options": {"run": "other"}})


async def test_a_team_cannot_change_its_list(shop: Shop) -> None:
    await allow(shop, AS_SHOP)
    shop.keys["adam"] = await issue_key(shop.client, "adam", ["admin", "namespace:admin"], "shop")
    await shop.call("adam", "PUT namespaces/shop", 403, allowed_machines=[])
    await shop.call("adam", "DELETE namespaces/shop", 403)


async def test_a_later_list_warns_and_fails_the_runs_that_violate_it(shop: Shop) -> None:
    await shop.add(labels=DB1)
    await start_worker(shop, "shared")
    await allow(shop, OWN)
    assert "the runs of 1 job will fail (dump)" in shop.warnings
    await shop.add("another", 409, labels=DB1)
    await shop.call("ann", f"PATCH {DUMP}", schedule="@hourly")
    run = await trigger(shop)
    assert await claimed(shop, "shared") == []
    ended = await shop.call("ann", f"GET executions/{run}")
    assert ended["status"] == "failed"
    assert "the namespace shop does not allow commands on the worker shared" in ended["error"]


@pytest.mark.parametrize(
    ("machine", "permitted", "other"),
    [(OWN, "own", "shared"), ({"type": "shared_workers", "labels": DB1}, "shared", "own")],
)
async def test_equal_labels_do_not_bring_a_run_to_another_type_of_worker(
    shop: Shop, machine: dict[str, Any], permitted: str, other: str
) -> None:
    await allow(shop, machine)
    await shop.add(labels=DB1)
    await start_worker(shop, "own", "shop")
    await start_worker(shop, "shared", "shop", "zebra")
    run = await trigger(shop)
    assert await claimed(shop, other) == []
    await shop.call(permitted, f"DELETE workers/{permitted}?session=s")
    assert await claimed(shop, other) == [], "the permitted worker may only be restarting"
    await shop.call(permitted, f"PUT workers/{permitted}", session="s", labels=DB1, places=2)
    assert await claimed(shop, permitted) == [run]


async def test_a_personal_key_for_two_namespaces_makes_no_shared_worker(shop: Shop) -> None:
    await allow(shop, {"type": "shared_workers"})
    await shop.add(labels=DB1)
    await shop.call("root", "POST users", name="adam", roles=["admin"], namespaces=["shop", "lab"])
    key = await shop.call("root", "POST keys", name="adam", owner="adam")
    shop.keys["adam"] = bearer(key["secret"])
    await shop.call("adam", "PUT workers/adam", session="s", labels=DB1, places=2)
    await trigger(shop)
    assert await claimed(shop, "adam") == []


@pytest.mark.parametrize(
    "machine", [{}, {"type": "nodes", "labels": DB1}, OWN | {"users": ["*"]}, OWN | {"users": [""]}]
)
async def test_an_entry_that_would_be_misread_is_refused(shop: Shop, machine: Any) -> None:
    await shop.call("root", "POST namespaces", 400, name="shop", allowed_machines=[machine])


# ---- a team's own workers ------------------------------------------------------------------------


async def test_a_team_adds_a_worker_that_gets_only_its_runs(shop: Shop) -> None:
    key = await shop.call("ann", "POST keys", name="own", roles=["worker"], namespaces=["shop"])
    shop.keys["own"] = bearer(key["secret"])
    await shop.call("own", "PUT workers/own", session="s", labels=DB1, places=2)
    dispatch = {"type": "command", "command": {"run": "dump", "labels": DB1}}
    job = {"name": "dump", "namespace": "zebra", "schedule": "@daily", "dispatch": dispatch}
    await shop.call("root", "POST jobs", **job)
    shop.api_node.begin((await shop.call("root", "POST jobs/zebra/dump/trigger"))["id"])
    await shop.add(labels=DB1)
    run = await trigger(shop)
    assert await claimed(shop, "own") == [run]


async def test_a_team_gains_nothing_else_through_a_worker_key(shop: Shop) -> None:
    await shop.call("root", "POST roles", name="scripts", permissions=["worker:run", "command:run"])
    for key in (
        {"roles": ["worker"]},
        {"roles": ["worker"], "namespaces": ["zebra"]},
        {"roles": ["worker"], "namespaces": ["shop", "zebra"]},
        {"roles": ["worker"], "namespaces": ["shop"], "certificate": "db1"},
        {"roles": ["scripts"], "namespaces": ["shop"]},
    ):
        await shop.call("ann", "POST keys", 403, name="own", **key)
    await shop.call("ann", "POST keys", name="own", roles=["worker"], namespaces=["shop"])
    await shop.call("ann", "PATCH keys/own", 403, namespaces=["shop", "zebra"])
    await shop.call("ann", "PUT workers/own", 403, session="s", labels=DB1, places=2)
    await shop.call("root", "POST roles", name="no-workers", denied=["worker:run"])
    shop.keys["bob"] = await issue_key(
        shop.client, "bob", ["namespace:admin", "no-workers"], "shop"
    )
    await shop.call("bob", "POST keys", 403, name="other", roles=["worker"], namespaces=["shop"])


async def test_a_worker_of_another_team_does_not_affect_a_run_by_its_labels(shop: Shop) -> None:
    await shop.add(labels=DB1)
    await start_worker(shop, "own", "shop")
    await start_worker(shop, "foreign", "zebra")
    await trigger(shop)
    response = await shop.call("own", "POST workers/own/claim", session="s", turn=1)
    assert (len(response["orders"]), response.get("fenced", [])) == (1, [])
