"""Tests that the mobile web app is public but its data requires authentication."""

from __future__ import annotations

import re
from pathlib import Path

from app.config.load import load_config
from tests.kit.api_node import scratch_api_node


async def test_the_page_is_public_but_incidents_require_a_key(
    tmp_path: Path,
) -> None:
    keys = [{"name": "ops", "key": "k" * 16}]
    settings = {"cluster": {"data_dir": str(tmp_path)}, "auth": {"type": "api_key", "keys": keys}}
    async with scratch_api_node(tmp_path, load_config(None, settings)) as (_, client):
        page = await client.get("/phone")
        assert page.status_code == 200
        assert "default-src 'none'" in page.headers["content-security-policy"]
        named = set(re.findall(r'(?:src|href)="([^"]+)"', page.text))
        assert len(named) == 4
        for path in (*named, "phone/worker.js"):
            assert (await client.get(f"/{path}")).status_code == 200, path
        assert (await client.get("/api/v1/incidents")).status_code == 401
