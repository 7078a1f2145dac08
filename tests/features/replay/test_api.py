from __future__ import annotations

from typing import Any

import httpx
import pytest

from analytics.replay.export import STEPS_MAX, session_document
from analytics.replay.recording import recording_of
from analytics.replay.session import Session
from app.features.replay.recordings import recent_recordings
from engine.model.runs.execution import AttemptOutcome
from tests.kit.api_node import ApiNode
from tests.kit.recordings import SECRET, retried
from tests.kit.sizes import sampled

EVALUATE = "/api/v1/replay/evaluate"
JOB = {
    "name": "nightly",
    "schedule": "25 2 * * *",
    "concurrency": "allow",
    "webhook": {"url": "http://127.0.0.1:9/run"},
    "retry_policy": {"max_attempts": 1},
}


async def finished_run(
    api_node: ApiNode, client: httpx.AsyncClient, outcome: AttemptOutcome = AttemptOutcome.SUCCESS
) -> str:
    """Create a finished run with two recorded steps and return its ID."""
    await client.post("/api/v1/jobs", json=JOB)
    response = await client.post("/api/v1/jobs/default/nightly/trigger")
    identity = str(response.json()["data"]["id"])
    api_node.begin(identity)
    api_node.finish(identity, outcome)
    return identity


async def evaluated(client: httpx.AsyncClient, **question: Any) -> dict[str, Any]:
    response = await client.post(EVALUATE, json=question)
    assert response.status_code == 200, response.text
    data: dict[str, Any] = response.json()["data"]
    return data


async def error_fields(client: httpx.AsyncClient, **question: Any) -> list[str]:
    response = await client.post(EVALUATE, json=question)
    assert response.status_code == 400, response.text
    return [detail["field"] for detail in response.json()["error"]["details"]]


def sample_session() -> dict[str, Any]:
    return session_document(Session(recording_of(retried())))


