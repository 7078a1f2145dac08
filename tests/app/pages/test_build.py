"""Tests of the job editor and SQL pages against a fake client."""

from __future__ import annotations

from typing import Any

from streamlit.testing.v1 import AppTest

from app.client.errors import ApiError
from app.console.widgets.format import plain
from tests.kit.fixtures.responses.assistant import PLAN

PREVIEW = {
    "words": "every five minutes",
    "next": [{"utc": f"2026-11-25T14:{minute:02}:00Z"} for minute in range(0, 50, 5)],
    "clock_change": None,
}
URL_ERROR = {"field": "webhook.url", "reason": "is not a valid URL", "hint": "start with https://"}
SQL_RESULT = {
    "columns": [{"name": "job_name", "type": "VARCHAR"}, {"name": "runs", "type": "BIGINT"}],
    "rows": [["nightly", 3], ["hourly", 24]],
    "row_count": 2,
    "truncated": False,
    "elapsed_ms": 4.2,
    "as_of": "2026-11-25T14:30:00Z",
}
COLUMN = {"name": "job_name", "type": "VARCHAR", "description": ""}
TABLE = {"name": "executions", "description": "One row a run.", "columns": [COLUMN]}


class FakeClient:
    """Client that responds like a node and records the jobs and queries sent to it."""

    def __init__(self, refusal: ApiError | None = None):
        self.refusal = refusal
        self.created: list[dict[str, Any]] = []
        self.asked: list[str] = []

    def preview_schedule(self, timing: dict[str, Any], job: str) -> dict[str, Any]:
        if timing["schedule"] == "never":
            detail = {"field": "schedule", "reason": "is no schedule", "hint": "try @daily"}
            raise ApiError("VALIDATION_ERROR", "Not valid", [detail], 400)
        return PREVIEW

    def plan_job(self, _document: dict[str, Any], _job: str) -> dict[str, Any]:
        return PLAN

    def create_job(self, document: dict[str, Any], *, idempotency_key: str) -> dict[str, Any]:
        self.created.append(document)
        raise self.refusal or AssertionError("these tests only save what is refused")

    def business_calendars(self) -> dict[str, Any]:
        return {"calendars": []}

    def resources(self, _plural: str) -> list[dict[str, Any]]:
        return []

    def saved_queries(self) -> dict[str, Any]:
        return {"queries": []}

    def sql(self, sql: str, limit: int, **how: Any) -> dict[str, Any]:
        self.asked.append(sql)
        if self.refusal:
            raise self.refusal
        return SQL_RESULT

    def protocols(self) -> dict[str, Any]:
        return {"protocols": []}

    def reports(self) -> dict[str, Any]:
        return {"reports": [{"kind": "weekly", "title": "Weekly operations"}]}

    def sql_schema(self, *, facts: bool) -> dict[str, Any]:
        return {"tables": [TABLE]}


def draw(page: str, client: FakeClient) -> AppTest:
    # runs from its source, without this module's names
    def script(page, client):  # type: ignore[no-untyped-def]
        import importlib

        from app.console.session import Console

        importlib.import_module(page).render(Console(client, {}))

    return AppTest.from_function(script, args=(page, client), default_timeout=30).run()


def field(app: AppTest, label: str) -> Any:
    return next(widget for widget in app.text_input if widget.label == label)


def press(app: AppTest, label: str) -> AppTest:
    return next(button for button in app.button if button.label == label).click().run()


def page_text(app: AppTest) -> str:
    texts = [*app.caption, *app.markdown, *app.error]
    return "\n".join(str(element.value) for element in texts)


def test_new_job_shows_a_schedule_preview() -> None:
    app = draw("pages.jobs.editor", FakeClient())
    assert not app.exception
    assert "every five minutes" in page_text(app)


def test_a_bad_schedule_is_explained_before_it_is_saved() -> None:
    client = FakeClient()
    app = draw("pages.jobs.editor", client)
    field(app, "Schedule").set_value("never").run()
    assert not app.exception
    assert "is no schedule" in page_text(app)
    assert "try @daily" in page_text(app)
    assert client.created == []


def test_rejected_job_keeps_the_input_and_shows_reason_and_hint() -> None:
    client = FakeClient(ApiError("VALIDATION_ERROR", "Not valid", [URL_ERROR], 400))
    app = draw("pages.jobs.editor", client)
    field(app, "Name").set_value("nightly")
    field(app, "URL").set_value("nowhere").run()
    press(app, "Save")
    assert not app.exception
    assert client.created[0]["name"] == "nightly"
    assert client.created[0]["webhook"]["url"] == "nowhere"
    assert field(app, "Name").value == "nightly"
    assert field(app, "URL").value == "nowhere"
    assert "is not a valid URL" in page_text(app)
    assert plain("start with https://") in page_text(app)  # drawn as text, not as Markdown


def test_query_result_is_kept_until_the_next_query() -> None:
    client = FakeClient()
    app = draw("pages.sql.sql", client)
    press(app, "Run")
    assert not app.exception
    assert app.dataframe[0].value["job_name"].tolist() == ["nightly", "hourly"]
    app.run()
    assert len(client.asked) == 1
    assert len(app.dataframe) == 1


def test_rejected_query_shows_the_reason_and_no_rows() -> None:
    app = draw("pages.sql.sql", FakeClient(ApiError("SQL_REFUSED", "Only reading", [], 400)))
    press(app, "Run")
    assert not app.exception
    assert "Only reading" in page_text(app)
    assert len(app.dataframe) == 0


def test_two_errors_in_one_field_are_both_shown() -> None:
    second = {**URL_ERROR, "reason": "names no host"}
    client = FakeClient(ApiError("VALIDATION_ERROR", "Not valid", [URL_ERROR, second], 400))
    app = draw("pages.jobs.editor", client)
    press(app, "Save")
    assert "is not a valid URL" in page_text(app)
    assert "names no host" in page_text(app)


def test_report_job_is_saved_with_its_report_options() -> None:
    client = FakeClient(ApiError("VALIDATION_ERROR", "Not valid", [], 400))
    app = draw("pages.jobs.editor", client)
    act = next(group for group in app.button_group if group.label == "Each fire")
    act.set_value("Write a report").run()
    assert not app.exception
    field(app, "Name").set_value("weekly")
    field(app, "Span").set_value("24h").run()
    press(app, "Save")
    (document,) = client.created
    assert "webhook" not in document
    assert document["dispatch"] == {
        "type": "report",
        "report": {"kind": "weekly", "span": "24h", "slo": 0.99},
    }
