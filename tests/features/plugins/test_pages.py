"""Tests for the plugins page: call statistics, disabling and adding a plugin."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, texts, unescaped_texts
from tests.kit.fixtures.pages import RecordingClient
from tests.kit.fixtures.responses.operation import PLUGIN_STATE, PLUGINS


def test_the_page_shows_call_statistics_and_why_a_plugin_is_suspended(pages: Any) -> None:
    at = pages.open("plugins.plugins")
    costs = at.dataframe[1].value.iloc[0]
    assert (costs["when"], costs["calls"], costs["p99_us"]) == ("a request is sent", 12_000, 2_400)
    assert at.metric[0].value == "11,995"
    assert "not called until" in at.warning[0].value
    assert r"it was \*stopped\*" in texts(at), "what a module says is text"
    assert "pulsar" in at.dataframe[2].value.to_string()


def test_a_plugin_can_be_disabled(pages: Any, recorder: RecordingClient) -> None:
    at = pages.open("plugins.plugins")
    at.toggle[0].set_value(False).run(timeout=30)
    (((plural, name, patch), _),) = recorder.called("patch_resource")
    assert (plural, name, patch) == ("plugins", "sign", {"enabled": False})


def test_an_uploaded_module_creates_a_plugin(pages: Any, recorder: RecordingClient) -> None:
    recorder.answers["plugin_states"] = PLUGINS | {"plugins": [], "installed": [], "total": 0}
    recorder.answers["set_resource"] = {"name": "new"}
    at = pages.open("plugins.plugins")
    assert "No plugin yet" in unescaped_texts(at)
    at.text_input[0].set_value("new").run(timeout=30)
    at.file_uploader[0].set_value(("new.wasm", b"\0asm", "application/wasm")).run(timeout=30)
    press(at, "Add")
    assert recorder.called("send_plugin_module") == [((b"\0asm",), {})]
    (((plural, name, document), _),) = recorder.called("set_resource")
    assert (plural, name, document) == ("plugins", "new", {"module": "1" * 64})


def test_a_node_without_wasmtime_shows_a_warning(pages: Any, recorder: RecordingClient) -> None:
    reason = "wasmtime is not installed here"
    recorder.answers["plugin_states"] = PLUGINS | {"plugins": [PLUGIN_STATE], "lacking": reason}
    assert reason in pages.open("plugins.plugins").warning[0].value
