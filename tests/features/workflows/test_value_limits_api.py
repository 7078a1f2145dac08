"""The limits on a workflow's inputs and variables."""

import json

import pytest

NODES = {"a": {"type": "join"}}
DEEP = json.loads("[" * 201 + "]" * 201)


@pytest.mark.parametrize("field", ["inputs", "variables"])
async def test_new_values_are_limited_and_stored_ones_keep_working(client, set_limit, field):
    document = {"name": "w", "nodes": NODES, field: {"v": "a" * 200}}
    created = await client.post("/api/v1/workflows", json=document)
    path = f"/api/v1/workflows/{created.json()['data']['id']}"
    set_limit("INPUT_VALUES", 100)
    assert (await client.put(path, json=document | {"description": "edited"})).is_success
    assert (await client.post(f"{path}/trigger")).is_success
    for value, reason in (("b" * 200, "limit of 100 bytes"), (DEEP, "limit of 200 levels")):
        edit = await client.put(path, json=document | {field: {"v": value}})
        run = await client.post(f"{path}/trigger", json={"inputs": {"v": value}})
        for response in (edit, run):
            assert (response.status_code, reason in response.text) == (400, True)
