"""Commands and events that encrypt stored values. They hold a key's name, never the key itself."""

from __future__ import annotations

from engine.core.ids import JobId
from engine.core.value import Value
from engine.model.jobs.job import JobSpec
from engine.model.resource import Resource
from engine.state.messages import Command, Event


class RotateEncryptionKey(Command, frozen=True, kw_only=True):
    """Make an encryption key the active one, which retires all others."""

    ABOUT = "key"
    LEVEL = 5
    NEEDS = "admin:cluster"

    key: str


class ReencryptValues(Command, frozen=True, kw_only=True):
    """Replace stored ciphertexts with those of the active key, without editing their resources.

    `values` is keyed by the digest of the old ciphertext, so a concurrent edit is not undone.
    """

    LEVEL = 5
    NEEDS = "admin:cluster"

    values: dict[str, str]


class SealedVersion(Value, frozen=True, kw_only=True):
    """A version of a job, with a spec that differs from the stored one only in its encryption."""

    id: JobId
    version: int
    spec: JobSpec


class SealStoredJobs(Command, frozen=True, kw_only=True):
    """Encrypt the credentials in jobs of earlier releases, without editing those jobs."""

    LEVEL = 8
    IS_AUTOMATIC = True

    versions: tuple[SealedVersion, ...] = ()
    is_last: bool = False


class JobsReencrypted(Event, frozen=True, kw_only=True):
    """Versions of jobs have new ciphertexts. What they send is unchanged."""

    LISTS_JOBS = True

    versions: tuple[SealedVersion, ...]


class StoredJobsSealed(Event, frozen=True, kw_only=True):
    """No job of an earlier release has a credential in plain text any more."""


class EncryptionKeyRotated(Event, frozen=True, kw_only=True):
    """Another encryption key became the active one."""

    key: str


class ResourceReencrypted(Event, frozen=True, kw_only=True):
    """A resource has new ciphertexts. Its values, version and owner are unchanged."""

    resource: Resource
