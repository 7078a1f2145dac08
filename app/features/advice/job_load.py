"""Finds where a job's runs cause load, for the planner."""

from __future__ import annotations

from collections.abc import Iterator
from statistics import mode

from engine.dispatch.target_names import job_server_name
from engine.history.queries.job_patterns import RunSpan
from engine.model.events.event import JOB_SUCCEEDED, matches_event_type
from engine.model.expressions.errors import ExpressionError
from engine.model.expressions.expression import evaluate
from engine.model.jobs.job import Job
from engine.model.jobs.origin import Measure
from engine.model.workflows.workflow import jobs_within, step_job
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


def steps_of(view: View, job: Job) -> list[Job]:
    """Return a workflow's inline steps, and the jobs that it runs at any depth with theirs."""
    nodes = job.spec.target.options["nodes"] if job.spec.is_workflow and job.spec.target else ()
    within = (each for node in nodes for each in jobs_within(job, node, view.job))
    return [*{step.id: step for each in within for step in with_steps(each)}.values()]


def main_machine(view: View, job: Job) -> str:
    """Return a job's machine, or the one on which most of a workflow's steps run."""
    machines = [
        machine for each in (job, *steps_of(view, job)) if (machine := machine_of(view, each))
    ]
    return mode(machines) if machines else ""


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
