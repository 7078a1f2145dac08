"""Tests for resolving a job's secrets and connections on the dispatching node."""

from __future__ import annotations

from pathlib import Path

import pytest

from app.config.load import load_config
from app.node.credential_resolver import CredentialResolver
from engine.dispatch.http.outbound import HttpSettings
from tests.kit.api_node import open_api_node


async def test_secrets_are_resolved_from_every_source(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SLACK", "of-this-machine")
    allowed = load_config(None, {"dispatcher": {"secrets": {"env": ["SLACK"]}}}).dispatcher
    used: list[str] = []
    async with open_api_node(tmp_path) as (api_node, client):
        opener = CredentialResolver(
            api_node.store.view,
            api_node.keyring,
            api_node.clock,
            allowed.secrets,
            HttpSettings(),
            used.append,
        )
        await client.post("/api/v1/secrets", json={"name": "key", "value": "of-the-cluster"})
        server = {"name": "mq", "url": "https://mq.example", "password": "s3cret"}
        await client.post("/api/v1/connections", json=server)
    assert opener.secret("default/key").value == "of-the-cluster"
    assert opener.secret("env:SLACK").value == "of-this-machine"
    assert opener.connection("default/mq").password == "s3cret"
    assert used == ["env:SLACK"]
