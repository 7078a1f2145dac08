"""Users are bound to their ID at the provider, and service clients are recognised."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator, Iterator
from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import httpx
import pytest
from structlog.testing import capture_logs

from app.auth import bindings
from app.auth.oidc_tokens import client_or_user
from app.config.load import Config, OidcSettings, load_config
from app.writes.refused import Refused
from app.writes.step_approvals import check_approver
from engine.core.clock import SystemClock
from engine.guard.need import Need
from tests.kit.access import ADMIN, bearer, issue_key
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.provider import Signer

KEYCLOAK = {"sub": "k1", "typ": "Bearer", "azp": "deploy"}
SERVICE_ACCOUNT = {"client_id": "deploy", "preferred_username": "service-account-deploy"}
SERVICE_TOKENS = {
    "keycloak": KEYCLOAK | SERVICE_ACCOUNT,
    "keycloak without profile": KEYCLOAK | {"clientId": "deploy", "clientHost": "10.0.0.1"},
    "entra": {"sub": "e1", "oid": "e1", "azp": "deploy", "idtyp": "app"},
    "entra v1 without idtyp": {"sub": "e1", "oid": "e1", "tid": "t", "appid": "deploy"},
    "okta": {"sub": "deploy", "cid": "deploy", "ver": 1},
    "auth0": {"sub": "deploy@clients", "azp": "deploy", "gty": "client-credentials"},
    "auth0 rfc 9068": {"sub": "deploy@clients", "client_id": "deploy"},
    "rfc 9068": {"sub": "deploy", "client_id": "deploy"},
}
USER_TOKENS = {
    "keycloak name": KEYCLOAK | {"preferred_username": "service-account-deploy"},
    "keycloak client_id": KEYCLOAK | {"client_id": "deploy", "preferred_username": "ann"},
    "keycloak without profile": KEYCLOAK | {"client_id": "deploy"},
    "entra": {"sub": "pairwise", "oid": "e1", "tid": "t", "azp": "deploy", "scp": "jobs"},
    "entra idtyp": {"sub": "e1", "oid": "e1", "tid": "t", "azp": "deploy", "idtyp": "user"},
    "okta": {"sub": "deploy", "cid": "deploy", "uid": "00u1"},
    "okta named like auth0": {"sub": "deploy@clients", "cid": "deploy", "uid": "00u1"},
    "auth0": {"sub": "auth0|deploy@clients", "azp": "deploy", "gty": "password"},
}
ANN = {"sub": "id-1", "preferred_username": "ann"}
IMPOSTOR = {"sub": "id-2", "preferred_username": "ann"}
OVERAGES = [{"_claim_names": {"groups": "src1"}}, {"hasgroups": True}]


@dataclass
class Api:
    api_node: ApiNode
    client: httpx.AsyncClient
    signer: Signer

    async def whoami(self, claims: dict[str, Any]) -> httpx.Response:
        token = self.signer.token(**claims)
        return await self.client.get("/api/v1/auth/whoami", headers=bearer(token))

    async def account(self, claims: dict[str, Any]) -> tuple[str, bool]:
        """The caller's name, and whether the caller is an operator."""
        response = await self.whoami(claims)
        assert response.status_code == 200, response.text
        caller = response.json()["data"]
        return caller["name"], "job:delete" in caller["permissions"]

    async def refusal(self, claims: dict[str, Any]) -> str:
        response = await self.whoami(claims)
        assert response.status_code == 401, response.text
        return response.text

    async def admin(self, method: str, path: str, **body: Any) -> Any:
        response = await self.client.request(
            method, f"/api/v1/{path}", json=body or None, headers=bearer(ADMIN)
        )
        assert response.is_success, response.text
        return response.json()["data"]

    def is_operator_now(self, name: str) -> bool:
        return self.api_node.services.callers.directory.current_access(name).permits(
            Need("job:delete")
        )


def settings(data_dir: Path, signer: Signer) -> Config:
    oidc = {"issuer": signer.url, "client_id": "chronos", "audiences": ["chronos"]}
    oidc["roles"] = {"operator": ["ops", "client:deploy"]}
    auth = {"type": "api_key", "keys": [{"name": "root", "key": ADMIN}], "oidc": oidc}
    return load_config(None, {"cluster": {"data_dir": str(data_dir)}, "auth": auth})


@pytest.fixture(scope="module")
def signer() -> Iterator[Signer]:
    signer = Signer()
    yield signer
    signer.stop()


@pytest.fixture
async def api(tmp_path: Path, signer: Signer) -> AsyncIterator[Api]:
    async with open_api_node(tmp_path, settings(tmp_path, signer), SystemClock()) as (
        api_node,
        client,
    ):
        yield Api(api_node, client, signer)


