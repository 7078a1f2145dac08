"""Nobody gains rights, or hears of others, where parts of the product meet."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path

import httpx
import pytest

from engine.state.messages.resources import ApplyResources, Draft
from tests.kit.access import ADMIN, bearer, give_key, guarded
from tests.kit.door import Door, open_door

ROOT = bearer(ADMIN)
HOOK = {"url": "http://127.0.0.1:9/"}
JOB = {"name": "backup", "schedule": "@daily", "webhook": HOOK, "enabled": False}
EXCEPTION = {
    "name": "old",
    "policy": "p",
    "about": ["*"],
    "reason": "r",
    "owner": "x",
    "until": "2200-01-01T00:00:00Z",
}


@pytest.fixture
async def pair(tmp_path: Path) -> AsyncIterator[tuple[Door, httpx.AsyncClient]]:
    async with open_door(tmp_path, guarded(str(tmp_path))) as opened:
        yield opened


async def made(client: httpx.AsyncClient, plural: str, **body: object) -> dict[str, object]:
    answer = await client.post(f"/api/v1/{plural}", json=body, headers=ROOT)
    assert answer.is_success, answer.text
    found: dict[str, object] = answer.json()["data"]
    return found


async def person(client: httpx.AsyncClient, name: str, **teams: str) -> list[dict[str, str]]:
    """Somebody with a role in some namespaces, and two keys of theirs."""
    await made(client, "users", name=name)
    for place, role in teams.items():
        await made(
            client, "teams", name=f"{name}-{place}", namespaces=[place], members={name: role}
        )
    keys = [await made(client, "keys", name=f"{name}-{one}", owner=name) for one in "ab"]
    return [bearer(str(key["secret"])) for key in keys]


async def test_exceptions_are_approved_where_one_may_and_never_by_who_asked(
    pair: tuple[Door, httpx.AsyncClient],
) -> None:
    _, client = pair
    await made(client, "policies", id="p", rules=[{}], action="warn")
    own = ["exception:create", "exception:read", "exception:update", "job:read"]
    await made(client, "roles", name="asks", permissions=own)
    await made(client, "roles", name="approves", permissions=["exception:*", "job:read"])
    ann, other = await person(client, "ann", red="approves", blue="asks")
    bob, _ = await person(client, "bob", red="approves", blue="approves")
    for place in ("red", "blue"):
        asked = EXCEPTION | {"namespace": place}
        assert (await client.post("/api/v1/exceptions", json=asked, headers=ann)).is_success

    async def approve(place: str, who: dict[str, str]) -> httpx.Response:
        return await client.post(f"/api/v1/exceptions/{place}/old/-/approve", headers=who)

    assert "requested" in (await approve("red", other)).text, "by another key of hers"
    assert (await approve("red", bob)).json()["data"]["approved_by"] == "key:bob-a"
    theirs = EXCEPTION | {"namespace": "blue", "name": "theirs"}
    assert (await client.post("/api/v1/exceptions", json=theirs, headers=bob)).is_success
    refused = await client.post("/api/v1/exceptions/blue/theirs/-/approve", headers=ann)
    assert "exception:approve in the namespace blue" in refused.text
    await client.delete("/api/v1/keys/ann-a", headers=ROOT)
    assert "its owner is unknown" in (await approve("blue", bob)).text


async def test_no_key_of_ones_own_gets_around_separate_duties(
    pair: tuple[Door, httpx.AsyncClient],
) -> None:
    _, client = pair
    four = {"permissions": ["job:*"], "not_own": ["job:enable"]}
    await made(client, "roles", name="four-eyes", **four)
    ann, other = await person(client, "ann", default="four-eyes")
    bob, _ = await person(client, "bob", default="four-eyes")
    job = (await client.post("/api/v1/jobs", json=JOB, headers=ann)).json()["data"]["id"]
    enable = f"/api/v1/jobs/{job}/enable"
    assert (await client.post(enable, headers=other)).status_code == 403
    on = {"enabled": True}
    answer = await client.patch(f"/api/v1/jobs/{job}", json=on, headers=other)
    assert answer.status_code == 403, "an edit is no way around it"
    answer = await client.post("/api/v1/jobs", json=JOB | on | {"name": "new"}, headers=ann)
    assert "may not enable their own changes" in answer.text
    await client.delete("/api/v1/keys/ann-a", headers=ROOT)
    assert (await client.post(enable, headers=other)).status_code == 403
    assert (await client.post(enable, headers=ROOT)).status_code == 200
    await client.post(f"/api/v1/jobs/{job}/disable", headers=other)
    assert (await client.post(enable, headers=bob)).status_code == 403, "whose was the key?"
    await client.patch(f"/api/v1/jobs/{job}", json={"description": "x"}, headers=other)
    assert (await client.post(enable, headers=bob)).status_code == 200


async def test_who_may_switch_on_what_they_wrote_anywhere_is_no_four_eyes(
    pair: tuple[Door, httpx.AsyncClient],
) -> None:
    _, client = pair
    await made(client, "roles", name="four-eyes", permissions=["job:*"], not_own=["job:enable"])
    changes = ["job:create", "job:update", "job:enable"]
    await made(client, "roles", name="two-eyes", permissions=changes, tags=["team:data"])
    await person(client, "bob", blue="four-eyes")

    async def evidence() -> str:
        report = (await client.get("/api/v1/compliance/soc2", headers=ROOT)).json()["data"]
        return next(one["evidence"] for one in report["controls"] if one["control_id"] == "CC8.1")

    assert "bob" not in await evidence()
    await person(client, "ann", blue="four-eyes", red="two-eyes")
    assert "own changes: ann, root (settings file)." in await evidence()


async def test_a_role_for_some_tags_ends_with_them(
    pair: tuple[Door, httpx.AsyncClient],
) -> None:
    _, client = pair
    own = ["job:create", "job:update"]
    await made(client, "roles", name="data", permissions=own, tags=["team:data"])
    who = await give_key(client, "a", ["data", "viewer"], "default")
    mine = JOB | {"tags": {"team": "data"}}
    job = (await client.post("/api/v1/jobs", json=mine, headers=who)).json()["data"]["id"]
    for change, status in (
        ({"tags": {"team": "data", "tier": "1"}}, 200),
        ({"tags": {"team": "web"}}, 403),
        ({"enabled": True}, 403),
    ):
        answer = await client.patch(f"/api/v1/jobs/{job}", json=change, headers=who)
        assert answer.status_code == status, answer.text


async def test_who_has_a_certificate_is_not_for_everybody_to_say(
    pair: tuple[Door, httpx.AsyncClient],
) -> None:
    _, client = pair
    ann, _ = await person(client, "ann", red="viewer")
    mine = {"name": "mine", "owner": "ann", "certificate": "root.example.com"}
    assert (await client.post("/api/v1/keys", json=mine, headers=ann)).status_code == 403


async def test_what_others_have_is_neither_named_nor_found_out(
    pair: tuple[Door, httpx.AsyncClient],
) -> None:
    _, client = pair
    red = await give_key(client, "red", ["operator"], "red")
    await made(client, "channels", name="ops", namespace="blue", address="https://blue.test/")
    job = await made(client, "jobs", **JOB | {"namespace": "blue"})
    rule = {"kind": "rule", "name": "r", "namespace": "red", "jobs": ["red/*"]}
    answers = []
    for name in ("ops", "other"):
        body = {"documents": [rule | {"channels": [f"blue/{name}"]}]}
        answers.append(await client.post("/api/v1/apply", json=body, headers=red))
        pause = {"scope": f"job:blue/{'backup' if name == 'ops' else name}", "for": "1h"}
        answers.append(await client.post("/api/v1/pauses", json=pause, headers=red))
    assert [one.status_code for one in answers] == [403, 404, 403, 404]
    assert answers[0].text == answers[2].text
    assert answers[1].text == answers[3].text.replace("other", "backup")
    assert str(job["id"]) not in answers[1].text
    run = {"job_name": "backup", "namespace": "blue", "status": "success"}
    run |= {"scheduled_time": "2026-01-01T00:00:00Z", "completed_at": "2026-01-01T00:00:01Z"}
    brought = {"label": "l", "executions": [run], "dry_run": True}
    answer = await client.post("/api/v1/history/import", json=brought, headers=red)
    assert "execution:create" in answer.text, answer.text
    await made(client, "secrets", name="s", namespace="red", value="v")
    hook = HOOK | {"body": "${secret:red/s}"}
    await made(client, "jobs", **JOB | {"namespace": "blue", "name": "names-it", "webhook": hook})
    await made(client, "roles", name="keeper", permissions=["secret:*"])
    keeper = await give_key(client, "keeper", ["keeper"], "red")
    answer = await client.delete("/api/v1/secrets/red/s", headers=keeper)
    assert answer.status_code == 409
    assert "blue" not in answer.text
    assert "blue/names-it" in (await client.delete("/api/v1/secrets/red/s", headers=ROOT)).text
    viewer = await give_key(client, "viewer", ["viewer"], "red")
    texts = [
        (await client.get("/api/v1/events/recent", headers=who)).text for who in (viewer, keeper)
    ]
    assert ["secret s saved" in text for text in texts] == [False, True]


async def test_controls_are_of_the_cluster_and_checks_of_who_sees_them(
    pair: tuple[Door, httpx.AsyncClient],
) -> None:
    _, client = pair
    red = await give_key(client, "red", ["admin"], "red")
    assert (await client.get("/api/v1/compliance", headers=red)).status_code == 403
    assert (await client.get("/api/v1/compliance", headers=ROOT)).status_code == 200
    answer = await client.post("/api/v3/checks", json={"name": "nightly"}, headers=ROOT)
    check = f"/api/v3/checks/{answer.json()['uuid']}"
    assert (await client.get(check, headers=ROOT)).status_code == 200
    assert (await client.get(check, headers=red)).status_code == 404


async def test_a_role_of_a_later_release_gives_what_is_known(
    pair: tuple[Door, httpx.AsyncClient],
) -> None:
    door, client = pair
    body = {"permissions": ["widget:read", "job:read"], "since": "2.0"}
    later = Draft(kind="role", namespace="", name="later", body=body)
    door.store.apply(ApplyResources(save=(later,)))
    who = await give_key(client, "a", ["later"], "red")
    assert (await client.get("/api/v1/jobs", headers=who)).status_code == 200
    assert (await client.get("/api/v1/executions", headers=who)).status_code == 403


async def test_the_jobs_that_somebody_sees_follow_each_edit(
    pair: tuple[Door, httpx.AsyncClient],
) -> None:
    _, client = pair
    red, same = [await give_key(client, name, ["viewer"], "red") for name in ("a", "b")]
    for number, who in enumerate((red, same, red), 1):
        await made(client, "jobs", **JOB | {"namespace": "blue", "name": f"j{number}"})
        await made(client, "jobs", **JOB | {"namespace": "red", "name": f"j{number}"})
        found = (await client.get("/api/v1/jobs", headers=who)).json()["data"]
        assert [one["name"] for one in found["jobs"]] == [f"j{n}" for n in range(1, number + 1)]
        assert {one["namespace"] for one in found["jobs"]} == {"red"}
