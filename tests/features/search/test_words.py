from __future__ import annotations

from pathlib import Path

import pytest

from app.features.search.destinations import ACTIONS, VIEWS, palette_destinations
from app.features.search.words import query_words, score


def test_every_word_must_be_found() -> None:
    assert score(["nightly", "backup"], "nightly-backup")
    assert not score(["nightly", "report"], "nightly-backup")


@pytest.mark.parametrize(
    ("better", "worse"),
    [
        ("backup", "backups"),
        ("backups", "mybackup"),
        ("mybackup", "b-a-c-k-u-p"),
        ("b-a-c-k-u-p", "report"),
    ],
)
def test_whole_words_outrank_prefixes_substrings_and_subsequences(better: str, worse: str) -> None:
    assert score(["backup"], better) > score(["backup"], worse)


def test_the_title_counts_more_than_the_rest() -> None:
    assert score(["data"], "data", "x") > score(["data"], "x", "data") > 0


def test_the_number_of_query_words_is_limited() -> None:
    assert len(query_words("a " * 500)) == 8


def test_a_new_page_is_discovered_automatically(tmp_path: Path) -> None:
    (tmp_path / "costs.py").write_text(
        '"""Costs: what runs cost."""\nPAGE = Page("Costs", "i", 1, "Build", keywords="money")\n'
    )
    (tmp_path / "detail.py").write_text('PAGE = Page("Detail", "i", 1, "Build", hidden=True)\n')
    (page,) = [
        destination
        for destination in palette_destinations(tmp_path)
        if destination not in ACTIONS + VIEWS
    ]
    assert (page.title, page.page, page.keywords) == ("Costs", "costs", "money")
    assert page.detail == "What runs cost."


@pytest.mark.parametrize(
    ("title", "page", "params"),
    [
        ("Workers", "cluster", {"tab": "workers"}),
        ("Cold storage", "backups", {"tab": "depots"}),
        ("Pauses", "jobs", {"jobs_state": "paused"}),
        ("Live", "executions", {"executions_live": "true"}),
    ],
)
def test_a_tab_or_filter_is_found_by_its_name(title: str, page: str, params: dict) -> None:
    (found,) = (entry for entry in palette_destinations() if entry.title == title)
    assert (found.page, found.params) == (page, params)


def test_the_pages_of_the_console_are_found() -> None:
    assert {"timeline", "jobs", "sql", "anomalies"} <= {
        destination.page for destination in palette_destinations()
    }
