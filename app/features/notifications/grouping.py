"""Assigns each alert to the incident about its cause.

An incident is never shared across namespaces. Each team can therefore see and acknowledge its
incidents, and no message contains another team's job names or output. For the same reason, jobs
whose alerts are routed differently do not share one: a response to it would silence the others.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain, count
from typing import Final, NamedTuple

from app.features.notifications.alerts import (
    RECURRENCE_WINDOW_US,
    Alert,
    AlertGroup,
    digest,
    job_in,
)
from app.features.notifications.rules import Rule
from engine.core.clock import DAY_US, HOUR_US
from engine.core.containment import contained
from engine.core.ids import Instant, JobId
from engine.model.incident import AlertKind, Incident
from engine.model.incident_identity import IncidentIdentity, Topic
from engine.model.jobs.job import Job
from engine.model.runs.outcome import Outcome
from engine.state.view import View

JOBS_MAX: Final = 1_000
"""Maximum number of jobs in one incident. Further jobs open another incident."""
SEPARATE_MAX: Final = 5
"""Maximum number of separate incidents for a symptom, or for the different routes of a cause."""
CAUSES_MAX: Final = 3
OPEN_CAUSES_MAX: Final = 10
"""Maximum incidents of one job in a day, and at once. Further causes are updates."""
ACKNOWLEDGED_US: Final = 12 * HOUR_US
"""How long an acknowledgement also covers the jobs that join. Later ones open a new incident."""
_LOSS_TOPICS: Final = (Topic.FAILED, Topic.LOST, Topic.MISSED, Topic.HEARTBEATS)


def job_name_of(view: View, incident: Incident) -> str:
    """Return the `namespace/name` of the one job that an incident is about, or "".

    Workflows that join the incident of their step do not change this.
    """
    if incident.job_name or not incident.jobs or incident.is_shared:
        return incident.job_name
    first = incident.jobs[0]
    is_about_first = incident.jobs_total == 1 or first == incident.identity.job
    job = job_in(view, incident, first) if is_about_first else None
    return f"{job.namespace}/{job.name}" if job else ""


class _Membership(NamedTuple):
    """A job's latest alert in an incident. `ended_us` is 0 until the job recovers."""

    fire_us: Instant
    identity: IncidentIdentity
    is_blocked: bool = False
    ended_us: Instant = 0


def _by_time(member: _Membership) -> tuple[Instant, str]:
    return member.fire_us, member.identity.key


@dataclass
class _OpenIncident:
    """An incident that is `stored`, or that the alerts of this pass open."""

    identity: IncidentIdentity
    namespace: str
    stored: Incident | None = None
    jobs: set[JobId] = field(default_factory=set)
    is_closed: bool = False


