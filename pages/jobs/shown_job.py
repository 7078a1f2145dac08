"""Reads what a job's page shows: the job, its steps if it is a workflow, and the selected step."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING

import streamlit as st

from app.console.session import Console
from app.console.widgets.format import plain
from engine.core.ids import is_job_id
from engine.model.targets.workflow import CONFIGS
from engine.model.workflows.workflow import is_step, step_job_id, workflow_id
from pages.jobs.definition import find_job, protocol_of, read_job

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


@dataclass(frozen=True, slots=True)
class ShownJob:
    """A job, the same job as a workflow if it is one, and the selected step or ""."""

    job: types.Job
    workflow: types.Workflow | None = None
    step: str = ""

    @property
    def events(self) -> dict[str, str]:
        """The filter for the events of the job and its steps."""
        return {"q": self.job["name"], "namespace": self.job["namespace"]}

    @property
    def step_jobs(self) -> dict[str, str]:
        """The job ID of each step that has runs of its own. A delay, for example, has none."""
        nodes = self.workflow["nodes"] if self.workflow else {}
        return {
            name: step_job_id(self.job["id"], name)
            for name, node in nodes.items()
            if node["type"] not in CONFIGS
        }


def read_shown_job(console: Console, identity: str) -> ShownJob | None:
    """Return the job that the URL names, or None. The job of a step stands for its workflow."""
    job = find_job(console, identity)
    identity, step = job["id"] if job else identity, st.query_params.get("step", "")
    if is_job_id(identity) and is_step(identity):
        step = identity.partition(".")[2]
        job = read_job(console, workflow_id(identity))
    if job is None:
        return None
    if protocol_of(job) != "workflow" or not console.may("workflow:read", job["namespace"]):
        return ShownJob(job)
    workflow = console.client.workflows.read(job["id"])
    return ShownJob(job, workflow, step if step in workflow["nodes"] else "")


def selected_step_line(console: Console, shown: ShownJob, **params: str) -> None:
    """Say which step is selected, with a link to the same view of all steps."""
    if shown.step:
        with st.container(horizontal=True, vertical_alignment="center"):
            st.markdown(f"Step **{plain(shown.step)}**", width="content")
            console.link("Show all steps", "job", id=shown.job["id"], **params)
