"""Decides whether a job's alert gets its own incident or shares one with other jobs.

An incident is never shared across namespaces. Each team can therefore see and acknowledge its
incidents, and no message contains another team's job names or output.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from itertools import count, takewhile
from typing import Final

from app.features.notifications.alerts import PAUSE_TOPIC, Alert, AlertGroup, job_in
from engine.core.containment import contained
from engine.core.ids import Instant, JobId
from engine.dispatch.target_names import job_server_name
from engine.model.incident import Incident
from engine.model.runs.execution import Status
from engine.model.runs.log_text import mask
from engine.state.view import View

JOBS_MAX: Final = 1_000
"""Maximum number of jobs in one incident. Further jobs open another incident."""
SEPARATE_MAX: Final = 5
"""Up to this many jobs with a possible common cause get separate incidents."""
RESPONSIVE_US: Final = 300_000_000
"""A target is not reported as down if a job's latest run succeeded there within this time."""
_FAILED: Final = "failed:"
"""The prefix of the keys of incidents about failed runs."""
_GRADUAL_TOPICS: Final = ("lost", PAUSE_TOPIC)
"""Like failures at one target, these problems are grouped even if they occur one by one."""


def is_shared(incident: Incident) -> bool:
    """Return whether an incident is about a common cause, so that more jobs may join it."""
    return bool(incident.namespace) and f"@{incident.namespace}" in incident.key


def job_name_of(view: View, incident: Incident) -> str:
    """Return the `namespace/name` of the one job that an incident is about, or "".

    Workflows that join the incident of their step do not change this.
    """
    if incident.job_name or not incident.jobs or is_shared(incident):
        return incident.job_name
    first = incident.jobs[0]
    job = (
        job_in(view, incident, first) if incident.jobs_total == 1 or first in incident.key else None
    )
    return f"{job.namespace}/{job.name}" if job else ""


