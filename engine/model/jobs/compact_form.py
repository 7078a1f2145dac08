"""Writes a job with only the fields that differ from their defaults, for people to maintain."""

from __future__ import annotations

from contextlib import suppress

from msgspec import structs

from engine.core.errors import InvalidDocument
from engine.model.jobs.defaults import Defaults, default_fields
from engine.model.jobs.document import default_document, parse_job
from engine.model.jobs.fields import READ_ONLY
from engine.model.jobs.following import inherited_fields
from engine.model.jobs.job import Document, Job
from engine.model.jobs.job_document import job_document
from engine.model.jobs.written_fields import as_written, has_cronjob_timeout


def compact_document(job: Job, defaults: Defaults) -> Document:
    """Return the shortest document that gives the same job, or else the whole document."""
    full = {name: value for name, value in job_document(job).items() if name not in READ_ONLY}
    with suppress(InvalidDocument):
        required = {"name": job.name, "schedule": job.spec.schedule, **_target(job, full)}
        options = _differences(full, default_document() | default_fields(full, defaults))
        if has_cronjob_timeout(job.spec):
            options.pop("timeout", None)
        if "timeout" in job.spec.written:  # it states the default, as a policy may require
            options["timeout"] = full["timeout"]
        if "retry_policy" in options and job.spec.retry_policy.max_attempts == 1:
            options["retry_policy"]["max_attempts"] = 1  # the other settings are refused without it
        if job.spec.has_schedule or job.spec.timezone != (defaults.timezone or "UTC"):
            options["timezone"] = full["timezone"]  # another cluster may have another default
        compact = required | {
            name: value
            for name, value in options.items()
            if name not in (*required, "webhook", "dispatch")
        }
        if job.spec.follows_upstream:
            derived = (*inherited_fields(job.spec), "follows_upstream", "inherits_covers")
            compact = {name: value for name, value in compact.items() if name not in derived}
        spec, _ = parse_job({"namespace": "default"} | compact, job, defaults)
        if spec == structs.replace(job.spec, written=()):
            return compact
    return full


def _target(job: Job, full: Document) -> Document:
    if job.spec.calls_a_url:
        webhook = _differences(full["webhook"], default_document()["webhook"])
        return webhook if webhook == {"url": job.spec.webhook.url} else {"webhook": webhook}
    dispatch = as_written(job.spec, job.enabled)["dispatch"]
    if job.spec.is_workflow:  # otherwise the exported text would become its source
        dispatch["workflow"].setdefault("source", "")
    if not (options := dispatch.get("command")):
        return {"dispatch": dispatch}
    host = options.pop("labels") if [*options.get("labels", ())] == ["host"] else {}
    return {"command": options["run"] if len(options) == 1 else options, **host}


def _differences(fields: Document, usual: Document) -> Document:
    return {
        name: _differences(value, usual[name]) if name == "retry_policy" else value
        for name, value in fields.items()
        if value != usual.get(name)
    }
