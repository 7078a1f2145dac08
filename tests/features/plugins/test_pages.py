"""Tests for the plugins page: call statistics, disabling and adding a plugin."""

from __future__ import annotations

from hashlib import sha256

import pytest

from app.features.plugins.compiler import compile_into
from app.features.plugins.protocol import PluginCallResult
from app.features.plugins.upload import upload_module
from app.features.plugins.usage import CONSECUTIVE_ERRORS_MAX
from engine.core.extensions import InstalledExtension
from tests.kit.fixtures.pages import Pages
from tests.kit.modules import constant_plugin
from tests.kit.page_node import press, texts, unescaped_texts
from tests.kit.served import ServedNode
from tests.kit.tables import table_of


def compiled_module(node: ServedNode) -> bytes:
    """Return a module that the node has compiled, which saves starting the compiler's process."""
    module = constant_plugin("{}", "request")
    node.api_node.plugins.files.store(module)
    compile_into(node.api_node.plugins.files, module)
    return module


def test_an_uploaded_module_creates_a_plugin(served: ServedNode, pages: Pages) -> None:
    module = compiled_module(served)
    at = pages.open("plugins.plugins")
    assert "No plugin yet" in unescaped_texts(at)
    at.text_input[0].set_value("new")
    at.file_uploader[0].set_value(("new.wasm", module, "application/wasm")).run(timeout=30)
    press(at, "Add")
    assert pages.client.plugins.read("new")["module"] == sha256(module).hexdigest()
    assert pages.went == [("subscriptions", {"tab": "plugins", "plugin": "new"})]


def test_a_suspended_plugin_shows_its_statistics_and_can_be_disabled(
    module_node: ServedNode, module_pages: Pages, monkeypatch: pytest.MonkeyPatch
) -> None:
    extension = InstalledExtension("pulsar", "protocol", "chronos-pulsar", "1.0", "")
    monkeypatch.setattr("app.features.plugins.status.installed", lambda: [extension])
    client, usage = module_pages.client, module_node.api_node.plugins.costs
    uploaded = upload_module(client, compiled_module(module_node))
    client.plugins.create({"name": "sign", "module": uploaded["module"]})
    for _ in range(CONSECUTIVE_ERRORS_MAX):
        usage.add("sign", 1, "request", PluginCallResult(fault="it was *stopped*", took_us=2_400))
    usage.note("sign", {"signed": 11_995}, {})
    at = module_pages.open("plugins.plugins")
    costs = table_of(at, "plugin_calls")
    assert (costs["When"], costs["99th percentile"]) == (["a request is sent"], ["2,400 µs"])
    assert costs["Calls"] == [str(CONSECUTIVE_ERRORS_MAX)]
    assert table_of(at, "plugin_metrics")["Value"] == ["11,995"]
    assert "not called until" in at.warning[0].value
    assert r"it was \*stopped\*" in texts(at), "a module's output is not rendered as Markdown"
    assert "pulsar" in str(table_of(at, "extensions").data["rows"])
    at.toggle[0].set_value(False).run(timeout=30)
    assert not client.plugins.read("sign")["enabled"]


def test_a_node_without_wasmtime_shows_a_warning(
    module_node: ServedNode, module_pages: Pages, monkeypatch: pytest.MonkeyPatch
) -> None:
    reason = "wasmtime is not installed here"
    monkeypatch.setattr(module_node.api_node.plugins, "unavailable_reason", reason)
    assert reason in module_pages.open("plugins.plugins").warning[0].value
