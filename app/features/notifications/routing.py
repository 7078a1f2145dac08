"""Applies alert rules to an incident, to decide which messages go to which channels."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final

from app.features.notifications.alerts import (
    RECURRENCE_WINDOW_US,
    job_in,
    recorded_job,
)
from app.features.notifications.outbox import Outbox
from app.features.notifications.rules import Rule
from app.features.notifications.tracking import LASTING_TOPICS
from engine.core.containment import contained
from engine.core.durations import parse_duration
from engine.core.ids import ExecutionId, Instant, JobId
from engine.model.incident import AlertKind, Incident, Message, NotificationReason
from engine.model.incident_identity import Topic
from engine.model.jobs.job import Job
from engine.model.kinds.channel import GLOBAL_CHANNEL_NAMESPACE
from engine.model.kinds.rota import RotaSpec
from engine.model.kinds.rule import RuleSpec, channel_keys
from engine.model.resource import Resource
from engine.model.runs.outcome import Outcome
from engine.model.workflows.workflow import workflow_id
from engine.state.view import View

_RULE_SPECIFIC_KINDS: Final = frozenset(
    {AlertKind.LONG, AlertKind.NOT_DONE, AlertKind.BUDGET, AlertKind.FORECAST}
)


def with_messages(view: View, incident: Incident, rules: Sequence[Rule], now: Instant) -> Incident:
    """Return an incident with its due messages added, or the same object if none is due."""
    outbox = Outbox(incident, now)
    if not incident.is_open:
        outbox.resolve()
        return outbox.incident
    # A channel that several rules name gets one message, with the jobs of all those rules.
    audience: dict[str, dict[JobId, None]] = defaultdict(dict)
    matches = []
    for rule in rules:
        with contained("alert rule", rule.key):
            if (jobs := _reported_jobs(view, rule, incident, now)) is not None:
                channels = _channels(view, rule, rule.spec.channels, incident, now)
                by_channel = dict.fromkeys(channels, jobs)
                if rule.is_built_in and view.rules().holds_back_built_in_alerts:
                    by_channel = _not_held_back(view, rules, incident, by_channel, now)
                matches.append((rule, [*by_channel], jobs))
                for channel, sent in by_channel.items():
                    audience[channel] |= dict.fromkeys(sent)
    for channel, reported in audience.items():
        outbox.announce(channel, list(reported))
    # An acknowledged or snoozed incident is neither escalated nor repeated.
    is_answered = incident.acknowledged_us or incident.is_snoozed(now)
    for rule, channels, jobs in () if is_answered else matches:
        with contained("alert rule", rule.key):
            spec, failing = rule.spec, [job for job in jobs if not incident.recovered_us(job)]
            # All of this rule's jobs have recovered, although others keep the incident open.
            if jobs and not failing:
                continue
            if spec.escalate_after and outbox.age(channels, failing) >= parse_duration(
                spec.escalate_after
            ):
                for channel in _channels(view, rule, spec.escalate_to, incident, now):
                    outbox.add(channel, NotificationReason.ESCALATED, failing)
            for channel in channels:
                outbox.end_snooze(channel, failing)
                if spec.remind_every:
                    outbox.remind(channel, failing, parse_duration(spec.remind_every))
    return outbox.incident


def _not_held_back(
    view: View,
    rules: Sequence[Rule],
    incident: Incident,
    by_channel: dict[str, list[JobId]],
    now: Instant,
) -> dict[str, list[JobId]]:
    """Remove from the built-in rule's messages what a rule with `after` or `quiet` sends itself.

    A team's rule can hold back only the alerts of its own namespace.
    """
    remaining = dict(by_channel)
    for rule in (rule for rule in rules if rule.holds_back):
        is_teams = rule.namespace != GLOBAL_CHANNEL_NAMESPACE
        held = {
            job_id
            for job_id in incident.jobs
            for job in _selected(view, rule, incident, job_id)
            if not is_teams or job.namespace == rule.namespace
        }
        holds_alarm = (
            not incident.jobs
            and _reports_without_jobs(rule, incident)
            and (not is_teams or incident.namespace == rule.namespace)
        )
        if not (held or holds_alarm):
            continue
        for channel in _channels(view, rule, rule.spec.channels, incident, now):
            if others := [job for job in remaining.get(channel, ()) if job not in held]:
                remaining[channel] = others
            else:
                remaining.pop(channel, None)
    return remaining


def runbooks(view: View, incident: Incident, rules: Sequence[Rule], message: Message) -> list[str]:
    """Return the runbook links of the rules that report an incident to a message's channel."""
    links = {
        rule.spec.runbook
        for rule in rules
        if rule.spec.runbook and _reported_jobs(view, rule, incident, message.made_us) is not None
        for names in (rule.spec.channels, rule.spec.escalate_to or rule.spec.channels)
        if message.channel in _channels(view, rule, names, incident, message.made_us)
    }
    return sorted(links)


