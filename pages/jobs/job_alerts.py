"""The job editor's section for failure notifications, stored as the job's own alert rule."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import ApiError
from app.client.saving import create_or_replace
from app.console.drafts import Draft
from app.console.session import Console
from app.console.widgets.layout import section
from app.console.widgets.resource_form import new_resource_button
from pages.notifications.channel_form import channel_form

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

NAME_MAX: Final = 128


def alert_channels_card(
    console: Console, draft: Draft, job: Mapping[str, Any] | None
) -> list[str] | None:
    """Show the notification card, and return the selected channels, or None if unavailable.

    The selection starts with the channels of `job`, which is being edited, copied or restored.
    """
    try:
        channels = console.client.channels.list()
        rules = console.client.rules.list()
        rotas = console.client.rotas.list()
    except ApiError:  # the user may edit jobs without being permitted to read these
        return None
    with section("Alerts", "who is notified of failed or missed runs", key="job_alerts"):
        if not channels:
            st.caption("There are no notification channels yet, so no alerts are sent.")
            new_resource_button(console, "channel", "New channel", channel_form)
            return None
        job_rule = _rule_of(rules, job) if job else None
        names = [f"{channel['namespace']}/{channel['name']}" for channel in channels]
        names += [f"@{rota['namespace']}/{rota['name']}" for rota in rotas]
        notified = job_rule.get("channels", []) if job_rule else []
        initial_key = draft.field("initial_channels", is_in_text=False)["key"]
        initial = st.session_state.setdefault(initial_key, notified)
        chosen = st.multiselect(
            "Channels to notify",
            list(dict.fromkeys([*names, *initial])),
            initial,
            **draft.field("channels", is_in_text=False),
        )
        if all((rule["namespace"], rule["name"]) != ("default", "default") for rule in rules):
            st.caption(
                "You can leave this empty: until you create an alert rule named default, every "
                "job also alerts the channels of its namespace and of the namespace default."
            )
        elif chosen:
            st.caption("These channels replace those of the rule named default for this job.")
        new_resource_button(console, "channel", "New channel", channel_form)
    return notified if chosen == initial else chosen  # another user may have changed the rule


def save_job_alert_rule(
    console: Console, before: Mapping[str, Any], job: Mapping[str, Any], chosen: list[str] | None
) -> None:
    """Create, update or delete a job's alert rule to match the selected channels.

    `before` is the job as it was before the edit, or the same as `job` if that is new.
    """
    if chosen is None:
        return
    job_rule = _rule_of(console.client.rules.list(), before)
    is_moved = job_rule is not None and _rule_identity(before) != _rule_identity(job)
    if job_rule is not None and (is_moved or not chosen):
        console.attempt(partial(console.client.rules.delete, "/".join(_rule_identity(before))))
    if chosen and (job_rule is None or is_moved or job_rule["channels"] != chosen):
        namespace, name = _rule_identity(job)
        rule: types.RuleRequest = {
            "namespace": namespace,
            "name": name,
            "jobs": [f"{job['namespace']}/{job['name']}"],
            "on": ["failed", "missed"],
            "channels": chosen,
        }
        if job_rule and job_rule.get("remind_every"):
            rule["remind_every"] = job_rule["remind_every"]
        if job_rule and job_rule.get("runbook"):
            rule["runbook"] = job_rule["runbook"]
        console.attempt(partial(create_or_replace, console.client, "rules", rule))


def _rule_identity(job: Mapping[str, Any]) -> tuple[str, str]:
    """Return the namespace and name of a job's own alert rule."""
    return job["namespace"], f"job.{job['name']}"[:NAME_MAX]


def _rule_of(rules: list[types.Rule], job: Mapping[str, Any]) -> types.Rule | None:
    return next(
        (rule for rule in rules if (rule["namespace"], rule["name"]) == _rule_identity(job)), None
    )