async def test_service_tokens_are_clients_and_user_tokens_are_not(api: Api) -> None:
    for vendor, claims in SERVICE_TOKENS.items():
        assert await api.account(claims) == ("client:deploy", True), vendor
    for vendor, claims in USER_TOKENS.items():
        principal = client_or_user({"iss": "i", **claims}, OidcSettings())
        assert not principal.name.startswith("client:"), vendor


async def test_a_client_keeps_the_roles_and_the_lock_of_its_former_name(api: Api) -> None:
    former = "service-account-build"
    build = KEYCLOAK | {"azp": "build", "client_id": "build", "preferred_username": former}
    await api.admin("POST", "users", name=former, roles=["operator"])
    assert await api.account(build) == ("client:build", True)
    assert api.is_operator_now("client:build")
    assert "different account" in await api.refusal({"sub": "id-1", "preferred_username": former})
    await api.admin("PATCH", f"users/{former}", enabled=False)
    assert "locked" in await api.refusal(build)
    assert not api.is_operator_now("client:build")

    await api.admin("POST", "users", name="ann", roles=["operator"])
    await api.account(ANN)
    assert await api.account({"sub": "ann", "cid": "ann"}) == ("client:ann", False)


@pytest.mark.parametrize(
    ("approver", "claims", "may_approve"),
    [
        ("service-account-deploy", SERVICE_TOKENS["keycloak"], True),
        ("e1", SERVICE_TOKENS["entra"], True),
        ("0oa1b2c3", {"sub": "0oa1b2c3", "cid": "0oa1b2c3"}, True),
        ("bob", {"sub": "bob", "cid": "bob"}, False),
        ("ann", SERVICE_TOKENS["entra"] | {"preferred_username": "ann"}, False),
    ],
)
async def test_a_client_approves_under_its_former_name_but_not_as_a_person(
    api, approver, claims, may_approve
):
    await api.account(ANN)
    step = {"type": "approval", "config": {"approvers": [approver]}}
    await api.admin("POST", "workflows", name="ship", nodes={"sign": step})
    caller = await api.api_node.services.callers.by_token(api.signer.token(**claims))
    with nullcontext() if may_approve else pytest.raises(Refused, match="must be approved"):
        check_approver(
            api.api_node.services.view,
            api.api_node.services.view.job("default/ship"),
            "sign",
            caller,
        )


async def test_a_name_stays_with_the_subject_that_used_it_first(api: Api) -> None:
    await api.admin("POST", "users", name="ann", roles=["operator"])
    assert await api.account(ANN) == ("ann", True)
    assert "different account" in await api.refusal(IMPOSTOR)
    assert await api.account(ANN | {"preferred_username": "anna"}) == ("ann", True)
    await api.admin("PUT", "users/ann", roles=["operator"], title="Ann Lee")
    binding = (await api.admin("GET", "users/ann"))["sso_binding"]
    assert binding == {"issuer": api.signer.url, "subject": "id-1", "groups": []}

    assert await api.account({"sub": "id-1"}) == ("id-1", False)
    await api.admin("PATCH", "users/ann", enabled=False)
    for claims in (ANN | {"preferred_username": "anna"}, {"sub": "id-1"}):
        assert "locked" in await api.refusal(claims)


async def test_the_subject_is_the_same_across_applications(api: Api) -> None:
    entra = {"preferred_username": "ann", "tid": "t", "oid": "object-1"}
    for pairwise in ("a", "b"):
        assert (await api.account(entra | {"sub": pairwise}))[0] == "ann"
    await api.refusal(entra | {"sub": "c", "oid": "object-2"})

    await api.account({"sub": "00u1", "preferred_username": "bob"})
    assert (await api.account({"sub": "robert", "cid": "app", "uid": "00u1"}))[0] == "bob"
    await api.refusal({"sub": "bob", "cid": "app", "uid": "00u2"})

    for name in ("dee", "deanna"):
        assert (await api.account({"sub": "dee", "preferred_username": name}))[0] == "dee"

    await api.account({"sub": "auth0|1"})
    assert (await api.account({"sub": "auth0|1", "email": "cy@example.org"}))[0] == "cy@example.org"

    settings = OidcSettings(subject_claim="employee")
    assert client_or_user({"iss": "i", **ANN, "employee": "7"}, settings).subject == "7"


async def test_nobody_becomes_an_administrator_by_presenting_a_name(api: Api) -> None:
    await api.admin("POST", "users", name="ann", roles=["admin"])
    assert "sso_subject" in await api.refusal(IMPOSTOR)
    assert "sso_subject" in await api.refusal(ANN | {"groups": ["ops"]})
    await api.admin("PATCH", "users/ann", sso_subject=ANN["sub"])
    assert await api.account(ANN) == ("ann", True)
    assert "different account" in await api.refusal(IMPOSTOR)


