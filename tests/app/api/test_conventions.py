"""Tests of the conventions that every API route follows."""

from __future__ import annotations

import contextlib
import gzip
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
import yaml

from app.api.main import describe_app
from app.api.routing import ApiRoute
from app.config.load import load_config
from engine.core.errors import InvalidDocument
from engine.state.messages import Accepted, Command, Result
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.cluster import ROOT
from tests.kit.features.jobs import document

JOBS = "/api/v1/jobs"


def routes(method: str = "") -> Iterator[Any]:
    for route in describe_app().routes:
        if route.path.startswith("/api/v1/") and method in (*route.methods, ""):  # type: ignore[attr-defined]
            yield route


def fill_path(path: str) -> str:
    return re.sub(r"{[^}]+}", "1", path)


PARTS = sorted(
    {
        found[1]
        for route in routes("GET")
        if (found := re.fullmatch(r"/api/v1/jobs/{ref:jobref}/([a-z_]+)", route.path))
    }
)


def test_every_api_route_is_an_api_route_instance() -> None:
    assert [route.path for route in routes() if not isinstance(route, ApiRoute)] == []


async def test_unknown_parameter_is_rejected_on_every_route(
    size,
    client: httpx.AsyncClient,
) -> None:
    for route in list(routes())[:: size(quick=10, full=1)]:
        (method,) = route.methods
        response = await client.request(method, fill_path(route.path), params={"tag.team": "x"})
        assert response.status_code == 400, (method, route.path)
        assert response.json()["error"]["details"][0]["field"] == "tag.team"


async def test_mistyped_parameter_gets_a_suggestion(client: httpx.AsyncClient) -> None:
    response = await client.get(JOBS, params={"limits": 5})
    assert response.json()["error"]["details"] == [
        {"field": "limits", "reason": "is not a known parameter", "hint": "perhaps limit"}
    ]


async def test_conflicting_repeated_parameter_is_rejected(client: httpx.AsyncClient) -> None:
    for query, status in (("limit=5&limit=6", 400), ("limit=5&limit=5", 200), ("tag=a&tag=b", 200)):
        assert (await client.get(f"{JOBS}?{query}")).status_code == status, query


async def test_cache_busting_parameter_is_ignored(client: httpx.AsyncClient) -> None:
    assert (await client.get(JOBS, params={"_": 1, "nocache": 1, "t": 1})).status_code == 200
    assert (await client.get(JOBS, params={"_a": 1})).status_code == 400


@pytest.mark.parametrize("part", PARTS)
async def test_job_named_like_a_subresource_is_read_by_its_name(
    client: httpx.AsyncClient, part: str
) -> None:
    await client.post(JOBS, json=document(name=part))
    job = (await client.get(f"{JOBS}/default/{part}")).json()["data"]
    assert (job["name"], job["namespace"]) == (part, "default")
    assert (await client.get(f"{JOBS}/default%2F{part}")).json()["data"] == job
    assert (await client.get(f"{JOBS}/default/{part}/next")).json()["data"]["job_id"] == job["id"]


async def test_a_job_named_like_an_action_can_be_triggered_and_edited(
    client: httpx.AsyncClient,
) -> None:
    await client.post(JOBS, json=document(name="trigger"))
    assert (await client.post(f"{JOBS}/default/trigger/trigger")).status_code == 202
    edited = await client.put(f"{JOBS}/default/trigger", json=document(name="enable"))
    assert edited.json()["data"]["name"] == "enable"


@pytest.mark.parametrize(
    ("method", "path", "body"),
    [
        ("POST", f"{JOBS}/default/a/trigger", None),
        ("PATCH", f"{JOBS}/default/a", {"timeout": "9s"}),
        ("DELETE", f"{JOBS}/default/a", None),
        ("POST", "/api/v1/pauses", {"scope": "job:default/a", "for": "1h"}),
        ("POST", f"{JOBS}/apply", {"jobs": [document("a", timeout="9s")]}),
        ("PUT", "/api/v1/calendars/office", {"name": "office", "weekend": ["SUN"]}),
        ("DELETE", "/api/v1/calendars/office", None),
        ("PATCH", "/api/v1/queries/one", {"sql": "SELECT 2"}),
    ],
)
async def test_write_finds_a_resource_not_yet_replicated_to_this_node(
    api_node: ApiNode,
    client: httpx.AsyncClient,
    monkeypatch: pytest.MonkeyPatch,
    method: str,
    path: str,
    body: Any,
) -> None:
    documents = {
        JOBS: document("a"),
        "/api/v1/calendars": {"name": "office", "weekend": ["SAT"]},
        "/api/v1/queries": {"name": "one", "sql": "SELECT 1"},
    }
    commands: list[Any] = []
    propose = api_node.store.propose

    async def elsewhere(command: Command, **_: Any) -> Result:
        commands.append(command)
        return Accepted(value=[])

    async def behind(command: Command, **options: Any) -> Result:
        """Apply the commands acknowledged elsewhere, then propose this one."""
        while commands:
            api_node.store.apply(commands.pop(0))
        return await propose(command, **options)

    monkeypatch.setattr(api_node.store, "propose", elsewhere)
    for url, payload in documents.items():
        with contextlib.suppress(Exception):  # this node cannot read the resource back yet
            await client.post(url, json=payload)
    monkeypatch.setattr(api_node.store, "propose", behind)
    response = await client.request(method, path, json=body)
    assert response.status_code < 300, response.text


