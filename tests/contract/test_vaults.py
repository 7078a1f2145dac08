"""Contract tests that every vault provider must pass."""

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
from tests.kit.certificates import Authority
from tests.kit.jobs import SECOND
from tests.kit.loop import Loop
from tests.kit.relay import Relay
from tests.kit.scripted_api import ApiResponse, scripted_api
from tests.kit.servers.redis import redis_server
from tests.kit.vaults import KeyValue, Peer, vaults

pytestmark = pytest.mark.external

VALUE = "canary-of-a-vault"
REFRESH, KEEP = 300 * SECOND, 3600 * SECOND


@pytest.fixture(scope="module")
def peers(tmp_path_factory: pytest.TempPathFactory) -> Iterator[dict[str, Peer]]:
    with vaults(tmp_path_factory.mktemp("vault")) as started:
        yield started


NAMES = (
    *("vault-kv2-approle", "vault-kv1-kubernetes", "vault-kv2-token"),
    *("aws", "aws-role", "google", "azure", "kubernetes"),
)

EXPIRING = ("vault-kv2-approle", "vault-kv1-kubernetes", "azure", "kubernetes")
"""Providers whose logins a test can expire."""


@pytest.fixture(params=NAMES)
def peer(request: pytest.FixtureRequest, peers: dict[str, Peer]) -> Peer:
    return peers[request.param]


@pytest.fixture(scope="module")
def loop() -> Iterator[Loop]:
    loop = Loop()
    yield loop
    loop.close()


class Clock(SystemClock):
    """The system clock, with an offset that tests can advance."""

    ahead_us = 0

    def monotonic_us(self) -> int:
        return super().monotonic_us() + self.ahead_us


class VaultHarness:
    """A node's vault client with one vault, `v`, behind a relay that can be cut."""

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
            errors: queue.SimpleQueue[str] = queue.SimpleQueue()
            awaited.then(errors.put)
            if error := errors.get(timeout=30):
                raise ChronosError(error) from None
            return self.vaults.open(name).value

    def fault(self, **what: str) -> str:
        with pytest.raises(ChronosError) as caught:
            self.get(**what)
        return str(caught.value)

    def pass_(self, us: int) -> None:
        self.clock.ahead_us += us


@pytest.fixture
def bench(peer: Peer, loop: Loop, caplog: pytest.LogCaptureFixture) -> Iterator[VaultHarness]:
    """A harness whose teardown checks that no secret or token was logged."""
    caplog.set_level(logging.DEBUG, "httpx")
    with capture_logs() as logs:
        peer.put(VALUE)
        bench = VaultHarness(peer, loop)
        yield bench
        bench.vaults.close()
        bench.relay.cut()
    logged = caplog.text + str(logs)
    assert "canary" not in logged
    assert bench.vault.access.password not in logged


def test_every_provider_is_covered(peers: dict[str, Peer]) -> None:
    assert {name.partition("-")[0] for name in peers} == set(providers.names())


def test_a_field_or_the_whole_secret_can_be_read(bench: VaultHarness) -> None:
    assert bench.get() == VALUE
    assert json.loads(bench.get("")) == {"user": "ann", "password": VALUE}
    assert "has no field other" in bench.fault(field="other")


def test_a_missing_secret_is_reported(bench: VaultHarness) -> None:
    error = bench.fault(path=f"{bench.peer.path}-none")
    assert error.startswith("the vault v: there is no "), error


@pytest.mark.parametrize("peer", [name for name in NAMES if name != "aws-role"], indirect=True)
def test_wrong_credentials_are_rejected_and_not_revealed(bench: VaultHarness) -> None:
    assert bench.get() == VALUE
    wrong = "canary-wrong"
    if bench.vault.access.provider == "google":
        wrong = bench.peer.clouds.account(is_known=False)  # type: ignore[attr-defined]
    bench.vault = bench.vault._replace(access=bench.vault.access._replace(password=wrong))
    error = bench.fault()
    assert VALUE not in error
    assert wrong not in error


@pytest.mark.parametrize("peer", EXPIRING, indirect=True)
def test_an_expired_login_is_renewed(bench: VaultHarness) -> None:
    assert bench.get() == VALUE
    bench.peer.expire()
    bench.pass_(REFRESH)
    bench.peer.put(f"{VALUE}-2")
    assert bench.get() == f"{VALUE}-2"


def test_a_new_value_is_used_after_the_refresh_interval(bench: VaultHarness) -> None:
    assert bench.get() == VALUE
    bench.peer.put(f"{VALUE}-2")
    assert bench.get() == VALUE
    bench.pass_(REFRESH)
    assert bench.get() == f"{VALUE}-2"


def test_a_cached_value_is_used_during_an_outage_until_it_expires(bench: VaultHarness) -> None:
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


def test_an_outage_is_reported_if_no_value_is_cached(bench: VaultHarness, loop: Loop) -> None:
    bench.relay.cut()
    assert "no answer" in bench.fault()
    assert "no answer" in loop.run(bench.vaults.check("v"))
    bench.relay.open()
    assert loop.run(bench.vaults.check("v")) == ""


