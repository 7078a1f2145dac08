"""Tests for the requests and navigation of the Timeline, Calendar and Live pages."""

from __future__ import annotations

from datetime import date, datetime, timedelta
from typing import Any

import pytest
from streamlit.testing.v1 import AppTest

from tests.app.pages.test_pages import press, texts

SINCE, UNTIL = "2026-11-25T14:00:00+00:00", "2026-11-25T15:00:00+00:00"
DAY = {"timeline_from": "2026-11-25T00:00:00+00:00", "timeline_to": "2026-11-26T00:00:00+00:00"}


def last_call_kwargs(client: Any, method: str) -> dict[str, Any]:
    kwargs: dict[str, Any] = client.called(method)[-1][1]
    return kwargs


def named(elements: Any, label: str) -> Any:
    (match,) = (element for element in elements if element.label == label)
    return match


def pick(at: AppTest, selection: dict[str, Any]) -> AppTest:
    """Make a selection in the chart for the window from SINCE to UNTIL."""
    at.session_state[f"timeline_chart_{SINCE}_{UNTIL}_1:00:00"] = {"selection": selection}
    return at.run(timeout=30)


# ---- timeline -----------------------------------------------------------------------------------


def test_a_window_follows_the_current_time_and_extends_a_sixth_ahead(
    pages: Any, recorder: Any
) -> None:
    pages.open("overview.timeline", timeline_window="6h")
    window = last_call_kwargs(recorder, "timeline")
    length = datetime.fromisoformat(window["until"]) - datetime.fromisoformat(window["since"])
    assert length == timedelta(hours=7)


def test_url_parameters_set_the_window_and_filters(pages: Any, recorder: Any) -> None:
    pages.open(
        "overview.timeline",
        timeline_from=SINCE,
        timeline_to=UNTIL,
        timeline_q="nightly",
        timeline_tag="team:data, owner",
        timeline_by="namespace",
        timeline_status="failed",
    )
    assert last_call_kwargs(recorder, "timeline") == {
        "since": SINCE,
        "until": UNTIL,
        "q": "nightly",
        "namespace": None,
        "tag": ["team:data", "owner"],
        "by": "namespace",
        "status": "failed",
    }


@pytest.mark.parametrize(
    ("since", "until"), [("yesterday", UNTIL), (UNTIL, SINCE), (SINCE, ""), ("2026-11-25", UNTIL)]
)
def test_an_invalid_window_falls_back_to_the_current_time(
    pages: Any, recorder: Any, since: str, until: str
) -> None:
    at = pages.open("overview.timeline", timeline_from=since, timeline_to=until)
    assert not at.exception
    assert last_call_kwargs(recorder, "timeline")["until"] != UNTIL


@pytest.mark.parametrize(
    ("label", "since", "until"),
    [
        ("Earlier", "2026-11-25T13:30:00+00:00", "2026-11-25T14:30:00+00:00"),
        ("Later", "2026-11-25T14:30:00+00:00", "2026-11-25T15:30:00+00:00"),
        ("Closer", "2026-11-25T14:15:00+00:00", "2026-11-25T14:45:00+00:00"),
        ("Wider", "2026-11-25T13:30:00+00:00", "2026-11-25T15:30:00+00:00"),
    ],
)
def test_buttons_pan_and_zoom_the_window(
    pages: Any, recorder: Any, label: str, since: str, until: str
) -> None:
    press(pages.open("overview.timeline", timeline_from=SINCE, timeline_to=UNTIL), label)
    window = last_call_kwargs(recorder, "timeline")
    assert (window["since"], window["until"]) == (since, until)


def test_the_now_button_returns_to_the_current_time(pages: Any, recorder: Any) -> None:
    at = press(pages.open("overview.timeline", timeline_from=SINCE, timeline_to=UNTIL), "Now")
    assert "timeline_from" not in at.query_params
    assert last_call_kwargs(recorder, "timeline")["until"] != UNTIL


@pytest.mark.parametrize(
    ("go", "page", "params"),
    [
        ("run:exe_a", "execution", {"id": "exe_a"}),
        ("job:job_a", "job", {"id": "job_a"}),
    ],
)
def test_clicking_a_mark_opens_its_run_or_job(
    pages: Any, go: str, page: str, params: dict[str, str]
) -> None:
    at = pages.open("overview.timeline", timeline_from=SINCE, timeline_to=UNTIL)
    pick(at, {"chosen": [{"go": go}], "zoom": {}})
    assert pages.went == [(page, params)]


@pytest.mark.parametrize(
    "selection",
    [
        {"zoom": {"begin": [600_000, 1_200_000]}},
        {"chosen": [{"go": "zoom:650000:1150000"}]},
    ],
)
def test_dragging_or_clicking_a_group_of_runs_zooms_in(
    pages: Any, recorder: Any, selection: dict[str, Any]
) -> None:
    at = pages.open("overview.timeline", timeline_from=SINCE, timeline_to=UNTIL)
    pick(at, selection)
    window = last_call_kwargs(recorder, "timeline")
    assert window["since"] == "2026-11-25T14:10:00+00:00"
    assert window["until"] == "2026-11-25T14:20:00+00:00"