class Grouper:
    """Assigns the alerts of one pass of the notification loop to incidents.

    Args:
        incidents: the latest incident of each key.
    """

    def __init__(self, view: View, incidents: Mapping[str, Incident], now: Instant):
        self._view = view
        self._incidents = incidents
        self._now = now

    def assign(self, alerts: Sequence[Alert]) -> Iterator[Alert]:
        """Yield the alerts, each with the key and title of the incident that it belongs to."""
        alerts = [alert for alert in alerts if not self._is_outdated(alert)]
        assigned = list(self._assign_jobs([alert for alert in alerts if not alert.failed_step]))
        yield from assigned
        if workflows := [alert for alert in alerts if alert.failed_step]:
            yield from self._assign_workflows(workflows, assigned)

    def _is_outdated(self, alert: Alert) -> bool:
        """Return whether an alert is for a failure that an incident has already closed.

        A new leader reads such failures again.
        """
        if alert.group and alert.group.is_certain:  # a run that waits for its target right now
            return False
        return alert.key.startswith(_FAILED) and alert.observed_at <= self._ended_us.get(
            alert.job_id, -1
        )

    def _in_current_incident(self, alert: Alert) -> Alert:
        """Assign an alert to the incident in which its job is already failing, if any.

        A failure that is read from the history does not have its failed step.
        """
        own_incident = self._incidents.get(alert.key)
        if not alert.key.startswith(_FAILED) or (own_incident is not None and own_incident.is_open):
            return alert
        key, title = self._failing_in.get(alert.job_id, (alert.key, alert.title))
        return alert._replace(key=key, title=title)

    @cached_property
    def _failure_incidents(self) -> list[Incident]:
        return [incident for key, incident in self._incidents.items() if key.startswith(_FAILED)]

    @cached_property
    def _failing_in(self) -> dict[JobId, tuple[str, str]]:
        """The key and title of an open incident of each job that has not recovered."""
        return {
            job: (incident.key, incident.title)
            for incident in self._failure_incidents
            if incident.is_open
            for job in incident.jobs
            if not incident.recovered_us(job)
        }

    @cached_property
    def _ended_us(self) -> dict[JobId, Instant]:
        """When each job last recovered, or its incident was resolved without a recovery."""
        ended: dict[JobId, Instant] = {}
        for incident in self._failure_incidents:
            for job in (*incident.jobs, *incident.affected):
                if ended_us := incident.recovered_us(job) or incident.resolved_us:
                    ended[job] = max(ended_us, ended.get(job, 0))
        return ended

    def _assign_workflows(self, alerts: list[Alert], assigned: list[Alert]) -> Iterator[Alert]:
        """Add each workflow to its failed step's incident, if that is open and not full."""
        homes = dict(self._failing_in)
        members = defaultdict[str, set[JobId]](set)
        for incident in self._failure_incidents:
            if incident.is_open:
                members[incident.key].update(incident.jobs)
        for alert in assigned:
            existing = self._incidents.get(alert.key)
            if alert.key.startswith(_FAILED) and (
                not existing or alert.observed_at > existing.resolved_us
            ):
                homes[alert.job_id] = alert.key, alert.title
                members[alert.key].add(alert.job_id)
        for alert in alerts:
            step = alert.failed_step
            if step is None:
                continue
            key, title = homes.get(step.job_id, ("", ""))
            if key and (alert.job_id in members[key] or len(members[key]) < JOBS_MAX):
                members[key].add(alert.job_id)
                yield alert._replace(key=key, title=title, execution_id=step.execution_id)
            else:
                yield self._in_current_incident(alert)

    def _assign_jobs(self, alerts: Sequence[Alert]) -> Iterator[Alert]:
        groups: dict[str, list[Alert]] = defaultdict(list)
        for alert in alerts:
            own_incident = self._incidents.get(alert.key)
            if alert.group is None or (own_incident is not None and own_incident.is_open):
                yield self._in_current_incident(alert)
            elif own_incident is None or alert.observed_at > own_incident.resolved_us:
                groups[f"{alert.group.key}@{alert.namespace}"].append(alert)
        for key, members in groups.items():
            assigned = members  # if grouping fails, each job is still reported
            with contained("incident", key):
                assigned = list(self._assign_group(key, members))
            yield from assigned

    def _assign_group(self, key: str, alerts: list[Alert]) -> Iterator[Alert]:
        parts = [
            self._incidents[part]
            for part in takewhile(self._incidents.__contains__, _part_keys(key))
        ]
        open_parts = [part for part in parts if part.is_open]
        homes = {job: part.key for part in open_parts for job in part.jobs}
        resolved = {job: part.resolved_us for part in parts for job in part.jobs}
        yield from (old._replace(key=homes[old.job_id]) for old in alerts if old.job_id in homes)
        # A new leader also has the alerts of incidents that are already resolved.
        new = [
            alert
            for alert in alerts
            if alert.job_id not in homes and alert.observed_at > resolved.get(alert.job_id, 0)
        ]
        groups = {alert.job_id: alert.group for alert in new if alert.group}
        title = self._shared_title(groups, new[0].namespace, bool(open_parts)) if new else ""
        if not title:
            yield from new
            return
        sizes = Counter(homes.values())
        for job in groups:
            homes[job] = next(part for part in _part_keys(key) if sizes[part] < JOBS_MAX)
            sizes[homes[job]] += 1
        yield from (alert._replace(key=homes[alert.job_id], title=title) for alert in new)

    def _shared_title(
        self, groups: Mapping[JobId, AlertGroup], namespace: str, is_open: bool
    ) -> str:
        """Return the title of the incident that these jobs share, or "" if each gets its own."""
        group = next(iter(groups.values()))
        title, target = group.title, group.target
        if len(groups) > SEPARATE_MAX or any(member.is_certain for member in groups.values()):
            is_down = all(member.is_down for member in groups.values())
            if is_down and not is_open and target not in self._responsive_targets:
                title = f"{target} is not responding"
        elif not (target or group.cause or group.key in _GRADUAL_TOPICS) or not (
            is_open or len(groups) + self._count_alone(group, namespace) > SEPARATE_MAX
        ):
            return ""
        return title if namespace == "default" else f"{title} ({namespace})"

    def _count_alone(self, group: AlertGroup, namespace: str) -> int:
        """Return how many jobs with a group's problem have their own open incident."""
        if not group.cause:
            return self._failing_alone[group.target or group.key, namespace]
        return sum(  # an incident's text ends with the line of its cause
            jobs
            for (text, space), jobs in self._failing_alone.items()
            if space == namespace and text.endswith(group.cause)
        )

    @cached_property
    def _failing_alone(self) -> Counter[tuple[str, str]]:
        """The number of jobs with their own open incident, by what they may share and namespace."""
        counts = Counter[tuple[str, str]]()
        for key, incident in self._incidents.items():
            topic, _, job_id = key.partition(":")
            is_own = incident.is_open and incident.jobs[:1] == (job_id,)
            if is_own and (job := self._view.job(job_id)):
                if key.startswith(_FAILED):
                    topic = job_server_name(job.spec) or mask(incident.cause)
                counts[topic, job.namespace] += 1
        return counts

    @cached_property
    def _responsive_targets(self) -> set[str]:
        """The servers that recent successful runs called. Scans every job, once per outage."""
        since = self._now - RESPONSIVE_US
        return {
            job_server_name(job.spec)
            for job in self._view.jobs()
            if (latest := self._view.last_run(job.id))
            and (last := latest.real)
            and last.status is Status.SUCCESS
            and last.scheduled_us > since
        }


def _part_keys(key: str) -> Iterator[str]:
    yield key
    yield from (f"{key}#{number}" for number in count(2))
