"""Tests for plugins over REST, and for how a node applies the results of hooks."""

from __future__ import annotations

import asyncio
import json
import threading
from typing import Any

import httpx
import pytest
from msgspec import structs

from app.features.plugins.compiler import compile_into
from app.features.plugins.usage import CONSECUTIVE_ERRORS_MAX
from engine.dispatch.dispatcher import Request, Unsendable
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.api_node import ApiNode
from tests.kit.modules import constant_plugin, module, plugin
from tests.kit.sizes import sampled
from tests.kit.steps import SENDERS, create_nightly, start_nightly

PATH = "/api/v1/plugins"
JOB = {
    "name": "orders",
    "schedule": "0 6 * * *",
    "webhook": {
        "url": "http://127.0.0.1:9/a",
        "method": "POST",
        "headers": {"X-A": "1", "X-B": "2"},
    },
}


@pytest.fixture
def made(pair: tuple[ApiNode, httpx.AsyncClient]) -> Any:
    """Factory that installs a plugin with a fixed response and returns its name."""
    api_node, client = pair

    async def make(answer: Any, hook: str = "validate", **fields: Any) -> str:
        if isinstance(answer, bytes):
            data = answer
        else:
            data = constant_plugin(answer if isinstance(answer, str) else json.dumps(answer), hook)
        api_node.plugins.files.store(data)
        compile_into(api_node.plugins.files, data)  # the compiler process takes a second to start
        sent = await client.post(f"{PATH}/-/modules", content=data)
        assert sent.status_code == 200, sent.text
        name = f"p{api_node.store.index}"
        document = {"name": name, "module": sent.json()["data"]["module"], **fields}
        created = await client.post(PATH, json=document)
        assert created.status_code == 201, created.text
        return name

    return make


async def begin_attempt(api_node: ApiNode, client: httpx.AsyncClient) -> Request:
    """Create and trigger a job, and return the request of its first attempt."""
    job = (await client.post("/api/v1/jobs", json=JOB)).json()["data"]
    run = (await client.post(f"/api/v1/jobs/{job['id']}/trigger")).json()["data"]
    api_node.begin(run["id"])
    execution, stored = api_node.store.view.execution(run["id"]), api_node.store.view.job(job["id"])
    assert execution is not None
    assert stored is not None
    return Request(execution=execution, job=stored)


def run_request_hooks(api_node: ApiNode, request: Request) -> Request | Unsendable:
    results: list[Request | Unsendable] = []
    done = threading.Event()
    assert api_node.plugins.prepares(request)
    api_node.plugins.prepare(request, lambda ready: (results.append(ready), done.set()))
    assert done.wait(60)
    return results[0]


def run_response_hook(api_node: ApiNode, request: Request, status: int, body: str) -> AttemptResult:
    result = AttemptResult(
        execution_id=request.execution.id,
        attempt=1,
        outcome=AttemptOutcome.SUCCESS,
        started_us=0,
        finished_us=9,
        status_code=status,
        response=body,
    )
    results: list[AttemptResult] = []
    done = threading.Event()
    api_node.plugins.judge(request, result, lambda updated: (results.append(updated), done.set()))
    assert done.wait(60)
    return results[0]


async def test_a_validate_hook_can_reject_a_job(
    pair: tuple[ApiNode, httpx.AsyncClient], made: Any
) -> None:
    _, client = pair
    wrong = {"field": "timeout", "reason": "is longer than we allow", "hint": "1m"}
    name = await made({"problems": [wrong]}, jobs=["orders"])
    refused = await client.post("/api/v1/jobs", json=JOB)
    assert refused.status_code == 400
    assert refused.json()["error"]["details"] == [wrong]
    assert (await client.post("/api/v1/jobs", json=JOB | {"name": "others"})).is_success
    assert (await client.patch(f"{PATH}/{name}", json={"enabled": False})).is_success
    assert (await client.post("/api/v1/jobs", json=JOB)).is_success
    assert (await client.patch(f"{PATH}/{name}", json={"enabled": True})).is_success
    patched = await client.patch("/api/v1/jobs/default/orders", json={"timeout": "2m"})
    assert patched.status_code == 400


@pytest.mark.slow
async def test_a_plugin_error_is_handled_according_to_on_error(
    pair: tuple[ApiNode, httpx.AsyncClient], made: Any
) -> None:
    _, client = pair
    name = await made(plugin("unreachable"), on_error="ignore")
    assert (await client.post("/api/v1/jobs", json=JOB)).is_success
    assert (await client.patch(f"{PATH}/{name}", json={"on_error": None})).is_success
    refused = await client.post("/api/v1/jobs", json=JOB | {"name": "second"})
    assert refused.status_code == 400
    assert (
        f"the plugin {name} failed: the module executed an unreachable instruction" in refused.text
    )
    status = (await client.get(f"{PATH}/-/status")).json()["data"]["plugins"][0]
    assert (status["state"], status["calls"]["validate"]["faults"]) == ("on", 2)


