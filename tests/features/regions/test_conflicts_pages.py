"""Tests for the Conflicts page, which compares and resolves conflicting edits."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import press, unescaped_texts


def test_a_conflict_is_resolved_with_one_click(pages: Any) -> None:
    at = pages.open("regions.conflicts")
    (table,) = (frame.value for frame in at.dataframe if "as it is" in frame.value)
    assert table.loc["schedule"].tolist() == ["@hourly", "@daily"]
    press(at, "Take the edit in eu")
    ((args, _),) = pages.client.called("decide_conflict")
    assert args == ("job/default/load@eu.1766570000000000", "edit")


def test_an_overruled_deletion_is_explained(pages: Any) -> None:
    assert "deleted it. Now it is there" in unescaped_texts(
        pages.open("regions.conflicts", conflict="gone")
    )
