"""Records who has entered each secret of a job that was created from a template."""

from __future__ import annotations

from collections.abc import Mapping
from hashlib import sha256
from typing import Any, Final

from app.features.templates.marketplace import (
    VERSION_TAG,
    by_name,
    catalogue,
    template_instance,
    unredacted_webhook,
)
from app.writes.jobs import JobWrite
from engine.guard.caller import person_behind
from engine.model.credentials.redaction import is_secret_reference, redacted_url, revealed_url
from engine.model.jobs.job import TEMPLATE_TAG, Job, JobSpec, SecretHolder, unsaved_job
from engine.model.jobs.short_form import with_full_target
from engine.model.templates.template import VariableType
from engine.model.templates.template_rendering import recover_values
from engine.state.view import View

EARLIER_EDITORS: Final = ""
"""Stands for the users who saved a job before its secret holders were recorded."""


def digest_of(secret: str) -> str:
    return sha256(secret.encode()).hexdigest()


def holders_of(view: View, job: Job) -> tuple[SecretHolder, ...]:
    if job.secret_holders is not None:
        return job.secret_holders
    secrets = _stored_secrets(view, job.spec).values()
    return tuple(
        SecretHolder(digest=digest_of(text), entered_by=EARLIER_EDITORS) for text in secrets
    )


def holders_after(view: View, write: JobWrite) -> tuple[SecretHolder, ...] | None:
    """Return a job's secret holders after a write, or None if the record stays as it is."""
    job, spec = write.before, write.spec
    user = person_behind(view.resource, write.actor) or str(write.actor)
    entered = secrets_in(view, spec, write.document) if write.entered is None else write.entered
    earlier = holders_of(view, job) if job else ()
    before, after = _stored_secrets(view, job.spec) if job else {}, _stored_secrets(view, spec)
    holders = list(earlier)
    if before and before != after:  # a canary's rollback may bring the former secrets back
        digests = set(map(digest_of, (*before.values(), *after.values())))
        holders = [holder for holder in earlier if holder.digest in digests]
    keeps_credentials = job is None or _keeps_credentials(job.spec, spec)
    for name, secret in after.items():
        users = [user] if entered.get(name) == secret else []
        if keeps_credentials and name in before:  # only a visible part of it can have changed
            users += [each.entered_by for each in earlier if each.digest == digest_of(before[name])]
        holders += [SecretHolder(digest=digest_of(secret), entered_by=each) for each in users]
    record = tuple(dict.fromkeys(holders))
    return None if record == earlier and keeps_credentials else record


def secrets_in(view: View, spec: JobSpec, document: Mapping[str, Any]) -> dict[str, str]:
    """Return the secrets in the request of a job's document, by the name of their variable."""
    instance = template_instance(unsaved_job(spec), by_name(catalogue(view.templates())))
    entry = instance.catalog_entry if instance else None
    template = entry.version(spec.tags.get(VERSION_TAG, "")) if entry else None
    if template is None:
        return {}
    fields = with_full_target(document)
    webhook = fields.get("webhook") or (fields.get("dispatch") or {}).get("http")
    names = {each.name for each in template.variables if each.type is VariableType.SECRET}
    return {
        name: text
        for name, text in recover_values(template, {"webhook": webhook}).items()
        if name in names and text and not is_secret_reference(text)
    }


def _stored_secrets(view: View, spec: JobSpec) -> dict[str, str]:
    return secrets_in(view, spec, {"webhook": unredacted_webhook(spec.webhook)})


def _keeps_credentials(before: JobSpec, after: JobSpec) -> bool:
    """Return whether an edit changes neither the template nor anything that may be hidden."""
    old, new = before.webhook, after.webhook
    return (
        before.namespace == after.namespace
        and all(before.tags.get(tag) == after.tags.get(tag) for tag in (TEMPLATE_TAG, VERSION_TAG))
        and (old.headers, old.auth) == (new.headers, new.auth)
        and revealed_url(redacted_url(new.url), old.url)[0] == new.url
    )