def withheld_namespace(
    view: View, incident: Incident, rules: Sequence[Rule], channel: str, job_ids: Iterable[JobId]
) -> str:
    """Return the namespace of the jobs if a channel may not get their details, or else "".

    A team's channel gets the causes, output and inputs of another namespace only through a rule
    that names that namespace.
    """
    own = channel.split("/")[1]
    if own == GLOBAL_CHANNEL_NAMESPACE:
        return ""
    withheld = ""
    for job_id in job_ids:
        job = job_in(view, incident, job_id)
        namespace = job.namespace if job else incident.namespace
        if namespace == own:
            continue
        affected = incident.affected.get(job_id)
        workflows = map(view.job, affected.workflows if affected else ())
        candidates = [each for each in (job, *workflows) if each and each.namespace == namespace]
        for rule in rules:
            is_asked_for = rule.names_namespace(namespace) and any(map(rule.covers, candidates))
            if is_asked_for and _may_reach(view, rule, channel):
                return ""
        withheld = namespace
    return withheld


def _may_reach(view: View, rule: Rule, channel: str) -> bool:
    """Return whether a rule names a channel, or an on-call schedule that has it."""
    keys = channel_keys((*rule.spec.channels, *rule.spec.escalate_to), rule.namespace)
    resources = filter(None, map(view.resource, keys))
    return any(channel == each.key or channel in each.refs for each in resources)


def attaching_rules(
    view: View, incident: Incident, rules: Sequence[Rule], message: Message, run: ExecutionId
) -> list[Rule]:
    """Return the rules with `attach` that report the job of a run to a message's channel."""
    rules, now = [rule for rule in rules if rule.spec.attach], message.made_us
    if not rules:
        return []
    jobs = {key for key, job in incident.affected.items() if job.execution_id == run}
    jobs = jobs or {*incident.root_jobs[:1]}
    return [
        rule
        for rule in rules
        if jobs.intersection(_reported_jobs(view, rule, incident, now) or ())
        and any(
            message.channel in _channels(view, rule, names, incident, now)
            for names in filter(None, (rule.spec.channels, rule.spec.escalate_to))
        )
    ]


class Router:
    """Predicts the channels to which alert rules would route an alert about a single job."""

    def __init__(self, view: View, rules: Sequence[Rule], now: Instant):
        self._channels = view.resources("channel")
        self._rules = [(rule, _on_call(view, rule, rule.spec.channels, now)) for rule in rules]

    def routes(self, job: Job, kind: AlertKind) -> Iterator[tuple[RuleSpec, str]]:
        """Yield each rule and channel key for a job's alert, ignoring quiet hours and `after`."""
        for rule, named in self._rules:
            if kind in rule.spec.on and rule.applies_to(job, kind):
                for channel in named or _channels_for(self._channels, (job.namespace,)):
                    if rule.may_notify(channel, job.namespace):
                        yield rule.spec, channel


def _reported_jobs(view: View, rule: Rule, incident: Incident, now: Instant) -> list[JobId] | None:
    """Return the jobs of an incident that a rule reports now, or None if it does not apply."""
    spec, kind = rule.spec, incident.kind
    if spec.is_quiet(now):
        return None
    if kind in _RULE_SPECIFIC_KINDS:
        is_own = kind in spec.on and incident.identity.rule == rule.key
        return [job for job in incident.jobs if job in incident.affected] if is_own else None
    if not incident.jobs:
        return [] if _reports_without_jobs(rule, incident) else None
    jobs = []
    for job_id in incident.jobs:
        if 0 < incident.recovered_us(job_id) <= now - RECURRENCE_WINDOW_US:
            job = incident.affected[job_id]
            if job.notified or job.joined_us >= (incident.snoozed_until_us or 0):
                continue  # otherwise a snooze has held back its update
        selected = _selected(view, rule, incident, job_id)
        if any(_has_reached(view, incident, candidate, spec.after) for candidate in selected):
            jobs.append(job_id)
    return jobs or None


