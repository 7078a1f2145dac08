"""Finds where a job's runs cause load, for the planner."""

from __future__ import annotations

from collections.abc import Iterator

from app.features.advice.plan_schemas import Measure
from engine.dispatch.target_names import job_server_name
from engine.history.queries.job_patterns import RunSpan
from engine.model.events.event import JOB_SUCCEEDED, matches_event_type
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import evaluate
from engine.model.jobs.job import Job
from engine.model.workflows.workflow import step_job
from engine.state.view import View


def machine_of(view: View, job: Job) -> str:
    """Return the server that a job calls or where it runs, or "" if it causes no load itself."""
    spec = job.spec
    if spec.is_workflow or spec.runs_elsewhere:
        return ""
    if labels := spec.labels:
        workers = {
            worker.name
            for worker in (*view.workers(), *view.stopped_workers())
            if worker.all_labels.issuperset(labels)
        }
        return " and ".join(sorted(workers)) or ",".join(labels)
    return job_server_name(spec) or "the nodes"


def demand_of(run: RunSpan, measure: Measure) -> float:
    return {"jobs": 1.0, "cpu": run.cpu, "memory": run.memory}[measure] or 0.0


def with_steps(job: Job) -> Iterator[Job]:
    yield job
    yield from filter(None, (step_job(job, name) for name in job.spec.steps))


def starts_others(view: View, job: Job) -> bool:
    """Return whether a trigger may start another job when this one succeeds."""
    data = {"job": job.name, "job_id": job.id, "namespace": job.namespace}
    event = {"type": JOB_SUCCEEDED, "data": data}
    filters = [
        trigger.body.get("filter") or "true"
        for trigger in view.resources("trigger")
        if trigger.namespace == job.namespace and trigger.body.get("enabled", True)
        if matches_event_type(JOB_SUCCEEDED, trigger.body.get("event_types", ()))
    ]
    try:
        return any(evaluate(text, {"event": event}) for text in filters)
    except ExpressionError:  # it depends on the run
        return True
