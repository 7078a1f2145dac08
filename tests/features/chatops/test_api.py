"""End-to-end tests for chat commands from Slack and Teams."""

from __future__ import annotations

import asyncio
import hmac
import json
import re
import time
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest
from starlette.datastructures import Headers

from app.auth.chats import ChatVerifier
from app.auth.jwks import Untrusted
from app.features.chatops import slack
from app.features.chatops.api import _post_reply
from app.features.chatops.replies import chat_reply
from app.features.notifications.sending import Undelivered
from engine.core.clock import SystemClock
from engine.model.incident import NotificationReason
from engine.state.messages.incidents import RecordIncidents
from tests.kit.access import ADMIN, bearer, config_with_auth, issue_key
from tests.kit.api_node import ApiNode, open_api_node, scratch_api_node
from tests.kit.chats import (
    SECRET,
    TOKEN,
    button_click_body,
    from_slack,
    from_teams,
    reply_text,
    slash_command_body,
)
from tests.kit.features.workflows import FakeLeader
from tests.kit.incidents import incident
from tests.kit.receiver import receiver

ROOT = bearer(ADMIN)
Pair = tuple[ApiNode, httpx.AsyncClient]


async def create_resource(client: httpx.AsyncClient, plural: str, **body: Any) -> dict[str, Any]:
    response = await client.post(f"/api/v1/{plural}", json=body, headers=ROOT)
    assert response.status_code == 201, response.text
    return response.json()["data"]


@pytest.fixture
async def pair(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Pair]:
    """A node with Slack and Teams, a job, and an operator with an account in each chat."""
    monkeypatch.setattr("app.features.chatops.commands.run.FIRST_REPLY_WAIT_US", 0)
    config = config_with_auth(str(tmp_path))
    async with scratch_api_node(tmp_path, config, SystemClock()) as (api_node, client):
        await create_resource(client, "chats", name="slack", service="slack", secret=SECRET)
        await create_resource(client, "chats", name="teams", service="teams", secret=TOKEN)
        accounts = ["slack:T1/U1", "teams:t-1/o-1"]
        access = {"roles": ["operator"], "namespaces": ["default"]}
        await create_resource(client, "users", name="ann", chat=accounts, **access)
        await job(client, "nightly-load")
        yield api_node, client


async def job(client: httpx.AsyncClient, name: str, namespace: str = "default") -> dict[str, Any]:
    hook = {"url": "http://127.0.0.1:9/"}
    fields = {"namespace": namespace, "enabled": True}
    return await create_resource(
        client, "jobs", name=name, schedule="@daily", webhook=hook, **fields
    )


async def slack_reply(client: httpx.AsyncClient, text: str) -> str:
    response = await from_slack(client, slash_command_body(text))
    assert response.status_code == 200, response.text
    return reply_text(response)


async def test_run_command_triggers_the_job_and_audits_the_user_and_channel(pair: Pair) -> None:
    api_node, client = pair
    assert await slack_reply(client, "run nightly-load") == "nightly-load: pending"
    (run,) = api_node.store.view.open_executions()
    api_node.begin(run.id)
    api_node.finish(run.id)
    audit = await client.get("/api/v1/audit", params={"user_id": "ann"}, headers=ROOT)
    (record,) = audit.json()["data"]["records"]
    assert (record["action"], record["ip_address"]) == ("trigger_job", "slack:T1/C1")
    history = await slack_reply(client, "history default/nightly-load")
    assert re.fullmatch(r"nightly-load\n\w.* UTC: success after 1.5 ms", history)


@pytest.fixture
def hook(monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[str, list[Any]]]:
    """A response URL for follow-up replies, and the requests that it received."""
    with receiver() as (host, received):
        monkeypatch.setattr(slack, "RESPONSE_URL_PATTERN", re.compile(f"http://{host}/.+"))
        yield f"http://{host}/hook", received


async def next_reply(received: list[Any]) -> str:
    async with asyncio.timeout(10):
        while not received:  # noqa: ASYNC110  # filled by a server thread
            await asyncio.sleep(0.01)
    return reply_text(json.loads(received.pop()[2]))


