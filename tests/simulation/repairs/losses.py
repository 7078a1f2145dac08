"""An independent model of which fire times were lost, and of whether a channel was notified.

A fire time is lost if it ends without success and no user decided that. The model infers a user's
decision from the circumstances, never from the reason that the product records.
"""

from __future__ import annotations

from collections import defaultdict

from engine.core.ids import Instant
from engine.model.incident import Incident, Message
from engine.model.jobs.job import Job
from engine.state.messages import Committed, Event
from engine.state.messages.executions import ExecutionEnded, FiresSkipped
from engine.state.messages.incidents import IncidentChanged
from engine.state.messages.jobs import JobCreated, JobDeleted
from tests.simulation.referee import ensure
from tests.simulation.repairs.model import Model, Run
from tests.simulation.repairs.user import OPERATOR

Opening = tuple[str, int]
"""An incident, and how often it had been opened."""


class Losses:
    """Tracks losses and notifications.

    Attributes:
        lost: the scheduled runs and skips that were lost, with the time of each loss.
    """

    def __init__(self, model: Model):
        self._model = model
        self.lost: dict[Run, Instant] = {}
        self._stopped: set[Run] = set()
        self._incidents: dict[Opening, Incident] = {}
        self._jobs: dict[str, Job] = {}
        self._origins: dict[str, Opening] = {}
        self._announced = defaultdict[str, set[Opening]](set)

    def on_event(self, event: Event, entry: Committed) -> None:
        match event:
            case FiresSkipped(id=identity, job=job):
                run = self._model.runs[identity]
                if entry.actor != OPERATOR and not self._is_skipped_by_choice(run, job):
                    self.lost[run] = entry.at
            case ExecutionEnded(execution=execution):
                run = self._model.runs[execution.id]
                is_stopped = entry.actor == OPERATOR or run in self._stopped
                if is_stopped:
                    self._stopped.add(run.root)
                elif run.kind == "schedule" and run.status != "success":
                    self.lost[run] = entry.at
            case JobCreated(job=job):
                self._jobs[job.id] = job
            case JobDeleted(job=job) if entry.actor != OPERATOR:
                self._check_self_deletion(job)
            case IncidentChanged(incident=incident):
                self._incidents[incident.id, incident.openings] = incident
                for message in incident.messages:
                    self._origins.setdefault(message.id, (incident.id, incident.openings))

    def on_cancel(self, identity: str) -> None:
        """Record that the operator cancelled a run, which may end later."""
        self._stopped.add(self._model.runs[identity])

    def on_message(self, incident: Incident, message: Message) -> None:
        if incident.kind in ("failed", "missed") and message.news != "resolved":
            for job in (*incident.jobs, *message.jobs):
                self._announced[job].add(self._origins[message.id])

    def unrepaired(self) -> list[Run]:
        return [run for run in self.lost if not self._model.is_done(run.work)]

    def unreported(self) -> list[Run]:
        return [run for run in self.unrepaired() if not self._is_reported(run, self.lost[run])]

    def _check_self_deletion(self, job: Job) -> None:
        """Check that a job stays for repair, unless it has succeeded since, as when run by hand."""
        runs = [run for run in self._model.runs.values() if run.job == job.id]
        success = max((run.ended for run in runs if run.status == "success"), default=0)
        lost = [run for run in self.unrepaired() if run in runs and run.ended > success]
        ensure(not lost, f"loss: {job.name} deletes itself after losing {lost}")

    def _is_reported(self, run: Run, at: Instant) -> bool:
        """Return whether a message announced an incident of the job that lasted until the loss."""
        incidents = map(self._incidents.__getitem__, self._announcements(run.job))
        return any(incident.is_open or incident.resolved_us >= at for incident in incidents)

    def _announcements(self, job: str) -> set[Opening]:
        """A job that joins the incident of its step or upstream needs no message of its own."""
        steps = (run for run in self._model.runs.values() if run.parent and run.parent.job == job)
        names = self._jobs[job].spec.depends_on if job in self._jobs else ()
        upstream = {key for key, other in self._jobs.items() if f"default/{other.name}" in names}
        return self._announced[job] | {
            opening
            for source in upstream | {step.job for step in steps if step.has_failed}
            for opening in self._announcements(source)
            if job in self._incidents[opening].jobs
        }

    def _is_skipped_by_choice(self, skip: Run, job: Job) -> bool:
        """Return whether a pause or `forbid` explains a skip. A repeat never costs a fire time."""
        if job.spec.after_last_run == "delete":  # it has no other fire time
            return False
        overlaps = job.spec.concurrency == "forbid" and any(
            run.job == job.id
            and not run.ended
            and (run.parent or run.kind in ("schedule", "start"))
            for run in self._model.runs.values()
        )
        return overlaps or bool(self._model.pauses_at(job.id, skip.fire_us))
