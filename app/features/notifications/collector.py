"""Collects the alerts that events in the Raft log raise.

Every node does this, so that a new leader continues where the previous one stopped.
"""

from __future__ import annotations

import threading
from collections.abc import Iterable, Sequence
from functools import cached_property
from itertools import count, takewhile
from typing import TYPE_CHECKING, Final, NamedTuple

from app.features.notifications.alerts import (
    FRESH_US,
    Alert,
)
from app.features.notifications.downtime import DowntimeTracker
from app.features.notifications.rules import Rule, rules_of
from app.features.notifications.run_alerts import (
    early_exit_alert,
    loss_alert,
    output_alert,
    overlap_alert,
    rollback_alert,
    success_alert,
    warning_alert,
    workflows_of,
)
from engine.core.containment import contained
from engine.core.ids import ExecutionId, Instant, JobId
from engine.history.queries.recent_failures import PastFailure
from engine.model.incident import AlertKind, Incident
from engine.model.incident_identity import IncidentIdentity
from engine.model.jobs.job import Job
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.outcome import Outcome
from engine.model.runs.reason import Reason
from engine.model.workflows.workflow import is_step
from engine.state.messages import Committed
from engine.state.messages.adoptions import EarlyExitNoted
from engine.state.messages.canaries import CanaryEnded
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.messages.incidents import IncidentChanged
from engine.state.messages.owners import OwnershipChanged, OwnershipTransferred
from engine.state.messages.resources import ResourceDeleted, ResourceSaved
from engine.state.view import View

if TYPE_CHECKING:
    from app.features.notifications.failed_steps import FailedSteps
    from app.features.notifications.miss_streaks import MissStreaks

ALERTS_MAX: Final = 10_000
UNREPORTED_MAX: Final = 200_000
"""The higher limit that applies while the oldest alert is not yet recorded in an incident."""
_SUCCESS: Final = Status.SUCCESS
_ALERTING_EVENTS: Final = frozenset({ExecutionEnded, FiresSkipped, CanaryEnded})
_RESOURCE_EVENTS: Final = frozenset(
    {ResourceSaved, ResourceDeleted, OwnershipChanged, OwnershipTransferred}
)


class _Entry(NamedTuple):
    number: int
    log_index: int
    alert: Alert


