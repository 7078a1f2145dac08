"""Keys of the cluster for tests: each with a role in some namespaces."""

from __future__ import annotations

from typing import Any

import httpx

from app.config.load import Config, load_config

ADMIN = "an-administrator's-key"


def guarded(data_dir: str, **more: Any) -> Config:
    """The settings of a node that asks for keys, and `more`."""
    auth = {"type": "api_key", "keys": [{"name": "root", "key": ADMIN}]}
    return load_config(None, {"cluster": {"data_dir": data_dir}, "auth": auth} | more)


def bearer(text: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {text}"}


async def give_key(
    client: httpx.AsyncClient, name: str, roles: list[str], *namespaces: str
) -> dict[str, str]:
    """Make a key; the header that shows it."""
    body = {"name": name, "roles": roles, "namespaces": list(namespaces)}
    answer = await client.post("/api/v1/keys", json=body, headers=bearer(ADMIN))
    assert answer.status_code == 201, answer.text
    return bearer(answer.json()["data"]["secret"])
