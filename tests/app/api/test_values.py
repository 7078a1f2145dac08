"""Run-time values are sent as text, and malformed secret references are not saved."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import httpx
import msgspec
import pytest

from app.config.load import load_config
from engine.dispatch.commands import Order
from engine.model.jobs.job import JobSpec, Webhook
from engine.state.messages.jobs import CreateJobs, NewJob
from tests.kit.api_node import ApiNode, open_api_node
from tests.kit.commands import ALL, WatchedLog, run
from tests.kit.features.triggers import post_ok, send, start_due_batches
from tests.kit.features.workers import W1, claim
from tests.kit.features.workflows import FakeLeader
from tests.kit.sent_values import SECRET, resolve

REFERENCE = "${secret:tok}"
TOKEN = {"name": "tok", "value": SECRET}
RDS = "rds!db-00000000-0000-4000-8000-000000000000"
VAULT = {"name": "sm", "provider": "aws", "region": "r", "username": "a", "password": "b"}
VAULT |= {"url": "http://127.0.0.1:9"}


def webhook(expression: str) -> dict[str, Any]:
    body = '{"text": "${{ ' + expression + ' }}"}'
    headers = {"Authorization": f"Bearer {REFERENCE}"}
    return {"url": "http://127.0.0.1:9/", "method": "POST", "headers": headers, "body": body}


def job(protocol: str, **options: Any) -> dict[str, Any]:
    return {"name": "a", "schedule": "@yearly", "dispatch": {"type": protocol, protocol: options}}


def sent_by_last_run(api_node: ApiNode) -> Any:
    execution = [*api_node.store.view.open_executions()][-1]
    sender = api_node.store.view.sent_by(execution)
    assert sender is not None
    return resolve(sender, execution)


def assert_text_is_literal(api_node: ApiNode) -> None:
    sent = sent_by_last_run(api_node).job.spec.webhook
    assert json.loads(sent.body) == {"text": REFERENCE}
    assert sent.headers == {"Authorization": f"Bearer {SECRET}"}


async def start_by_event(api_node: ApiNode, client: httpx.AsyncClient) -> str:
    await post_ok(client, "secrets", TOKEN)
    await post_ok(client, "jobs", job("http", **webhook("event.data.t")))
    await post_ok(client, "triggers", {"name": "t", "job": "a", "event_types": ["x"]})
    (event,) = await send(client, {"type": "x", "source": "/s", "data": {"t": REFERENCE}})
    start_due_batches(api_node)
    return str(event["results"][0]["execution_id"])


async def start_workflow(client: httpx.AsyncClient) -> str:
    await post_ok(client, "secrets", TOKEN)
    await post_ok(client, "jobs", job("http", **webhook("inputs.t")))
    step = {"type": "job", "config": {"job": "a", "inputs": {"t": "${{ inputs.t }}"}}}
    await post_ok(client, "workflows", {"name": "w", "inputs": {"t": ""}, "nodes": {"s": step}})
    return str(
        (await post_ok(client, "jobs/default/w/trigger", {"inputs": {"t": REFERENCE}}))["id"]
    )


async def test_an_event_cannot_name_a_secret(api_node: ApiNode, client: httpx.AsyncClient) -> None:
    await start_by_event(api_node, client)
    assert_text_is_literal(api_node)


async def test_a_step_input_cannot_name_a_secret(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    leader = FakeLeader(api_node)
    await start_workflow(client)
    leader.advance()
    assert_text_is_literal(api_node)


async def test_worker_gets_the_literal_value(api_node: ApiNode, client: httpx.AsyncClient) -> None:
    await post_ok(client, "secrets", TOKEN | {"value": "canary-1"})
    env = {"OWN": REFERENCE, "TEXT": "${{ inputs.t }}"}
    line = 'printf "%s %s " "${#OWN}" "$TEXT"; cat'
    options = {"run": line, "env": env, "input": "${{ inputs.t }}", "labels": {"host": "db1"}}
    await post_ok(client, "jobs", job("command", **options))
    execution_id = (await post_ok(client, "jobs/default/a/trigger", {"inputs": {"t": REFERENCE}}))[
        "id"
    ]
    api_node.begin(execution_id)
    await client.put(W1, json={"session": "s", "labels": {"host": "db1"}})
    orders = (await claim(client))["orders"]
    ran = await run(msgspec.convert(orders[0], Order), ALL, WatchedLog())
    assert ran.output == f"8 {REFERENCE} {REFERENCE}"


async def test_eventbridge_input_is_delivered_unchanged(tmp_path: Path) -> None:
    config = load_config(None, {"server": {"eventbridge": {"sqs": "default/aws"}}})
    text = REFERENCE + " ${env:HOME} ${secret:a b} ${{ run.id }} ${!secret:tok}"
    queue = "arn:aws:sqs:eu-west-1:123456789012:orders"
    target = {"Arn": queue, "RoleArn": "arn:aws:iam::123456789012:role/r", "Input": text}
    target_with_group = target | {"SqsParameters": {"MessageGroupId": REFERENCE}}
    targets = {"a": target_with_group, "b": target | {"DeadLetterConfig": {"Arn": queue}}}
    schedule = {"ScheduleExpression": "rate(1 day)", "FlexibleTimeWindow": {"Mode": "OFF"}}
    async with open_api_node(tmp_path, config) as (api_node, client):
        leader = FakeLeader(api_node)
        await post_ok(client, "secrets", TOKEN)
        await post_ok(client, "connections", {"name": "aws", "url": "http://127.0.0.1:9"})
        for name, written in targets.items():
            path = f"/aws/schedules/{name}"
            created = await client.post(path, json=schedule | {"Target": written})
            assert created.is_success, created.text
            assert (await client.get(path)).json()["Target"].items() >= written.items()
            await post_ok(client, f"jobs/default/{name}/trigger", {})
            leader.advance()
            request = sent_by_last_run(api_node)
            assert (request.options.body, request.secrets) == (text, {})


@pytest.mark.parametrize(
    "path", [RDS, f"arn:aws:secretsmanager:eu-west-1:123456789012:secret:{RDS}-AbCdEf"]
)
async def test_a_secret_that_rds_manages_is_resolved(
    api_node: ApiNode, client: httpx.AsyncClient, path: str
) -> None:
    await post_ok(client, "vaults", VAULT)
    auth = {"type": "bearer", "token": f"${{secret:sm/{path}#password}}"}
    await post_ok(client, "jobs", job("http", url="http://127.0.0.1:9/", auth=auth))
    await post_ok(client, "jobs/default/a/trigger", {})
    sent = sent_by_last_run(api_node).job.spec
    assert (sent.secrets, sent.webhook.auth.token) == ((f"sm/{path}#password",), SECRET)


async def test_malformed_references_and_unsafe_expressions_are_not_saved(
    client: httpx.AsyncClient,
) -> None:
    url, value = "http://127.0.0.1:9/", "${{ inputs.a }}"
    step = {"type": "http", "config": {"url": url, "body": "${secret:" + value + "}"}}
    shell = {"url": "https://h", "image": "i", "command": ["bash", "-eo", "pipefail", "-c"]}
    for path, document, field in [
        ("jobs", job("http", url=url, body="${secret:my token}"), "webhook.body"),
        ("jobs", job("http", url=url, body=f"${{secret:sm/{RDS}}}"), "webhook.body"),
        ("jobs", job("http", url=url, headers={"A": "${env:MY-KEY}"}), "webhook.headers.A"),
        ("jobs", job("http", url=url, body="${{ '${secret:a}' }} "), "webhook.body"),
        ("jobs", job("command", run="a", env={"A": "${file:key}"}), "dispatch.command.env.A"),
        ("jobs", job("command", run="a", input="${secret:a"), "dispatch.command.input"),
        ("jobs", job("container", image="i", command=f"sh -c 'echo {value}'"), "command.2"),
        ("jobs", job("kubernetes", **shell, args=[f"echo {value}"]), "kubernetes.args.0"),
        ("workflows", {"name": "w", "nodes": {"s": step}}, "nodes.s.config.body"),
        ("connections", {"name": "c", "url": url, "password": "${secret:v/a b#c}"}, "password"),
        ("connections", {"name": "c", "url": url, "username": REFERENCE}, "username"),
        ("vaults", VAULT | {"password": "${file:token}"}, "password"),
    ]:
        response = await client.post(f"/api/v1/{path}", json=document)
        assert response.status_code == 400, document
        assert response.json()["error"]["details"][0]["field"].endswith(field), response.text


async def test_scripts_keep_their_own_syntax(client: httpx.AsyncClient) -> None:
    script = "${file:0:3} ${env:-prod} ${secret:?} ${file: -4} ${env:ProgramFiles(x86)} ${!env:A}"
    arguments = ["sh", "-c", 'echo "$1" ${env:MY-VAR}', "-", "${{ inputs.a }}"]
    documents = [
        job("command", run=script, input=script),
        job("http", url="http://127.0.0.1:9/", body=script),
        job("container", image="i", command=arguments),
    ]
    for index, document in enumerate(documents):
        await post_ok(client, "jobs", document | {"name": f"j{index}"})


async def test_stored_job_loads_and_only_changed_text_is_validated(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await post_ok(client, "vaults", VAULT)
    headers = {"X-Key": f"${{secret:sm/{RDS}#password}}"}
    stored = Webhook(url="http://127.0.0.1:9/", headers=headers, body="${secret:a b}")
    spec = JobSpec(name="a", schedule="@daily", webhook=stored)
    api_node.store.apply(
        CreateJobs(jobs=(NewJob(id="job_a", spec=spec, enabled=False, next_us=None),))
    )
    assert (await client.get("/api/v1/jobs/default/a")).json()["data"]["webhook"][
        "body"
    ] == stored.body
    execution_id = (await post_ok(client, "jobs/default/a/trigger", {}))["id"]
    replay = f"/api/v1/jobs/job_a/executions/{execution_id}/replay"
    for change, status in (({"timeout": "5s"}, 200), ({"body": "${secret:c d}"}, 400)):
        response = await client.post(replay, json={"change": change}, params={"dry_run": True})
        assert response.status_code == status, response.text
    for changes, status in (
        ({"description": "x"}, 200),
        ({"webhook": {"body": "${secret:c d}"}}, 400),
        ({"webhook": {"body": "b"}}, 200),
    ):
        assert (await client.patch("/api/v1/jobs/default/a", json=changes)).status_code == status
    saved = api_node.store.view.job("job_a")
    assert saved is not None
    assert saved.spec.secrets == (f"sm/{RDS}#password",)
