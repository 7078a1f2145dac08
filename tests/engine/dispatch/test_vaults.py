"""A vault that is silent, and others beside it."""

from __future__ import annotations

import asyncio
import socket
import threading
from collections.abc import Iterator
from typing import Any

import pytest

from engine.core.clock import SystemClock
from engine.dispatch.secrets.substitution import SecretPending, await_secrets
from engine.dispatch.vaults import vaults as vaults_module
from engine.dispatch.vaults.providers.kubernetes import KubernetesSecrets
from engine.dispatch.vaults.vaults import Vaults
from engine.model.credentials.vault import Vault, VaultAccess
from tests.kit.cluster import wait_for
from tests.kit.servers.clouds import Clouds

SILENT, WELL = "silent", "well"


@pytest.fixture
def vaults(monkeypatch: pytest.MonkeyPatch) -> Iterator[Vaults]:
    """Two whose names lead to the same server; nobody says where the first is."""
    clouds, look_up, over = Clouds(), socket.getaddrinfo, threading.Event()
    clouds.secrets["default/db"] = {"password": "canary"}
    token = clouds.token()

    def answer(host: Any, *args: Any, **how: Any) -> Any:
        name = host.decode() if isinstance(host, bytes) else host
        if name == f"{SILENT}.test":
            over.wait()
        return look_up("127.0.0.1" if name.endswith(".test") else host, *args, **how)

    monkeypatch.setattr(socket, "getaddrinfo", answer)
    monkeypatch.setenv("no_proxy", "*")

    def find(name: str) -> Vault:
        url = f"http://{name}.test:{clouds.port}"
        return Vault(name, VaultAccess("kubernetes", url, password=token))

    made = Vaults(find, str, SystemClock())
    yield made
    over.set()
    made.close()
    clouds.stop()


def test_a_name_that_nobody_answers_for_keeps_no_other_vault_waiting(vaults: Vaults) -> None:
    for number in range(50):
        with pytest.raises(SecretPending):
            vaults.open(f"{SILENT}/default/db{number}#password")
    found = asyncio.run(await_secrets(lambda: vaults.open(f"{WELL}/default/db#password")))
    assert found.value == "canary"


def test_logins_go_on_beside_a_vault_that_is_silent(
    vaults: Vaults, monkeypatch: pytest.MonkeyPatch
) -> None:
    kept: set[str] = set()
    both_are_known = threading.Event()

    async def keep_up(provider: KubernetesSecrets) -> None:
        if both_are_known.is_set():
            kept.add(provider.access.url.split(".")[0])
            if SILENT in provider.access.url:
                await asyncio.Event().wait()

    monkeypatch.setattr(KubernetesSecrets, "keep_up", keep_up)
    monkeypatch.setattr(vaults_module, "SWEEP_S", 0.05)
    monkeypatch.setattr(vaults_module, "CHECK_TIMEOUT_S", 0.05)
    monkeypatch.setattr(vaults_module, "FETCH_TIMEOUT_S", 3600.0)
    for name in (SILENT, WELL):
        asyncio.run(vaults.check(name))
    both_are_known.set()
    wait_for(lambda: kept == {f"http://{SILENT}", f"http://{WELL}"})
