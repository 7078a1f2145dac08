"""What every vault promises to jobs, asked of each provider."""

from __future__ import annotations

import json
import logging
import queue
from collections.abc import Iterator
from pathlib import Path

import pytest
from structlog.testing import capture_logs

from engine.core.clock import SystemClock
from engine.core.errors import ChronosError
from engine.dispatch.secrets.substitution import SecretPending
from engine.dispatch.vaults.provider import providers
from engine.dispatch.vaults.vaults import Vaults
from engine.model.credentials.vault import Vault
from tests.kit.jobs import SECOND
from tests.kit.loop import Loop
from tests.kit.relay import Relay
from tests.kit.servers.redis import redis_server
from tests.kit.vaults import KeyValue, Peer, vaults

pytestmark = pytest.mark.external

VALUE = "canary-of-a-vault"
REFRESH, KEEP = 300 * SECOND, 3600 * SECOND


@pytest.fixture(scope="module")
def peers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, Peer]]:
    with vaults(tmp_path_factory.mktemp("vault")) as found:
        yield found


NAMES = (
    *("vault-kv2-approle", "vault-kv1-kubernetes", "vault-kv2-token"),
    *("aws", "aws-role", "google", "azure", "kubernetes"),
)

EXPIRING = ("vault-kv2-approle", "vault-kv1-kubernetes", "azure", "kubernetes")
"""Whose logins a test can end."""


@pytest.fixture(params=NAMES)
def peer(request: pytest.FixtureRequest, peers: dict[str, Peer]) -> Peer:
    return peers[request.param]


@pytest.fixture(scope="module")
def loop() -> Iterator[Loop]:
    loop = Loop()
    yield loop
    loop.close()


class Clock(SystemClock):
    """That of the machine; a test can let more time go by."""

    ahead_us = 0

    def monotonic_us(self) -> int:
        return super().monotonic_us() + self.ahead_us


class Bench:
    """A node's vaults, with one of them, `v`, behind a way that can be cut."""

    def __init__(self, peer: Peer, loop: Loop):
        self.peer, self.clock = peer, Clock()
        self.relay = Relay(loop, peer.port)
        self.vault = Vault(
            "v",
            peer.access(f"http://127.0.0.1:{self.relay.port}"),
            refresh_us=REFRESH,
            keep_us=KEEP,
        )
        self.vaults = self.another()

    def another(self) -> Vaults:
        return Vaults(lambda _: self.vault, self._local, self.clock)

    def _local(self, name: str) -> str:
        assert name == "file:/run/token"
        return str(self.peer.token)  # type: ignore[attr-defined]

    def get(self, field: str = "password", path: str = "") -> str:
        name = f"v/{path or self.peer.path}#{field}"
        try:
            return self.vaults.open(name).value
        except SecretPending as awaited:
            told: queue.SimpleQueue[str] = queue.SimpleQueue()
            awaited.then(told.put)
            if fault := told.get(timeout=30):
                raise ChronosError(fault) from None
            return self.vaults.open(name).value

    def fault(self, **what: str) -> str:
        with pytest.raises(ChronosError) as caught:
            self.get(**what)
        return str(caught.value)

    def pass_(self, us: int) -> None:
        self.clock.ahead_us += us


@pytest.fixture
def bench(peer: Peer, loop: Loop, caplog: pytest.LogCaptureFixture) -> Iterator[Bench]:
    """Nothing that anybody logs has a secret, nor a token that led to one."""
    caplog.set_level(logging.DEBUG, "httpx")
    with capture_logs() as logs:
        peer.put(VALUE)
        bench = Bench(peer, loop)
        yield bench
        bench.vaults.close()
        bench.relay.cut()
    said = caplog.text + str(logs)
    assert "canary" not in said
    assert bench.vault.access.password not in said


def test_every_provider_is_asked(peers: dict[str, Peer]) -> None:
    assert {name.partition("-")[0] for name in peers} == set(providers.names())


