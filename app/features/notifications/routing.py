"""Applies alert rules to an incident, to decide which messages go to which channels."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final

from msgspec import structs

from app.features.notifications.alerts import PAUSE_TOPIC, job_in, recorded_job
from app.features.notifications.grouping import is_shared
from app.features.notifications.rules import Rule
from app.features.notifications.tracking import RECURRENCE_WINDOW_US
from engine.core.containment import contained
from engine.core.durations import parse_duration
from engine.core.ids import Instant, JobId
from engine.model.incident import AlertKind, Incident, Message, NotificationReason
from engine.model.jobs.job import Job
from engine.model.kinds.channel import GLOBAL_CHANNEL_NAMESPACE
from engine.model.kinds.rota import RotaSpec
from engine.model.kinds.rule import RuleSpec, channel_keys
from engine.model.resource import Resource
from engine.model.workflows.workflow import workflow_id
from engine.state.view import View

UPDATE_FIRST_US: Final = 2_000_000
"""Delay for collecting jobs that join an incident. It doubles with each update to a channel."""
UPDATE_MAX_US: Final = 300_000_000
JOBS_NAMED: Final = 10
REPEATS_MAX: Final = 10
"""Maximum finished updates, and reminders, that an incident retains for each channel."""
_RULE_SPECIFIC_KINDS: Final = frozenset(
    {AlertKind.LONG, AlertKind.NOT_DONE, AlertKind.BUDGET, AlertKind.FORECAST}
)


def with_messages(view: View, incident: Incident, rules: Sequence[Rule], now: Instant) -> Incident:
    """Return an incident with its due messages added, or the same object if none is due."""
    outbox = _Outbox(incident, now)
    if not incident.is_open:
        outbox.resolve()
        return outbox.incident
    audience: dict[str, dict[JobId, None]] = defaultdict(dict)
    matches = []
    for rule in rules:
        with contained("alert rule", rule.key):
            if (jobs := _reported_jobs(view, rule, incident, now)) is not None:
                channels = _channels(view, rule, rule.spec.channels, incident, now)
                matches.append((rule, channels, jobs))
                for channel in channels:
                    audience[channel] |= dict.fromkeys(jobs)
    for channel, reported in audience.items():
        outbox.announce(channel, list(reported))
    for rule, channels, jobs in () if incident.acknowledged_us else matches:
        with contained("alert rule", rule.key):
            spec, failing = rule.spec, [job for job in jobs if not incident.recovered_us(job)]
            if jobs and not failing:
                continue
            if spec.escalate_after and outbox.age(channels) >= parse_duration(spec.escalate_after):
                for channel in _channels(view, rule, spec.escalate_to, incident, now):
                    outbox.add(channel, NotificationReason.ESCALATED, failing)
            for channel in channels if spec.remind_every else ():
                outbox.remind(channel, failing, parse_duration(spec.remind_every))
    return outbox.incident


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


class _Outbox:
    """Adds messages to an incident."""

    def __init__(self, incident: Incident, now: Instant):
        self.incident = incident
        self._now = now

    def add(self, channel: str, news: NotificationReason, jobs: Sequence[JobId] = ()) -> None:
        """Add a new message to an incident, and drop the oldest repeated ones over the limit."""
        if self._find(channel, news) is not None:
            return
        message = self.incident.message(channel, news, self._now)
        messages = [*self.incident.messages, structs.replace(message, jobs=(*jobs[:JOBS_NAMED],))]
        if news in (NotificationReason.UPDATED, NotificationReason.REMINDER):
            finished = [
                old for old in self._sent_to(channel) if old.news is news and old.due_us is None
            ]
            messages = [
                existing for existing in messages if existing not in finished[:-REPEATS_MAX]
            ]
        self.incident = structs.replace(self.incident, messages=tuple(messages))

    def announce(self, channel: str, jobs: list[JobId]) -> None:
        """Send a channel an incident's first message, or an update on jobs that joined since."""
        affected, acknowledged_us = self.incident.affected, self.incident.acknowledged_us
        new = {
            job_id: job
            for job_id in jobs
            if (job := affected.get(job_id)) and channel not in job.notified
        }
        joined = [job.joined_us for job in new.values()]
        if (first := self._find(channel, NotificationReason.OPENED)) is None:
            # An acknowledgement covers only the jobs that were affected at the time.
            if acknowledged_us and max(joined, default=0) <= acknowledged_us:
                return
            self.add(channel, NotificationReason.OPENED, jobs)
        elif new and self._is_update_due(first, min(joined)):
            self.add(channel, NotificationReason.UPDATED, list(new))
        else:
            return
        notified = {
            job_id: structs.replace(job, notified=(*job.notified, channel))
            for job_id, job in new.items()
        }
        self.incident = structs.replace(self.incident, affected=affected | notified)

    def _is_update_due(self, first: Message, joined_us: Instant) -> bool:
        if all(job.recovered_us for job in self.incident.affected.values()):
            return True  # the incident is about to be resolved
        updates = sum(
            message.news is NotificationReason.UPDATED and message.made_us >= first.made_us
            for message in self._sent_to(first.channel)
        )
        return self._now - joined_us >= min(UPDATE_FIRST_US << min(updates, 10), UPDATE_MAX_US)

    def remind(self, channel: str, jobs: list[JobId], interval_us: int) -> None:
        """Send a reminder if the channel's last message is old enough and no longer waiting."""
        sent = self._sent_to(channel)
        is_waiting = not sent or (sent[-1].due_us is not None and not sent[-1].delivered_us)
        if not is_waiting and self._now - sent[-1].made_us >= interval_us:
            self.add(channel, NotificationReason.REMINDER, jobs)

    def resolve(self) -> None:
        """Report an incident's resolution to the channels notified since it last opened."""
        for channel in dict.fromkeys(message.channel for message in self.incident.messages):
            if self._find(channel, NotificationReason.OPENED) or self._find(
                channel, NotificationReason.ESCALATED
            ):
                self.add(channel, NotificationReason.RESOLVED)

    def age(self, channels: Iterable[str]) -> int:
        """Return the microseconds since the first of these channels was notified."""
        opened = (self._find(channel, NotificationReason.OPENED) for channel in channels)
        return max((self._now - message.made_us for message in opened if message), default=0)

    def _find(self, channel: str, news: NotificationReason) -> Message | None:
        message_id = self.incident.message(channel, news, self._now).id
        return next(
            (message for message in self.incident.messages if message.id == message_id), None
        )

    def _sent_to(self, channel: str) -> list[Message]:
        return [message for message in self.incident.messages if message.channel == channel]


