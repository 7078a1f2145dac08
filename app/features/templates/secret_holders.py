"""Records who has entered a template job's secrets, and so may send them to another server."""

from __future__ import annotations

import re
from collections.abc import Mapping
from hashlib import sha256
from typing import Any, Final
from urllib.parse import parse_qsl

from app.features.templates.marketplace import (
    VERSION_TAG,
    by_name,
    catalogue,
    template_instance,
    unredacted_webhook,
)
from app.writes.jobs import JobWrite
from engine.guard.caller import access_of, person_behind
from engine.guard.need import Need
from engine.model.credentials.redaction import (
    HIDDEN,
    is_secret_reference,
    is_sensitive,
    redacted_url,
    revealed_url,
)
from engine.model.jobs.document import job_document
from engine.model.jobs.job import TEMPLATE_TAG, Job, JobSpec, SecretHolder, unsaved_job
from engine.model.jobs.short_form import with_full_target
from engine.model.templates.template import VariableType
from engine.model.templates.template_rendering import recover_values
from engine.state.view import View

EVERY_USER: Final = ""
"""The holder of a secret from an earlier release, which did not record who entered it."""
FORMER_HOLDERS_MAX: Final = 100
"""The most holders of replaced secrets that a job keeps, in case those secrets are restored."""


def may_move_secret(view: View, job: Job, actor: str, secret: str) -> bool:
    """Return whether a caller has entered a secret, can see it, or could take it from a backup."""
    users = _users_holding(_holders_of(view, job), secret)
    return (
        EVERY_USER in users
        or _user_of(view, actor) in users
        or secret in _secrets_in(view, job.spec, job_document(job)).values()
        or access_of(actor).permits(Need("admin:cluster"), actor)
    )


def holders_after(view: View, write: JobWrite) -> tuple[SecretHolder, ...] | None:
    """Return a job's secret holders after a write, or None if the record stays as it is."""
    job, spec = write.before, write.spec
    entered = _secrets_in(view, spec, write.document) if write.entered is None else write.entered
    earlier = _holders_of(view, job) if job else ()
    before = _stored_secrets(view, job.spec) if job else {}
    after = _stored_secrets(view, spec)
    in_kept_url = _secrets_in_kept_url(view, job.spec, spec) if job else {}
    current = []
    for name, secret in after.items():
        users = _users_holding(earlier, secret)
        if name in in_kept_url:  # it is recovered together with visible parameters that follow it
            users += _users_holding(earlier, in_kept_url[name])
        if entered.get(name) == secret:
            users.append(_user_of(view, write.actor))
        current += [SecretHolder(digest=_digest(secret), entered_by=user) for user in users]
    if not after and earlier and write.entered is None:  # the job may get its template back
        user = _user_of(view, write.actor)
        written = _credentials_in(write.document)
        current = [SecretHolder(digest=_digest(text), entered_by=user) for text in written]
    if before == after and set(current) <= set(earlier):
        return None
    former = [holder for holder in earlier if holder not in current]
    return (*former[-FORMER_HOLDERS_MAX:], *dict.fromkeys(current))


def _user_of(view: View, actor: str) -> str:
    return person_behind(view.resource, actor) or str(actor)


def _digest(secret: str) -> str:
    return sha256(secret.encode()).hexdigest()


def _holders_of(view: View, job: Job) -> tuple[SecretHolder, ...]:
    if job.secret_holders is not None:
        return job.secret_holders
    secrets = _stored_secrets(view, job.spec).values()
    return tuple(SecretHolder(digest=_digest(text), entered_by=EVERY_USER) for text in secrets)


def _users_holding(holders: tuple[SecretHolder, ...], secret: str) -> list[str]:
    digest = _digest(secret)
    return [holder.entered_by for holder in holders if holder.digest == digest]


def _secrets_in(view: View, spec: JobSpec, document: Mapping[str, Any]) -> dict[str, str]:
    """Return the secrets in the request of a job's document, by the name of their variable."""
    instance = template_instance(unsaved_job(spec), by_name(catalogue(view.templates())))
    entry = instance.catalog_entry if instance else None
    template = entry.version(spec.tags.get(VERSION_TAG, "")) if entry else None
    if template is None:
        return {}
    names = {each.name for each in template.variables if each.type is VariableType.SECRET}
    return {
        name: text
        for name, text in recover_values(template, {"webhook": _webhook_of(document)}).items()
        if name in names and text and not is_secret_reference(text)
    }


def _webhook_of(document: Mapping[str, Any]) -> Mapping[str, Any]:
    fields = with_full_target(document)
    return fields.get("webhook") or (fields.get("dispatch") or {}).get("http") or {}


def _credentials_in(document: Mapping[str, Any]) -> list[str]:
    """Return the texts in a job's request that a template could take for a secret."""
    webhook = _webhook_of(document)
    query = str(webhook.get("url")).partition("?")[2]
    fields = dict(parse_qsl(query)) | (webhook.get("headers") or {}) | (webhook.get("auth") or {})
    values = [str(value) for name, value in fields.items() if is_sensitive(str(name))]
    without_scheme = [re.split("[ =]", value, maxsplit=1)[-1] for value in values]
    return [text for text in (*values, *without_scheme) if text != HIDDEN]


def _stored_secrets(view: View, spec: JobSpec) -> dict[str, str]:
    return _secrets_in(view, spec, {"webhook": unredacted_webhook(spec.webhook)})


def _secrets_in_kept_url(view: View, before: JobSpec, after: JobSpec) -> dict[str, str]:
    """Return the former URL's secrets, if an edit keeps the template and the URL's hidden parts."""
    old, new = before.webhook.url, after.webhook.url
    is_kept = (
        before.namespace == after.namespace
        and all(before.tags.get(tag) == after.tags.get(tag) for tag in (TEMPLATE_TAG, VERSION_TAG))
        and revealed_url(redacted_url(new), old)[0] == new
    )
    names = _secrets_in(view, after, {"url": new}) if is_kept else {}
    former = _secrets_in(view, before, {"url": old})
    return {name: secret for name, secret in former.items() if name in names}