async def test_slow_result_is_sent_as_a_follow_up(
    pair: Pair, hook: tuple[str, list[Any]], monkeypatch: pytest.MonkeyPatch
) -> None:
    api_node, client = pair
    url, received = hook
    await from_slack(client, slash_command_body("run nightly-load", hook=url))
    (run,) = api_node.store.view.open_executions()
    api_node.begin(run.id)
    api_node.finish(run.id)
    assert await next_reply(received) == "nightly-load: success after 1.5 ms"
    monkeypatch.setattr(slack, "REPLY_TIMEOUT_S", 0)
    response = await from_slack(client, slash_command_body("history nightly-load", hook=url))
    assert reply_text(response) == "Still working; the result will follow"
    assert "success after 1.5 ms" in await next_reply(received)


async def test_a_job_is_paused_and_resumed_by_buttons(
    pair: Pair, hook: tuple[str, list[Any]]
) -> None:
    api_node, client = pair
    url, received = hook
    for label, state in (("Pause", "paused by ann"), ("Resume", "enabled"), ("Pause", "paused")):
        reply = (await from_slack(client, slash_command_body("status nightly-load"))).json()
        (button,) = reply["blocks"][1]["elements"]
        assert button["text"]["text"] == label
        for _ in range(2):  # a second click changes nothing
            response = await from_slack(client, button_click_body(button["value"], url))
            assert (response.status_code, response.content) == (200, b"")
            assert f"nightly-load: {state}" in await next_reply(received)
    assert len(api_node.store.view.pauses()) == 2
    assert await slack_reply(client, "resume nightly-load") == "nightly-load: enabled"
    assert re.search(
        r"paused by ann .* until \w+ \d", await slack_reply(client, "pause nightly-load for 1h 30m")
    )


async def test_incident_is_shown_and_acknowledged(pair: Pair) -> None:
    api_node, client = pair
    (job_id,) = (stored.id for stored in api_node.store.view.jobs())
    failed = incident(title="<!channel> *a* failed", jobs=(job_id,), jobs_total=1)
    api_node.store.apply(RecordIncidents(epoch=api_node.store.view.epoch, incidents=(failed,)))
    reply = (await from_slack(client, slash_command_body("status"))).json()
    assert "Jobs: 1, 1 enabled, 0 failing\nOpen runs: 0\n<!channel> *a* failed" in reply_text(reply)
    assert "&lt;\u200b!channel&gt; \\*a\\*" in reply["text"], "it would notify everybody"
    (button,) = reply["blocks"][1]["elements"]
    assert button["value"] == "ack inc_1"
    assert "nobody else will be paged" in await slack_reply(client, "ack inc_")
    assert "ann at" in await slack_reply(client, "ack inc_1")
    assert "there is no incident" in await slack_reply(client, "ack inc_2")


@pytest.mark.slow
async def test_paged_user_acknowledges_with_a_slack_button(
    pair: Pair, hook: tuple[str, list[Any]]
) -> None:
    api_node, client = pair
    url, received = hook
    await create_resource(client, "channels", name="ops", address=f"slack+{url}")
    (job_id,) = (stored.id for stored in api_node.store.view.jobs())
    failed = incident(jobs=(job_id,), jobs_total=1)
    api_node.store.apply(RecordIncidents(epoch=api_node.store.view.epoch, incidents=(failed,)))
    message = failed.message("channel/default/ops", NotificationReason.OPENED, 1)
    await asyncio.to_thread(api_node.sender.send, failed, message)
    (button,) = json.loads(received.pop()[2])["blocks"][-1]["elements"]
    await from_slack(client, button_click_body(button["value"], url))
    assert "acknowledged by you" in await next_reply(received)
    (now,) = api_node.store.view.incidents()
    assert (now.by, now.state) == ("ann", "acknowledged")


