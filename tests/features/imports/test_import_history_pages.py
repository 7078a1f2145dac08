"""Tests for the history import page."""

from __future__ import annotations

from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.client.columns import GUESSES
from app.client.errors import Unreachable
from pages.imports.history import FIELDS
from tests.kit.cluster import wait_for
from tests.kit.features.history_import import CSV, page_text, press, upload
from tests.kit.fixtures.pages import Pages
from tests.kit.page_node import unescaped_texts
from tests.kit.panels import panel_texts
from tests.kit.tables import table_of

PAGE = "imports.import_wizard"


@pytest.fixture
def page(module_pages: Pages) -> AppTest:
    return module_pages.open(PAGE, source="history")


def runs_of(pages: Pages, job: str) -> list[Any]:
    """Wait until the history has runs of a job, and return them."""
    executions = pages.client.executions
    return wait_for(lambda: [run for run in executions.list() if run["job_name"] == job])


def counts(at: AppTest) -> list[str]:
    return panel_texts(at, "figure")


def mapped(at: AppTest) -> dict[str, str]:
    return {box.label: box.value for box in at.selectbox if "import_map_" in str(box.key)}


def test_every_field_of_the_import_can_be_chosen() -> None:
    assert set(FIELDS) == {*GUESSES, "metric"}


def test_the_page_shows_instructions_before_an_upload(page: AppTest) -> None:
    assert not page.exception
    assert "one row per run" in page_text(page)
    assert [button.label for button in page.button] == ["Jobs"]


def test_an_upload_is_previewed_tried_and_imported(page: AppTest, module_pages: Pages) -> None:
    at = upload(page)
    assert not at.exception
    assert mapped(at) == {
        "task": "job_name",
        "start": "started_at",
        "end": "completed_at",
        "state": "status",
    }
    table = table_of(at, "import_rows")
    assert table["Job"] == ["orders", ""]
    assert "tomorrow" in table["Problem"][1]
    assert at.text_input[0].value == "old"

    press(at, "Dry run")
    assert counts(at) == ["1", "0", "1"]
    assert table_of(at, "import_refusals")["Line"] == ["3"]
    assert "nothing was written" in page_text(at)
    assert [row["cells"] for row in table_of(at, "import_job_matches").data["rows"]] == [
        ["orders", "", "no job found", 1]
    ]

    press(at, "Import")
    assert counts(at) == ["1", "0", "1"], "the row is not a duplicate, so it was not written before"
    press(at, "Runs")
    assert module_pages.went == [("executions", {})]

    (run,) = runs_of(module_pages, "orders")
    at = module_pages.open("executions.execution", id=run["id"])
    assert not at.exception
    assert "label old" in page_text(at), "an imported run explains why it has no attempts"
    assert "Request" not in page_text(at)


@pytest.mark.slow
def test_columns_can_be_mapped_manually(page: AppTest, module_pages: Pages) -> None:
    at = upload(page, "who,when,how\nx,2026-01-31,ok\n")
    assert "no column" in page_text(at)
    assert [button.label for button in at.button] == ["Jobs"]
    for label, field in (("who", "job_name"), ("when", "completed_at"), ("how", "status")):
        box = next(selectbox for selectbox in at.selectbox if selectbox.label == label)
        at = box.select(field).run(timeout=30)
    assert not at.exception
    press(at, "Import")
    assert [run["status"] for run in runs_of(module_pages, "x")] == ["success"]


@pytest.mark.parametrize(
    ("name", "data", "word"),
    [
        ("a.csv", "", "is empty"),
        ("a.parquet", b"nothing", "not Parquet"),
        ("a.csv", "a,a\n1,2\n", "appears more than once"),
    ],
)
def test_an_invalid_file_shows_an_error(
    page: AppTest, name: str, data: str | bytes, word: str
) -> None:
    at = upload(page, data, name)
    assert not at.exception
    assert word in page_text(at)


def test_an_unknown_time_zone_shows_an_error(page: AppTest) -> None:
    at = upload(page)
    zone = next(text_input for text_input in at.text_input if text_input.label == "Time zone")
    at = zone.set_value("Mars").run(timeout=30)
    assert not at.exception
    assert "not a known time zone" in page_text(at)


def test_a_refusal_is_shown(page: AppTest) -> None:
    at = upload(page)
    at.text_input[0].set_value("not a label!")
    press(at, "Import")
    assert "label" in at.error[0].value
    assert not counts(at)


def test_a_connection_error_is_shown(
    page: AppTest, module_pages: Pages, monkeypatch: pytest.MonkeyPatch
) -> None:
    def send(*_: object, **__: object) -> None:
        raise Unreachable(module_pages.client.url, "connection refused")

    monkeypatch.setattr("pages.imports.history.import_lines", send)
    at = press(upload(page), "Import")
    assert "import the file again" in page_text(at)
    assert not counts(at)


def test_the_file_encoding_is_detected_or_can_be_selected(page: AppTest) -> None:
    text = CSV.replace("orders", "Köln")
    at = upload(page, text.encode("utf-16"))
    assert table_of(at, "import_rows")["Job"][0] == "Köln"
    at = upload(page, text.encode("cp1252"), "other.csv")
    assert "is not UTF-8" in unescaped_texts(at)
    assert "specify its encoding under Value formats" in unescaped_texts(at)
    (encoding,) = [box for box in at.selectbox if box.label == "Encoding"]
    at = encoding.set_value("cp1252").run(timeout=30)
    assert table_of(at, "import_rows")["Job"][0] == "Köln"


def test_status_mappings_and_hints_use_the_terms_of_the_page(page: AppTest) -> None:
    rows = "orders,2026-01-31T09:00:00Z,2026-01-31T09:00:05Z,UNSTABLE\na,1,03/04/2026,Yellow\n"
    at = press(upload(page, f"task,start,end,state\n{rows}", "words.csv"), "Dry run")
    assert "UNSTABLE as failed (1)" in page_text(at)
    hints = table_of(at, "import_refusals")["Hint"]
    assert "specify the order of day and month under Value formats" in hints
    assert "map it under Value formats" in hints
