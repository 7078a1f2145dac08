"""Edits of saved queries, including those that 0.1.2 stored."""

import json

import pytest

from engine.model.saved_query import SavedQuery
from engine.state.messages.queries import SaveQuery
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import open_api_node

URL = "/api/v1/queries/mine"


@pytest.fixture
def earlier(api_node):
    """A query of 0.1.2 at version 3."""
    for number in (1, 2, 3):
        api_node.store.apply(SaveQuery(query=SavedQuery(name="mine", sql=f"SELECT {number}")))


async def edit(client, version, **fields):
    """Replace the query, and return its new version or the error code."""
    body = (await client.put(URL, json=fields, headers={"If-Match": str(version)})).json()
    return body["data"]["version"] if body["success"] else body["error"]["code"]


async def test_an_earlier_query_continues_its_versions(api_node, client, earlier):
    assert await edit(client, 3, sql="SELECT 3") == 3
    assert await edit(client, 3, sql="SELECT $n", parameters=[{"name": "n", "default": 4}]) == 4
    assert (await client.post(f"{URL}/run", json={})).json()["data"]["rows"] == [[4]]
    assert await edit(client, 1, sql="SELECT 'stale'") == "CONFLICT"
    assert await edit(client, 4, sql="SELECT 5", namespace="web") == 5
    assert not api_node.store.view.saved_query("mine")


async def test_an_applied_query_continues_the_versions_of_an_earlier_one(client, earlier):
    document = {"kind": "query", "name": "mine", "sql": "SELECT 4"}
    await client.post("/api/v1/apply", json={"documents": [document]})
    assert (await client.get(URL)).json()["data"]["version"] == 4


async def test_moving_a_query_needs_the_permission_to_update_in_both_namespaces(tmp_path):
    async with open_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        api_node.store.apply(SaveQuery(query=SavedQuery(name="mine", sql="SELECT 1")))
        role = {"name": "editor", "permissions": ["execution:read", "query:update"]}
        assert (await client.post("/api/v1/roles", json=role, headers=bearer(ADMIN))).is_success
        outsider = await issue_key(client, "eve", ["editor"], "web")
        editor = await issue_key(client, "ann", ["editor"], "default", "web")
        moved = {"sql": "SELECT 2", "namespace": "web"}
        assert (await client.put(URL, json=moved, headers=outsider)).is_client_error
        response = await client.put(URL, json=moved, headers=editor)
        assert response.is_success, response.text
        assert (await client.get("/api/v1/queries/default/mine", headers=editor)).status_code == 404
        assert (await client.delete(URL, headers=editor)).status_code == 403


@pytest.mark.parametrize("fields", [{}, {"version": 1}, {"namespace": "web"}])
def test_saving_replaces_the_query_of_that_name_in_any_namespace(run, fields):
    for document in ({"namespace": "shop", "sql": "SELECT 1"}, {"sql": "SELECT 2", **fields}):
        saved = run("query", "save", "-f", "-", stdin=json.dumps({"name": "mine", **document}))
    assert saved.stdout == "mine saved, version 2\n"
    query = json.loads(run("query", "show", "mine", "-o", "json").stdout)
    assert (query["sql"], query["namespace"]) == ("SELECT 2", fields.get("namespace", "default"))


@pytest.mark.parametrize("is_earlier", [False, True])
@pytest.mark.parametrize("user", ["report_definitions", "jobs"])
async def test_a_query_in_use_is_neither_deleted_nor_moved(api_node, client, user, is_earlier):
    if is_earlier:
        api_node.store.apply(SaveQuery(query=SavedQuery(name="mine", sql="SELECT 1")))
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
