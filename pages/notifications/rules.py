"""Console tab for alert rules."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.console.page import Tab
from app.console.session import Console
from app.console.widgets.layout import empty_state, header
from app.console.widgets.resource_form import ResourceForm, new_resource_button, ref_of
from engine.model.kinds.channel import GLOBAL_CHANNEL_NAMESPACE
from pages.notifications.resource_list import resource_list, show_and_save

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

TAB = Tab(
    "Rules",
    needs="rule:read",
    keywords="alert rules routing deadline escalation reminder quiet hours",
    kinds=("rule",),
)
ALERT_TYPES: Final = {
    "failed": "Failed runs",
    "missed": "Missed runs",
    "not_done": "Missed deadlines",
    "long": "Long runs",
    "budget": "Error budget",
    "finding": "Anomalies",
    "forecast": "Deadlines at risk",
    "alarm": "Cluster alarms",
    "experiment": "Chaos experiments",
    "succeeded": "Successful runs",
    "warning": "Runs with warnings",
    "approval": "Waiting approvals",
}
_FIELDS: Final[dict[str, dict[str, Any]]] = {
    "channels": {"x-placeholder": "All channels"},
    "jobs": {"x-placeholder": "All jobs. Example: etl/*"},
    "tags": {"x-placeholder": "Any tags. Example: team:data"},
    "on": {"x-label": "Alert on", "x-option-labels": ALERT_TYPES},
    "after": {"x-label": "Consecutive failed or missed runs before an alert"},
    "done_by": {"x-label": "Daily deadline", "x-placeholder": "03:00"},
    "timezone": {"x-label": "Time zone"},
    "longer_than": {"x-label": "Maximum duration", "x-placeholder": "30m"},
    "remind_every": {"x-placeholder": "4h"},
    "runbook": {"x-label": "Runbook link", "x-placeholder": "https://wiki.example.com/backups"},
}


def render(console: Console) -> None:
    with header("Alerts", "which problems are sent to which channels"):
        new_resource_button(console, "rule", "New rule", _rule_form, is_primary=True)
    rules = console.client.rules.list(namespace=console.namespace or None)
    if not rules:
        text = "Add a rule to route alerts, set a deadline, escalate or send reminders."
        empty_state("No alert rules yet", text, key="rules")
    resource_list(console, "rule", rules, _summary, _rule_form)
    if all(ref_of(rule) != "default/default" for rule in rules):
        st.caption(
            "Channels are notified about failed and missed runs without any rule. A rule named "
            "`default` in the namespace `default` replaces this behaviour."
        )


def _rule_form(form: ResourceForm) -> None:
    show_and_save(form, _FIELDS, _with_namespaces)


def _with_namespaces(rule: dict[str, Any]) -> dict[str, Any]:
    """Limit a team's new rule to its namespace, unless the user has named any."""
    namespace = rule.get("namespace") or GLOBAL_CHANNEL_NAMESPACE
    names_any = rule.get("namespaces") or any("/" in job for job in rule.get("jobs") or ())
    if names_any or namespace == GLOBAL_CHANNEL_NAMESPACE:
        return rule
    return rule | {"namespaces": [namespace]}


def _summary(rule: types.Rule) -> str:
    jobs = ", ".join([*rule["jobs"], *rule["tags"]]) or "All jobs"
    if covered := rule.get("covered_namespaces", rule["namespaces"]):
        jobs += f" in {'all namespaces' if '*' in covered else ', '.join(covered)}"
    parts = (
        "" if rule["enabled"] else "Disabled",
        f"{jobs} → {', '.join(rule['channels']) or 'all channels'}",
        ", ".join(ALERT_TYPES.get(name, name) for name in rule["on"]).lower(),
        rule["done_by"] and f"deadline {rule['done_by']} {rule['timezone']}",
        rule["longer_than"] and f"maximum duration {rule['longer_than']}",
        rule["escalate_after"]
        and f"escalates to {', '.join(rule['escalate_to'])} after {rule['escalate_after']}",
        rule.get("remind_every") and f"reminder every {rule['remind_every']}",
    )
    return " · ".join(filter(None, parts))
