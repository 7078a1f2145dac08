"""What people command from Slack and Teams, through the whole application."""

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
from engine.model.incident import NotificationReason
from engine.state.messages.incidents import RecordIncidents
from tests.features.notifications.test_channels import receiver
from tests.features.workflows.test_api import Leader
from tests.kit.access import ADMIN, bearer, give_key, guarded
from tests.kit.chats import (
    SECRET,
    TOKEN,
    from_slack,
    from_teams,
    pressed,
    typed,
    words,
)
from tests.kit.door import Door, open_door
from tests.kit.incidents import incident

ROOT = bearer(ADMIN)
Pair = tuple[Door, httpx.AsyncClient]


async def made(client: httpx.AsyncClient, plural: str, **body: Any) -> dict[str, Any]:
    answer = await client.post(f"/api/v1/{plural}", json=body, headers=ROOT)
    assert answer.status_code == 201, answer.text
    return answer.json()["data"]


@pytest.fixture
async def pair(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Pair]:
    """A node with both chats, a job, and an operator of `default` who has an account in each."""
    monkeypatch.setattr("app.features.chatops.commands.run.FIRST_REPLY_WAIT_US", 0)
    async with open_door(tmp_path, guarded(str(tmp_path))) as (door, client):
        await made(client, "chats", name="slack", service="slack", secret=SECRET)
        await made(client, "chats", name="teams", service="teams", secret=TOKEN)
        accounts = ["slack:T1/U1", "teams:t-1/o-1"]
        who = {"roles": ["operator"], "namespaces": ["default"]}
        await made(client, "users", name="ann", chat=accounts, **who)
        await job(client, "nightly-load")
        yield door, client


async def job(client: httpx.AsyncClient, name: str, namespace: str = "default") -> dict[str, Any]:
    hook = {"url": "http://127.0.0.1:9/"}
    place = {"namespace": namespace, "enabled": True}
    return await made(client, "jobs", name=name, schedule="@daily", webhook=hook, **place)


async def said(client: httpx.AsyncClient, text: str) -> str:
    answer = await from_slack(client, typed(text))
    assert answer.status_code == 200, answer.text
    return words(answer)


async def test_a_job_runs_and_the_audit_says_who_asked_from_where(pair: Pair) -> None:
    door, client = pair
    assert await said(client, "run nightly-load") == "nightly-load: pending"
    (run,) = door.store.view.open_executions()
    door.begin(run.id)
    door.finish(run.id)
    audit = await client.get("/api/v1/audit", params={"user_id": "ann"}, headers=ROOT)
    (record,) = audit.json()["data"]["records"]
    assert (record["action"], record["ip_address"]) == ("trigger_job", "slack:T1/C1")
    history = await said(client, "history default/nightly-load")
    assert re.fullmatch(r"nightly-load\n\w.* UTC: success after 1.5 ms", history)


@pytest.fixture
def hook(monkeypatch: pytest.MonkeyPatch) -> Iterator[tuple[str, list[Any]]]:
    """Where further answers go, and what came there."""
    with receiver() as (host, got):
        monkeypatch.setattr(slack, "RESPONSE_URL_PATTERN", re.compile(f"http://{host}/.+"))
        yield f"http://{host}/hook", got


async def next_of(got: list[Any]) -> str:
    async with asyncio.timeout(10):
        while not got:  # noqa: ASYNC110  # a server in a thread fills it
            await asyncio.sleep(0.01)
    return words(json.loads(got.pop()[2]))


async def test_what_takes_long_is_told_later(
    pair: Pair, hook: tuple[str, list[Any]], monkeypatch: pytest.MonkeyPatch
) -> None:
    door, client = pair
    url, got = hook
    await from_slack(client, typed("run nightly-load", hook=url))
    (run,) = door.store.view.open_executions()
    door.begin(run.id)
    door.finish(run.id)
    assert await next_of(got) == "nightly-load: success after 1.5 ms"
    monkeypatch.setattr(slack, "REPLY_TIMEOUT_S", 0)
    answer = await from_slack(client, typed("history nightly-load", hook=url))
    assert words(answer) == "This takes a while; the result will follow"
    assert "success after 1.5 ms" in await next_of(got)


async def test_a_job_is_paused_and_resumed_by_buttons(
    pair: Pair, hook: tuple[str, list[Any]]
) -> None:
    door, client = pair
    url, got = hook
    for label, state in (("Pause", "paused by ann"), ("Resume", "enabled"), ("Pause", "paused")):
        shown = (await from_slack(client, typed("status nightly-load"))).json()
        (button,) = shown["blocks"][1]["elements"]
        assert button["text"]["text"] == label
        for _ in range(2):  # a second click changes nothing
            answer = await from_slack(client, pressed(button["value"], url))
            assert (answer.status_code, answer.content) == (200, b"")
            assert f"nightly-load: {state}" in await next_of(got)
    assert len(door.store.view.pauses()) == 2
    assert await said(client, "resume nightly-load") == "nightly-load: enabled"
    assert re.search(
        r"paused by ann .* until \w+ \d", await said(client, "pause nightly-load for 1h 30m")
    )


