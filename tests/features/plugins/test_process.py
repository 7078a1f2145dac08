"""Tests for the plugin subprocess: restarts and corrupt compiled modules."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from app.features.plugins.compiler import compile_into
from app.features.plugins.files import ModuleFiles
from app.features.plugins.process import PluginProcess
from app.features.plugins.protocol import CallLimits, PluginCall, PluginCallResult
from tests.kit.modules import constant_plugin, plugin


@pytest.fixture
def files(tmp_path: Path) -> ModuleFiles:
    return ModuleFiles(tmp_path / "plugins")


@pytest.fixture
def lane(files: ModuleFiles) -> Iterator[PluginProcess]:
    lane = PluginProcess(files.folder, "test")
    yield lane
    lane.stop()


def store_module(files: ModuleFiles, data: bytes) -> str:
    files.store(data)
    return compile_into(files, data).digest


def call(lane: PluginProcess, digest: str) -> PluginCallResult:
    results: list[PluginCallResult] = []
    done = threading.Event()

    def take(result: PluginCallResult) -> None:
        results.append(result)
        done.set()

    lane.submit(PluginCall(digest=digest, hook="validate", given=b"{}", terms=CallLimits()), take)
    assert done.wait(120)
    return results[0]


@pytest.mark.slow
def test_the_process_is_restarted_after_it_exits(lane: PluginProcess, files: ModuleFiles) -> None:
    digest = store_module(files, constant_plugin("{}"))
    assert call(lane, digest).answer == b"{}"
    assert lane._process is not None
    lane._process.kill()
    lane._process.wait()
    assert call(lane, digest).answer == b"{}"


@pytest.mark.slow
def test_corrupt_machine_code_is_distinguished_from_a_plugin_error(
    lane: PluginProcess, files: ModuleFiles
) -> None:
    damaged, broken = (
        store_module(files, constant_plugin("{}")),
        store_module(files, plugin("unreachable")),
    )
    files.compiled_path(damaged).write_bytes(b"no machine code")
    result = call(lane, damaged)
    assert (result.is_stale, "has to be recompiled" in result.fault) == (True, True)
    assert not call(lane, broken).is_stale
    files.forget(damaged)
    assert files.uncompiled_digests() == [damaged]
    files.path(damaged).write_bytes(b"no module")
    assert files.read(damaged) is None, "another node has it as it was"
