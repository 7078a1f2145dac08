"""Decides which jobs and resources are shared between regions, and in what form."""

from __future__ import annotations

from collections.abc import Mapping
from fnmatch import fnmatchcase
from typing import Any, Final
from zlib import crc32

import msgspec
from msgspec import structs

from engine.core.errors import ChronosError, InvalidDocument
from engine.federation.region_choice import EffectivePlacement, Placements, choose_regions
from engine.model.calendar import Calendar
from engine.model.credentials.literal_secrets import redacted_part
from engine.model.jobs.document import parse_job
from engine.model.jobs.hidden_commands import with_passwords
from engine.model.jobs.job import Document, Job, JobSpec
from engine.model.jobs.job_document import job_document
from engine.model.jobs.target_document import recorded_document
from engine.model.jobs.upgrade_fields import spec_without_upgrade_values, without_upgrade_values
from engine.model.kinds import KINDS
from engine.model.resource import CONNECTION, PLACEMENT, SECRET, Resource, as_written
from engine.state.replicas import CALENDAR, JOB, SHARED, ReplicatedDocument
from engine.state.view import View

REGION_LOCAL_KINDS: Final = (CONNECTION, SECRET, "exception")
"""Resource kinds that are never shared: each region has its own access and permissions."""
SCHEDULE_FIELDS: Final = (
    *("schedule", "timezone", "dialect", "dst", "starts_at", "ends_at", "calendar", "on_closed"),
)
"""The fields that determine when a job fires."""
REGION_LOCAL_FIELDS: Final = frozenset(
    {"version", "created_at", "updated_at", "updated_by", "next_run", "last_run"}
)
"""The fields of a job document that differ between regions."""
INTERNAL_FIELDS: Final = ("id", "written", "ping", "authored_by")
"""The fields of a replicated job document that users neither read nor write."""
DEFAULT_PLACING: Final = EffectivePlacement()
"""The sharing rule for everything other than jobs."""
ALL_CLUSTERS: Final = "all_clusters"
_PARTS: Final = 1 << 20


class HoldsSecret(ChronosError):
    """A document contains a secret value, and so is not replicated to other regions."""


class Sharing:
    """A snapshot of the placement rules, which decide what is shared with other regions.

    Args:
        view: the cluster state, with the placements and the membership that determines ownership.
    """

    def __init__(self, view: View):
        self._locator = view.locator
        self.local_region = self._locator.region
        self._members = view.register.value.members
        placements = view.resources(PLACEMENT)
        self._placements = Placements(placements)
        self._namespaces = [placement.body.get("namespaces", ("*",)) for placement in placements]
        self.is_any = bool(self.local_region and placements)
        self.scope = self.local_region, {placement.name: placement.body for placement in placements}
        """A value that changes whenever other resources may have become shared."""

    def rule(self, key: str, tags: Mapping[str, str] | None = None) -> EffectivePlacement | None:
        """Return the rule for sharing a resource between regions, or None if it is not shared.

        `tags` are the tags of a job.
        """
        kind, namespace, _ = key.split("/", 2)
        if not self.local_region:
            return None
        if kind == JOB:
            spec = JobSpec(name="-", schedule="-", namespace=namespace, tags=dict(tags or {}))
            return self._placements.placing_of(spec)
        if kind == PLACEMENT or (kind == CALENDAR and self.is_any):
            return DEFAULT_PLACING
        resource_kind = KINDS.get(kind)
        if (
            resource_kind is None
            or resource_kind.is_global
            or resource_kind.guard
            or kind in REGION_LOCAL_KINDS
        ):
            return None
        is_shared = any(
            fnmatchcase(namespace, pattern) for patterns in self._namespaces for pattern in patterns
        )
        return DEFAULT_PLACING if is_shared else None

    def wants_copy(self, rule: EffectivePlacement) -> bool:
        """Return whether this region should copy a multi-region job that it does not have."""
        return not rule.regions or any(
            fnmatchcase(self.local_region, name) for name in rule.regions
        )

    def part(self, rule: EffectivePlacement) -> int:
        """Return what this region adds to the schedule version of a job that runs in all regions.

        The offset gives the run of a fire time a different ID in each region.
        """
        return (
            (crc32(self.local_region.encode()) % _PARTS + 1) * SHARED
            if rule.runs == ALL_CLUSTERS
            else 0
        )

    def is_owner(
        self, key: str, resource: ReplicatedDocument | None, rule: EffectivePlacement
    ) -> bool:
        """Return whether this region owns a job. For a deleted job, go by its placement rule."""
        choice = self._locator.choice(resource) if isinstance(resource, Job) else None
        choice = choice or choose_regions(rule, key.partition("/")[2], self._members)
        return choice.owner == self.local_region


