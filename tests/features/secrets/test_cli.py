"""Tests for `chronosctl config secret`."""

from __future__ import annotations

from pathlib import Path

from app.writes.resources import open_secret
from tests.kit.api_node import ApiNode
from tests.kit.fixtures.cli import Run


def test_a_secret_is_set_from_a_file_listed_and_deleted(
    run: Run, served_api_node: ApiNode, tmp_path: Path
) -> None:
    file = tmp_path / "token.txt"
    file.write_bytes(b"\xef\xbb\xbfs3cret\r\n")  # BOM and CRLF, as saved on Windows
    result = run(
        "config", "secret", "set", "ops/slack", "--file", str(file), "--description", "chat"
    )
    assert result.output == "ops/slack saved; refer to it in jobs as ${secret:slack}\n"
    assert (
        open_secret(served_api_node.store.view, served_api_node.keyring, "ops/slack").value
        == "s3cret"
    )
    hosts = ("--host", "slack.com", "--host", "*.slack.com")
    assert run("config", "secret", "set", "ops/slack", *hosts, stdin="some\n").exit_code == 0
    assert run("config", "secret", "set", "ops/slack", stdin="other\n").exit_code == 0
    secret = open_secret(served_api_node.store.view, served_api_node.keyring, "ops/slack")
    assert secret[:2] == ("other", ("slack.com", "*.slack.com")), "a new value keeps its hosts"
    assert run("config", "secret", "set", "ops/slack", "--host", "", stdin="other\n").exit_code == 0
    assert open_secret(served_api_node.store.view, served_api_node.keyring, "ops/slack")[:2] == (
        "other",
        (),
    )
    listed = run("config", "secret", "list").output
    assert "slack" in listed
    assert "other" not in listed
    assert run("config", "secret", "delete", "ops/slack").exit_code == 0
    assert run("config", "secret", "delete", "ops/slack").exit_code == 1