async def test_workflow_step_is_approved_from_chat(pair: Pair) -> None:
    api_node, client = pair
    nodes = {
        "sign": {"type": "approval", "config": {"message": "Publish it?"}},
        "check": {"type": "approval", "config": {"approvers": ["bob"]}},
    }
    await create_resource(client, "workflows", name="weekly", nodes=nodes)
    leader = FakeLeader(api_node)
    await slack_reply(client, "run weekly")
    leader.finish()
    reply = (await from_slack(client, slash_command_body("status weekly"))).json()
    (run,) = api_node.store.view.flows()
    assert f"Publish it? (approve {run[:10]} sign)" in reply_text(reply)
    labels = [button["text"]["text"] for button in reply["blocks"][1]["elements"]]
    assert labels == ["Pause", "Approve sign", "Reject sign", "Approve check", "Reject check"]
    assert await slack_reply(client, f"approve {run[:10]} sign") == "weekly: sign approved"
    assert "approved by bob, and not by ann" in await slack_reply(client, f"reject {run} check")
    assert "waits for nobody's approval" in await slack_reply(client, f"reject {run} sign")
    assert "no open run" in await slack_reply(client, "approve exe_x sign")


async def test_rate_limited_user_gets_an_explanation(tmp_path: Path) -> None:
    limits = {"server": {"http": {"limits": {"per_caller": "3/m"}}}}
    config = config_with_auth(str(tmp_path), **limits)
    async with open_api_node(tmp_path, config, SystemClock()) as (_, client):
        await create_resource(client, "chats", name="slack", service="slack", secret=SECRET)
        await create_resource(client, "users", name="ann", chat=["slack:T1/U1"], roles=["viewer"])
        replies = [await slack_reply(client, "status") for _ in range(4)]
    assert replies[2].startswith("Jobs: 0")
    assert replies[3].startswith("this caller sent more than 3 requests in 60 s")


async def test_commands_respect_the_users_permissions(pair: Pair) -> None:
    api_node, client = pair
    await job(client, "nightly-load", "red")
    await job(client, "secret", "red")
    await create_resource(client, "users", name="bob", chat=["slack:T1/U2"], roles=["viewer"])
    await create_resource(
        client, "users", name="eve", chat=["slack:T1/U3"], roles=["admin"], enabled=False
    )
    assert "there is no job 'secret'" in await slack_reply(client, "run secret")
    assert await slack_reply(client, "history nightly-load") == "nightly-load has not run"
    for user, text, expected in (
        ("U2", "run secret", "bob may not do this: it needs job:trigger in the namespace red"),
        ("U2", "pause secret", "it needs pause:create"),
        ("U2", "status nightly-load", "perhaps default/nightly-load or red/nightly-load"),
        ("U3", "run secret", "slack:T1/U3 is locked"),
        ("U4", "run secret", "can add slack:T1/U4 to your user, under chat"),
    ):
        response = await from_slack(client, slash_command_body(text, user))
        assert response.status_code == 200
        assert expected in reply_text(response), (user, text)
    assert not api_node.store.view.open_executions()
    pause = await create_resource(client, "pauses", scope="namespace:default")
    assert f"chronosctl job resume {pause['id']}" in await slack_reply(
        client, "resume nightly-load"
    )
    await api_node.attempts.flush(whole=True)
    audit = (await client.get("/api/v1/audit", params={"success": False}, headers=ROOT)).text
    assert "slack:T1/U4" in audit
    assert '"pause_jobs"' in audit


async def test_mistyped_command_gets_a_suggestion(pair: Pair) -> None:
    _, client = pair
    for text, expected in (
        ("run nightly-laod", "perhaps default/nightly-load"),
        ("statsu", "did you mean status?"),
        ("run", "run JOB: Run a job now and report the result."),
        ("", "ack INCIDENT: "),
        ("pause nightly-load for ever", "is not a duration"),
    ):
        assert expected in await slack_reply(client, text), text


async def test_teams_gets_an_immediate_reply_in_the_users_time_zone(pair: Pair) -> None:
    api_node, client = pair
    assert reply_text(await from_teams(client, "run nightly-load")) == "nightly-load: pending"
    assert len(api_node.store.view.open_executions()) == 1
    assert re.search(
        r"Next run: \w+ \d+ \w+ 05:30 IST",
        reply_text(await from_teams(client, "status nightly-load")),
    )
    old = await from_teams(client, "run nightly-load", timestamp="2026-01-01T00:00:00.123Z")
    assert (old.status_code, "five minutes" in old.text) == (401, True)
    forged = await client.post("/chat/teams", json={"text": "run nightly-load"})
    assert forged.status_code == 401


