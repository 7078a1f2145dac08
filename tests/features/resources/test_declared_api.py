"""Tests that declarative clients such as Terraform read back what they wrote."""

from __future__ import annotations

from typing import Any

import httpx
import pytest

JOB = {
    "name": "nightly",
    "namespace": "ops",
    "schedule": "0 2 * * *",
    "timezone": "Europe/Berlin",
    "webhook": {"url": "https://example.org/run?a=1", "method": "POST", "headers": {"X-Team": "a"}},
    "timeout": "1m",
    "retry_policy": {"max_attempts": 5, "initial_interval": "1m30s"},
    "tags": {"team": "ops"},
    "enabled": True,
}
SEMAPHORE = {"name": "db-load", "namespace": "ops", "permits": 3}


def differing_fields(document: dict[str, Any], written: dict[str, Any]) -> list[str]:
    """Return the names of the fields that differ from what was written."""
    return [
        name
        for name, value in written.items()
        if (
            differing_fields(document[name], value)
            if isinstance(value, dict)
            else document[name] != value
        )
    ]


@pytest.mark.parametrize(
    ("path", "document", "change"),
    [("jobs", JOB, {"timeout": "2m"}), ("semaphores", SEMAPHORE, {"permits": 4})],
    ids=["job", "semaphore"],
)
async def test_a_resource_is_created_read_updated_imported_and_deleted(
    client: httpx.AsyncClient, path: str, document: dict[str, Any], change: dict[str, Any]
) -> None:
    created = await client.post(f"/api/v1/{path}", json=document)
    assert created.status_code == 201, created.text
    location = created.headers["Location"]
    read = await client.get(location)
    assert differing_fields(read.json()["data"], document) == []
    assert read.json() == created.json()

    same = await client.put(location, json=document)
    assert (same.status_code, same.json()) == (200, read.json())
    assert (await client.get(location)).headers["ETag"] == read.headers["ETag"]

    changed = await client.put(
        location, json=document | change, headers={"If-Match": read.headers["ETag"]}
    )
    assert changed.status_code == 200, changed.text
    assert differing_fields(changed.json()["data"], document | change) == []
    late = await client.put(location, json=document, headers={"If-Match": read.headers["ETag"]})
    assert late.status_code == 409

    adopted = await client.get(f"/api/v1/{path}/ops/{document['name']}")
    assert adopted.json() == (await client.get(location)).json()
    assert adopted.json()["data"].get("id") == created.json()["data"].get("id")

    assert (await client.delete(location)).status_code == 200
    assert [
        (await client.get(location)).status_code,
        (await client.delete(location)).status_code,
    ] == [
        404,
        404,
    ]