def _reports_without_jobs(rule: Rule, incident: Incident) -> bool:
    """Return whether a rule applies to an incident that has no jobs, such as an alarm."""
    spec = rule.spec
    if incident.kind not in spec.on or not spec.covers_namespace(incident.namespace):
        return False
    # A rule that selects jobs reports only its own namespace's alarms, and only if `on` is set.
    is_own = incident.namespace == rule.namespace and not spec.has_default_alerts
    return is_own or not (spec.jobs or spec.tags)


def _selected(view: View, rule: Rule, incident: Incident, job_id: JobId) -> list[Job]:
    """Return a job of an incident, and its workflows, as far as an alert rule applies to them."""
    spec, kind = rule.spec, incident.kind_of(job_id)
    if incident.identity.topic is Topic.ANOMALY and AlertKind.FINDING in spec.on:
        kind = AlertKind.FINDING  # missing data is reported as a failure, but is an anomaly too
    job = job_in(view, incident, job_id) if kind in spec.on else None
    if job is None or (job.namespace != incident.namespace and incident.is_shared):
        return []
    candidates = [job]
    # A rule without selectors applies to the job itself, unless it yields to another rule.
    if (affected := incident.affected.get(job_id)) and (spec.jobs or spec.tags):
        workflows = filter(None, map(view.job, affected.workflows))
        candidates += [outer for outer in workflows if outer.namespace == job.namespace]
        if affected.name and not affected.notified:  # it may have been edited since
            candidates.append(recorded_job(job_id, affected.name, affected.tags))
    return [candidate for candidate in candidates if rule.applies_to(candidate, kind)]


def _has_reached(view: View, incident: Incident, job: Job, threshold: int) -> bool:
    """Return whether a job has had the consecutive losses that an alert rule waits for."""
    if threshold == 1 or incident.identity.topic in LASTING_TOPICS:
        return True
    affected, last = incident.affected.get(job.id), view.last_run(workflow_id(job.id))
    recorded = affected.losses if affected else 0
    if not recorded and incident.kind is not AlertKind.FAILED:
        return True
    loss = view.loss(workflow_id(job.id))
    if (
        recorded
        and incident.first_us
        and incident.kind is AlertKind.FAILED
        and loss
        and loss.outcome is Outcome.FAILED
    ):
        return recorded >= threshold  # a later failure with another cause has its own incident
    # Failures from below level 5 are not part of the loss.
    current = max(last.failures, loss.count if loss else 0) if last else 0
    return max(recorded, current) >= threshold


def _channels(
    view: View, rule: Rule, names: tuple[str, ...], incident: Incident, now: Instant
) -> list[str]:
    """Return those of a rule's channels that may be notified about an incident.

    Without `names`, they are the channels in `default` and in the namespace of the incident's jobs.
    """
    namespaces = {incident.namespace}
    if incident.kind is AlertKind.ALARM:
        namespaces.add("")  # a rule that receives the cluster's alarms receives all of them
    if incident.jobs and not incident.is_shared:
        jobs = (job_in(view, incident, job_id) for job_id in incident.jobs)
        namespaces = {job.namespace for job in jobs if job} or {""}
    if not names:
        return _channels_for(view.resources("channel"), namespaces)
    return [
        channel
        for channel in _on_call(view, rule, names, now)
        if any(rule.may_notify(channel, namespace) for namespace in namespaces)
    ]


def _channels_for(channels: Iterable[Resource], namespaces: Collection[str]) -> list[str]:
    return [
        channel.key
        for channel in channels
        if channel.namespace in {GLOBAL_CHANNEL_NAMESPACE, *namespaces}
        and not channel.body.get("reports_only")
    ]


def _on_call(view: View, rule: Rule, names: tuple[str, ...], now: Instant) -> list[str]:
    """Return a rule's channel keys, resolving on-call schedules to the channel on call."""
    channels: list[str] = []
    for key in channel_keys(names, rule.namespace):
        rota = view.resource(key)
        if rota is not None and rota.kind == "rota":
            name = RotaSpec.model_validate(rota.body).on_call(now)
            channels += () if view.suspension(key) else channel_keys((name,), rota.namespace)
        else:
            channels.append(key)
    return channels
