"""Edits of saved queries, including those that 0.1.2 stored."""

import json

import pytest

from app.features.sql.saved_queries import built_in_names, is_reserved
from engine.state.entry import Entry, encode
from engine.state.messages.cluster import Barrier
from engine.state.messages.queries import SaveQuery
from engine.state.migrations.saved_queries import SavedQuery
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import open_api_node

URL = "/api/v1/queries/mine"
FULL_URL = "/api/v1/queries/default/mine"


def store_as_earlier_release(api_node, name, versions):
    store = api_node.store
    for number in range(1, versions + 1):
        store.index += 1
        command = SaveQuery(query=SavedQuery(name=name, sql=f"SELECT {number}"))
        entry = Entry(at=store.now_us(), actor="ann", request_id="", command=command, level=4)
        api_node.replica.apply(store.index, encode(entry))
    store.apply(Barrier())


@pytest.fixture
def earlier(api_node):
    """A query of 0.1.2 at version 3."""
    store_as_earlier_release(api_node, "mine", 3)


async def edit(client, version, **fields):
    """Replace the query, and return its new version or the error code."""
    url = FULL_URL if "namespace" in fields else URL
    body = (await client.put(url, json=fields, headers={"If-Match": str(version)})).json()
    return body["data"]["version"] if body["success"] else body["error"]["code"]


async def test_an_earlier_query_continues_its_versions(client, earlier):
    assert await edit(client, 3, sql="SELECT 3") == 3
    assert await edit(client, 3, sql="SELECT $n", parameters=[{"name": "n", "default": 4}]) == 4
    assert (await client.post(f"{URL}/run", json={})).json()["data"]["rows"] == [[4]]
    assert await edit(client, 1, sql="SELECT 'stale'") == "CONFLICT"
    assert await edit(client, 4, sql="SELECT 5", namespace="web") == 5


async def test_an_earlier_query_keeps_its_name_if_a_built_in_one_has_it_now(api_node, client):
    name = next(filter(is_reserved, built_in_names()))
    store_as_earlier_release(api_node, name, 1)
    assert (await client.get(f"/api/v1/queries/{name}")).json()["data"]["sql"] == "SELECT 1"


async def test_an_applied_query_continues_the_versions_of_an_earlier_one(client, earlier):
    document = {"kind": "query", "name": "mine", "sql": "SELECT 4"}
    await client.post("/api/v1/apply", json={"documents": [document]})
    assert (await client.get(URL)).json()["data"]["version"] == 4


async def test_moving_a_query_needs_the_permission_to_update_in_both_namespaces(tmp_path):
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        store_as_earlier_release(api_node, "mine", 1)
        role = {"name": "editor", "permissions": ["execution:read", "query:update"]}
        assert (await client.post("/api/v1/roles", json=role, headers=bearer(ADMIN))).is_success
        outsider = await issue_key(client, "eve", ["editor"], "web")
        editor = await issue_key(client, "ann", ["editor"], "default", "web")
        moved = {"sql": "SELECT 2", "namespace": "web"}
        assert (await client.put(FULL_URL, json=moved, headers=outsider)).is_client_error
        response = await client.put(FULL_URL, json=moved, headers=editor)
        assert response.is_success, response.text
        assert (await client.get("/api/v1/queries/default/mine", headers=editor)).status_code == 404
        assert (await client.delete(URL, headers=editor)).status_code == 403


@pytest.mark.parametrize("fields", [{}, {"version": 1}, {"namespace": "web"}])
def test_saving_leaves_the_query_of_that_name_in_another_namespace(run, fields):
    for document in ({"namespace": "shop", "sql": "SELECT 1"}, {"sql": "SELECT 2", **fields}):
        saved = run("query", "save", "-f", "-", stdin=json.dumps({"name": "mine", **document}))
    assert saved.stdout == ("" if "version" in fields else "mine saved, version 1\n")
    assert json.loads(run("query", "show", "shop/mine", "-o", "json").stdout)["sql"] == "SELECT 1"


@pytest.mark.parametrize("is_earlier", [False, True])
@pytest.mark.parametrize("user", ["report_definitions", "jobs"])
async def test_a_query_in_use_is_neither_deleted_nor_moved(api_node, client, user, is_earlier):
    if is_earlier:
        store_as_earlier_release(api_node, "mine", 1)
    else:
        await client.post("/api/v1/queries", json={"name": "mine", "sql": "SELECT 1"})
    job = {"schedule": "@daily", "dispatch": {"type": "report", "report": {"kind": "default/mine"}}}
    fields = job if user == "jobs" else {"queries": ["mine"]}
    assert (await client.post(f"/api/v1/{user}", json={"name": "daily", **fields})).is_success
    refused = await client.delete(URL)
    assert (refused.status_code, "default/daily" in refused.text) == (409, True)
    assert await edit(client, 1, sql="SELECT 1", namespace="web") == "CONFLICT"
    assert (await client.get("/api/v1/queries/web/mine")).status_code == 404
    assert (await client.delete(f"/api/v1/{user}/default/daily")).is_success
    assert (await client.delete(URL)).is_success
