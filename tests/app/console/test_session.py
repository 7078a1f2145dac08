"""Tests for the time zone in which the console shows times."""

from __future__ import annotations

import pytest
from streamlit.testing.v1 import AppTest


def _script() -> None:
    import streamlit as st

    from app.console.session import Console

    console = Console(None, {})  # type: ignore[arg-type]  # no node is called
    console.zone = "Europe/Berlin"
    console.choose_zone()
    st.text(f"{console.zone} {console.zone_of({'timezone': 'Asia/Tokyo'})}")
    moment = "2026-11-25T14:30:00Z"
    st.text(console.time_of({"timezone": "Asia/Tokyo"}, moment))
    st.text(console.time_of({"timezone": ""}, moment))
    st.text(console.times)


@pytest.mark.parametrize(
    ("chosen", "shown"),
    [
        (None, "Europe/Berlin Europe/Berlin"),
        ("UTC", "UTC UTC"),
        ("job", "Europe/Berlin Asia/Tokyo"),
        ("nonsense", "Europe/Berlin Europe/Berlin"),
    ],
)
def test_time_zone_is_chosen_by_a_url_parameter(chosen: str | None, shown: str) -> None:
    app = AppTest.from_function(_script, default_timeout=30)
    if chosen:
        app.query_params["zone"] = chosen
    app.run(timeout=30)
    assert not app.exception
    assert app.text[0].value == shown


@pytest.mark.parametrize(
    ("chosen", "shown"),
    [
        ("mine", ["Wed 25 Nov 2026, 15:30", "Wed 25 Nov 2026, 15:30", "times in Europe/Berlin"]),
        ("UTC", ["Wed 25 Nov 2026, 14:30", "Wed 25 Nov 2026, 14:30", "times in UTC"]),
        (
            "job",
            [
                "Wed 25 Nov 2026, 23:30 Asia/Tokyo",
                "Wed 25 Nov 2026, 15:30 Europe/Berlin",
                "times in each job's zone",
            ],
        ),
    ],
)
def test_each_row_can_use_and_name_its_jobs_time_zone(chosen: str, shown: list[str]) -> None:
    app = AppTest.from_function(_script, default_timeout=30)
    app.query_params["zone"] = chosen
    app.run(timeout=120)
    assert [text.value for text in app.text[1:]] == shown
