"""Tests for `chronosctl config plugin`: checking, adding, disabling and listing plugins."""

from __future__ import annotations

import json
from pathlib import Path

from app.features.plugins.compiler import compile_into
from tests.kit.api_node import ApiNode
from tests.kit.fixtures.cli import Run
from tests.kit.modules import constant_plugin, plugin


def test_check_reports_hook_results_and_errors(run: Run, tmp_path: Path) -> None:
    file = tmp_path / "own.wasm"
    file.write_bytes(constant_plugin('{"problems":[]}'))
    result = run("config", "plugin", "check", str(file))
    assert result.exit_code == 0
    assert "validate: works" in result.output
    file.write_bytes(plugin("unreachable", hook="before"))
    result = run("config", "plugin", "check", str(file), "-o", "json")
    assert result.exit_code == 1
    (call,) = json.loads(result.output)["calls"]
    assert call["fault"].startswith("the module executed an unreachable instruction")
    assert call["given"]["request"]["method"] == "POST"
    file.write_bytes(b"<html>")
    result = run("config", "plugin", "check", str(file))
    assert "it is not a WebAssembly module" in result.output
    missing = run("config", "plugin", "check", str(tmp_path / "none.wasm"))
    assert (missing.exit_code, "cannot be read" in missing.stderr) == (2, True)


def test_a_plugin_is_added_updated_and_disabled(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    file = tmp_path / "own.wasm"
    file.write_bytes(constant_plugin("{}", "request"))
    served_api_node.plugins.files.store(file.read_bytes())
    compile_into(served_api_node.plugins.files, file.read_bytes())
    added = run(
        "config", "plugin", "add", "own", str(file), "--tag", "team:data", "--setting", "limit=2"
    )
    assert added.output == "own is at version 1, and called for: request\n"
    assert run("config", "plugin", "set", "own", "--on-error", "ignore").exit_code == 0
    assert run("config", "plugin", "disable", "own").output == "own is off\n"
    (line,) = run("config", "plugin", "list").output.splitlines()[1:2]
    assert line.split()[:3] == ["own", "off", "request"]
    spec = json.loads(run("config", "plugin", "show", "own", "-o", "json").output)
    assert (spec["settings"], spec["tags"]) == ({"limit": "2"}, ["team:data"])
    assert (spec["on_error"], spec["enabled"]) == ("ignore", False)


def test_each_language_has_an_example(run: Run, tmp_path: Path) -> None:
    for language in ("rust", "go", "c", "assemblyscript"):
        result = run("config", "plugin", "new", str(tmp_path / language), "--language", language)
        assert result.exit_code == 0
        assert [*(tmp_path / language).iterdir()]
    again = run("config", "plugin", "new", str(tmp_path / "c"))
    assert "already exists" in again.stderr
