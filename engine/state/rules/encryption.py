"""State machine rules for rotating the encryption key, and for encrypting stored jobs."""

from __future__ import annotations

from hashlib import sha256

from msgspec import structs

from engine.guard.directory import PASSWORD
from engine.model.jobs.job import Job
from engine.model.resource import Resource
from engine.state.messages import Accepted
from engine.state.messages.encryption import (
    EncryptionKeyRotated,
    JobsReencrypted,
    ReencryptValues,
    ResourceReencrypted,
    RotateEncryptionKey,
    SealedVersion,
    SealStoredJobs,
    StoredJobsSealed,
)
from engine.state.rules.registry import Context, Decision, decides, evolves
from engine.state.state import State


def ciphertexts_of(resource: Resource) -> dict[str, str]:
    """Return a resource's encrypted values by field, including a user's password hash."""
    password = resource.own.get(PASSWORD)
    return resource.sealed | {PASSWORD: password} if password else resource.sealed


def ciphertext_digest(text: str) -> str:
    return sha256(text.encode()).hexdigest()


@decides(RotateEncryptionKey)
def rotate(state: State, command: RotateEncryptionKey, context: Context) -> Decision:
    yield EncryptionKeyRotated(key=command.key)
    return Accepted()


@decides(ReencryptValues)
def reencrypt(state: State, command: ReencryptValues, context: Context) -> Decision:
    """Replace those of the ciphertexts that are still stored."""
    for resource in [*state.resources.values()]:
        before = ciphertexts_of(resource)
        after = {
            field: command.values.get(ciphertext_digest(text), text)
            for field, text in before.items()
        }
        if after != before:
            sealed = {field: after.pop(field) for field in resource.sealed}
            yield ResourceReencrypted(
                resource=structs.replace(resource, sealed=sealed, own=resource.own | after)
            )
    versions = []
    for job in state.live_versions():
        if job.spec.sealed:
            renewed = {
                name: command.values.get(ciphertext_digest(text), text)
                for name, text in job.spec.sealed.items()
            }
            if renewed != job.spec.sealed:
                spec = structs.replace(job.spec, sealed=renewed)
                versions.append(SealedVersion(id=job.id, version=job.version, spec=spec))
    if versions:
        yield JobsReencrypted(versions=tuple(versions))
    return Accepted()


@decides(SealStoredJobs)
def seal_stored_jobs(state: State, command: SealStoredJobs, context: Context) -> Decision:
    if command.versions:
        yield JobsReencrypted(versions=command.versions)
    if command.is_last:
        yield StoredJobsSealed()
    return Accepted()


@evolves(JobsReencrypted)
def jobs_reencrypted(state: State, event: JobsReencrypted) -> None:
    """Replace those of the versions that are still stored, so that no edit is undone."""
    specs = {(each.id, each.version): each.spec for each in event.versions}

    def replaced(job: Job) -> Job:
        return structs.replace(job, spec=specs.get((job.id, job.version), job.spec))

    for job_id, _ in specs:
        if job_id in state.jobs:
            state.jobs[job_id] = replaced(state.jobs[job_id])
        if job_id in state.former:
            state.former[job_id] = tuple(map(replaced, state.former[job_id]))


@evolves(StoredJobsSealed)
def stored_jobs_sealed(state: State, event: StoredJobsSealed) -> None:
    state.has_unsealed_jobs = False


@evolves(EncryptionKeyRotated)
def rotated(state: State, event: EncryptionKeyRotated) -> None:
    state.active_key = event.key


@evolves(ResourceReencrypted)
def reencrypted(state: State, event: ResourceReencrypted) -> None:
    state.resources[event.resource.key] = event.resource