def tags_of(resource: ReplicatedDocument | None) -> Mapping[str, str]:
    """Return a job's tags, or an empty mapping for any other resource."""
    return resource.spec.tags if isinstance(resource, Job) else {}


def generation_of(resource: ReplicatedDocument | None) -> int:
    """Return a job's schedule version without its per-region offset; 0 for other resources."""
    return resource.generation % SHARED if isinstance(resource, Job) else 0


def body_of(resource: ReplicatedDocument) -> Document:
    """Return a resource's document as JSON values, without its region-specific fields.

    Raises:
        HoldsSecret: the document contains a secret.
    """
    if isinstance(resource, Job):
        # Each region's own upgrade writes its values, and a region that awaits one rejects them.
        body = with_passwords(job_document(resource), resource.spec)
        body = without_upgrade_values(body, resource.spec)
        _check_secrets(resource, body)
        body = {name: value for name, value in body.items() if name not in REGION_LOCAL_FIELDS}
        body = with_written_fields(body, resource.spec.written)
        if resource.ping_key:  # under the name of a read-only field, which earlier releases ignore
            body["ping"] = resource.ping_key
        if resource.needs_review:  # earlier releases reject the field, and so never run the version
            body["authored_by"] = resource.authored_by
    elif isinstance(resource, Resource):
        if resource.sealed:
            raise HoldsSecret(
                "the resource is not replicated to other regions because it contains a secret: "
                f"{', '.join(resource.sealed)}"
            )
        body = as_written(resource)
    else:
        body = msgspec.to_builtins(resource)
        for name in ("version", "updated_at", "updated_by"):
            del body[name]
    normalized: Document = msgspec.json.decode(msgspec.json.encode(body))
    return normalized


def with_written_fields(document: Document, written: tuple[str, ...]) -> Document:
    """Return a job's document for other regions, with the list of the fields that its user set."""
    return document | {"written": list(written)} if written else document


def _check_secrets(job: Job, document: Document) -> None:
    """Check that a job's document is complete, with no secret value redacted from it.

    Raises:
        HoldsSecret: the job contains a secret value.
    """
    try:
        spec, _ = parse_job(document)
    except InvalidDocument as error:
        raise HoldsSecret(
            "the job is not replicated to other regions because it contains a secret: "
            f"{error.problems[0].field}"
        ) from None
    spec = structs.replace(
        spec,
        written=job.spec.written,
        has_expressions=job.spec.has_expressions,
        steps=job.spec.steps,
    )
    if spec != spec_without_upgrade_values(job.spec):
        raise HoldsSecret(
            "the job is not replicated to other regions because its URL or headers contain a secret"
        )
    for part in job.spec.parts:
        if field := redacted_part(part):
            raise HoldsSecret(
                f"the job is not replicated to other regions because it contains a secret: {field}"
            )


def without_internal_fields(body: Document | None) -> Document | None:
    """Return a document without the fields that are only used for replication."""
    return body and {name: value for name, value in body.items() if name not in INTERNAL_FIELDS}


def calendar_in(body: Document) -> Calendar:
    """Parse a calendar that another region sent."""
    return msgspec.convert({"namespace": ""} | body, Calendar)


def job_in(body: Document) -> tuple[Document, tuple[str, ...]]:
    """Split a job that another region sent into its document and its user-set field names."""
    document: dict[str, Any] = {name: value for name, value in body.items() if name != "written"}
    return recorded_document(document), tuple(body.get("written", ()))


def matches_key(key: str, body: Document | None) -> bool:
    """Return whether a document's name and namespace match the key that it was sent under.

    Only the key has been checked against the sharing rules.
    """
    if body is None:
        return True
    kind = key.partition("/")[0]
    return key == f"{kind}/{body.get('namespace') or ''}/{body.get('name')}"


def has_different_schedule(first: Document, second: Document) -> bool:
    """Return whether two job documents differ in any field that affects their fire times."""
    return any(first.get(name) != second.get(name) for name in SCHEDULE_FIELDS)
