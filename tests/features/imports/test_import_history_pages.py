"""The page that takes a file of the past in, against a client that only remembers."""

from __future__ import annotations

from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from app.client.columns import GUESSES
from app.client.errors import ApiError, Unreachable
from pages.imports.import_history import FIELDS

PAGE = "build.import_history"
CSV = (
    "task,start,end,state\n"
    "orders,2026-01-31T09:00:00Z,2026-01-31T09:00:05Z,success\n"
    "![x](http://a/b),2026-01-31T10:00:00Z,tomorrow,failed\n"
)


def answer(label: str, executions: list[Any], **_: Any) -> dict[str, Any]:
    return {
        "imported": len(executions),
        "duplicates": 0,
        "refused": 0,
        "duplicate_rows": [],
        "refusals": [],
    }


@pytest.fixture
def page(pages: Any, recorder: Any) -> AppTest:
    recorder.answers["import_history"] = answer
    at: AppTest = pages.open(PAGE)
    return at


def upload(at: AppTest, text: str | bytes = CSV, name: str = "old.csv") -> AppTest:
    data = text.encode() if isinstance(text, str) else text
    return at.file_uploader[0].set_value((name, data, "text/plain")).run(timeout=30)


def press(at: AppTest, label: str) -> AppTest:
    return next(one for one in at.button if one.label == label).click().run(timeout=30)


def told(at: AppTest) -> str:
    return "\n".join(str(one.value) for one in (*at.caption, *at.markdown, *at.error))


def mapped(at: AppTest) -> dict[str, str]:
    return {box.label: box.value for box in at.selectbox if "import_map_" in str(box.key)}


def test_every_field_of_the_import_can_be_chosen() -> None:
    assert set(FIELDS) == set(GUESSES)


def test_without_a_file_the_page_says_what_it_wants(page: AppTest) -> None:
    assert not page.exception
    assert "one row per run" in told(page)
    assert not page.button


def test_a_file_is_shown_as_it_would_be_read_and_nothing_is_sent(
    page: AppTest, recorder: Any
) -> None:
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


def test_a_dry_run_tells_the_counts_and_the_bad_lines(page: AppTest, recorder: Any) -> None:
    at = press(upload(page), "Dry run")
    assert not at.exception
    (((label, rows), options),) = recorder.called("import_history")
    assert label == "old"
    assert [row["job_name"] for row in rows] == ["orders"]
    assert options["dry_run"] is True
    assert [metric.value for metric in at.metric] == ["1", "0", "1"]
    assert at.dataframe[1].value["line"].tolist() == [3]
    assert "nothing was written" in told(at)


def test_an_import_leads_to_the_executions(page: AppTest, recorder: Any, pages: Any) -> None:
    at = press(upload(page), "Import")
    assert recorder.called("import_history")[0][1]["dry_run"] is False
    press(at, "Executions")
    assert pages.went == [("executions", {})]


def test_a_column_can_be_read_as_something_else(page: AppTest, recorder: Any) -> None:
    at = upload(page, "who,when,how\nx,2026-01-31,ok\n")
    assert "no column" in told(at)
    assert not at.button
    for label, field in (("who", "job_name"), ("when", "completed_at"), ("how", "status")):
        box = next(one for one in at.selectbox if one.label == label)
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
        ("a.csv", "a,a\n1,2\n", "twice"),
    ],
)
def test_a_file_that_is_none_is_told(
    page: AppTest, name: str, data: str | bytes, word: str
) -> None:
    at = upload(page, data, name)
    assert not at.exception
    assert word in told(at)


def test_a_zone_that_is_none_is_told_and_the_rest_stays(page: AppTest) -> None:
    at = upload(page)
    zone = next(one for one in at.text_input if one.label == "Time zone")
    at = zone.set_value("Mars").run(timeout=30)
    assert not at.exception
    assert "not a known time zone" in told(at)


@pytest.mark.parametrize(
    ("error", "word"),
    [
        (ApiError("FORBIDDEN", "you may only look", [], 403), "you may only look"),
        (Unreachable("http://x", "refused"), "import the file again"),
    ],
)
def test_a_refusal_and_silence_are_told(
    page: AppTest, recorder: Any, error: Exception, word: str
) -> None:
    recorder.refuse("import_history", error)
    at = press(upload(page), "Import")
    assert not at.exception
    assert word in told(at)
    assert not at.metric


def test_an_imported_execution_says_why_its_attempts_are_not_known(
    pages: Any, recorder: Any
) -> None:
    recorder.answers["execution"] = {
        **recorder.answers["execution"],
        "node_id": "import:old",
        "attempts_detail": [],
    }
    at = pages.open("operate.execution", id="exe_a")
    assert not at.exception
    assert "label old" in told(at)
    assert "Request" not in told(at)


def test_a_file_of_another_encoding_is_read_once_a_person_names_it(page: AppTest) -> None:
    text = CSV.replace("orders", "Köln")
    at = upload(page, text.encode("utf-16"))
    assert at.dataframe[0].value["job"][0] == "Köln"
    at = upload(page, text.encode("cp1252"), "other.csv")
    assert "is not UTF-8" in at.dataframe[0].value["fault"][0]
    (encoding,) = [box for box in at.selectbox if box.label == "Encoding"]
    at = encoding.set_value("cp1252").run(timeout=30)
    assert at.dataframe[0].value["job"][0] == "Köln"


def test_words_and_hints_are_told_as_this_page_has_them(page: AppTest) -> None:
    rows = "orders,2026-01-31T09:00:00Z,2026-01-31T09:00:05Z,UNSTABLE\na,1,03/04/2026,Yellow\n"
    at = press(upload(page, f"task,start,end,state\n{rows}"), "Dry run")
    assert "UNSTABLE as failed (1)" in told(at)
    hints = at.dataframe[-1].value["what would be right"].tolist()
    assert "say which comes first, under Spelling" in hints