async def test_an_incident_is_seen_and_acknowledged(pair: Pair) -> None:
    door, client = pair
    (job_id,) = (one.id for one in door.store.view.jobs())
    failed = incident(title="<!channel> *a* failed", jobs=(job_id,), jobs_total=1)
    door.store.apply(RecordIncidents(epoch=door.store.view.epoch, incidents=(failed,)))
    shown = (await from_slack(client, typed("status"))).json()
    assert "Jobs: 1, 1 enabled, 0 failing\nOpen runs: 0\n<!channel> *a* failed" in words(shown)
    assert "&lt;\u200b!channel&gt; \\*a\\*" in shown["text"], "it would notify everybody"
    (button,) = shown["blocks"][1]["elements"]
    assert button["value"] == "ack inc_1"
    assert "nobody else will be paged" in await said(client, "ack inc_")
    assert "ann at" in await said(client, "ack inc_1")
    assert "there is no incident" in await said(client, "ack inc_2")


async def test_whoever_is_called_in_slack_answers_by_a_button(
    pair: Pair, hook: tuple[str, list[Any]]
) -> None:
    door, client = pair
    url, got = hook
    await made(client, "channels", name="ops", address=f"slack+{url}")
    (job_id,) = (one.id for one in door.store.view.jobs())
    failed = incident(jobs=(job_id,), jobs_total=1)
    door.store.apply(RecordIncidents(epoch=door.store.view.epoch, incidents=(failed,)))
    message = failed.message("channel/default/ops", NotificationReason.OPENED, 1)
    await asyncio.to_thread(door.services.sender.send, failed, message)
    (button,) = json.loads(got.pop()[2])["blocks"][-1]["elements"]
    await from_slack(client, pressed(button["value"], url))
    assert "acknowledged by you" in await next_of(got)
    (now,) = door.store.view.incidents()
    assert (now.by, now.state) == ("ann", "acknowledged")


async def test_a_workflow_that_waits_for_somebody_goes_on(pair: Pair) -> None:
    door, client = pair
    nodes = {
        "sign": {"type": "approval", "config": {"message": "Publish it?"}},
        "check": {"type": "approval", "config": {"approvers": ["bob"]}},
    }
    await made(client, "workflows", name="weekly", nodes=nodes)
    leader = Leader(door)
    await said(client, "run weekly")
    leader.finish()
    shown = (await from_slack(client, typed("status weekly"))).json()
    (run,) = door.store.view.flows()
    assert f"Publish it? (approve {run[:10]} sign)" in words(shown)
    labels = [one["text"]["text"] for one in shown["blocks"][1]["elements"]]
    assert labels == ["Pause", "Approve sign", "Reject sign", "Approve check", "Reject check"]
    assert await said(client, f"approve {run[:10]} sign") == "weekly: sign approved"
    assert "approved by bob, and not by ann" in await said(client, f"reject {run} check")
    assert "is not waiting for approval" in await said(client, f"reject {run} sign")
    assert "there is no open run" in await said(client, "approve exe_x sign")


async def test_who_commands_too_often_is_told_so(tmp_path: Path) -> None:
    limits = {"server": {"http": {"limits": {"per_caller": "3/m"}}}}
    async with open_door(tmp_path, guarded(str(tmp_path), **limits)) as (_, client):
        await made(client, "chats", name="slack", service="slack", secret=SECRET)
        await made(client, "users", name="ann", chat=["slack:T1/U1"], roles=["viewer"])
        answers = [await said(client, "status") for _ in range(4)]
    assert answers[2].startswith("Jobs: 0")
    assert answers[3].startswith("this caller sent more than 3 requests in 60 s")


async def test_everybody_does_what_they_may(pair: Pair) -> None:
    door, client = pair
    await job(client, "nightly-load", "red")
    await job(client, "secret", "red")
    await made(client, "users", name="bob", chat=["slack:T1/U2"], roles=["viewer"])
    await made(client, "users", name="eve", chat=["slack:T1/U3"], roles=["admin"], enabled=False)
    assert "there is no job 'secret'" in await said(client, "run secret")
    assert await said(client, "history nightly-load") == "nightly-load has not run"
    for user, text, expected in (
        ("U2", "run secret", "bob may not do this: it needs job:trigger in the namespace red"),
        ("U2", "pause secret", "it needs pause:create"),
        ("U2", "status nightly-load", "perhaps default/nightly-load or red/nightly-load"),
        ("U3", "run secret", "slack:T1/U3 is locked"),
        ("U4", "run secret", "can add slack:T1/U4 to your user, under chat"),
    ):
        answer = await from_slack(client, typed(text, user))
        assert answer.status_code == 200
        assert expected in words(answer), (user, text)
    assert not door.store.view.open_executions()
    pause = await made(client, "pauses", scope="namespace:default")
    assert f"chronosctl resume {pause['id']}" in await said(client, "resume nightly-load")
    await door.attempts.flush(whole=True)
    audit = (await client.get("/api/v1/audit", params={"success": False}, headers=ROOT)).text
    assert "slack:T1/U4" in audit
    assert '"pause_jobs"' in audit