async def test_a_request_hook_changes_headers_and_body(
    pair: tuple[ApiNode, httpx.AsyncClient], made: Any
) -> None:
    api_node, client = pair
    headers = {"x-a": None, "X-C": "3"}
    await made({"request": {"headers": headers, "body": "new"}, "count": {"n": 2}}, "request")
    request = await begin_attempt(api_node, client)
    ready = run_request_hooks(api_node, request)
    assert isinstance(ready, Request)
    webhook = ready.job.spec.webhook
    assert (webhook.headers, webhook.body) == ({"X-B": "2", "X-C": "3"}, "new")
    assert request.job.spec.webhook.body == ""
    metrics = (await client.get("/metrics")).text
    assert 'chronos_plugin_own_total{name="n",plugin=' in metrics


@pytest.mark.slow
async def test_an_invalid_hook_response_is_a_plugin_error(
    pair: tuple[ApiNode, httpx.AsyncClient], made: Any
) -> None:
    api_node, client = pair
    request = await begin_attempt(api_node, client)
    for hook_response, reason in (
        ({"request": {"method": "FETCH"}}, "the request that it returned is invalid"),
        ({"request": {"timeout_of": 3}}, "is not a known field"),
        ({"requests": {}}, "unknown field `requests`"),
        ("no JSON", "its response cannot be parsed"),
        ({"count": {"Not a name": 1}}, "is not a valid metric name"),
    ):
        name = await made(hook_response, "request", on_error="fail")
        ready = run_request_hooks(api_node, request)
        assert isinstance(ready, Unsendable)
        assert reason in str(ready)
        await client.delete(f"{PATH}/{name}")


async def test_a_refusal_by_the_before_hook_is_final(
    pair: tuple[ApiNode, httpx.AsyncClient], made: Any
) -> None:
    api_node, client = pair
    name = await made({"refuse": "the shop is closed"}, "before")
    ready = run_request_hooks(api_node, await begin_attempt(api_node, client))
    assert isinstance(ready, Unsendable)
    assert (str(ready), ready.is_final) == (f"the plugin {name}: the shop is closed", True)


@pytest.mark.slow
async def test_a_response_hook_can_override_the_outcome(
    pair: tuple[ApiNode, httpx.AsyncClient], made: Any
) -> None:
    api_node, client = pair
    name = await made({"answer": {"error": "no stock", "retry": False}}, "answer")
    request = await begin_attempt(api_node, client)
    assert api_node.plugins.judges(request)
    result = run_response_hook(api_node, request, 200, "{}")
    assert (result.outcome, result.error) == (
        AttemptOutcome.FAILED,
        f"no stock (reported by the plugin {name})",
    )
    assert result.retry_after_us is None
    await client.patch(f"{PATH}/{name}", json={"enabled": False})
    name = await made({"answer": {"status": 503, "body": "later"}}, "answer")
    result = run_response_hook(api_node, request, 200, "{}")
    assert (result.outcome, result.error, result.response) == (
        AttemptOutcome.FAILED,
        f"HTTP 503 (reported by the plugin {name})",
        "later",
    )


@pytest.mark.slow
async def test_an_invalid_module_is_rejected_with_a_reason(
    pair: tuple[ApiNode, httpx.AsyncClient],
) -> None:
    api_node, client = pair
    keeping = asyncio.create_task(api_node.modules.run())
    for data, reason in {
        b"": "is empty",
        b"#!/bin/sh": "is not a WebAssembly module",
        module('(memory (export "memory") 1)'): "exports none of the hooks",
    }.items():
        refused = await client.post(f"{PATH}/-/modules", content=data)
        assert refused.status_code == 400, refused.text
        assert reason in refused.text
    large = await client.post(f"{PATH}/-/modules", content=b"\0asm" + bytes(8 << 20))
    assert (large.status_code, "8 MiB" in large.text) == (413, True)
    lost = await client.post(PATH, json={"name": "lost", "module": "0" * 64})
    assert "was not found on any reachable node" in lost.text
    keeping.cancel()
    await asyncio.gather(keeping, return_exceptions=True)  # waits until its subprocess has exited


@pytest.mark.slow
async def test_a_node_without_wasmtime_follows_on_error(
    pair: tuple[ApiNode, httpx.AsyncClient], made: Any
) -> None:
    api_node, client = pair
    await made({"problems": []}, "validate", on_error="fail")
    api_node.plugins.unavailable_reason = "wasmtime is not installed here"
    refused = await client.post("/api/v1/jobs", json=JOB)
    assert "wasmtime is not installed here" in refused.text
    status = (await client.get(f"{PATH}/-/status")).json()["data"]
    assert status["unavailable_reason"] == api_node.plugins.unavailable_reason
    api_node.plugins.unavailable_reason = ""
    request = await begin_attempt(api_node, client)
    digest = status["plugins"][0]["module"]
    api_node.plugins.files.forget(digest)
    api_node.plugins._hooks.clear()
    assert not api_node.plugins.prepares(request), "it is known to have no such hook"