def test_an_empty_window_shows_a_notice(pages: Any, recorder: Any) -> None:
    recorder.answers["timeline"] = {**recorder.answers["timeline"], "lanes": [], "lanes_total": 0}
    assert "Nothing in this window" in texts(pages.open("overview.timeline"))


# ---- calendar -----------------------------------------------------------------------------------


def test_the_calendar_request_includes_the_zone_and_job(pages: Any, recorder: Any) -> None:
    pages.open("overview.calendar", calendar_zone="Asia/Tokyo", calendar_job="default/x")
    year = last_call_kwargs(recorder, "calendar")
    assert (year["zone"], year["job_id"], year["namespace"]) == ("Asia/Tokyo", "default/x", None)


def test_an_unknown_time_zone_shows_a_warning(pages: Any, recorder: Any) -> None:
    at = pages.open("overview.calendar", calendar_zone="Mars/Base")
    assert "Mars/Base" in at.warning[0].value
    assert not recorder.called("calendar")


def test_a_selected_day_links_to_its_timeline_and_runs(pages: Any) -> None:
    at = pages.open("overview.calendar")
    at = named(at.date_input, "Day").set_value(date(2026, 11, 25)).run(timeout=30)
    assert "3 runs, 1 failed" in texts(at)
    press(at, "Timeline of that day")
    at = pages.open("overview.calendar")
    at = named(at.date_input, "Day").set_value(date(2026, 11, 25)).run(timeout=30)
    press(at, "Executions that ended")
    ends = {key.replace("timeline_from", "since"): value for key, value in DAY.items()}
    assert pages.went == [
        ("timeline", DAY),
        (
            "executions",
            {
                "executions_since": ends["since"],
                "executions_until": ends["timeline_to"],
            },
        ),
    ]


def test_the_selected_day_is_read_from_the_url(pages: Any) -> None:
    assert "3 runs, 1 failed" in texts(pages.open("overview.calendar", calendar_day="2026-11-25"))
    elsewhere = pages.open("overview.calendar", calendar_day="2025-11-25")
    assert not elsewhere.exception
    assert named(elsewhere.date_input, "Day").value is None


def test_the_time_range_filter_of_runs_is_set_cleared_and_validated(
    pages: Any, recorder: Any
) -> None:
    at = pages.open("executions.executions", executions_since=SINCE, executions_until=UNTIL)
    assert last_call_kwargs(recorder, "executions")["until"] == UNTIL.replace("+00:00", "Z")
    at.text_input(key="executions_until").set_value("").run(timeout=30)
    assert last_call_kwargs(recorder, "executions")["until"] is None
    at.text_input(key="executions_since").set_value("at noon").run(timeout=30)
    assert "is not a time" in texts(at)


def test_a_year_without_runs_shows_a_notice(pages: Any, recorder: Any) -> None:
    recorder.answers["calendar"] = {**recorder.answers["calendar"], "days": [], "hours": []}
    assert "Nothing ran in 2026" in texts(pages.open("overview.calendar"))


# ---- live ---------------------------------------------------------------------------------------


def test_polling_continues_from_the_last_event(pages: Any, recorder: Any) -> None:
    at = pages.open("overview.live", live_kind="ended", live_q="night")
    ((args, kwargs),) = recorder.called("recent_events")
    assert args == (None,)
    assert (kwargs["kind"], kwargs["q"]) == ("ended", "night")
    at.run(timeout=30)
    assert recorder.called("recent_events")[-1][0] == ("7-0",)
    (table,) = at.dataframe
    assert len(table.value) == 2


def test_pausing_stops_polling_and_keeps_the_table(pages: Any, recorder: Any) -> None:
    at = pages.open("overview.live", live_pause="true")
    at.run(timeout=30)
    assert len(recorder.called("recent_events")) == 1
    assert len(at.dataframe) == 1


def test_changing_a_filter_resets_the_position(pages: Any, recorder: Any) -> None:
    at = pages.open("overview.live")
    at = named(at.text_input, "Namespace").set_value("ops").run(timeout=30)
    args, kwargs = recorder.called("recent_events")[-1]
    assert (args, kwargs["namespace"]) == ((None,), "ops")


def test_the_selected_row_is_opened_even_if_new_events_arrived(pages: Any, recorder: Any) -> None:
    at = pages.open("overview.live")
    event = recorder.answers["recent_events"]["events"][0]
    newer = {**event, "id": "8-0", "execution_id": "exe_b"}
    recorder.answers["recent_events"] = {"events": [newer], "newest": "8-0", "missed": False}
    at.session_state["live_table"] = {"selection": {"rows": [0], "columns": [], "cells": []}}
    at.run(timeout=30)
    assert pages.went == [("execution", {"id": "exe_a"})]


def test_missed_events_and_connection_errors_are_shown(
    pages: Any, recorder: Any, silence: Exception
) -> None:
    recorder.answers["recent_events"] = {"events": [], "newest": "9-0", "missed": True}
    at = pages.open("overview.live")
    assert "arrived too quickly" in at.warning[0].value
    press(at, "Clear")
    recorder.refuse("recent_events", silence)
    assert "The node is not responding" in texts(pages.open("overview.live"))
