"""Warns about alert rules that cannot have their effect while the built-in default rule applies."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from app.writes.policies import add_warning
from app.writes.selectors import recipients_of
from engine.model.incident import AlertKind
from engine.model.kinds import ValidatedResource
from engine.model.kinds.channel import GLOBAL_CHANNEL_NAMESPACE
from engine.model.kinds.rule import DEFAULT_RULE, RuleSpec
from engine.model.resource import key_of
from engine.state.view import View

_BUILT_IN: Final = RuleSpec()
_ALWAYS_SENT: Final = frozenset(
    {AlertKind.FAILED, AlertKind.MISSED, AlertKind.ALARM, AlertKind.EXPERIMENT}
)
"""The alerts that the built-in rule sends. Its other kinds need a threshold, which it lacks."""


def warn_about_rules(view: View, documents: Sequence[ValidatedResource]) -> None:
    """Warn about each of the documents that is a rule which the built-in default overrides."""
    bodies = {key_of(item.kind, item.namespace, item.name): item.body for item in documents}
    if DEFAULT_RULE in bodies or view.resource(DEFAULT_RULE):
        return
    bodies = {channel.key: channel.body for channel in view.resources("channel")} | bodies

    def gets_all_alerts(channel: str, spec: RuleSpec) -> bool:
        namespace = channel.split("/")[1]
        sees_jobs = namespace == GLOBAL_CHANNEL_NAMESPACE or spec.covers_namespace(namespace)
        return sees_jobs and not bodies.get(channel, {}).get("reports_only")

    for rule in (item for item in documents if item.kind == "rule"):
        spec = RuleSpec.model_validate(rule.body)
        channels = recipients_of(view, spec, rule.namespace)
        shares_channel = not spec.channels or any(gets_all_alerts(key, spec) for key in channels)
        if spec.enabled and shares_channel and (problem := _lost_effect(spec)):
            field, effect = problem
            message = (
                f"the rule {rule.name} {effect}, because every channel gets all alerts until a "
                "rule named default exists; create that rule in the namespace default"
            )
            add_warning("rule", (rule.namespace, rule.name), field, message)


def _lost_effect(spec: RuleSpec) -> tuple[str, str] | None:
    """Return the field of a rule that the built-in rule defeats, and what does not happen."""
    if _ALWAYS_SENT.isdisjoint(spec.on):
        return None
    if spec.after > 1:
        return "after", f"cannot hold back alerts with after: {spec.after}"
    if spec.quiet:
        return "quiet", "cannot hold back alerts in its quiet hours"
    # A rule that only selects fewer alerts changes nothing, because the built-in rule sends them
    # all. One that adds alerts, or handles them differently, has a purpose anyway.
    adds_alerts = spec.done_by or spec.longer_than or spec.objective or {*spec.on} - {*_BUILT_IN.on}
    handling = spec.escalate_to, spec.remind_every, spec.runbook, spec.incident_per_job, spec.attach
    narrows = spec.jobs or spec.tags or not spec.has_default_alerts
    if spec.channels and narrows and not (adds_alerts or any(handling)):
        return "channels", "does not limit which alerts its channels get"
    return None