def test_a_field_and_the_whole_are_found(bench: Bench) -> None:
    assert bench.get() == VALUE
    assert json.loads(bench.get("")) == {"user": "ann", "password": VALUE}
    assert "has no field other" in bench.fault(field="other")


def test_what_is_not_there_is_said(bench: Bench) -> None:
    said = bench.fault(path=f"{bench.peer.path}-none")
    assert said.startswith("the vault v: there is no "), said


@pytest.mark.parametrize("peer", [one for one in NAMES if one != "aws-role"], indirect=True)
def test_who_is_not_known_gets_nothing(bench: Bench) -> None:
    assert bench.get() == VALUE
    wrong = "canary-wrong"
    if bench.vault.access.provider == "google":
        wrong = bench.peer.clouds.account(is_known=False)  # type: ignore[attr-defined]
    bench.vault = bench.vault._replace(access=bench.vault.access._replace(password=wrong))
    said = bench.fault()
    assert VALUE not in said
    assert wrong not in said


@pytest.mark.parametrize("peer", EXPIRING, indirect=True)
def test_a_login_that_ended_is_made_again(bench: Bench) -> None:
    assert bench.get() == VALUE
    bench.peer.expire()
    bench.pass_(REFRESH)
    bench.peer.put(f"{VALUE}-2")
    assert bench.get() == f"{VALUE}-2"


def test_a_new_value_is_sent_once_the_old_one_is_over(bench: Bench) -> None:
    assert bench.get() == VALUE
    bench.peer.put(f"{VALUE}-2")
    assert bench.get() == VALUE
    bench.pass_(REFRESH)
    assert bench.get() == f"{VALUE}-2"


def test_an_outage_is_bridged_for_as_long_as_the_owner_allows(bench: Bench) -> None:
    assert bench.get() == VALUE
    bench.relay.cut()
    bench.pass_(REFRESH)
    assert bench.get() == VALUE
    bench.pass_(KEEP)
    assert "no answer" in bench.fault()
    bench.peer.put(f"{VALUE}-2")
    bench.relay.open()
    bench.pass_(10 * SECOND)
    assert bench.get() == f"{VALUE}-2"


def test_without_a_value_an_outage_is_said(bench: Bench, loop: Loop) -> None:
    bench.relay.cut()
    assert "no answer" in bench.fault()
    assert "no answer" in loop.run(bench.vaults.check("v"))
    bench.relay.open()
    assert loop.run(bench.vaults.check("v")) == ""


def test_what_is_lent_is_renewed_and_replaced_once_it_ends(
    peers: dict[str, Peer], loop: Loop, tmp_path: Path
) -> None:
    peer = peers["vault-kv2-token"]
    assert isinstance(peer, KeyValue)
    ask, database = peer.server.ask, redis_server(tmp_path, "--requirepass", "canary").start()
    place = {"host": "127.0.0.1", "port": database.port, "tls": False}
    login = {"username": "default", "password": "canary"}
    ask("POST", "sys/mounts/redis", type="database")
    plugin = {"plugin_name": "redis-database-plugin", "allowed_roles": "*"}
    ask("POST", "redis/config/cache", **plugin, **place, **login)
    role = {"db_name": "cache", "creation_statements": '["+@read"]', "default_ttl": "60s"}
    ask("POST", "redis/roles/jobs", **role, max_ttl="600s")
    bench = Bench(peer, loop)
    try:
        path = "redis/creds/jobs"
        user = bench.get("username", path)
        assert bench.get("password", path)
        assert user == bench.get("username", path), "both are of one login"
        bench.pass_(50 * SECOND)
        assert bench.get("username", path) == user, "it was lent for longer"
        ask("PUT", f"sys/leases/revoke-prefix/{path}")
        bench.pass_(50 * SECOND)
        assert bench.get("username", path) != user
    finally:
        bench.vaults.close()
        bench.relay.cut()
        ask("DELETE", "sys/mounts/redis")
        database.stop()
