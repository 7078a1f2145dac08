"""An unresponsive vault does not affect other vaults."""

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

SILENT, HEALTHY = "silent", "well"


@pytest.fixture
def vaults(monkeypatch: pytest.MonkeyPatch) -> Iterator[Vaults]:
    """Two vaults on the same server. The DNS lookup of the first one hangs."""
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

    instance = Vaults(find, str, SystemClock())
    yield instance
    over.set()
    instance.close()
    clouds.stop()


def test_a_hanging_dns_lookup_does_not_block_other_vaults(vaults: Vaults) -> None:
    for number in range(50):
        with pytest.raises(SecretPending):
            vaults.open(f"{SILENT}/default/db{number}#password")
    secret = asyncio.run(await_secrets(lambda: vaults.open(f"{HEALTHY}/default/db#password")))
    assert secret.value == "canary"


def test_logins_are_renewed_despite_an_unresponsive_vault(
    vaults: Vaults, monkeypatch: pytest.MonkeyPatch
) -> None:
    renewed: set[str] = set()
    both_are_known = threading.Event()

    async def keep_up(provider: KubernetesSecrets) -> None:
        if both_are_known.is_set():
            renewed.add(provider.access.url.split(".")[0])
            if SILENT in provider.access.url:
                await asyncio.Event().wait()

    monkeypatch.setattr(KubernetesSecrets, "keep_up", keep_up)
    monkeypatch.setattr(vaults_module, "SWEEP_S", 0.05)
    monkeypatch.setattr(vaults_module, "CHECK_TIMEOUT_S", 0.05)
    monkeypatch.setattr(vaults_module, "FETCH_TIMEOUT_S", 3600.0)
    for name in (SILENT, HEALTHY):
        asyncio.run(vaults.check(name))
    both_are_known.set()
    wait_for(lambda: renewed == {f"http://{SILENT}", f"http://{HEALTHY}"})
