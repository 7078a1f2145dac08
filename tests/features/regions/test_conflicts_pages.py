"""The page Conflicts: both versions side by side, and one click."""

from __future__ import annotations

from typing import Any

from tests.app.pages.test_pages import plainly, press


def test_one_click_decides(pages: Any) -> None:
    at = pages.open("platform.conflicts")
    (table,) = (one.value for one in at.dataframe if "as it is" in one.value)
    assert table.loc["schedule"].tolist() == ["@hourly", "@daily"]
    press(at, "Take the edit in eu")
    ((args, _),) = pages.client.called("decide_conflict")
    assert args == ("job/default/load@eu.1766570000000000", "edit")


def test_a_deletion_that_was_overruled_is_told_in_words(pages: Any) -> None:
    assert "deleted it. Now it is there" in plainly(
        pages.open("platform.conflicts", conflict="gone")
    )
