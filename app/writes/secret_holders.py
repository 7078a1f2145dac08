"""Records who has entered a template job's secrets, and so may send them to another server."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from hashlib import sha256
from typing import Any, Final
from urllib.parse import unquote_plus

from msgspec import structs

from engine.guard.caller import access_of, person_behind
from engine.guard.need import Need
from engine.model.credentials.redaction import (
    HIDDEN,
    is_secret_reference,
    is_sensitive,
    map_url_secrets,
)
from engine.model.credentials.references import SECRETS
from engine.model.jobs.job import TEMPLATE_TAG, Job, SecretHolder, Webhook
from engine.model.jobs.short_form import with_full_target
from engine.state.view import View

EVERY_USER: Final = ""
"""The holder of a secret from an earlier release, which did not record who entered it."""
FORMER_HOLDERS_MAX: Final = 100
"""The most holders of replaced secrets that a job keeps, in case those secrets are restored."""


def hidden_credentials(webhook: Webhook) -> list[str]:
    """Return the texts of a request that a job's document shows as `***`."""
    auth = structs.asdict(webhook.auth) if webhook.auth else {}
    return _credentials({"url": webhook.url, "headers": webhook.headers, "auth": auth})


def written_credentials(document: Mapping[str, Any]) -> list[str]:
    """Return the credentials that a valid job document spells out."""
    fields = with_full_target(document)
    return _credentials(fields.get("webhook") or (fields.get("dispatch") or {}).get("http") or {})


def _credentials(webhook: Mapping[str, Any]) -> list[str]:
    headers, auth = webhook.get("headers") or {}, webhook.get("auth") or {}
    texts = [text for name, text in headers.items() if is_sensitive(name)]
    texts += [auth.get(name) for name in SECRETS]

    def collect(_name: str, text: str) -> str:
        texts.append(text)
        return text

    map_url_secrets(webhook.get("url") or "", collect)
    return [text for text in texts if text and text != HIDDEN and not is_secret_reference(text)]


def holders_after(
    view: View, actor: str, before: Job | None, entered: Collection[str]
) -> tuple[SecretHolder, ...] | None:
    """Return a job's holders after a user has `entered` secrets, or None if they stay the same."""
    earlier, user = _holders_of(before) if before else (), _user_of(view, actor)
    new = dict.fromkeys(SecretHolder(digest=_digest(text), entered_by=user) for text in entered)
    if new.keys() <= set(earlier):
        # A job gets a record with its template, so that it does not pass for an earlier release's.
        has_template = before is not None and TEMPLATE_TAG in before.spec.tags
        return None if earlier or has_template else ()
    former = [holder for holder in earlier if holder not in new]
    return (*former[-FORMER_HOLDERS_MAX:], *new)


def may_move_secret(view: View, job: Job, actor: str, secret: str) -> bool:
    """Return whether a caller has entered a secret, or could take it from a backup."""
    users = (EVERY_USER, _user_of(view, actor))
    held = {holder.digest for holder in _holders_of(job) if holder.entered_by in users}
    if _digest(secret) in held or access_of(actor).permits(Need("admin:cluster"), actor):
        return True
    # A secret that was typed into the request is on record as the whole header or parameter.
    parts = credentials_with(job, secret)
    return bool(parts) and all(_digest(text) in held for text in parts)


def credentials_with(job: Job, secret: str) -> list[str]:
    """Return the hidden texts of a job's request that contain a secret, or are part of it."""
    return [text for text in hidden_credentials(job.spec.webhook) if _overlap(text, secret)]


def _overlap(credential: str, secret: str) -> bool:
    return any(secret in text or text in secret for text in (credential, unquote_plus(credential)))


def _user_of(view: View, actor: str) -> str:
    return person_behind(view.resource, actor) or str(actor)


def _digest(secret: str) -> str:
    return sha256(secret.encode()).hexdigest()


def _holders_of(job: Job) -> tuple[SecretHolder, ...]:
    if job.secret_holders is not None:
        return job.secret_holders
    if TEMPLATE_TAG not in job.spec.tags:  # adding a template's tags must not release a secret
        return ()
    credentials = hidden_credentials(job.spec.webhook)
    return tuple(SecretHolder(digest=_digest(text), entered_by=EVERY_USER) for text in credentials)
