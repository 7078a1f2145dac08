"""Resolves the request that a target receives for a job with inputs and secrets."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

import msgspec

from engine.dispatch.dispatcher import Request
from engine.dispatch.fair_queue import QueuedAttempt
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import Secret
from engine.model.connection import Connection
from engine.model.jobs.document import parse_job
from engine.model.jobs.job import Job
from engine.model.runs.change import job_with_change
from engine.model.runs.execution import Execution, Status, Trigger
from engine.model.runs.inputs import evaluate_request
from tests.kit.jobs import known

SECRET = "canary$$word$(HOME)${secret:tok}"
"""The value of every secret. It would change if anything searched or expanded it."""


def job_with(protocol: str, options: Mapping[str, Any]) -> Job:
    dispatch = {"type": protocol, protocol: options}
    return known("job_a", parse_job({"name": "a", "schedule": "@daily", "dispatch": dispatch})[0])


def resolve(job: Job, execution: Execution) -> Request:
    """Return the request that a node passes to the protocol for a run read from the log."""
    execution = msgspec.json.decode(msgspec.json.encode(execution), type=Execution)
    request = Request(execution=execution, job=job_with_change(job, execution.change))
    resolver = Resolver(
        open_secret=lambda _: Secret(SECRET), open_connection=lambda _: Connection("https://h")
    )
    no_queue: Any = None
    queued = QueuedAttempt(0, 0, 0, request, no_queue, no_queue)
    resolver.resolve(queued)
    return queued.request


def request_with(job: Job, **inputs: Any) -> Request:
    """Return the resolved request of a run with these inputs, or with none."""
    execution = Execution(
        id="exe_1",
        job_id=job.id,
        job_version=job.version,
        trigger=Trigger.MANUAL,
        scheduled_us=0,
        status=Status.RUNNING,
        change=evaluate_request(job.spec, {"inputs": inputs}) if inputs else None,
    )
    return resolve(job, execution)


def expanded(text: str, variables: Mapping[str, str]) -> str:
    """Expand a container's field as the kubelet does."""
    return re.sub(
        r"\$\$|\$\(([^)]*)\)",
        lambda match: "$" if match[1] is None else variables.get(match[1], match[0]),
        text,
    )
