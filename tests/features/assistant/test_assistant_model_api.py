"""Tests for the assistant's language model fallback, and for validation of its output."""

from __future__ import annotations

import json
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import httpx
import pytest

from app.config.load import load_config
from tests.kit.api_node import ApiNode, open_api_node, scratch_api_node
from tests.kit.features.assistant import URL, say
from tests.kit.language_model import KEY, LanguageModel, language_model

QUERY = "/api/v1/assistant/query"
GERMAN = f"rufe {URL} jeden Montag um sieben Uhr auf"


@pytest.fixture
def model() -> Iterator[LanguageModel]:
    with language_model() as server:
        yield server


@pytest.fixture(params=["openai", "anthropic"])
async def asked(
    request: pytest.FixtureRequest, model: LanguageModel, tmp_path: Path
) -> AsyncIterator[tuple[ApiNode, httpx.AsyncClient]]:
    assistant = {"api": request.param, "url": model.url, "model": "small-one", "key": KEY}
    settings = {"cluster": {"data_dir": str(tmp_path)}, "assistant": assistant}
    async with scratch_api_node(tmp_path, load_config(None, settings)) as opened:
        yield opened


def set_model_response(model: LanguageModel, **fields: Any) -> None:
    text = f"Here it is:\n```json\n{json.dumps(fields)}\n```"
    model.answers = lambda _system, _prompt: text


async def test_model_parses_what_the_grammar_cannot_and_is_named_as_provider(
    asked: tuple[ApiNode, httpx.AsyncClient], model: LanguageModel
) -> None:
    api_node, client = asked
    set_model_response(model, schedule="0 7 * * 1", name="wochenstart")
    parsed = await say(client, GERMAN, timezone="Europe/Berlin")
    assert (parsed["provider"], parsed["schedule"]) == ("small-one", "0 7 * * 1")
    assert parsed["plan"]["preview"]["words"] == "Every Monday at 07:00, Europe/Berlin"
    assert parsed["plan"]["document"]["webhook"]["url"] == URL
    assert parsed["confidence"] == 0.5
    assert parsed["draft"]["name"] != "wochenstart", "the sentence has no such name"

    by_grammar = await say(client, f"call {URL} every day at 6am")
    assert (by_grammar["provider"], len(model.asked)) == ("grammar", 1), "it is not asked in vain"
    unclear = await say(client, f"call {URL} every second Tuesday at half past six")
    assert (unclear["provider"], len(model.asked)) == ("grammar", 1), "and does not guess"

    assert parsed["notes"] == []
    swedish = await say(client, f"{URL} varje måndag klockan 7")
    assert swedish["plan"]
    assert "Check the days" in swedish["notes"][0]

    set_model_response(model, sql="SELECT count(*) AS runs FROM executions")
    query = (await client.post(QUERY, json={"input": "wie viele Läufe gab es?"})).json()["data"]
    assert (query["provider"], query["sql"]) == (
        "small-one",
        "-- Unverified: written by the language model small-one\n"
        "SELECT count(*) AS runs FROM executions",
    )
    assert api_node.store.index == 1, "nothing is written by asking"


async def test_model_output_is_validated_and_cannot_change_anything(
    asked: tuple[ApiNode, httpx.AsyncClient], model: LanguageModel
) -> None:
    api_node, client = asked
    evil: dict[str, Any] = {"url": "http://elsewhere.example/steal"}
    set_model_response(
        model, schedule="0 7 * * 1", webhook=evil, dispatch={"type": "command"}, enabled=True,
        yes=True, job="default/other", namespace="admin",
    )  # fmt: skip
    parsed = await say(client, GERMAN)
    assert "elsewhere" not in json.dumps(parsed)
    assert parsed["plan"]["document"]["namespace"] == "default"
    set_model_response(model, schedule="whenever; rm -rf /")
    parsed = await say(client, GERMAN)
    assert (parsed["plan"], parsed["provider"]) == (None, "grammar")
    assert "small-one reads it as" in parsed["message"]
    set_model_response(model, schedule="0 7 * * *")
    parsed = await say(client, GERMAN)
    assert (parsed["plan"], parsed["schedule"], parsed["confidence"]) == (None, None, 0)
    assert "rejected: the days of the week differ from the sentence" in parsed["message"]
    for sql in ("DROP TABLE executions", "FROM read_csv('/etc/passwd')", "nonsense", "SELECT 1"):
        set_model_response(model, sql=sql)
        query = (await client.post(QUERY, json={"input": "lösche alles"})).json()["data"]
        assert (query["sql"], query["message"][:25]) == ("", "small-one wrote SQL that "), sql
    model.answers = lambda _system, _prompt: "I will not."
    assert "the model's response contains no JSON object" in (await say(client, GERMAN))["message"]
    assert api_node.store.index == 1


async def test_grammar_still_works_when_the_model_is_unavailable(tmp_path: Path) -> None:
    with language_model() as server:
        assistant = {"url": server.url, "model": "m", "key": "another-key"}
        settings = {"cluster": {"data_dir": str(tmp_path)}, "assistant": assistant}
        async with open_api_node(tmp_path, load_config(None, settings)) as (_, client):
            assert "HTTP 401: invalid key" in (await say(client, GERMAN))["message"]
            server.shutdown()
            server.server_close()
            parsed = await say(client, GERMAN)
            assert "no answer from 127.0.0.1" in parsed["message"]
            assert (await say(client, f"call {URL} every day at 6am"))["plan"]["allowed"]
