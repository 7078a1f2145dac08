"""Tests for rotating the encryption key."""

from __future__ import annotations

import shutil

import pytest
from msgspec import structs

from app.auth.sealed import SealedTokens
from app.auth.sessions import Sessions
from app.node.callback_tokens import SealedCallbacks, attempt_of
from app.node.keyring import Keyring
from engine.state.messages.encryption import ReencryptValues, RotateEncryptionKey
from engine.state.rules.encryption import ciphertext_digest, ciphertexts_of
from tests.kit.api_node import open_api_node

pytestmark = pytest.mark.slow
SECRET, PASSWORD = "secret/default/hook", "a password from before"


async def send(client, path, method="POST", **body):
    response = await client.request(method, f"/api/v1/{path}", json=body)
    assert response.is_success, response.text
    return response.json()["data"]


async def test_the_old_key_neither_reads_current_values_nor_issues_tokens(tmp_path, monkeypatch):
    monkeypatch.setattr("app.features.secrets.rotation_writes.BATCH_BYTES", 1)
    async with open_api_node(tmp_path / "node") as (api_node, client):
        view, keyring = api_node.store.view, api_node.keyring
        await send(client, "secrets", name="hook", value="s3cret")
        await send(client, "connections", name="db", url="http://db", username="u", password="p")
        await send(client, "users", name="ann", roles=["admin"])
        await send(client, "users/ann/-/password", "PUT", password=PASSWORD)
        before, backed_up = view.resources(), view.resource(SECRET).sealed["value"]
        old = Keyring(shutil.copy(tmp_path / "node/secrets.key", tmp_path / "old.key"))

        async def accepted(issuer):
            session = await Sessions(issuer, api_node.clock).begin("ann")
            code = await SealedTokens(issuer, api_node.clock).write("code", ["ann"], 10**10)
            callback = SealedCallbacks(issuer, "").for_attempt("exe_1", 1).token
            return [
                Sessions(keyring, api_node.clock).read(session),
                SealedTokens(keyring, api_node.clock).read("code", code),
                attempt_of(callback, keyring),
            ]

        assert all(await accepted(old))
        result = await send(client, "secrets/-/rotate-key")
        assert (result["reencrypted"], result["unreadable"]) == (3, [])
        assert not any(await accepted(old))
        assert all(await accepted(keyring))
        for earlier, resource in zip(before, view.resources(), strict=True):
            assert structs.replace(resource, sealed=earlier.sealed, own=earlier.own) == earlier
            assert old.is_missing_key(ciphertexts_of(resource).values())
        assert await api_node.context.accounts.verify_password("ann", PASSWORD, "")
        assert keyring.open(backed_up, f"{SECRET}.value") == "s3cret"
        assert keyring.sign(b"head") != old.sign(b"head")
        assert api_node.history.wait_for(api_node.store.index, 60)
        assert result["key"] in (await client.get("/api/v1/audit")).text


async def test_a_value_that_is_edited_during_a_rotation_keeps_the_edit(tmp_path):
    async with open_api_node(tmp_path) as (api_node, client):
        await send(client, "secrets", name="hook", value="first")
        digest = ciphertext_digest(api_node.store.view.resource(SECRET).sealed["value"])
        await send(client, "secrets/default/hook", "PUT", name="hook", value="second")
        edited = api_node.store.view.resource(SECRET)
        api_node.store.apply(ReencryptValues(values={digest: "outdated"}))
        assert api_node.store.view.resource(SECRET) == edited


async def test_a_rotation_replaces_an_active_key_that_is_lost(tmp_path):
    async with open_api_node(tmp_path) as (api_node, client):
        await send(client, "secrets", name="hook", value="first")
        digest = ciphertext_digest(api_node.store.view.resource(SECRET).sealed["value"])
        api_node.store.apply(RotateEncryptionKey(key="lost"))
        api_node.store.apply(ReencryptValues(values={digest: "lost.AAAA"}))
        response = await client.post("/api/v1/secrets", json={"name": "new", "value": "v"})
        assert (response.status_code, "rotate-key" in response.text) == (503, True)
        assert (await send(client, "secrets/-/rotate-key"))["unreadable"] == [f"{SECRET}.value"]
        await send(client, "secrets", name="new", value="v")
