"""Tests for the history import page, using a recording client."""

from __future__ import annotations

from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.client.columns import GUESSES
from app.client.errors import ApiError, Unreachable
from pages.imports.import_history import FIELDS

PAGE = "imports.import_history"
CSV = (
    "task,start,end,state\n"
    "orders,2026-01-31T09:00:00Z,2026-01-31T09:00:05Z,success\n"
    "![x](http://a/b),2026-01-31T10:00:00Z,tomorrow,failed\n"
)


def import_response(label: str, executions: list[Any], **_: Any) -> dict[str, Any]:
    return {
        "imported": len(executions),
        "duplicates": 0,
        "refused": 0,
        "duplicate_rows": [],
        "refusals": [],
    }


@pytest.fixture
def page(pages: Any, recorder: Any) -> AppTest:
    recorder.answers["import_history"] = import_response
    at: AppTest = pages.open(PAGE)
    return at


def upload(at: AppTest, text: str | bytes = CSV, name: str = "old.csv") -> AppTest:
    data = text.encode() if isinstance(text, str) else text
    return at.file_uploader[0].set_value((name, data, "text/plain")).run(timeout=30)


def press(at: AppTest, label: str) -> AppTest:
    return next(button for button in at.button if button.label == label).click().run(timeout=30)


def page_text(at: AppTest) -> str:
    return "\n".join(str(element.value) for element in (*at.caption, *at.markdown, *at.error))


def mapped(at: AppTest) -> dict[str, str]:
    return {box.label: box.value for box in at.selectbox if "import_map_" in str(box.key)}


def test_every_field_of_the_import_can_be_chosen() -> None:
    assert set(FIELDS) == set(GUESSES)


def test_the_page_shows_instructions_before_an_upload(page: AppTest) -> None:
    assert not page.exception
    assert "one row per run" in page_text(page)
    assert not page.button


def test_an_upload_is_previewed_without_being_sent(page: AppTest, recorder: Any) -> None:
    at = upload(page)
    assert not at.exception
    assert mapped(at) == {
        "task": "job_name",
        "start": "started_at",
        "end": "completed_at",
        "state": "status",
    }
    table = at.dataframe[0].value
    assert table["job"].tolist() == ["orders", ""]
    assert "tomorrow" in table["fault"][1]
    assert at.text_input[0].value == "old"
    assert recorder.called("import_history") == []


def test_a_dry_run_shows_counts_and_invalid_lines(page: AppTest, recorder: Any) -> None:
    at = press(upload(page), "Dry run")
    assert not at.exception
    (((label, rows), options),) = recorder.called("import_history")
    assert label == "old"
    assert [row["job_name"] for row in rows] == ["orders"]
    assert options["dry_run"] is True
    assert [metric.value for metric in at.metric] == ["1", "0", "1"]
    assert at.dataframe[1].value["line"].tolist() == [3]
    assert "nothing was written" in page_text(at)


def test_an_import_links_to_the_runs_page(page: AppTest, recorder: Any, pages: Any) -> None:
    at = press(upload(page), "Import")
    assert recorder.called("import_history")[0][1]["dry_run"] is False
    press(at, "Executions")
    assert pages.went == [("executions", {})]


def test_columns_can_be_mapped_manually(page: AppTest, recorder: Any) -> None:
    at = upload(page, "who,when,how\nx,2026-01-31,ok\n")
    assert "no column" in page_text(at)
    assert not at.button
    for label, field in (("who", "job_name"), ("when", "completed_at"), ("how", "status")):
        box = next(selectbox for selectbox in at.selectbox if selectbox.label == label)
        at = box.select(field).run(timeout=30)
    assert not at.exception
    press(at, "Import")
    ((_, rows), _) = recorder.called("import_history")[0]
    assert rows[0]["job_name"] == "x"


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


@pytest.mark.parametrize(
    ("error", "word"),
    [
        (ApiError("FORBIDDEN", "you may only look", [], 403), "you may only look"),
        (Unreachable("http://x", "refused"), "import the file again"),
    ],
)
def test_api_and_connection_errors_are_shown(
    page: AppTest, recorder: Any, error: Exception, word: str
) -> None:
    recorder.refuse("import_history", error)
    at = press(upload(page), "Import")
    assert not at.exception
    assert word in page_text(at)
    assert not at.metric


def test_an_imported_run_explains_why_it_has_no_attempts(pages: Any, recorder: Any) -> None:
    recorder.answers["execution"] = {
        **recorder.answers["execution"],
        "node_id": "import:old",
        "attempts_detail": [],
    }
    at = pages.open("executions.execution", id="exe_a")
    assert not at.exception
    assert "label old" in page_text(at)
    assert "Request" not in page_text(at)


def test_the_file_encoding_is_detected_or_can_be_selected(page: AppTest) -> None:
    text = CSV.replace("orders", "Köln")
    at = upload(page, text.encode("utf-16"))
    assert at.dataframe[0].value["job"][0] == "Köln"
    at = upload(page, text.encode("cp1252"), "other.csv")
    assert "is not UTF-8" in at.dataframe[0].value["fault"][0]
    (encoding,) = [box for box in at.selectbox if box.label == "Encoding"]
    at = encoding.set_value("cp1252").run(timeout=30)
    assert at.dataframe[0].value["job"][0] == "Köln"


def test_status_mappings_and_hints_use_the_terms_of_the_page(page: AppTest) -> None:
    rows = "orders,2026-01-31T09:00:00Z,2026-01-31T09:00:05Z,UNSTABLE\na,1,03/04/2026,Yellow\n"
    at = press(upload(page, f"task,start,end,state\n{rows}"), "Dry run")
    assert "UNSTABLE as failed (1)" in page_text(at)
    hints = at.dataframe[-1].value["what would be right"].tolist()
    assert "specify the order of day and month under Spelling" in hints
    assert "map it under Spelling" in hints
