"""Keeps a name in an earlier version from granting access to a new resource of that name.

A reference has outlived its target if it has been in every version since before the target was
deleted. Only the history can tell it from a reference that was written ahead of its target.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from copy import deepcopy
from datetime import UTC, datetime, timedelta
from itertools import takewhile
from typing import Any, Final, NamedTuple

from app.writes.policies import add_warning
from app.writes.refused import Refused
from engine.core.ids import Instant, JobId
from engine.guard.roles import BUILT_IN
from engine.history.queries.resource_versions import ResourceHistory
from engine.model.jobs.job import Document, Job
from engine.model.references import (
    DELETED_PREFIX,
    JOB,
    REFERENCES,
    ROLE,
    Effect,
    Reference,
    approval_steps,
    approver_keys,
    key_named,
)

FindHistory = Callable[[str], ResourceHistory]
"""Function that returns the versions of the resource with a key."""
FindVersion = Callable[[str, int], Document | None]
"""Function that returns a job's recorded version, by job ID and number."""
Version = Mapping[str, Any]
_EPOCH: Final = datetime.fromtimestamp(0, UTC)


def saved_at(version: Version) -> Instant:
    """Return when a recorded version was saved."""
    return (datetime.fromisoformat(version["created_at"]) - _EPOCH) // timedelta(microseconds=1)


def _outlived(
    versions: Iterable[Version], has_name: Callable[[Document], bool], deleted_us: Instant
) -> bool:
    naming = takewhile(lambda version: has_name(version["config"]), versions)
    return bool(deleted_us) and any(saved_at(version) < deleted_us for version in naming)


def reference_outlived(
    versions: Iterable[Version], reference: Reference, name: str, deleted_us: Instant
) -> bool:
    """Return whether a resource's versions, newest first, have had a name since before a time."""
    return _outlived(versions, lambda config: name in reference.names(config), deleted_us)


def approver_outlived(
    find_version: FindVersion, job_id: str, number: int, key: str, deleted_us: Instant
) -> bool:
    """Return whether a workflow, up to a version, has had an approver since before a time."""

    def has_approver(config: Document) -> bool:
        names = (name for step in _approval_steps(config) for name in step["approvers"])
        return any(key in approver_keys(name) for name in names)

    versions = (find_version(job_id, earlier) for earlier in range(number, 0, -1))
    return _outlived(filter(None, versions), has_approver, deleted_us)


def _approval_steps(config: Document) -> list[Document]:
    return approval_steps((config.get("dispatch") or {}).get("workflow") or {})


def restored_resource(find_history: FindHistory, key: str, versions: Sequence[Version]) -> Document:
    """Return the first of a resource's versions, as if later deletions had also applied to it.

    Raises:
        Refused: the resource belonged to one that has been deleted.
    """
    kind, namespace, own_name = key.split("/")
    config = dict(versions[0]["config"])
    for reference in REFERENCES.get(kind, ()):
        for name in () if reference.kind == JOB else dict.fromkeys(reference.names(config)):
            if reference.kind == ROLE and name in BUILT_IN:
                continue
            target = key_named(reference.kind, name, namespace)
            if target.count("/") != 2 or not reference_outlived(
                versions, reference, name, find_history(target).last_deleted_us
            ):
                continue
            reason = f"the {reference.kind} {name} of version {versions[0]['version']} was deleted"
            if reference.effect is Effect.BELONG:
                raise Refused("CONFLICT", f"{reason}; create a new {kind} instead")
            if reference.effect in (Effect.REMOVE, Effect.MARK):
                config[reference.field] = reference.rewrite(config, reference.once_deleted(name))
                message = f"{reason}, so it is not restored"
            else:
                message = f"{reason}; the name now means a new {reference.kind}"
            add_warning(kind, (namespace, own_name), reference.field, message)
    return config


class DeletedJob(NamedTuple):
    """A deleted job that is being restored, with its last version.

    Attributes:
        kept: the job with its credentials, if the state still has it.
    """

    id: JobId
    namespace: str
    name: str
    version: int
    kept: Job | None


def restored_job(
    find_history: FindHistory, find_version: FindVersion, job: Job | DeletedJob, version: Version
) -> Document:
    """Return a job's earlier version, in which the approvers that were deleted are marked."""
    config: Document = deepcopy(version["config"])
    number = version["version"]
    for step in _approval_steps(config):
        for index, name in enumerate(step["approvers"]):
            if "/" not in name and any(
                approver_outlived(
                    find_version, job.id, number, key, find_history(key).last_deleted_us
                )
                for key in approver_keys(name)
            ):
                step["approvers"][index] = DELETED_PREFIX + name  # an empty list admits everyone
                message = f"the approver {name} of version {number} was deleted, and cannot approve"
                add_warning(JOB, (job.namespace, job.name), "approvers", message)
    return config
