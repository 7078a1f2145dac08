"""The job editor's card for a job's name, schedule, time zone and tags."""

from __future__ import annotations

from typing import Any

import streamlit as st

from app.console.drafts import Draft
from app.console.session import Console
from app.console.widgets.layout import card
from app.console.widgets.target import (
    show_field_error,
    tags_of,
    tags_text,
)
from pages.jobs.job_timing import timing_fields

ZONES = ["UTC", "Europe/Berlin", "Europe/London", "America/New_York", "Asia/Tokyo"]


def basic_fields(console: Console, draft: Draft) -> dict[str, Any]:
    stored = draft.base
    with card("Name and schedule", key="what"):
        row = st.columns([2, 1, 1])
        with row[0]:
            name = st.text_input("Name", stored["name"], **draft.field("name"))
            show_field_error(draft, "name")
        with row[1]:
            namespace = st.text_input("Namespace", stored["namespace"], **draft.field("namespace"))
            show_field_error(draft, "namespace")
        with row[2]:
            st.space("small")
            enabled = st.toggle("Enabled", stored["enabled"], **draft.field("enabled"))
        row = st.columns([2, 1])
        with row[0]:
            schedule = st.text_input(
                "Schedule",
                stored["schedule"],
                **draft.field("schedule"),
                help=(
                    "A cron expression in the dialect selected below, @daily, @every 90s, "
                    "@every 2w from 2027-01-08 09:00, or "
                    "@at 2027-01-01T09:00:00Z. Separate several cron expressions with "
                    "semicolons."
                ),
            )
            show_field_error(draft, "schedule")
        with row[1]:
            zones = list(dict.fromkeys([stored["timezone"], *ZONES]))
            timezone = st.selectbox(
                "Time zone", zones, **draft.field("zone"), accept_new_options=True
            )
            show_field_error(draft, "timezone")
        row = st.columns([2, 1])
        with row[0]:
            description = st.text_input(
                "Description", stored["description"], **draft.field("about")
            )
            show_field_error(draft, "description")
        with row[1]:
            tags = st.text_input(
                "Tags",
                tags_text(stored["tags"]),
                **draft.field("tags"),
                placeholder="team:data, tier:1",
            )
            show_field_error(draft, "tags")
        details = timing_fields(console, draft, timezone)
    return {
        "name": name,
        "namespace": namespace,
        "enabled": enabled,
        "description": description,
        "schedule": schedule,
        "timezone": timezone,
        "tags": tags_of(tags, stored["tags"]),
        **details,
    }