def test_a_leased_secret_is_renewed_and_replaced_after_revocation(
    peers: dict[str, Peer], loop: Loop, tmp_path: Path
) -> None:
    peer = peers["vault-kv2-token"]
    assert isinstance(peer, KeyValue)
    call, database = peer.server.ask, redis_server(tmp_path, "--requirepass", "canary").start()
    address = {"host": "127.0.0.1", "port": database.port, "tls": False}
    login = {"username": "default", "password": "canary"}
    call("POST", "sys/mounts/redis", type="database")
    plugin = {"plugin_name": "redis-database-plugin", "allowed_roles": "*"}
    call("POST", "redis/config/cache", **plugin, **address, **login)
    role = {"db_name": "cache", "creation_statements": '["+@read"]', "default_ttl": "60s"}
    call("POST", "redis/roles/jobs", **role, max_ttl="600s")
    bench = VaultHarness(peer, loop)
    try:
        path = "redis/creds/jobs"
        user = bench.get("username", path)
        assert bench.get("password", path)
        assert user == bench.get("username", path), "both are of one login"
        bench.pass_(50 * SECOND)
        assert bench.get("username", path) == user, "it was lent for longer"
        call("PUT", f"sys/leases/revoke-prefix/{path}")
        bench.pass_(50 * SECOND)
        assert bench.get("username", path) != user
    finally:
        bench.vaults.close()
        bench.relay.cut()
        call("DELETE", "sys/mounts/redis")
        database.stop()


@pytest.mark.parametrize("peer", ["vault-kv2-token"], indirect=True)
def test_a_rotated_token_file_is_read_again(bench: VaultHarness) -> None:
    peer, access = bench.peer, bench.vault.access
    peer.token = access.password
    bench.vault = bench.vault._replace(access=access._replace(password="${file:/run/token}"))
    assert bench.get() == VALUE
    peer.expire()
    peer.token = peer.access(access.url).password
    peer.put(f"{VALUE}-2")
    bench.pass_(REFRESH)
    assert bench.get() == f"{VALUE}-2"


@pytest.mark.parametrize("peer", ["vault-kv2-token"], indirect=True)
def test_a_token_does_not_need_the_default_policy(bench: VaultHarness, loop: Loop) -> None:
    created = bench.peer.server.ask(
        "POST", "auth/token/create", policies=["jobs"], no_default_policy=True
    )
    token = created.json()["auth"]["client_token"]
    bench.vault = bench.vault._replace(access=bench.vault.access._replace(password=token))
    assert bench.get() == VALUE
    assert loop.run(bench.vaults.check("v")) == ""
    bench.peer.expire()
    assert "is refused" in loop.run(bench.vaults.check("v"))


@pytest.mark.parametrize("peer", ["vault-kv2-approle"], indirect=True)
def test_a_standby_nodes_redirect_is_followed_once(bench: VaultHarness) -> None:
    target = bench.vault.access.url
    with scripted_api(
        lambda request: ApiResponse(307, headers={"Location": target + request.path})
    ) as standby:
        bench.vault = bench.vault._replace(access=bench.vault.access._replace(url=standby.url))
        assert bench.get() == VALUE
        target = standby.url
        bench.pass_(REFRESH)
        assert bench.get() == VALUE, "a redirect loop is an outage, so the cached value is used"
        bench.pass_(KEEP)
        assert "HTTP 307" in bench.fault()


@pytest.mark.parametrize("peer", ["vault-kv2-token"], indirect=True)
def test_a_redirect_from_https_to_http_is_refused(bench: VaultHarness, tmp_path: Path) -> None:
    authority, access = Authority(tmp_path), bench.vault.access
    with scripted_api(
        lambda request: ApiResponse(307, headers={"Location": access.url + request.path}),
        authority.issue("standby"),
    ) as standby:
        secured = access._replace(url=standby.url, ca=authority.file.read_text())
        bench.vault = bench.vault._replace(access=secured)
        assert "unencrypted address" in bench.fault()


@pytest.mark.parametrize("peer", ["vault-kv2-token"], indirect=True)
def test_vault_is_not_called_until_its_rate_limit_has_passed(bench: VaultHarness) -> None:
    call, quota = bench.peer.server.ask, "sys/quotas/rate-limit/jobs"
    call("POST", "sys/quotas/config", enable_rate_limit_response_headers=True)
    call("POST", quota, path="secret/", rate=1, interval="300s")
    try:
        assert bench.get() == VALUE
        assert "HTTP 429" in bench.fault(path="secret/team/other")
    finally:
        call("DELETE", quota)
    bench.pass_(60 * SECOND)
    assert "HTTP 429" in bench.fault(path="secret/team/other")
    bench.pass_(300 * SECOND)
    assert "there is no" in bench.fault(path="secret/team/other")