class AlertCollector:
    """A Raft log subscriber that remembers the latest alert of each identity and cause.

    Attributes:
        index: the last log entry whose alerts were collected.
        gaps: the ranges (after, through] of log entries that this subscriber never received, as
            when a snapshot replaced them. The notifier removes those that it has recalled.
    """

    def __init__(self, view: View) -> None:
        self._view = view
        self._lock = threading.Lock()
        self._number = count(1)
        self.index = 0
        self.gaps: list[tuple[int, int]] = []
        self._entries: dict[tuple[IncidentIdentity, IncidentIdentity | None], _Entry] = {}
        self._success_rules: list[Rule] | None = None
        self._warning_rules: list[Rule] = []
        self._warned: dict[JobId, ExecutionId] = {}
        """The jobs with an alert about warnings, and the workflow run in which each had them."""
        self._streaks: MissStreaks | None = None
        self._downtimes = DowntimeTracker()

    def on_committed(self, committed: Committed) -> None:
        """Collect the alerts of a committed log entry. Called in the Raft tick thread."""
        follows_gap = committed.index > self.index + 1
        self._downtimes.add(committed, follows_gap=follows_gap)
        if follows_gap:
            self.gaps.append((self.index, committed.index - 1))
            self._success_rules = None
        if not committed.event_types.isdisjoint(_RESOURCE_EVENTS):
            self._success_rules = None
        if not committed.event_types.isdisjoint(_ALERTING_EVENTS):
            self._collect(committed)
        if IncidentChanged in committed.event_types:
            self._follow(
                event.incident for event in committed.events if type(event) is IncidentChanged
            )
        self.index = committed.index

    def _collect(self, committed: Committed) -> None:
        if self._success_rules is None:
            rules = rules_of(self._view)
            self._success_rules = [rule for rule in rules if AlertKind.SUCCEEDED in rule.spec.on]
            self._warning_rules = [rule for rule in rules if AlertKind.WARNING in rule.spec.on]
            self._follow(self._view.incidents())
        for event in committed.events:
            # Compare exact types, for speed.
            if type(event) is ExecutionEnded and event.job.spec.mail_output and _has_output(event):
                self._remember(output_alert(event, committed.at), committed.index)
            if type(event) is ExecutionEnded and event.status is _SUCCESS:
                if self._streaks:
                    self._streaks.end(event.execution)
                if self._success_rules and _is_wanted(event, self._success_rules):
                    self._remember(success_alert(event, committed.at), committed.index)
                if self._warning_rules or self._warned:
                    self._examine_warnings(event, committed.at, committed.index)
            elif type(event) is FiresSkipped and event.reason_code is Reason.OVERLAP:
                self._examine_overlap(event, committed.at, committed.index)
            elif type(event) is ExecutionEnded or type(event) is FiresSkipped:
                self._examine(event, committed.at, committed.index)
            elif type(event) is EarlyExitNoted:
                self._remember(early_exit_alert(event, committed.at), committed.index)
            elif type(event) is CanaryEnded and not event.is_promoted:
                is_automatic = any(node.node == committed.actor for node in self._view.nodes())
                if is_automatic:
                    self._remember(rollback_alert(event, committed.at), committed.index)

    def _follow(self, incidents: Iterable[Incident]) -> None:
        """Watch the jobs of incidents about warnings, whose runs a snapshot may have replaced."""
        for incident in incidents:
            if incident.kind is AlertKind.WARNING and incident.is_open:
                for job_id in incident.jobs:
                    if not incident.recovered_us(job_id):
                        self._warned.setdefault(job_id, "")

    def _examine_warnings(self, success: ExecutionEnded, seen_us: Instant, index: int) -> None:
        """Collect the alert for a run's warnings, or its end at the next run without any."""
        job, run, result = success.job, success.execution, success.result
        warnings = result.report.warnings if result and result.report else ()
        if not (warnings or job.id in self._warned):
            return
        parent = run.part.run if run.part else ""
        workflows = workflows_of(self._view, job, run)
        if warnings:
            jobs = (job, *filter(None, map(self._view.job, workflows)))
            is_wanted = any(rule.covers(each) for rule in self._warning_rules for each in jobs)
            if not (is_wanted and self._is_unattended(run, job)):
                return
            self._warned[job.id] = parent
        elif result is None or (parent and parent == self._warned[job.id]):
            return  # it was marked as done, or is another entry of the same fan-out
        else:
            del self._warned[job.id]
        alert = warning_alert(success, warnings, seen_us)
        self._remember(alert._replace(workflows=workflows), index)

    def recall(self, failures: Sequence[PastFailure], through: int = 0) -> None:
        """Collect the alerts of the gap that ends at the log entry `through`."""
        from app.features.notifications.past_failures import failure_event  # not at start-up

        for failure in failures:
            if event := failure_event(self._view, failure):
                self._examine(event, failure.recorded_us, through)

    def _examine(self, event: ExecutionEnded | FiresSkipped, seen_us: Instant, index: int) -> None:
        outcome = event.outcome
        if not outcome.is_loss:
            return
        with contained("job", event.job.id):
            if isinstance(event, ExecutionEnded) and not self._needs_alert(event, outcome):
                return
            alert = loss_alert(self._view, event, seen_us)
            if isinstance(event, FiresSkipped):
                alert = self._with_downtime(alert, event)
            if alert.kind is not AlertKind.EXPERIMENT:
                if isinstance(event, ExecutionEnded) and outcome is Outcome.FAILED:
                    alert = alert._replace(failed_step=self._failed_steps.add(event))
                elif self._is_tolerated(event, seen_us):
                    return
            self._remember(alert, index)

    def _examine_overlap(self, skip: FiresSkipped, seen_us: Instant, index: int) -> None:
        with contained("job", skip.job.id):
            if not skip.experiment and self._miss_streaks().add_overlap(skip.job.id, seen_us):
                self._remember(overlap_alert(skip, seen_us), index)

    def _with_downtime(self, alert: Alert, skip: FiresSkipped) -> Alert:
        """Start an alert's cause with the downtime in which its fire times were missed, if any."""
        downtime = self._downtimes.latest
        is_missed = skip.reason_code is Reason.TOO_LATE and not skip.job.spec.runs_elsewhere
        if not (is_missed and downtime.explains(skip)):
            return alert
        text = downtime.describe(skip, is_cluster=len(self._view.nodes()) > 1)
        return alert._replace(cause=f"{text}; {alert.cause}")

    @cached_property
    def _failed_steps(self) -> FailedSteps:
        from app.features.notifications.failed_steps import FailedSteps

        return FailedSteps()

    def _needs_alert(self, event: ExecutionEnded, outcome: Outcome) -> bool:
        run, job = event.execution, event.job
        if outcome is Outcome.MISSED and not run.failed_by:
            # A repeat that does not run changes no outcome, and a step is left to its workflow.
            return run.trigger in (Trigger.SCHEDULE, Trigger.EVENT)
        # A paused heartbeat job is under maintenance.
        is_paused = run.is_reported and self._view.pause_at(job, event.completed_us)
        return not is_paused and self._is_unattended(run, job)

    def _is_unattended(self, run: Execution, job: Job) -> bool:
        """Return whether a failed run needs an alert because no user is watching it.

        A user who runs a disabled job manually sees the result. A job without a schedule is
        disabled by default, so being disabled shows no intent in that case. Steps follow their
        workflow.
        """
        if run.part and (parent := self._view.execution(run.part.run)):
            workflow = self._view.job(parent.job_id)
            if workflow is not None and (is_step(job.id) or not job.enabled):
                return self._is_unattended(parent, workflow)
        if job.enabled or job.spec.runs_elsewhere:
            return job.enabled
        is_by_hand = run.trigger in (Trigger.MANUAL, Trigger.REPLAY)
        return not is_by_hand or not job.spec.has_schedule

    def _is_tolerated(self, event: ExecutionEnded | FiresSkipped, seen_us: Instant) -> bool:
        """Return whether a missed run raises no alert unless more follow; see `MissStreaks`."""
        if not isinstance(event, ExecutionEnded) or event.reason_code is not Reason.REPLACED:
            return False
        run = event.execution
        return run.trigger is Trigger.EVENT and not self._miss_streaks().add_replaced(run, seen_us)

    def _miss_streaks(self) -> MissStreaks:
        if self._streaks is None:
            from app.features.notifications.miss_streaks import MissStreaks  # not at start-up

            self._streaks = MissStreaks(self._view)
        return self._streaks

    def _remember(self, alert: Alert, index: int) -> None:
        with self._lock:
            entries = self._entries
            key = alert.identity, alert.group.problem if alert.group else None
            if key in entries and entries[key].log_index > index:
                return
            replaced = entries.pop(key, None)
            if replaced and replaced.log_index > self._view.alerted_index:
                alert = alert._replace(work_us=min(alert.work_us, replaced.alert.work_us))
            entries[key] = _Entry(next(self._number), index, alert)
            if len(entries) > ALERTS_MAX:
                oldest_key, oldest = next(iter(entries.items()))
                is_unreported = 0 < self._view.alerted_index < oldest.log_index
                if not is_unreported or len(entries) > UNREPORTED_MAX:
                    del entries[oldest_key]

    def after(self, number: int, now: Instant, alerted_index: int = 0) -> tuple[int, list[Alert]]:
        """Return the next cursor, and the alerts collected after the cursor `number`.

        Those of log entries up to `alerted_index` are left out or, if that is 0, the old ones.
        """
        with self._lock:
            latest_first = reversed(self._entries.values())
            news = [*takewhile(lambda entry: entry.number > number, latest_first)]
        alerts = [
            alert
            for _, index, alert in reversed(news)
            if (index > alerted_index if alerted_index else alert.observed_at >= now - FRESH_US)
        ]
        return news[0].number if news else number, alerts


def _has_output(event: ExecutionEnded) -> bool:
    return event.result is not None and bool(event.result.response)


def _is_wanted(success: ExecutionEnded, rules: Sequence[Rule]) -> bool:
    """Return whether one of these alert rules reports a success. Marking a run done is none."""
    run = success.execution
    if is_step(run.job_id) or (run.is_repeat and not run.started_us):
        return False
    return any(rule.covers(success.job) for rule in rules)
