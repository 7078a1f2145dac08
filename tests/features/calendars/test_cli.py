"""Tests for the `chronosctl calendars` commands."""

from tests.kit.fixtures.cli import Run


def test_a_calendar_can_be_applied_as_it_was_shown(run: Run) -> None:
    run("calendars", "apply", "-f", "-", stdin="{name: office, weekend: [sun]}")
    shown = run("calendars", "get", "office", "-o", "yaml").output
    assert "office unchanged" in run("calendars", "apply", "-f", "-", stdin=shown).output
