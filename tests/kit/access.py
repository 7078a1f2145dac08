"""Helpers that create API keys with roles in given namespaces."""

from __future__ import annotations

from typing import Any

import httpx

from app.config.load import Config, load_config

ADMIN = "an-administrator's-key"


def config_with_auth(data_dir: str, **more: Any) -> Config:
    """Return the settings of a node that requires API keys, plus the sections in `more`."""
    auth = {"type": "api_key", "keys": [{"name": "root", "key": ADMIN}]}
    return load_config(None, {"cluster": {"data_dir": data_dir}, "auth": auth} | more)


def bearer(text: str) -> dict[str, str]:
    return {"Authorization": f"Bearer {text}"}


async def issue_key(
    client: httpx.AsyncClient, name: str, roles: list[str], *namespaces: str
) -> dict[str, str]:
    """Create an API key and return its Authorization header."""
    body = {"name": name, "roles": roles, "namespaces": list(namespaces)}
    response = await client.post("/api/v1/keys", json=body, headers=bearer(ADMIN))
    assert response.status_code == 201, response.text
    return bearer(response.json()["data"]["secret"])
