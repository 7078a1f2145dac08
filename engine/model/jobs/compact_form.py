"""Writes a job with only the fields that differ from their defaults, for people to maintain."""

from __future__ import annotations

from contextlib import suppress

from msgspec import structs

from engine.core.errors import InvalidDocument
from engine.model.jobs.document import READ_ONLY, Defaults, job_document, parse_job
from engine.model.jobs.explicit_fields import as_written, is_explicit
from engine.model.jobs.following import inherited_fields
from engine.model.jobs.job import Document, Job, unsaved_job
from engine.model.jobs.short_form import PERIOD_DEFAULTS


def compact_document(job: Job, defaults: Defaults) -> Document:
    """Return the shortest document that gives the same job, or else the whole document."""
    full = {name: value for name, value in job_document(job).items() if name not in READ_ONLY}
    with suppress(InvalidDocument):
        required = {"name": job.name, "schedule": job.spec.schedule, **_target(job, full, defaults)}
        options = _differences(full, _usual(required, defaults, job))
        # A stated policy retries more responses, and replaces the one of a CronJob.
        is_policy_special = job.spec.calls_a_url or job.spec.protocol == "kubernetes"
        if is_policy_special and is_explicit(job.spec, "retry_policy"):
            options.setdefault("retry_policy", {"max_attempts": job.spec.retry_policy.max_attempts})
        if "timeout" in job.spec.written:  # it states the default, as a policy may require
            options["timeout"] = full["timeout"]
        if "command" in required and not job.spec.repeatable:  # or the short form would be
            options["guarantee"] = full["guarantee"]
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


def _usual(document: Document, defaults: Defaults, job: Job) -> Document:
    """Return the fields of a job that has the form of this document, and sets nothing else."""
    target: Document = {name: "http://any" for name in ("command", "url") if name in document}
    target = target or {"webhook": {"url": "http://any"}}
    if document.get("dispatch", {}).get("type") == "workflow":
        target |= {"timeout": "24h", "retry_policy": {"max_attempts": 1}}
    if job.spec.covers or job.spec.follows_upstream:
        target |= PERIOD_DEFAULTS
    spec, enabled = parse_job({"name": "any", "schedule": "@daily", **target}, None, defaults)
    return job_document(unsaved_job(spec, enabled=enabled))


def _target(job: Job, full: Document, defaults: Defaults) -> Document:
    if job.spec.calls_a_url:
        webhook = _differences(full["webhook"], _usual({}, defaults, job)["webhook"])
        return webhook if webhook == {"url": job.spec.webhook.url} else {"webhook": webhook}
    dispatch = as_written(job.spec, job.enabled)["dispatch"]
    if job.spec.is_workflow:  # otherwise the exported text would become its source
        dispatch["workflow"].setdefault("source", "")
    if not (job.spec.as_cron and (options := dispatch.get("command"))):
        return {"dispatch": dispatch}
    host = options.pop("labels") if [*options.get("labels", ())] == ["host"] else {}
    return {"command": options["run"] if len(options) == 1 else options, **host}


def _differences(fields: Document, usual: Document) -> Document:
    return {
        name: _differences(value, usual[name]) if name == "retry_policy" else value
        for name, value in fields.items()
        if value != usual.get(name)
    }
