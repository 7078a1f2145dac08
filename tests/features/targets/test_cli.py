"""Tests for `chronosctl config target`."""

from __future__ import annotations

from tests.kit.fixtures.cli import Run

JOB = "{name: a, schedule: '@daily', webhook: {url: 'http://api.example/'}}"


def test_a_target_is_opened_shown_and_closed(run: Run) -> None:
    assert run("job", "create", "-f", "-", stdin=JOB).exit_code == 0
    opened = run(
        "config", "target", "open", "api.example:80", "--for", "2h", "--reason", "a new disk"
    )
    assert opened.output.startswith("api.example:80 is open until 2")
    listed = run("config", "target", "list").output
    assert "a new disk" in listed
    assert "default/a" in run("config", "target", "show", "api.example:80").output
    assert run("config", "target", "close", "api.example:80").output.startswith(
        "api.example:80 is closed"
    )
    assert run("config", "target", "open", "api.example").exit_code == 1
