"""Tests that loading the demo company is refused before anything is written."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import httpx
import pytest

from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, scratch_api_node
from tests.kit.sizes import sampled

LOAD = "/api/v1/demo?company=true&history=1d"
JOB = {"schedule": "@daily", "webhook": {"url": "http://127.0.0.1:9/run"}}


def contents(api_node: ApiNode) -> list[Any]:
    view = api_node.store.view
    return [*view.jobs(), *view.resources(), *view.calendars()]


@pytest.mark.parametrize(
    ("path", "document", "conflict"),
    sampled(
        [
            ("jobs", {"name": "mine", "namespace": "demo-shop", **JOB}, "namespace demo-shop"),
            ("namespaces", {"name": "demo-data"}, "namespace demo-data"),
            ("budgets", {"name": "demo-company", "amount": 1}, "budget demo-company"),
            ("calendars", {"name": "demo-bank-holidays"}, "calendar demo-bank-holidays"),
            (
                "queries",
                {"name": "mine", "namespace": "demo-shop", "sql": "SELECT 1"},
                "namespace demo-shop",
            ),
        ],
        quick=2,
    ),
)
async def test_a_users_own_name_is_neither_taken_over_nor_cleared(
    api_node: ApiNode, client: httpx.AsyncClient, path: str, document: dict[str, Any], conflict: str
) -> None:
    assert (await client.post(f"/api/v1/{path}", json=document)).status_code == 201
    before = contents(api_node)
    response = await client.post(LOAD)
    assert response.status_code == 409
    assert conflict in response.json()["error"]["message"]
    assert (await client.delete("/api/v1/demo")).json()["data"] == {
        "deleted": 0,
        "history": "stays",
    }
    assert contents(api_node) == before


async def test_a_caller_without_a_permission_is_refused(tmp_path: Path) -> None:
    async with scratch_api_node(tmp_path, config_with_auth(str(tmp_path))) as (api_node, client):
        role = {"name": "almost-admin", "permissions": ["*"], "denied": ["budget:create"]}
        await client.post("/api/v1/roles", json=role, headers=bearer(ADMIN))
        developer = await issue_key(client, "developer", ["developer"], "demo-shop")
        almost_admin = await issue_key(client, "almost", ["almost-admin"])
        before = contents(api_node)
        for headers, missing in ((developer, "it needs"), (almost_admin, "needs budget:create")):
            response = await client.post(LOAD, headers=headers)
            assert response.status_code == 403
            assert missing in response.json()["error"]["message"]
        assert contents(api_node) == before
