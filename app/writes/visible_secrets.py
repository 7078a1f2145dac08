"""Refuses a secret that a user writes where every viewer of the job could read it."""

from __future__ import annotations

from typing import Final

from engine.core.errors import InvalidDocument, Problem
from engine.model.credentials.literal_secrets import secrets_in_job
from engine.model.jobs.job import Job, JobSpec

SECRET_CHARS_MIN: Final = 8
"""A shorter value may be a placeholder or a switch."""
_REASON: Final = "has a secret in plain text, which viewers could read"
_HINT: Final = (
    "run chronosctl config secret set NAME, and write ${secret:NAME} in the request that needs it"
)


def check_visible_secrets(spec: JobSpec, stored: Job | None) -> None:
    """Refuse the secrets that the API would show, unless the stored job has them already."""
    found = [secret for secret in secrets_in_job(spec) if len(secret.visible) >= SECRET_CHARS_MIN]
    known = {old.visible for old in secrets_in_job(stored.spec)} if found and stored else set()
    fields = dict.fromkeys(secret.field for secret in found if secret.visible not in known)
    InvalidDocument.raise_if_any([Problem(field, _REASON, _HINT) for field in fields])
