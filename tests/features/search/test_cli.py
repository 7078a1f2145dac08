"""Tests for `chronosctl docs`."""

from __future__ import annotations

from tests.kit.fixtures.cli import Run


def test_unknown_page_suggests_a_search_of_the_manual(run: Run) -> None:
    result = run("docs", "change password")
    assert (result.exit_code, result.stdout) == (1, "")
    assert "no page named 'change password'" in result.stderr
    assert "chronosctl search kind:manual" in result.stderr


def test_search_prints_its_hints(run: Run) -> None:
    assert "kind:rnu was searched as text" in run("search", "backup", "kind:rnu").stderr
    assert "more results match" in run("search", "job", "--limit", "1", "-o", "json").stderr


def test_a_unique_name_of_a_page_needs_no_chapter(run: Run) -> None:
    assert run("docs", "pauses").stdout == run("docs", "scheduling/pauses").stdout != ""