async def test_an_administrator_binds_in_advance_and_resets(api: Api) -> None:
    await api.admin("POST", "users", name="ann", roles=["operator"], sso_subject="id-1")
    await api.refusal(IMPOSTOR)
    assert await api.account(ANN | {"preferred_username": "a.lee"}) == ("ann", True)
    await api.admin("PUT", "users/ann", roles=["operator"])
    await api.refusal(IMPOSTOR)

    assert (await api.admin("PATCH", "users/ann", sso_binding_version=1))["sso_binding"] is None
    assert await api.account(IMPOSTOR) == ("ann", True)
    await api.admin("PATCH", "users/ann", title="Another Ann")
    await api.refusal(ANN)

    await api.admin("POST", "roles", name="helpdesk", permissions=["admin:users"])
    helpdesk = await issue_key(api.client, "helpdesk", ["helpdesk"])
    for change in ({"sso_subject": "id-3"}, {"sso_binding_version": 2}):
        response = await api.client.patch("/api/v1/users/ann", json=change, headers=helpdesk)
        assert response.status_code == 403, "it would hand over roles that the caller lacks"

    await api.admin("DELETE", "users/ann")
    assert await api.account(ANN) == ("ann", False)


async def test_the_same_subject_of_another_issuer_is_another_user(api: Api) -> None:
    await api.admin("POST", "users", name="ann", roles=["operator"])
    bob = {"sub": "id-2", "preferred_username": "bob"}
    for claims, refusal in ((ANN, "bound"), (bob, "")):
        await api.account(claims)
        moved = client_or_user({"iss": "https://other.test", **claims}, OidcSettings())
        assert (await api.api_node.services.callers.bindings.admit(moved)).refusal == refusal


async def test_groups_are_written_when_they_change_and_never_by_an_older_token(api: Api) -> None:
    now, store = int(time.time()), api.api_node.store
    old = ANN | {"iat": now - 20, "groups": ["ops", "chess", "web"]}
    before = store.index
    await asyncio.gather(*(api.account(old | {"iat": now - 20 - age}) for age in (0, 0, 1)))
    await api.account(old | {"iat": now - 15, "groups": ["ops"]})
    assert store.index == before + 1
    assert api.is_operator_now("ann")

    before = store.index
    for claims in 2 * [ANN | {"iat": now - 10, "groups": ["web"]}, old]:
        await api.account(claims)
        assert not api.is_operator_now("ann")
    assert store.index == before + 1

    await api.admin("POST", "teams", name="web", namespaces=["web"], groups={"web": "viewer"})
    await api.account(ANN | {"iat": now - 10, "groups": ["web"]})
    assert store.view.identity("ann").groups == ("web",)

    session = await api.api_node.services.callers.sessions.begin("bob", ["ops"])
    await api.client.get("/api/v1/auth/whoami", headers=bearer(session))
    assert api.is_operator_now("bob"), "a session from before the upgrade"


async def test_bindings_hold_and_users_log_in_while_writes_are_unavailable(
    api: Api, monkeypatch: pytest.MonkeyPatch
) -> None:
    store, proposals = api.api_node.store, []
    await api.account(ANN | {"iat": int(time.time()) - 10})

    async def wait_for_leader(command: object, **_: object) -> None:
        proposals.append(command)
        await asyncio.Event().wait()

    monkeypatch.setattr(store, "propose", wait_for_leader)
    monkeypatch.setattr(bindings, "WRITE_TIMEOUT_S", 0)
    monkeypatch.setattr(bindings, "PAUSE_US", 10**12)
    assert await api.account(ANN | {"groups": ["ops"]}) == ("ann", True)
    assert await api.account({"sub": "id-3", "preferred_username": "bob"}) == ("bob", False)
    await api.refusal(IMPOSTOR)
    assert len(proposals) == 1


async def test_a_groups_overage_is_reported(api: Api) -> None:
    issued = {"iat": int(time.time())}
    with capture_logs() as logs:
        for overage in 2 * OVERAGES:
            assert "app roles" in await api.refusal(ANN | issued | overage)
        await api.admin("POST", "users", name="ann", roles=["operator"])
        assert await api.account(ANN | OVERAGES[0]) == ("ann", True)
    events = [entry["event"] for entry in logs if "groups overage" in entry.get("reason", "")]
    assert events == ["single sign-on refused", "single sign-on groups are missing"]
    for overage in OVERAGES:
        claims = {"iss": "i", **ANN, **overage}
        assert not client_or_user(claims, OidcSettings(groups_claim="roles")).has_groups_overage
