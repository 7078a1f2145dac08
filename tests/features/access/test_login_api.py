"""Tests for single sign-on with an identity provider, and for its tokens as API credentials."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

import httpx
import pytest

from app.auth.oidc_login import pkce_challenge
from app.config.load import Config, load_config
from app.features.access.login_api import is_allowed_return_url
from engine.core.clock import SystemClock
from tests.kit.access import ADMIN, bearer
from tests.kit.api_node import ApiNode, open_api_node, scratch_api_node
from tests.kit.provider import Signer, login_query, provider, submit_login_form

# The provider's libraries emit warnings in its own threads.
pytestmark = pytest.mark.filterwarnings("ignore")
HOME = "http://127.0.0.1:9/answer"
VERIFIER = "what-only-the-asker-knows-and-nobody-else-does"
Opened = tuple[ApiNode, httpx.AsyncClient]


@pytest.fixture(scope="module")
def people() -> Iterator[str]:
    with provider() as url:
        yield url


@pytest.fixture(scope="module")
def signer() -> Iterator[Signer]:
    signer = Signer()
    yield signer
    signer.stop()


def settings(data_dir: Path, people: str, signer: Signer) -> Config:
    """Return the settings of a node that trusts the provider and the token signer."""
    robots = {"name": "robots", "issuer": signer.url, "audiences": ["chronos"]}
    oidc = {
        "issuer": people,
        "client_id": "chronos",
        "client_secret": "a secret: 100 %",
        "roles": {"operator": ["ops", "robots:sub-of-ci"]},
        "issuers": [robots],
    }
    keys = [{"name": "root", "key": ADMIN}]
    auth = {"type": "api_key", "keys": keys, "oidc": oidc}
    notifications = {"console_url": "https://console.test/chronos"}
    return load_config(
        None, {"cluster": {"data_dir": str(data_dir)}, "auth": auth, "notifications": notifications}
    )


@pytest.fixture
async def opened(tmp_path: Path, people: str, signer: Signer) -> AsyncIterator[Opened]:
    async with scratch_api_node(
        tmp_path, settings(tmp_path, people, signer), SystemClock()
    ) as opened:
        yield opened


async def log_in(client: httpx.AsyncClient, subject: str, return_to: str = HOME) -> httpx.Response:
    """Log in at the provider, and follow its redirect back to the node."""
    begun = await client.get(f"/auth/login?{login_query(pkce_challenge(VERIFIER), return_to)}")
    assert begun.status_code == 303, begun.text
    return await client.get(submit_login_form(begun.headers["location"], subject))


def redirect_params(response: httpx.Response) -> dict[str, str]:
    """Return the query parameters of the redirect to the client."""
    address = response.headers["location"]
    assert address.startswith(f"{HOME}?"), response.text
    return dict(parse_qsl(urlsplit(address).query))


async def session_of(client: httpx.AsyncClient, code: str, verifier: str = VERIFIER):
    return await client.post("/auth/session", json={"code": code, "verifier": verifier})


async def is_allowed(client: httpx.AsyncClient, headers: dict[str, str], permission: str) -> bool:
    path = f"/api/v1/auth/can-i?permission={permission}"
    return (await client.get(path, headers=headers)).json()["data"]["allowed"]


@pytest.mark.main_path
async def test_a_person_gets_the_roles_of_their_groups(opened: Opened) -> None:
    _, client = opened
    shown = (await client.get("/auth/provider")).json()["data"]
    assert shown["title"] == "localhost"
    assert shown["login_url"] == "http://127.0.0.1/auth/login"
    code = redirect_params(await log_in(client, "ann"))["code"]
    session = (await session_of(client, code)).json()["data"]
    assert session["user"] == "ann"
    shown = bearer(session["token"])
    assert await is_allowed(client, shown, "job:delete")
    assert not await is_allowed(client, shown, "admin:users")


async def test_login_code_is_single_use_and_requires_the_verifier(opened: Opened) -> None:
    _, client = opened
    code = redirect_params(await log_in(client, "bob"))["code"]
    assert (await session_of(client, code, "guessed")).status_code == 400
    assert (await session_of(client, code)).status_code == 200
    assert (await session_of(client, code)).status_code == 400
    assert (await session_of(client, "nonsense")).status_code == 400
    assert (await client.post("/auth/session", json=[])).status_code == 400


async def test_provider_callback_is_single_use_and_bound_to_the_browser(
    opened: Opened,
) -> None:
    _, client = opened
    begun = await client.get(f"/auth/login?{login_query(pkce_challenge(VERIFIER), HOME)}")
    back = submit_login_form(begun.headers["location"], "ann")
    cookies = dict(client.cookies)
    client.cookies.clear()
    elsewhere = await client.get(back)
    assert "another browser" in elsewhere.text
    client.cookies.update(cookies)
    response = await client.get(back)
    assert "code" in redirect_params(response)
    assert "Max-Age=0" in response.headers["set-cookie"]
    assert redirect_params(await client.get(back)) == {"error": "untrusted"}, (
        "the provider knows the code"
    )


async def test_login_without_a_return_url_shows_the_code(opened: Opened) -> None:
    _, client = opened
    page = await log_in(client, "ann", "")
    assert "You are ann" in page.text
    code = page.text.partition("<code>")[2].partition("</code>")[0]
    assert (await session_of(client, f" {code}\n")).status_code == 200


async def test_sso_user_cannot_take_over_a_local_account_with_the_same_name(opened: Opened) -> None:
    _, client = opened
    assert redirect_params(await log_in(client, "eve")) == {"error": "taken"}, (
        "root is a key's name"
    )
    code = redirect_params(await log_in(client, "bob"))["code"]
    session = (await session_of(client, code)).json()["data"]["token"]
    whoami = "/api/v1/auth/whoami"
    assert (await client.get(whoami, headers=bearer(session))).status_code == 200
    key = await client.post("/api/v1/keys", json={"name": "k"}, headers=bearer(session))
    assert key.status_code == 403, "it would outlive the person, and serve the next of that name"
    later = redirect_params(await log_in(client, "bob"))["code"]
    for name in ("Bob", "bob"):
        await client.post("/api/v1/users", json={"name": name}, headers=bearer(ADMIN))
        path, new = f"/api/v1/users/{name}/-/password", {"password": "correct horse battery staple"}
        refused = await client.put(path, json=new, headers=bearer(session))
        assert refused.status_code in (401, 403, 404), "else it would be an account of one's own"
        assert (await client.put(path, json=new, headers=bearer(ADMIN))).status_code == 200
        assert redirect_params(await log_in(client, "bob")) == {"error": "taken"}
    assert (await session_of(client, later)).status_code == 400
    assert (await client.get(whoami, headers=bearer(session))).status_code == 401


@pytest.mark.slow
async def test_a_login_is_refused_for_a_reused_name_or_a_groups_overage(opened: Opened) -> None:
    _, client = opened
    assert "code" in redirect_params(await log_in(client, "ann"))
    assert redirect_params(await log_in(client, "another-ann")) == {"error": "bound"}
    assert "app roles" in (await log_in(client, "joiner", "")).text


async def test_disabled_user_cannot_log_in(opened: Opened) -> None:
    _, client = opened
    for subject, name in {"ann": "ann", "carl@example.org": "carl@example.org"}.items():
        code = redirect_params(await log_in(client, subject))["code"]
        session = bearer((await session_of(client, code)).json()["data"]["token"])
        assert (await client.get("/api/v1/auth/whoami", headers=session)).status_code == 200
        locked = {"name": name, "enabled": False}
        created = await client.post("/api/v1/users", json=locked, headers=bearer(ADMIN))
        assert created.status_code == 201, created.text
        assert (await client.get("/api/v1/auth/whoami", headers=session)).status_code == 401
        assert redirect_params(await log_in(client, subject)) == {"error": "locked"}


async def test_service_tokens_have_their_own_names_and_groups(
    opened: Opened, signer: Signer
) -> None:
    _, client = opened

    async def who(**claims: object) -> httpx.Response:
        return await client.get("/api/v1/auth/whoami", headers=bearer(signer.token(**claims)))

    ann = (await who(groups=["ops"])).json()["data"]
    assert ann == {
        "name": "robots:ann",
        "home_namespace": "default",
        "timezone": "UTC",
        "permissions": {},
    }
    assert await is_allowed(client, bearer(signer.token(sub="sub-of-ci")), "job:delete")
    assert "has expired" in (await who(exp=1)).text
    assert "intended for a different audience" in (await who(aud="other")).text
    assert "gives no access" in (await who(nonce="n")).text
    assert "does not trust" in (await who(iss="https://other.test")).text
    assert (await who(exp=1)).status_code == 401


@pytest.mark.slow
async def test_keys_and_sessions_work_while_the_provider_is_down(
    tmp_path: Path, signer: Signer
) -> None:
    with provider() as people:
        config = settings(tmp_path, people, signer)
        async with open_api_node(tmp_path, config) as (_, client):
            code = redirect_params(await log_in(client, "ann"))["code"]
            session = (await session_of(client, code)).json()["data"]["token"]
    async with scratch_api_node(tmp_path, config) as (_, client):
        for token in (ADMIN, session):
            assert (await client.get("/api/v1/jobs", headers=bearer(token))).status_code == 200
        query = login_query(pkce_challenge(VERIFIER), HOME)
        assert redirect_params(await client.get(f"/auth/login?{query}")) == {"error": "away"}


def test_return_url_must_be_allowed_by_the_settings(
    tmp_path: Path, people: str, signer: Signer
) -> None:
    config = settings(tmp_path, people, signer)
    for address, allowed in {
        "http://127.0.0.1:4711/": True,
        "http://[::1]:4711/?a=b": True,
        "https://console.test/chronos/sso": True,
        "https://console.test/chronosque": False,
        "https://console.test/chronos/../other": False,
        "https://console.test/chronos/%2E%2e/other": False,
        "http://console.test/chronos/": False,
        "https://console.test.other.test/chronos/": False,
        "https://console.test@other.test/chronos/": False,
        "https://other.test\\@console.test/chronos/": False,
        "http://127.0.0.1.other.test/": False,
        "javascript:alert(1)": False,
        "//console.test/chronos/": False,
    }.items():
        assert is_allowed_return_url(address, config) is allowed, address
