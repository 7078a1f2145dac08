"""Tests the assistant with llama.cpp's server and a real model, whatever that model replies."""

from __future__ import annotations

from pathlib import Path

import pytest

from app.config.load import load_config
from app.features.assistant.model import ModelResponseError, ask_model
from app.features.assistant.settings import AssistantSettings
from engine.dispatch.egress import Route
from tests.kit.api_node import open_api_node
from tests.kit.features.assistant import URL, say
from tests.kit.servers.llama import KEY, llama_server

SCHEMA = {
    "type": "object",
    "properties": {"color": {"enum": ["red", "blue"]}},
    "required": ["color"],
    "additionalProperties": False,
}


@pytest.mark.external
@pytest.mark.timeout(300)
async def test_a_real_model_is_right_or_rejected(tmp_path: Path) -> None:
    with llama_server(tmp_path / "llama", context_tokens=1024) as url:
        assistant = {"url": url, "model": "smol", "key": KEY, "timeout": "120s"}
        settings = AssistantSettings.model_validate(assistant)
        reply = await ask_model(settings, Route(), "Greet.", {}, SCHEMA)
        assert reply in ({"color": "red"}, {"color": "blue"}), "the server applies the schema"
        with pytest.raises(ModelResponseError, match=r"HTTP 400: .*context size"):
            await ask_model(settings, Route(), "word " * 2000, {}, SCHEMA)
        with pytest.raises(ModelResponseError, match="HTTP 401"):
            await ask_model(settings.model_copy(update={"key": "other"}), Route(), "", {}, SCHEMA)

        config = load_config(None, {"cluster": {"data_dir": str(tmp_path)}, "assistant": assistant})
        async with open_api_node(tmp_path, config) as (api_node, client):
            parsed = await say(client, f"rufe {URL} jeden Montag um sieben Uhr auf")
            assert parsed["confidence"] < 1
            assert "HTTP" not in parsed["message"], "the server accepts the request"
            assert parsed["draft"]["webhook"]["url"] == URL
            if parsed["plan"]:
                assert parsed["provider"] == "smol"
                assert parsed["preview"]["words"].startswith("Every Monday at 07:00")
            else:
                assert parsed["message"]
            assert api_node.store.index == 1