async def test_head_responds_like_get_without_a_body(client: httpx.AsyncClient) -> None:
    for path in ("/health", "/metrics", JOBS, f"{JOBS}/nobody", "/api/v1/events"):
        head = await client.head(path)
        assert head.content == b"", path
        if path != "/api/v1/events":
            get = await client.get(path)
            assert head.status_code == get.status_code, path
            assert head.headers["content-type"] == get.headers["content-type"]
    assert (await client.head(f"{JOBS}/batch/x/y/z")).status_code == 404


async def test_served_openapi_document_matches_the_published_one(client: httpx.AsyncClient) -> None:
    response = await client.get("/openapi.json")
    assert response.headers["content-type"] == "application/json"
    assert response.json() == json.loads((ROOT / "docs/reference/openapi.json").read_text("utf-8"))


async def test_options_lists_the_allowed_methods(client: httpx.AsyncClient) -> None:
    response = await client.options(JOBS)
    assert (response.status_code, response.headers["allow"]) == (204, "GET, HEAD, OPTIONS, POST")
    assert (await client.options("/api/v1/nothing")).status_code == 404


async def test_body_that_would_be_ignored_is_rejected(client: httpx.AsyncClient) -> None:
    await client.post(JOBS, json=document(name="a"))
    path = f"{JOBS}/default/a/trigger"
    refused = await client.post(path, json={"body": "other"})
    assert refused.status_code == 400
    assert refused.json()["error"]["details"][0]["field"] == "body"
    assert (await client.post(path, json={})).status_code == 202


async def test_body_format_is_detected(client: httpx.AsyncClient, api_node: ApiNode) -> None:
    async def send(name: str, kind: str, text: str = "") -> int:
        text = text or yaml.safe_dump(document(name=name))
        return (await client.post(JOBS, content=text, headers={"Content-Type": kind})).status_code

    assert await send("a", "application/yaml") == 201
    assert await send("b", "text/csv") == 415
    assert await send("c", "application/x-www-form-urlencoded", "name=c&schedule=@daily") == 415
    as_curl_sends_it = '{"name": "d", "schedule": "@daily", "webhook": {"url": "http://h/"}}'
    assert await send("d", "application/x-www-form-urlencoded", as_curl_sends_it) == 201
    assert await send("e", "text/json", as_curl_sends_it.replace('"d"', '"e"')) == 201
    as_windows_saves_it = "\ufeff" + as_curl_sends_it.replace('"d"', '"f"')
    assert await send("f", "application/json", as_windows_saves_it) == 201
    assert [job.name for job in api_node.store.view.jobs()] == ["a", "d", "e", "f"]


async def test_cors_allows_only_listed_origins(tmp_path: Path) -> None:
    listed, unlisted = "https://ops.example.org", "https://evil.example"
    settings = {
        "cluster": {"data_dir": str(tmp_path)},
        "server": {"http": {"cors_origins": [listed]}},
    }
    async with open_api_node(tmp_path, load_config(None, settings)) as (_, client):

        def page(origin: str, **more: str) -> dict[str, str]:
            return {"Origin": origin, "Sec-Fetch-Site": "cross-site", **more}

        preflight_headers = {
            "Access-Control-Request-Method": "PATCH",
            "Access-Control-Request-Headers": "authorization,idempotency-key",
        }
        preflight = await client.options(
            f"{JOBS}/default/a", headers=page(listed, **preflight_headers)
        )
        assert preflight.status_code == 200
        assert preflight.headers["access-control-allow-origin"] == listed
        assert "PATCH" in preflight.headers["access-control-allow-methods"]
        read = await client.get(JOBS, headers=page(listed))
        assert (read.status_code, read.headers["access-control-allow-origin"]) == (200, listed)
        for refused in (
            await client.options(JOBS, headers=page(unlisted, **preflight_headers)),
            await client.get(JOBS, headers=page(unlisted)),
        ):
            assert refused.status_code == 403
            assert "access-control-allow-origin" not in refused.headers


@pytest.mark.parametrize("origin", ["https://a.example/", "a.example", "*"])
def test_invalid_cors_origin_is_rejected_at_startup(origin: str) -> None:
    with pytest.raises(InvalidDocument) as raised:
        load_config(None, {"server": {"http": {"cors_origins": [origin]}}})
    assert raised.value.problems[0].field.startswith("server.http.cors_origins")


TEXT = '{"name": "a", "description": "Köln", "schedule": "@daily", "webhook": {"url": "http://h/"}}'


@pytest.mark.parametrize("kind", ["application/json", "application/yaml"])
@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "cp1252"])
async def test_body_is_decoded_in_its_own_encoding(
    client: httpx.AsyncClient, kind: str, encoding: str
) -> None:
    headers = {"Content-Type": f"{kind}; charset=windows-1252"}
    response = await client.post(JOBS, content=TEXT.encode(encoding), headers=headers)
    assert response.json()["data"]["description"] == "Köln"


@pytest.mark.parametrize(
    ("body", "word"),
    [
        (TEXT.encode("cp1252"), "is not UTF-8 text"),
        (TEXT.replace("{", '{"name": "b", ', 1).encode(), "the key 'name' appears twice"),
        (gzip.compress(TEXT.encode(), mtime=0), "is not a text file"),
        (b"// a\n{}", "JSON has no comments"),
    ],
)
async def test_invalid_json_error_gives_the_reason(
    client: httpx.AsyncClient, body: bytes, word: str
) -> None:
    response = await client.post(JOBS, content=body, headers={"Content-Type": "application/json"})
    assert response.json()["error"]["code"] == "INVALID_JSON"
    assert word in response.text