async def test_what_is_mistyped_is_answered_with_what_may_be_meant(pair: Pair) -> None:
    _, client = pair
    for text, expected in (
        ("run nightly-laod", "perhaps default/nightly-load"),
        ("statsu", "did you mean status?"),
        ("run", "run JOB: Run a job now, and tell how it ended."),
        ("", "ack INCIDENT: "),
        ("pause nightly-load for ever", "is not a duration"),
    ):
        assert expected in await said(client, text), text


async def test_teams_is_answered_at_once_in_the_zone_of_who_typed(pair: Pair) -> None:
    door, client = pair
    assert words(await from_teams(client, "run nightly-load")) == "nightly-load: pending"
    assert len(door.store.view.open_executions()) == 1
    assert re.search(
        r"Next run: \w+ \d+ \w+ 05:30 IST", words(await from_teams(client, "status nightly-load"))
    )
    old = await from_teams(client, "run nightly-load", timestamp="2026-01-01T00:00:00.123Z")
    assert (old.status_code, "five minutes" in old.text) == (401, True)
    forged = await client.post("/chat/teams", json={"text": "run nightly-load"})
    assert forged.status_code == 401


async def test_only_what_is_signed_fresh_and_new_is_done(pair: Pair) -> None:
    door, client = pair
    now, body = int(time.time()), typed("run nightly-load")
    for at, secret, status, why in (
        (now - 301, SECRET, 401, "was not sent within the last five minutes"),
        (now, "another", 401, "is not signed with the secret of any configured slack chat"),
        (now, SECRET, 200, "pending"),
        (now, SECRET, 401, "came before"),
    ):
        answer = await from_slack(client, body, at, secret)
        assert (answer.status_code, why in answer.text) == (status, True), answer.text
    # Another node has not seen it, and the cluster does nothing twice.
    door.services.callers.chats = ChatVerifier(door.store.view, door.keyring, door.clock)
    assert (await from_slack(client, body, now)).status_code == 200
    assert len(door.store.view.open_executions()) == 1


async def test_a_new_secret_is_taken_beside_the_old_one(pair: Pair) -> None:
    _, client = pair
    shown = await made(client, "chats", name="slack-2", service="slack", secret="new")
    assert shown["secret"] == "***"
    for secret in (SECRET, "new"):
        assert (await from_slack(client, typed("status"), secret=secret)).status_code == 200
    assert (await client.delete("/api/v1/chats/slack", headers=ROOT)).status_code == 200
    assert (await from_slack(client, typed("status"))).status_code == 401
    bad = {"name": "t", "service": "teams", "secret": "not a Teams security token"}
    answer = await client.post("/api/v1/chats", json=bad, headers=ROOT)
    assert "is not a Teams security token" in answer.text


async def test_nobody_speaks_for_others_by_an_account_of_their_own(pair: Pair) -> None:
    _, client = pair
    await made(client, "roles", name="people", permissions=["admin:users"])
    await made(client, "users", name="root", roles=["admin"])
    people = await give_key(client, "people", ["people"])
    mine = {"name": "root", "roles": ["admin"], "chat": ["slack:T1/U9"]}
    assert (await client.put("/api/v1/users/root", json=mine, headers=people)).status_code == 403
    chat = {"name": "mine", "service": "slack", "secret": "mine"}
    assert (await client.post("/api/v1/chats", json=chat, headers=people)).status_code == 403


def test_a_signature_is_read_as_slack_documents_it() -> None:
    body = (
        b"token=xyzz0WbapA4vBCDEFasx0q6G&team_id=T1DC2JH3J&team_domain=testteamnow&"
        b"channel_id=G8PSS9T3V&channel_name=foobar&user_id=U2CERLKJA&user_name=roadrunner&"
        b"command=%2Fwebhook-collect&text=&response_url=https%3A%2F%2Fhooks.slack.com%2Fcommands%2F"
        b"T1DC2JH3J%2F397700885554%2F96rGlfmibIGlgcZRskXaIFfN&"
        b"trigger_id=398738663015.47445629121.803a0bc887a14d10d2c447fce8b6703c"
    )
    shown = "v0=a2114d57b48eac39b9ad189dd8316235a7b4a8d21a10bd27519666489c69b503"
    headers = {"X-Slack-Request-Timestamp": "1531420618", "X-Slack-Signature": shown}
    signed = slack.read_signature(Headers(headers), body)
    assert hmac.digest(signed.key_of(SECRET), signed.message, "sha256") == signed.signature
    assert slack.parse_message(body).account == "slack:T1DC2JH3J/U2CERLKJA"
    with pytest.raises(Untrusted):
        slack.read_signature(Headers({}), body)
