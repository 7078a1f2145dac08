"""Records which version of a job set each secret of its request, which the history does not show.

Secrets are tracked by their words, because an edit may move one to another header, or change the
text around it, without its author ever seeing it.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from hashlib import sha256
from itertools import product
from typing import Final

from engine.model.credentials.redaction import (
    is_secret_reference,
    is_sensitive,
    map_url_secrets,
    redacted_headers,
    redacted_url,
)
from engine.model.jobs.job import Job, SecretVersions, Webhook

_WORD: Final = re.compile(r"\w+")


def secret_versions_after(job: Job, webhook: Webhook) -> SecretVersions:
    """Return the record for the job's next version, which sends `webhook`."""
    if webhook == job.spec.webhook:
        return job.secret_versions
    before, after = _digests(job.spec.webhook), _digests(webhook)
    kept = [(digest, version) for digest, version in job.secret_versions if digest in after]
    return (*kept, *((digest, job.version + 1) for digest in sorted(after - before)))


def version_that_set(job: Job, encodings: Sequence[str]) -> int | None:
    """Return the version that set a secret, or None if every reader of the job can see it.

    The result is 1 for a secret that no recorded edit has changed.
    """
    webhook, recorded = job.spec.webhook, dict(job.secret_versions)
    versions = [
        max(recorded.get(_digest(word), 1) for word in words)
        for secret, value in product(encodings, _hidden_values(webhook))
        if (words := _shared_words(secret, value))
    ]
    if versions:
        return min(versions)
    shown = (redacted_url(webhook.url), webhook.body, *redacted_headers(webhook.headers).values())
    return None if any(secret in text for secret, text in product(encodings, shown)) else 1


def _shared_words(secret: str, value: str) -> list[str]:
    """Return the words of a hidden value that belong to a secret."""
    start = value.find(secret)
    if start < 0:  # the secret may be a whole query, of which only one parameter is hidden
        return _WORD.findall(value) if f"={value}" in secret else []
    end = start + len(secret)
    return [word[0] for word in _WORD.finditer(value) if word.end() > start and word.start() < end]


def _hidden_values(webhook: Webhook) -> list[str]:
    values = [value for name, value in webhook.headers.items() if is_sensitive(name)]
    if auth := webhook.auth:
        values += [auth.password, auth.token, auth.api_key]

    def collect(_name: str, value: str) -> str:
        values.append(value)
        return value

    for url in (webhook.url, webhook.status_url):
        map_url_secrets(url, collect)
    return [value for value in values if not is_secret_reference(value)]


def _digests(webhook: Webhook) -> set[str]:
    return {_digest(word) for value in _hidden_values(webhook) for word in _WORD.findall(value)}


def _digest(word: str) -> str:
    return sha256(word.encode()).hexdigest()[:16]