async def test_a_recording_lists_its_steps_with_the_state_after_each(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = await finished_run(api_node, client)
    data = (await client.get(f"/api/v1/executions/{identity}/replay")).json()["data"]
    assert data["execution"]["job_name"] == "nightly"
    assert data["total"] == 2
    assert [(step["number"], step["kind"]) for step in data["steps"]] == [
        (1, "request"),
        (2, "complete"),
    ]
    assert data["steps"][0]["state"]["outcome"] == "running"
    assert data["steps"][1]["state"]["outcome"] == "success"
    assert data["steps"][1]["state"]["request"] == 1


async def test_each_move_sets_the_cursor_and_status(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = await finished_run(api_node, client)
    question = {"execution_id": identity}
    cases = [
        ({}, 0, "initialized"),
        ({"move": "forward"}, 1, "paused"),
        ({"cursor": 1, "move": "forward"}, 2, "completed"),
        ({"cursor": 2, "move": "back"}, 1, "paused"),
        ({"cursor": 2, "move": "restart"}, 0, "initialized"),
        ({"move": "goto", "to": 2}, 2, "completed"),
        ({"move": "continue", "breakpoints": ["request"]}, 1, "at_breakpoint"),
        ({"move": "continue"}, 2, "completed"),
        ({"move": "continue", "to": 1}, 1, "paused"),
        ({"cursor": 1, "move": "continue", "to": 0}, 1, "paused"),
    ]
    for move, cursor, status in cases:
        position = await evaluated(client, **question, **move)
        assert (position["cursor"], position["status"]) == (cursor, status), move


async def test_watches_are_evaluated_at_the_cursor_with_individual_errors(
    client: httpx.AsyncClient,
) -> None:
    position = await evaluated(
        client,
        session=sample_session(),
        cursor=4,
        watches=["detail.status + 1", "step.knd", "detail"],
    )
    status, invalid, detail = position["watches"]
    assert status["value"] == 504
    assert invalid["error"]["position"] == 6
    assert detail["value"]["status"] == 503
    assert position["step"]["kind"] == "response"
    assert position["state"]["request"]["url"].endswith("token=***")


async def test_secrets_in_an_uploaded_session_are_redacted(client: httpx.AsyncClient) -> None:
    document = sample_session()
    document["steps"][2]["detail"]["password"] = SECRET
    response = await client.post(EVALUATE, json={"session": document, "cursor": 3})
    assert response.status_code == 200
    assert SECRET not in response.text


async def test_all_errors_in_a_request_are_reported(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = await finished_run(api_node, client)
    fields = await error_fields(
        client, execution_id=identity, cursor=3, breakpoints=["detail.status >", 4], watches="x"
    )
    assert fields == ["cursor", "breakpoints[1]", "breakpoints[0]", "watches"]
    assert await error_fields(client, execution_id=identity, move="sideways") == ["move"]
    assert await error_fields(client, execution_id=identity, move="goto") == ["to"]
    assert await error_fields(client, execution_id=identity, move="goto", to=3) == ["to"]
    assert await error_fields(client, execution_id=identity, move="continue", to=3) == ["to"]
    assert await error_fields(client, session={"format": "x"}) == ["session.format"]
    assert await error_fields(client, session=[]) == ["session"]
    assert await error_fields(client, execution_id=7) == ["execution_id"]
    assert await error_fields(client) == ["execution_id"]
    assert await error_fields(client, execution_id="x", session={}) == ["execution_id"]
    assert await error_fields(client, recording="x", session={}) == ["session"]
    assert await error_fields(client, recording=7) == ["recording"]
    assert await error_fields(client, execution_id=identity, around=201) == ["around"]
    assert await error_fields(client, execution_id="x", speed=2) == ["speed"]


@pytest.mark.slow
async def test_an_uploaded_session_has_a_step_limit(client: httpx.AsyncClient) -> None:
    document = sample_session()
    document["steps"] = [document["steps"][0]] * (STEPS_MAX + 1)
    assert await error_fields(client, session=document) == ["session.steps"]


@pytest.mark.slow
async def test_a_session_is_uploaded_once_and_then_referenced_by_name(
    client: httpx.AsyncClient,
) -> None:
    document = sample_session()
    document["steps"] = document["steps"] * 1000
    first = await evaluated(client, session=document)
    position = await evaluated(
        client, recording=first["recording"], move="goto", to=9_999, around=60
    )
    assert (position["cursor"], position["total"]) == (9_999, 11_000)
    assert [step["number"] for step in position["around"]] == list(range(9_970, 10_030))
    assert position["recording"] == first["recording"]
    again = await evaluated(client, session=document)
    assert again["recording"] == first["recording"]


async def test_an_evicted_session_returns_404_with_a_hint(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    first = await evaluated(client, session=sample_session())
    api_node.context.get(recent_recordings).bytes_max = 1
    document = sample_session() | {"cursor": 1}
    second = await evaluated(client, session=document)
    response = await client.post(EVALUATE, json={"recording": first["recording"]})
    assert response.status_code == 404
    (detail,) = response.json()["error"]["details"]
    assert detail["field"] == "recording"
    assert "send the session again" in detail["hint"]
    assert (await evaluated(client, recording=second["recording"]))["total"] == 11


async def test_a_page_of_steps_has_the_same_state_as_the_full_recording(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = await finished_run(api_node, client)
    url = f"/api/v1/executions/{identity}/replay"
    part = (await client.get(url, params={"first": 2, "limit": 1})).json()["data"]
    full = (await client.get(url)).json()["data"]
    assert part["steps"] == full["steps"][1:]
    assert part["total"] == 2
    beyond = (await client.get(url, params={"first": 9})).json()["data"]
    assert beyond["steps"] == []
    assert (await client.get(url, params={"first": 0})).status_code == 400


async def test_an_open_run_is_reloaded_and_a_finished_run_is_cached(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    await client.post("/api/v1/jobs", json=JOB)
    response = await client.post("/api/v1/jobs/default/nightly/trigger")
    identity = str(response.json()["data"]["id"])
    assert (await evaluated(client, execution_id=identity))["total"] == 0
    api_node.begin(identity)
    api_node.finish(identity, AttemptOutcome.SUCCESS)
    assert (await evaluated(client, execution_id=identity))["total"] == 2
    assert api_node.context.get(recent_recordings).of_execution(identity) is not None


async def test_two_executions_are_compared(api_node: ApiNode, client: httpx.AsyncClient) -> None:
    first, second = await finished_run(api_node, client), await finished_run(api_node, client)
    data = (await client.get(f"/api/v1/executions/{first}/compare/{second}")).json()["data"]
    assert (data["left"]["id"], data["right"]["id"]) == (first, second)
    assert data["first_difference"] is None
    worse = await finished_run(api_node, client, AttemptOutcome.FAILED)
    data = (await client.get(f"/api/v1/executions/{first}/compare/{worse}")).json()["data"]
    assert data["first_difference"]["field"] == "outcome"


async def test_a_session_is_exported_as_json_and_imported(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = await finished_run(api_node, client)
    url = f"/api/v1/executions/{identity}/replay.json"
    response = await client.get(
        url, params={"cursor": 1, "breakpoint": "error", "watch": "attempt"}
    )
    assert response.headers["content-disposition"] == f'inline; filename="replay-{identity}.json"'
    document = response.json()
    assert (document["cursor"], document["breakpoints"]) == (1, ["error"])
    position = await evaluated(client, session=document, cursor=1, move="forward")
    assert position["status"] == "completed"


async def test_a_session_is_exported_as_sandboxed_html(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = await finished_run(api_node, client)
    response = await client.get(f"/api/v1/executions/{identity}/replay.html")
    assert response.headers["content-type"] == "text/html; charset=utf-8"
    assert "sandbox allow-scripts" in response.headers.get_list("content-security-policy")
    assert identity in response.text


@pytest.mark.parametrize(
    "path", sampled(["replay", "replay.json", "replay.html", "compare/{id}"], quick=1)
)
async def test_an_unknown_run_returns_404(
    api_node: ApiNode, client: httpx.AsyncClient, path: str
) -> None:
    identity = await finished_run(api_node, client)
    response = await client.get("/api/v1/executions/exe_none/" + path.format(id=identity))
    assert response.status_code == 404
    assert response.json()["error"]["code"] == "NOT_FOUND"


async def test_an_export_rejects_an_invalid_cursor_and_breakpoint(
    api_node: ApiNode, client: httpx.AsyncClient
) -> None:
    identity = await finished_run(api_node, client)
    url = f"/api/v1/executions/{identity}/replay.html"
    response = await client.get(url, params={"cursor": 9, "breakpoint": "step.knd"})
    assert response.status_code == 400
    fields = [detail["field"] for detail in response.json()["error"]["details"]]
    assert fields == ["cursor", "breakpoint[0]"]