@pytest.mark.slow
async def test_a_new_version_of_a_suspended_plugin_is_called(
    pair: tuple[ApiNode, httpx.AsyncClient], made: Any
) -> None:
    _, client = pair
    name = await made(plugin("unreachable"), on_error="fail")
    for _ in range(CONSECUTIVE_ERRORS_MAX):
        assert (
            "the module executed an unreachable instruction"
            in (await client.post("/api/v1/jobs", json=JOB)).text
        )
    assert "temporarily paused" in (await client.post("/api/v1/jobs", json=JOB)).text
    await client.patch(f"{PATH}/{name}", json={"description": "another try"})
    assert (
        "the module executed an unreachable instruction"
        in (await client.post("/api/v1/jobs", json=JOB)).text
    )


@pytest.mark.slow
async def test_a_run_that_needs_a_plugin_waits_until_its_module_is_compiled(
    pair: tuple[ApiNode, httpx.AsyncClient], made: Any
) -> None:
    api_node, client = pair
    hook_response = {"request": {"body": "new"}}
    await made(hook_response, "request", on_error="fail")
    files, data = api_node.plugins.files, constant_plugin(json.dumps(hook_response), "request")
    (digest,) = (entry.spec.module for entry in api_node.plugins.catalog.plugins)
    files.forget(digest)
    request = await begin_attempt(api_node, client)
    results: list[Request | Unsendable] = []
    done = threading.Event()
    api_node.plugins.prepare(request, lambda ready: (results.append(ready), done.set()))
    assert not results
    compile_into(files, data)
    api_node.plugins.warm()
    assert done.wait(60)
    assert isinstance(results[0], Request)
    assert results[0].job.spec.webhook.body == "new"


@pytest.mark.parametrize(
    "selector", sampled([{"tags": ["team:etl"]}, {"jobs": ["nightly"]}], quick=1)
)
async def test_a_plugin_that_selects_a_workflow_applies_to_every_step(pair, made, selector):
    api_node, client = pair
    await create_nightly(client)
    await made({"request": {"body": "signed", "method": "POST"}}, "request", **selector)
    _, requests = await start_nightly(api_node, client)
    bodies = [run_request_hooks(api_node, request).job.spec.webhook.body for request in requests]
    assert bodies == ["signed"] * len(SENDERS)
    assert not api_node.plugins.prepares(await begin_attempt(api_node, client))


async def test_before_is_called_once_for_a_workflow_run_and_its_refusal_stops_all_steps(pair, made):
    api_node, client = pair
    await create_nightly(client)
    name = await made({"refuse": "frozen"}, "before", tags=["team:etl"], on_error="fail")
    _, requests = await start_nightly(api_node, client)
    for request in requests:
        refusal = run_request_hooks(api_node, request)
        assert (str(refusal), refusal.is_final) == (f"the plugin {name}: frozen", True)
    status = (await client.get(f"{PATH}/-/status")).json()["data"]["plugins"][0]
    assert status["calls"]["before"]["calls"] == 1


def retry_of(request):
    return Request(execution=structs.replace(request.execution, attempt=2), job=request.job)


@pytest.mark.slow
async def test_a_retry_is_not_sent_while_the_before_hook_fails(pair, made):
    api_node, client = pair
    request = await begin_attempt(api_node, client)
    name = await made("no JSON", "before")
    for attempt in (request, retry_of(request)):
        assert str(run_request_hooks(api_node, attempt)).startswith(f"the plugin {name} failed")


@pytest.mark.slow
async def test_before_can_refuse_a_run_whose_first_attempt_was_lost(pair, made):
    api_node, client = pair
    await made({"refuse": "frozen"}, "before")
    assert isinstance(
        run_request_hooks(api_node, retry_of(await begin_attempt(api_node, client))), Unsendable
    )


@pytest.mark.slow
async def test_before_is_not_called_again_for_a_run_that_it_admitted(pair, made):
    api_node, client = pair
    await made({}, "before")
    request = await begin_attempt(api_node, client)
    for attempt in (request, retry_of(request)):
        assert isinstance(run_request_hooks(api_node, attempt), Request)
    status = (await client.get(f"{PATH}/-/status")).json()["data"]["plugins"][0]
    assert status["calls"]["before"]["calls"] == 1


@pytest.mark.slow
async def test_a_plugin_of_an_earlier_release_stays_optional(pair, made):
    api_node, client = pair
    name = await made(plugin("unreachable"))
    body = {"module": api_node.store.view.resource(f"plugin//{name}").body["module"]}
    stored = Draft(kind="plugin", namespace="", name=name, body=body)
    api_node.store.apply(ApplyResources(save=(stored,)))
    edited = await client.patch(f"{PATH}/{name}", json={"description": "edited"})
    assert edited.json()["data"]["on_error"] == "ignore"
    assert (await client.post("/api/v1/jobs", json=JOB)).is_success