def _reported_jobs(view: View, rule: Rule, incident: Incident, now: Instant) -> list[JobId] | None:
    """Return the jobs of an incident that a rule reports now, or None if it does not apply."""
    spec, kind = rule.spec, incident.kind
    if kind not in spec.on or spec.is_quiet(now):
        return None
    if kind in _RULE_SPECIFIC_KINDS:
        return [] if incident.key.startswith(f"{kind}:{rule.key}:") else None
    if not incident.jobs:
        if not spec.covers_namespace(incident.namespace):
            return None
        # A rule that selects jobs reports only its own namespace's alarms, and only if `on` is set.
        is_own = incident.namespace == rule.namespace and not spec.has_default_alerts
        return None if (spec.jobs or spec.tags) and not is_own else []
    jobs = []
    for job_id in incident.jobs:
        job, recovered_us = job_in(view, incident, job_id), incident.recovered_us(job_id)
        if job is None or (recovered_us and now - recovered_us >= RECURRENCE_WINDOW_US):
            continue
        if job.namespace != incident.namespace and is_shared(incident):
            continue
        candidates = [job]
        # A rule without selectors applies to the job itself, unless it yields to another rule.
        if (affected := incident.affected.get(job_id)) and (spec.jobs or spec.tags):
            workflows = filter(None, map(view.job, affected.workflows))
            candidates += [outer for outer in workflows if outer.namespace == job.namespace]
            if affected.name and not affected.notified:  # it may have been edited since
                candidates.append(recorded_job(job_id, affected.name, affected.tags))
        if any(
            rule.applies_to(candidate, kind) and _has_reached(view, incident, candidate, spec.after)
            for candidate in candidates
        ):
            jobs.append(job_id)
    return jobs or None


def _has_reached(view: View, incident: Incident, job: Job, threshold: int) -> bool:
    """Return whether a job has had the consecutive losses that an alert rule waits for."""
    if threshold == 1 or incident.key.startswith(PAUSE_TOPIC):
        return True
    affected, last = incident.affected.get(job.id), view.last_run(workflow_id(job.id))
    recorded = affected.losses if affected else 0
    if not recorded and incident.kind is not AlertKind.FAILED:
        return True
    # Failures from below level 5 are not part of the loss.
    loss = view.loss(workflow_id(job.id))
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
    if incident.jobs and not is_shared(incident):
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