async def test_unsigned_stale_and_replayed_requests_are_rejected(pair: Pair) -> None:
    api_node, client = pair
    now, body = int(time.time()), slash_command_body("run nightly-load")
    for sent_at, secret, status, reason in (
        (now - 301, SECRET, 401, "was not sent within the last five minutes"),
        (now, "another", 401, "is not signed with the secret of any configured slack chat"),
        (now, SECRET, 200, "pending"),
        (now, SECRET, 401, "was already received"),
    ):
        response = await from_slack(client, body, sent_at, secret)
        assert (response.status_code, reason in response.text) == (status, True), response.text
    # Simulate a node that has not seen the request. The cluster still runs it only once.
    api_node.services.callers.chats = ChatVerifier(
        api_node.store.view, api_node.keyring, api_node.clock
    )
    assert (await from_slack(client, body, now)).status_code == 200
    assert len(api_node.store.view.open_executions()) == 1


async def test_old_and_new_secrets_both_work_during_rotation(pair: Pair) -> None:
    _, client = pair
    created = await create_resource(client, "chats", name="slack-2", service="slack", secret="new")
    assert created["secret"] == "***"
    for secret in (SECRET, "new"):
        assert (
            await from_slack(client, slash_command_body("status"), secret=secret)
        ).status_code == 200
    assert (await client.delete("/api/v1/chats/slack", headers=ROOT)).status_code == 200
    assert (await from_slack(client, slash_command_body("status"))).status_code == 401
    bad = {"name": "t", "service": "teams", "secret": "not a Teams security token"}
    response = await client.post("/api/v1/chats", json=bad, headers=ROOT)
    assert "is not a Teams security token" in response.text


async def test_user_cannot_impersonate_others_by_linking_a_chat_account(pair: Pair) -> None:
    _, client = pair
    await create_resource(client, "roles", name="people", permissions=["admin:users"])
    await create_resource(client, "users", name="root", roles=["admin"])
    people = await issue_key(client, "people", ["people"])
    linked = {"name": "root", "roles": ["admin"], "chat": ["slack:T1/U9"]}
    assert (await client.put("/api/v1/users/root", json=linked, headers=people)).status_code == 403
    chat = {"name": "mine", "service": "slack", "secret": "mine"}
    assert (await client.post("/api/v1/chats", json=chat, headers=people)).status_code == 403


def test_signature_matches_slacks_documented_example() -> None:
    body = (
        b"token=xyzz0WbapA4vBCDEFasx0q6G&team_id=T1DC2JH3J&team_domain=testteamnow&"
        b"channel_id=G8PSS9T3V&channel_name=foobar&user_id=U2CERLKJA&user_name=roadrunner&"
        b"command=%2Fwebhook-collect&text=&response_url=https%3A%2F%2Fhooks.slack.com%2Fcommands%2F"
        b"T1DC2JH3J%2F397700885554%2F96rGlfmibIGlgcZRskXaIFfN&"
        b"trigger_id=398738663015.47445629121.803a0bc887a14d10d2c447fce8b6703c"
    )
    signature = "v0=a2114d57b48eac39b9ad189dd8316235a7b4a8d21a10bd27519666489c69b503"
    headers = {"X-Slack-Request-Timestamp": "1531420618", "X-Slack-Signature": signature}
    signed = slack.read_signature(Headers(headers), body)
    assert hmac.digest(signed.key_of(SECRET), signed.message, "sha256") == signed.signature
    assert slack.parse_message(body).account == "slack:T1DC2JH3J/U2CERLKJA"
    with pytest.raises(Untrusted):
        slack.read_signature(Headers({}), body)


async def test_a_follow_up_is_retried_after_a_rate_limit_but_not_after_a_permanent_error() -> None:
    with receiver((429, {"Retry-After": "0.01"}, b""), 200, 404) as (host, received):
        await _post_reply(f"http://{host}/", chat_reply("done"))
        with pytest.raises(Undelivered, match="HTTP 404"):
            await _post_reply(f"http://{host}/", chat_reply("done"))
    assert len(received) == 3
