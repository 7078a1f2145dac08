"""Queries on the regions in which jobs run."""

from __future__ import annotations

from engine.federation.job_locator import JobLocator
from engine.federation.register import Register
from engine.model.jobs.job import Job
from engine.model.workflows.workflow import is_step, workflow_id
from engine.state.view.jobs import JobView


class RegionView(JobView):
    locator: JobLocator

    def residency_violation(self, job: Job) -> str:
        """Return why this cluster must not dispatch a job, or "" if it may.

        A workflow's steps follow the same rule as the workflow.
        """
        workflow = self.job(workflow_id(job.id)) if is_step(job.id) else None
        return self.locator.residency_violation((workflow or job).spec)

    def residency_hint(self, job: Job) -> str:
        """Name the regions in which to start a job that this cluster must not dispatch."""
        choice = self.locator.choice(job)
        return " or ".join(choice.regions if choice else ()) or "a region in an allowed country"

    def run_elsewhere(self, job: Job) -> str:
        """Describe which other region runs a job and why, or return "" if it runs in this one."""
        choice = self.locator.choice(job)
        if choice is None or self.locator.region in choice.regions:
            return ""
        if not choice.regions:
            return f"no region runs it: {choice.reason}"
        return f"it is assigned to {' and '.join(choice.regions)}: {choice.reason}"

    @property
    def register(self) -> Register:
        """The state of this cluster's consensus with other regions."""
        return self._state.register
