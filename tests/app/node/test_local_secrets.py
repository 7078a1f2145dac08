"""Tests for secrets read from the dispatching node's environment and files."""

from __future__ import annotations

from pathlib import Path

import pytest

from app.node.local_secrets import LocalSecrets
from engine.core.errors import ChronosError


def test_only_allowlisted_variables_and_directories_are_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("SLACK", "s3cret")
    monkeypatch.setenv("OTHER", "x")
    allowed = tmp_path / "allowed"
    allowed.mkdir()
    (allowed / "token").write_bytes(b"\xef\xbb\xbft0ken\r\n")
    (tmp_path / "key").write_text("k")
    (allowed / "link").symlink_to(tmp_path / "key")
    local = LocalSecrets(["SLACK", "GONE"], [allowed])
    assert local.open("env:SLACK") == "s3cret"
    assert local.open(f"file:{allowed}/token") == "t0ken"
    for name, message in {
        "env:OTHER": "does not list OTHER",
        "env:GONE": "is not set",
        f"file:{tmp_path}/key": "does not list a directory",
        f"file:{allowed}/../key": "does not list a directory",
        f"file:{allowed}/link": "does not list a directory",
        f"file:{allowed}/none": "cannot be read",
    }.items():
        with pytest.raises(ChronosError, match=message):
            local.open(name)


def test_a_symlink_loop_is_an_ordinary_error(tmp_path):
    loop = tmp_path / "loop"
    loop.symlink_to("loop")
    with pytest.raises(ChronosError, match=r"symlink loop|levels of symbolic links"):
        LocalSecrets([], [tmp_path, loop]).open(f"file:{loop}/token")
