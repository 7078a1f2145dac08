"""The job editor's section for concurrency, missed runs, timeouts and retries."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import streamlit as st

from app.console.drafts import Draft
from app.console.widgets.target import choice_field, has_error, show_field_error, text_field
from engine.core import limits
from engine.model.jobs.fields import FAILURES_MAX
from engine.model.jobs.job import (
    COMMAND,
    Concurrency,
    MissedRunPolicy,
    Sensitivity,
)
from engine.model.jobs.success_condition import has_response
from pages.jobs.job_defaults import needs_attention
from pages.jobs.regions import region_config

BEHAVIOUR = (
    *("concurrency", "guarantee", "missed_run_policy", "catch_up_window", "timeout"),
    *("retry_policy", "semaphores", "on_full", "after_last_run"),
    *("region_config", "anomaly_sensitivity", "pause_after_failures"),
)
GUARANTEES = {
    "at_least_once": "send again",
    "at_most_once": "never send again",
    "effect_once": "check with the target first",
}
AFTER_LAST_RUN = {"keep": "stays", "delete": "is deleted"}
WHEN_FULL = {"wait": "waits for its turn", "skip": "is skipped"}


def _field_with_default(draft: Draft, name: str, value: Any, default: Any) -> dict[str, Any]:
    """Return the widget arguments of a field whose default depends on other fields.

    `default` is that of a new command job, or of a job that now gets periods, and otherwise None.
    It applies only if the user has entered no other value.
    """
    field = draft.field(name)
    if default is None:
        return {"value": value, **field}
    typed = st.session_state.get(field["key"], value)
    return {"value": default if typed == value else typed, **draft.field(f"{name}_{default}")}


def _cron_fields(draft: Draft, defaults: Mapping[str, Any]) -> dict[str, Any]:
    """Show the fields that only a command has, and return their values."""
    to = draft.base.get("mail_output") or ""
    values = {
        "mail_output": text_field(
            st,
            draft,
            "Mail its output to",
            "mail_output",
            "true" if to is True else to,
            placeholder="ops@example.com",
        ),
        "as_cron": st.checkbox(
            "Belongs to its machine, as under cron",
            **_field_with_default(
                draft, "as_cron", bool(draft.base.get("as_cron")), defaults.get("as_cron")
            ),
            help="It needs no slot, and follows Missed runs while its worker is away.",
        ),
    }
    return {name: value for name, value in values.items() if value != ""}


def behaviour_fields(draft: Draft, protocol: str, defaults: Mapping[str, Any]) -> dict[str, Any]:
    """Show the Behaviour section, and return its values. `defaults` follow from other fields."""
    stored = draft.base
    policy = stored["retry_policy"]
    command_attempts = defaults.get("retry_policy", {}).get("max_attempts")

    def choice(name: str, options: list[str]) -> dict[str, Any]:
        field = _field_with_default(draft, name, stored[name], defaults.get(name))
        return {"options": options, "index": options.index(field.pop("value")), **field}

    has_condition = bool(stored.get("success_condition")) or has_error(draft, "success_condition")
    about = "Retries, timeout, concurrency and missed runs"
    with st.expander(
        about,
        expanded=has_condition
        or has_error(draft, "mail_output")
        or needs_attention(draft, BEHAVIOUR),
    ):
        doubts = st.columns(2)
        concurrency = doubts[0].selectbox(
            "Overlap", **choice("concurrency", [rule.value for rule in Concurrency])
        )
        with doubts[1]:
            guarantee = st.selectbox(
                "If a run's outcome is unknown",
                **choice("guarantee", [*GUARANTEES]),
                format_func=GUARANTEES.__getitem__,
                help=(
                    "What to do if a run may have reached its target: after a lost attempt, "
                    "a timeout or a broken connection."
                ),
            )
            show_field_error(draft, "guarantee")
        row = st.columns(4)
        missed_run_policy = row[0].selectbox(
            "Missed runs", **choice("missed_run_policy", [rule.value for rule in MissedRunPolicy])
        )
        catch_up = text_field(
            row[1],
            draft,
            "Run if missed within",
            "catch_up_window",
            stored["catch_up_window"] or "",
            placeholder="no limit, or 6h",
            help="Runs that were missed longer ago than this do not start by themselves.",
        )
        with row[2]:
            timeout = st.text_input(
                "Timeout",
                **_field_with_default(draft, "timeout", stored["timeout"], defaults.get("timeout")),
            )
            show_field_error(draft, "timeout")
        after_last_run = choice_field(
            row[3],
            draft,
            "After its last run, the job",
            "after_last_run",
            AFTER_LAST_RUN,
            help=("Applies when the schedule has ended, as with a one-time @at schedule."),
        )
        waits = st.columns(4)
        attempts = waits[0].number_input(
            "Attempts",
            1,
            limits.ATTEMPTS.maximum,
            **_field_with_default(draft, "attempts", int(policy["max_attempts"]), command_attempts),
            help=(
                "With the default attempts and waits, a job is not retried after a permanent "
                "error, such as HTTP 404."
            ),
        )
        initial = waits[1].text_input(
            "Initial retry delay", policy["initial_interval"], **draft.field("initial")
        )
        longest = waits[2].text_input(
            "Maximum retry delay", policy["max_interval"], **draft.field("longest")
        )
        multiplier = waits[3].number_input(
            "Multiplier", 1.0, 10.0, float(policy["multiplier"]), **draft.field("multiplier")
        )
        show_field_error(draft, "retry_policy")
        shared = _success_condition_field(draft, protocol) | _semaphore_fields(draft)
        shared |= _cron_fields(draft, defaults) if protocol == COMMAND else {}
        monitoring = _monitoring_fields(draft)
        regions = region_config(draft)
    return {
        **shared,
        "region_config": regions,
        "concurrency": concurrency,
        "guarantee": guarantee,
        "missed_run_policy": missed_run_policy,
        "catch_up_window": catch_up or None,
        "timeout": timeout,
        "after_last_run": after_last_run,
        **monitoring,
        "retry_policy": {
            "max_attempts": attempts,
            "initial_interval": initial,
            "max_interval": longest,
            "multiplier": multiplier,
        },
    }


def _success_condition_field(draft: Draft, protocol: str) -> dict[str, Any]:
    """Draw the field for the success condition, if the protocol has a response."""
    stored, condition = draft.base.get("success_condition", ""), ""
    if has_response(protocol):
        condition = st.text_area(
            "Success condition",
            stored,
            height="content",
            **draft.field("success_condition"),
            placeholder="optional, such as response.json.ok",
            help=(
                "An attempt fails unless this CEL expression is true. It can use "
                "`response.status`, `response.headers`, `response.body` and `response.json`."
            ),
        )
        show_field_error(draft, "success_condition")
    return {"success_condition": condition} if condition else {}


def _monitoring_fields(draft: Draft) -> dict[str, Any]:
    """Draw the fields for anomalies and automatic pauses."""
    row = st.columns(2)
    levels = [level.value for level in Sensitivity]
    level = row[0].selectbox(
        "Anomaly sensitivity",
        levels,
        levels.index(draft.base.get("anomaly_sensitivity", "normal")),
        **draft.field("anomaly_sensitivity"),
        help="How readily unusual durations and failures of this job are reported as anomalies.",
    )
    with row[1]:
        limit = st.number_input(
            "Pause after consecutive failures",
            0,
            FAILURES_MAX,
            draft.base.get("pause_after_failures", 0),
            **draft.field("pause_after_failures"),
            help="The job stays paused until you resume it. With 0, failures never pause it.",
        )
        show_field_error(draft, "pause_after_failures")
    return {"anomaly_sensitivity": level, "pause_after_failures": limit}


def _semaphore_fields(draft: Draft) -> dict[str, Any]:
    """Draw the fields for semaphores and for what a run does when no permit is free."""
    stored, row = draft.base, st.columns(2)
    names = text_field(
        row[0],
        draft,
        "Semaphores",
        "semaphores",
        ", ".join(stored.get("semaphores", ())),
        placeholder="db-load",
        help=(
            "Each run holds one permit of each of these semaphores. They are listed on "
            "the Quotas page."
        ),
    )
    on_full = choice_field(
        row[1],
        draft,
        "If a limit is reached, a run",
        "on_full",
        WHEN_FULL,
        help=(
            "Applies while a semaphore has no free permit, or a quota of the namespace is used up."
        ),
    )
    semaphores = [name.strip() for name in names.split(",") if name.strip()]
    return {"semaphores": semaphores, "on_full": on_full}