class Grouper:
    """Assigns the alerts of one pass of the notification loop to incidents."""

    def __init__(
        self, view: View, incidents: Sequence[Incident], rules: Sequence[Rule], now: Instant
    ):
        self._view, self._incidents, self._rules, self._now = view, incidents, rules, now
        self._open: dict[str, _OpenIncident] = {}
        self._memberships = defaultdict[JobId, dict[str, _Membership]](dict)
        self._parts = defaultdict[IncidentIdentity, list[IncidentIdentity]](list)
        """The stored open incidents of each cause and route."""
        self._routes = defaultdict[IncidentIdentity, set[str]](set)
        """The routes for which each cause has an open incident."""
        self._with_symptom = defaultdict[tuple[IncidentIdentity, str], set[JobId]](set)

    def assign(self, alerts: Sequence[Alert]) -> Iterator[Alert]:
        """Yield the alerts that are news, each with the identity of its incident."""
        yield from (alert for alert in alerts if not alert.group)
        if not (grouped := [alert for alert in alerts if alert.group]):
            return
        self._load(grouped)
        news = [alert for alert in grouped if not self._is_outdated(alert)]
        for alert in news:
            self._with_symptom[_group(alert).problem, alert.namespace].add(alert.job_id)
        for alert in _sources_first(news):
            assigned = alert._replace(blocked_by=())  # if grouping fails, the job is still reported
            with contained("incident", alert.key):
                assigned = self._with_source(alert) or self._by_cause(assigned)
            identity, key, job_id = assigned.identity, assigned.key, alert.job_id
            self._open.setdefault(key, _OpenIncident(identity, alert.namespace)).jobs.add(job_id)
            self._memberships[job_id][key] = _Membership(
                alert.at, identity, bool(assigned.blocked_by)
            )
            yield assigned

    def _load(self, alerts: Sequence[Alert]) -> None:
        """Index the open incidents, and all that the alerts' jobs have been part of."""
        job_ids = {job for alert in alerts for job in (alert.job_id, *_sources(alert))}
        causes = {alert.job_id: _group(alert).problem for alert in alerts}
        for incident in self._incidents:
            identity = incident.identity
            if incident.is_open:
                self._open[incident.key] = _OpenIncident(
                    identity,
                    incident.namespace,
                    incident,
                    {*incident.jobs},
                    self._is_closed(incident, causes),
                )
                self._parts[identity.replace(part=1)].append(identity)
                if identity.route:
                    self._routes[identity.replace(route="", part=1)].add(identity.route)
                if identity.job:
                    self._with_symptom[identity.problem, incident.namespace].add(identity.job)
            for job_id in job_ids.intersection(incident.affected or incident.jobs):
                job = incident.affected.get(job_id)
                self._memberships[job_id][incident.key] = _Membership(
                    job.fire_us if job else incident.last_us,
                    identity,
                    incident.is_blocked(job_id),
                    incident.recovered_us(job_id) or incident.resolved_us,
                )

    def _is_closed(self, incident: Incident, new_causes: dict[JobId, IncidentIdentity]) -> bool:
        """Return whether a failure would be a new outage, although an incident is still open."""

        def has_cause(job_id: JobId) -> bool:
            job, loss = incident.affected.get(job_id), self._view.loss(job_id)
            if job is None or job.recovered_us:
                return not self._is_past(incident.recovered_us(job_id))
            has_failed_since = (
                loss is not None
                and loss.outcome is Outcome.FAILED
                and loss.fire_us > job.fire_us + RECURRENCE_WINDOW_US
            )
            fails_again = job_id in new_causes and incident.identity.is_case_of(new_causes[job_id])
            return fails_again or not has_failed_since

        own = (job_id for job_id in incident.jobs if not incident.is_blocked(job_id))
        is_acknowledged_long_ago = 0 < incident.acknowledged_us < self._now - ACKNOWLEDGED_US
        return is_acknowledged_long_ago or not any(map(has_cause, own))

    def _is_past(self, ended_us: Instant) -> bool:
        return 0 < ended_us <= self._now - RECURRENCE_WINDOW_US

    def _rules_of(self, kind: AlertKind, *jobs: Job | None) -> Iterator[Rule]:
        for rule in self._rules:
            if kind in rule.spec.on and any(job and rule.applies_to(job, kind) for job in jobs):
                yield rule

    def _routing(self, kind: AlertKind, *jobs: Job | None) -> set[str]:
        return {rule.routing for rule in self._rules_of(kind, *jobs)}

    def _earlier(self, alert: Alert) -> list[_Membership]:
        """Return the job's memberships for problems of an alert's topic, oldest first."""
        own, shared = alert.identity, _group(alert).problem

        def has_topic(member: _Membership) -> bool:
            if member.is_blocked:  # the incident is about the upstream job's problem
                return own.topic is Topic.LOST
            return member.identity.is_case_of(own) or member.identity.is_case_of(shared)

        return sorted(filter(has_topic, self._memberships[alert.job_id].values()), key=_by_time)

    def _is_outdated(self, alert: Alert) -> bool:
        """Return whether the job has recovered since. A new leader reads such alerts again."""
        return any(alert.observed_at <= member.ended_us for member in self._earlier(alert))

    def _is_separate(self, alert: Alert) -> bool:
        return any(rule.spec.incident_per_job for rule in self._rules_of(alert.kind, alert.job))

    def _has_threshold(self, alert: Alert) -> bool:
        """Return whether a rule may not report the job yet, so that it would hold a page open."""
        rules = self._rules_of(alert.kind, alert.job, *map(self._view.job, alert.workflows))
        is_loss = alert.kind in (AlertKind.FAILED, AlertKind.MISSED)
        return is_loss and any(rule.spec.after > 1 for rule in rules)

    def _accepts(self, identity: IncidentIdentity, alert: Alert) -> bool:
        """Return whether a job can join an incident without being overlooked there."""
        key = identity.key
        incident, member = self._open.get(key), self._memberships[alert.job_id].get(key)
        if incident is None or (member and not member.ended_us):
            return True
        is_full = len(incident.jobs) >= JOBS_MAX and alert.job_id not in incident.jobs
        if is_full or incident.is_closed or incident.namespace not in ("", alert.namespace):
            return False
        # A job that fails again must not hide in an incident that a user has already acknowledged.
        has_returned = member is not None and self._is_past(member.ended_us)
        return not (has_returned and incident.stored and incident.stored.acknowledged_us)

    def _with_source(self, alert: Alert) -> Alert | None:
        """Assign a workflow to the incident of its step, or a dependent to that of its upstream."""
        # The job's rule asks for an incident of its own, or counts its failures separately.
        if alert.blocked_by and (self._is_separate(alert) or self._has_threshold(alert)):
            return None
        # A dependent joins an incident only if the same channels get both, or its own would hear
        # nothing.
        sources = [
            member
            for job_id in _sources(alert)
            for member in self._memberships[job_id].values()
            if not member.ended_us and member.identity.topic in _LOSS_TOPICS
            if alert.failed_step or self._is_routed_alike(job_id, member, alert)
        ]
        if not (sources and self._accepts(identity := max(sources, key=_by_time).identity, alert)):
            return None
        run = alert.failed_step.execution_id if alert.failed_step else alert.execution_id
        return alert._replace(identity=identity, execution_id=run, group=None)

    def _is_routed_alike(self, upstream: JobId, member: _Membership, alert: Alert) -> bool:
        """Return whether an upstream job's alert is routed like its dependent's."""
        has_failed = member.identity.topic is Topic.FAILED and not member.is_blocked
        kind = AlertKind.FAILED if has_failed else AlertKind.MISSED
        return self._routing(alert.kind, alert.job) == self._routing(kind, self._view.job(upstream))

    def _by_cause(self, alert: Alert) -> Alert:
        """Return a failure's alert with the identity of the incident that it belongs to.

        | The job | The alert goes to |
        | --- | --- |
        | is still failing in the same way | that open incident |
        | has a rule with an incident per job | the job's own incident |
        | has had too many different causes | its latest incident, to limit the messages |
        | has a new cause | the incident of that cause, which other jobs may share |
        """
        earlier = [member for member in self._earlier(alert) if not member.is_blocked]
        for member in reversed(earlier):
            if not member.ended_us and self._continues(member, alert):
                return alert._replace(identity=member.identity)
        if self._is_separate(alert):
            return alert._replace(group=None, has_other_cause=alert.kind is AlertKind.FAILED)
        today = sum(old.fire_us > self._now - DAY_US for old in earlier)
        if today >= CAUSES_MAX or sum(not old.ended_us for old in earlier) >= OPEN_CAUSES_MAX:
            latest = earlier[-1]
            if not self._is_past(latest.ended_us) and self._accepts(latest.identity, alert):
                return alert._replace(identity=latest.identity, group=None, has_other_cause=True)
        return alert._replace(identity=self._identity_of_cause(alert))

    def _continues(self, member: _Membership, alert: Alert) -> bool:
        """Return whether an alert is about a problem that its job already has in an incident."""
        group, incident = _group(alert), self._open[member.identity.key]
        if incident.namespace not in ("", alert.namespace):
            return False
        # A workflow's failure that is read again from the history does not have its failed step.
        is_same_run = bool(alert.job and alert.job.spec.is_workflow) and member.fire_us == alert.at
        # A web server that is down varies between 502, 503, 504 and no response.
        is_http = alert.job and alert.job.spec.protocol == "http"
        cause = group.outage if group.outage and is_http else group.problem
        has_same_cause = member.identity.is_case_of(cause)
        is_still_late = alert.kind is AlertKind.NOT_DONE
        return has_same_cause or is_same_run or is_still_late

    def _identity_of_cause(self, alert: Alert) -> IncidentIdentity:
        """Return the incident that a job joins or opens for an alert's cause."""
        group = _group(alert)
        identity = group.problem.replace(namespace=alert.namespace)
        outage = group.outage.replace(namespace=alert.namespace) if group.outage else None
        is_apart = group.is_presumed or (not group.is_general and self._has_threshold(alert))
        if is_apart and len(self._with_symptom[group.problem, alert.namespace]) <= SEPARATE_MAX:
            identity = group.problem.replace(job=alert.job_id)
        elif outage and outage.key in self._open:
            identity = outage
        elif identity == outage:  # the failures that have opened the circuit may have an incident
            identity = next(self._recent_failures_in(identity), identity)
        elif not (group.is_general or alert.kind is AlertKind.NOT_DONE):
            identity = self._with_route(identity, alert)
        further = (identity.replace(part=number) for number in count(2))
        parts = chain(self._parts[identity], [identity], further)
        return next(part for part in parts if self._accepts(part, alert))

    def _with_route(self, cause: IncidentIdentity, alert: Alert) -> IncidentIdentity:
        jobs = alert.job, *map(self._view.job, alert.workflows)
        route, routes = digest(*sorted(self._routing(alert.kind, *jobs))), self._routes[cause]
        if len(routes) < SEPARATE_MAX:
            routes.add(route)
        return cause.replace(route=route) if route in routes else cause

    def _recent_failures_in(self, outage: IncidentIdentity) -> Iterator[IncidentIdentity]:
        """Yield the recent incidents about errors of an outage's target, newest first."""
        for incident in reversed(self._open.values()):
            age_us = self._now - incident.stored.last_us if incident.stored else 0
            is_recent = incident.namespace == outage.namespace and age_us < RECURRENCE_WINDOW_US
            if is_recent and incident.identity.fingerprint and incident.identity.is_case_of(outage):
                yield incident.identity


def _group(alert: Alert) -> AlertGroup:
    assert alert.group is not None
    return alert.group


def _sources(alert: Alert) -> tuple[JobId, ...]:
    """Return the jobs whose problem has caused an alert."""
    return (alert.failed_step.job_id,) if alert.failed_step else alert.blocked_by


def _sources_first(alerts: list[Alert]) -> Iterator[Alert]:
    while alerts:
        pending = {alert.job_id for alert in alerts}
        later = [alert for alert in alerts if not pending.isdisjoint(_sources(alert))]
        if len(later) == len(alerts):  # a workflow runs a job that depends on it
            break
        yield from (alert for alert in alerts if pending.isdisjoint(_sources(alert)))
        alerts = later
    yield from alerts
