"""Warns about alert rules that only select alerts which the built-in default rule sends anyway."""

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
        if (
            spec.enabled
            and _only_selects(spec)
            and any(gets_all_alerts(key, spec) for key in channels)
        ):
            message = (
                f"the rule {rule.name} does not limit which alerts its channels get until a rule "
                "named default exists; create that rule in the namespace default"
            )
            add_warning("rule", (rule.namespace, rule.name), "channels", message)


def _only_selects(spec: RuleSpec) -> bool:
    """Return whether a rule selects fewer alerts than the built-in one, and does nothing else."""
    if _ALWAYS_SENT.isdisjoint(spec.on) or spec.after > 1 or spec.quiet:
        return False
    adds_alerts = spec.done_by or spec.longer_than or spec.objective or {*spec.on} - {*_BUILT_IN.on}
    handling = spec.escalate_to, spec.remind_every, spec.runbook, spec.incident_per_job, spec.attach
    narrows = spec.jobs or spec.tags or not spec.has_default_alerts
    return bool(narrows) and not (adds_alerts or any(handling))
