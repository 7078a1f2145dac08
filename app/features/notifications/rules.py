"""The alert rules in effect: those that users defined, plus a built-in default rule."""

from __future__ import annotations

from fnmatch import fnmatchcase
from typing import NamedTuple

from app.writes.selectors import keeps_earlier_scope, recipients_of
from engine.core.clock import DAY_US, MINUTE_US
from engine.core.containment import contained
from engine.core.ids import Instant
from engine.model.demo import COMPANY_NAMESPACES, is_demo_job, is_demo_resource
from engine.model.incident import AlertKind
from engine.model.jobs.job import Job
from engine.model.kinds.channel import GLOBAL_CHANNEL_NAMESPACE
from engine.model.kinds.rule import DEFAULT_RULE, RuleSpec, channel_keys, minute_of
from engine.model.resource import OVERRIDDEN_DELAYS, delays_of
from engine.state.view import View
from engine.timing.local_days import first_instant_showing, wall_at
from engine.timing.zones import find_zone


class Rule(NamedTuple):
    """An alert rule.

    Attributes:
        overrides: the rules that take precedence over it; see `applies_to`.
        is_demo: the demo company created the rule.
        recipients: the keys of the channels that it names, also through on-call schedules.
        reports_all: it reports every namespace to any of its channels, as the oldest rules do.
        holds_back: its `after` and `quiet` also apply to what the built-in rule sends its channels.
        is_built_in: it is the rule that applies while none is named `default`.
    """

    key: str
    namespace: str
    spec: RuleSpec
    overrides: tuple[Rule, ...] = ()
    is_demo: bool = False
    recipients: tuple[str, ...] = ()
    reports_all: bool = False
    holds_back: bool = False
    is_built_in: bool = False

    @property
    def routing(self) -> str:
        """A text that is equal for rules which notify the same channels at the same times."""
        spec = self.spec
        channels = [
            sorted(channel_keys(names, self.namespace))
            for names in (spec.channels, spec.escalate_to)
        ]
        quiet = spec.quiet and (spec.quiet, spec.timezone)
        return repr((channels, spec.after, quiet, spec.escalate_after, spec.remind_every))

    def may_notify(self, channel: str, namespace: str) -> bool:
        """Return whether a channel may be notified about a namespace, or the cluster if it is "".

        A team's rule without selectors reports only the team's namespace to the team's channels,
        and the cluster only if it sets `on`. Any other rule says explicitly what it wants.
        """
        is_teams = channel.split("/")[1] == self.namespace != GLOBAL_CHANNEL_NAMESPACE
        is_explicit = self.spec.jobs or self.spec.tags or self.spec.namespaces
        if not is_teams or is_explicit or self.reports_all:
            return True
        return namespace == self.namespace if namespace else not self.spec.has_default_alerts

    def names_namespace(self, namespace: str) -> bool:
        """Return whether the rule asks for a namespace, in `namespaces` or in a job's name."""
        patterns = (*self.spec.namespaces, *self.spec.named_namespaces)
        return any(fnmatchcase(namespace, pattern) for pattern in patterns)

    def covers(self, job: Job) -> bool:
        """Return whether the alert rule selects a job, and may notify a channel about it.

        The demo company's failures are fictional, so only its own rules select its jobs.
        """
        is_fictional = job.namespace in COMPANY_NAMESPACES and is_demo_job(job)
        if (is_fictional and not self.is_demo) or not self.spec.covers(job):
            return False
        return not self.spec.channels or any(
            self.may_notify(channel, job.namespace) for channel in self.recipients
        )

    def applies_to(self, job: Job, kind: AlertKind) -> bool:
        """Return whether the alert rule reports this kind of alert for a job.

        A rule named `default` yields to other rules that name the job, but only for the kinds of
        alert that they report. A deadline for a job therefore does not silence its failures.
        """
        return self.covers(job) and not any(
            override.replaces_default(job, kind) for override in self.overrides
        )

    def replaces_default(self, job: Job, kind: AlertKind) -> bool:
        """Return whether the rule `default` leaves this kind of alert for a job to this rule.

        A team's rule, which has `namespaces`, can watch another team's jobs but not take their
        alerts away.
        """
        is_teams = self.spec.namespaces and self.namespace != GLOBAL_CHANNEL_NAMESPACE
        if is_teams and job.namespace != self.namespace:
            return False
        return _reports(self.spec, kind) and self.covers(job)


def _reports(spec: RuleSpec, kind: AlertKind) -> bool:
    thresholds = {
        AlertKind.LONG: spec.longer_than,
        AlertKind.NOT_DONE: spec.done_by,
        AlertKind.BUDGET: spec.objective,
    }
    return kind in spec.on and bool(thresholds.get(kind, True))


def rules_of(view: View) -> list[Rule]:
    """Return all enabled alert rules, including the built-in default if it applies."""
    written = []
    for rule in view.resources("rule"):
        if view.suspension(rule.key):
            continue
        with contained("alert rule", rule.key):
            spec, is_demo = RuleSpec.model_validate(rule.body), is_demo_resource(rule)
            recipients = tuple(recipients_of(view, spec, rule.namespace))
            reports_all = keeps_earlier_scope(view, rule)
            holds_back = delays_of(rule.body) not in ({}, rule.own.get(OVERRIDDEN_DELAYS))
            written.append(
                Rule(
                    rule.key, rule.namespace, spec, (), is_demo, recipients, reports_all, holds_back
                )
            )
    enabled = [rule for rule in written if rule.spec.enabled]
    if all(rule.key != DEFAULT_RULE for rule in written):
        return [*enabled, Rule(DEFAULT_RULE, "default", RuleSpec(), is_built_in=True)]
    others = (rule for rule in enabled if rule.key != DEFAULT_RULE)
    specific = tuple(rule for rule in others if rule.spec.jobs or rule.spec.tags)
    return [
        rule._replace(overrides=specific) if rule.key == DEFAULT_RULE else rule for rule in enabled
    ]


def deadlines(spec: RuleSpec, now: Instant) -> tuple[Instant, Instant, Instant]:
    """Return an alert rule's last two `done_by` deadlines that have passed, and its next."""
    zone = find_zone(spec.timezone)
    wall = wall_at(zone, now)
    due = wall // DAY_US * DAY_US + minute_of(spec.done_by) * MINUTE_US
    if due > wall:
        due -= DAY_US
    return (
        first_instant_showing(zone, due - DAY_US),
        first_instant_showing(zone, due),
        first_instant_showing(zone, due + DAY_US),
    )
