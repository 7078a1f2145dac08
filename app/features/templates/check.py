"""Runs a template's check as a temporary job, so that all rules for jobs and runs apply to it."""

from __future__ import annotations

import asyncio
from typing import Final

from app.api.problems import Refusal
from app.features.executions.queries import wait_for_end
from app.features.templates.schemas import TemplateCheck
from app.node.services import Services
from app.writes.job_checks import why_cannot_run
from engine.core.durations import format_duration
from engine.model.jobs.job import COMMAND, Document, JobSpec
from engine.model.templates.template import Template

_REPORT_DELAY_US: Final = 5_000_000
"""How long a check that has timed out gets to stop and report its output."""
_OMITTED_FIELDS: Final = (
    *("dependencies", "semaphores", "success_condition", "metrics", "mail_output"),
    *("pause_after_failures", "region_config"),
)
"""The fields that would delay a check, judge it as the job's work, or act on its result."""


def check_job(services: Services, template: Template, job: Document, spec: JobSpec) -> Document:
    """Return a job like this one whose only action is the template's check.

    Raises:
        Refusal: there is no check, or no machine can run it now.
    """
    part = next((part for part in spec.parts if part.protocol in (COMMAND, "ssh")), None)
    if not (template.check and part and part.target):
        missing = "command to run its check with" if template.check else "check"
        raise Refusal("CONFLICT", f"{template.ref} has no {missing}; install it and run the job")
    if reason := why_cannot_run(services.view, part, services.gate.jobs.defaults.machine):
        raise Refusal("CONFLICT", f"the check cannot run: {reason}")
    options = part.target.options | {"run": template.check, "success_codes": [0]}
    return {name: value for name, value in job.items() if name not in _OMITTED_FIELDS} | {
        "description": f"A temporary job that checks the requirements of {template.ref}.",
        "dispatch": {"type": part.protocol, part.protocol: options},
        "retry_policy": {"max_attempts": 1},
        # A manual run raises no alert if its job is disabled and has a schedule.
        "enabled": False,
        "schedule": spec.schedule if spec.has_schedule else "@yearly",
    }


async def run_check(
    services: Services, document: Document, timeout_us: int, *, actor: str, key: str
) -> TemplateCheck:
    """Create a check's job, run it once and delete it."""
    gate, timeout = services.gate, format_duration(timeout_us)
    name = f"{document['name'][:100]}-check-{key[-6:].lower()}"
    (job,) = await gate.jobs.create(
        [document | {"name": name, "timeout": timeout}], actor=actor, request_id=key
    )
    try:
        started = await gate.executions.trigger(job.id, actor=actor, request_id=f"{key}:run")
        run = await wait_for_end(services, started, timeout_us + _REPORT_DELAY_US)
    finally:
        # The node deletes the job, because the caller may not be permitted to.
        node = services.config.cluster.node_id
        await asyncio.shield(gate.jobs.delete(job.id, actor=node, request_id=f"{key}:delete"))
    unfinished = f"there was no result within {timeout}; the machine may be busy or disconnected"
    return {
        "passed": run is not None and run["status"] == "success",
        "execution_id": started.id,
        "machine": run["node_id"] if run else "",
        "output": run["response"] if run else "",
        "error": (run["error"] or run["reason"]) if run else unfinished,
    }
