"""Programs that declare things, as Terraform does, find them as they wrote them."""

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


def lacks(document: dict[str, Any], written: dict[str, Any]) -> list[str]:
    """The fields that are not as they were written."""
    return [
        name
        for name, value in written.items()
        if (lacks(document[name], value) if isinstance(value, dict) else document[name] != value)
    ]


@pytest.mark.parametrize(
    ("path", "document", "change"),
    [("jobs", JOB, {"timeout": "2m"}), ("semaphores", SEMAPHORE, {"permits": 4})],
    ids=["job", "semaphore"],
)
async def test_a_thing_is_created_kept_changed_adopted_and_destroyed(
    client: httpx.AsyncClient, path: str, document: dict[str, Any], change: dict[str, Any]
) -> None:
    created = await client.post(f"/api/v1/{path}", json=document)
    assert created.status_code == 201, created.text
    place = created.headers["Location"]
    read = await client.get(place)
    assert lacks(read.json()["data"], document) == []
    assert read.json() == created.json()

    same = await client.put(place, json=document)
    assert (same.status_code, same.json()) == (200, read.json())
    assert (await client.get(place)).headers["ETag"] == read.headers["ETag"]

    changed = await client.put(
        place, json=document | change, headers={"If-Match": read.headers["ETag"]}
    )
    assert changed.status_code == 200, changed.text
    assert lacks(changed.json()["data"], document | change) == []
    late = await client.put(place, json=document, headers={"If-Match": read.headers["ETag"]})
    assert late.status_code == 409

    adopted = await client.get(f"/api/v1/{path}/ops/{document['name']}")
    assert adopted.json() == (await client.get(place)).json()
    assert adopted.json()["data"].get("id") == created.json()["data"].get("id")

    assert (await client.delete(place)).status_code == 200
    assert [(await client.get(place)).status_code, (await client.delete(place)).status_code] == [
        404,
        404,
    ]
