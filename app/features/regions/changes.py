"""Works out how a local job or resource changes when another region sends its version."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, replace
from typing import Final, NamedTuple

from app.features.regions.editions import LocalVersion, replica_of
from app.features.regions.sharing import (
    DEFAULT_PLACING,
    INTERNAL_FIELDS,
    Sharing,
    generation_of,
    tags_of,
    without_internal_fields,
)
from engine.core.errors import ChronosError
from engine.core.ids import Instant
from engine.federation.merging import Document, Edition, OverruledEdit, apply_edit, merge_editions
from engine.federation.region_choice import EffectivePlacement
from engine.state.replicas import JOB, OPEN, SETTLED, Conflict, ReplicationUpdate

NAME_CLASH: Final = "another region has a different job or resource with this name"


class NameClash(ChronosError):
    """Two regions each have their own job or resource with one name, and a user must choose."""


class RemoteDocument(NamedTuple):
    """Another region's version of a job or resource."""

    key: str
    edition: Edition
    generation: int = 0


@dataclass(frozen=True, slots=True)
class IncomingChange:
    """A local job or resource, another region's version `remote`, and the merged result.

    `generation` is the version of a job's schedule that all regions share. `notes` are replication
    metadata, stored together with the write.
    """

    key: str
    present: LocalVersion
    remote: Edition
    edition: Edition
    generation: int
    rule: EffectivePlacement
    notes: ReplicationUpdate

    @property
    def is_new(self) -> bool:
        """Whether no job or resource with this name exists in this region yet."""
        return self.present.resource is None and self.edition.body is not None

    @property
    def is_same(self) -> bool:
        """Whether the local document already equals the merged one."""
        local_body = self.present.edition.body if self.present.edition else None
        is_equal = self.generation == generation_of(self.present.resource)
        return is_equal and local_body == self.edition.body

    @property
    def is_job(self) -> bool:
        """Whether the change is to a job, which includes workflows."""
        return self.key.startswith(f"{JOB}/")

    @property
    def authors(self) -> tuple[str, ...]:
        """The users whose changes in the merged job need approval.

        An approval covers only the definition that its region had, not edits merged into it.
        """
        merged = self.edition.body or {}
        sides = [side.body for side in (self.present.edition, self.remote) if side and side.body]
        approved = [_definition(body) for body in sides if not body.get("authored_by")]
        bodies = [merged] if _definition(merged) in approved else [merged, *sides]
        return tuple(dict.fromkeys(name for body in bodies for name in body.get("authored_by", ())))

    def with_local_version(self, edition: Edition, *lost: OverruledEdit) -> IncomingChange:
        """Return this change from another region with a locally created version as its result.

        The change also records the conflicting edits that this version overrules.
        """
        notes = _notes(self.key, self.present, edition, self.rule, lost)
        return replace(self, edition=edition, notes=notes)

    def resolve_by_latest(self, now_us: Instant, region: str) -> IncomingChange | None:
        """Resolve a merge that gives an invalid document by letting the later version win.

        The winner is recorded as an edit of all fields. Return None if there is only one version.
        """
        local = self.present.edition
        if local is None or self.edition.body in (local.body, self.remote.body):
            return None
        lost, winner = sorted(
            (local, self.remote), key=lambda candidate: max(candidate.stamp.ranks)
        )
        edition = apply_edit(Edition(self.edition.stamp, None), winner.body, now_us, region)
        return self.with_local_version(edition, OverruledEdit(max(lost.stamp.ranks), lost.body))


def _definition(body: Document) -> Document | None:
    return without_internal_fields(body | {"enabled": False})


def change_of(
    remote: RemoteDocument, present: LocalVersion, sharing: Sharing
) -> IncomingChange | None:
    """Merge a remote version with the local one, and return the resulting change.

    Return None if the remote version is already known, or if this region does not share it.

    Raises:
        NameClash: the merge would replace a job or resource with a different one.
    """
    key, edition, generation = remote
    tags = edition.body.get("tags") if edition.body else tags_of(present.resource)
    rule = sharing.rule(key, tags)
    if rule is None and (edition.body is not None or present.resource is not None):
        return None
    local_generation, lost = generation_of(present.resource), tuple[OverruledEdit, ...]()
    if present.edition is not None:
        is_known = present.is_noted and present.edition.stamp.includes(edition.stamp)
        if is_known and generation <= local_generation:
            return None
        edition, lost = merge_editions(present.edition, edition)
        if survivor := _displaced(key, present.edition, remote.edition, edition):
            # It outlives the deletion of its namesake, through a new edit by its own region.
            if survivor is not present.edition or survivor.stamp.region != sharing.local_region:
                return None
            edition, lost = apply_edit(edition, survivor.body, 0, sharing.local_region), ()
            generation = local_generation
    rule = rule or DEFAULT_PLACING
    notes = _notes(key, present, edition, rule, lost)
    return IncomingChange(
        key, present, remote.edition, edition, max(generation, local_generation), rule, notes
    )


def _displaced(key: str, local: Edition, remote: Edition, merged: Edition) -> Edition | None:
    """Return the version that a merge would delete only because its namesake was deleted.

    Raises:
        NameClash: both namesakes exist, and they differ.
    """
    if local.stamp.includes(remote.stamp) or remote.stamp.includes(local.stamp):
        return None
    is_job = key.startswith(f"{JOB}/")
    # Deletions and resources have no ID, so namesakes are recognized by the regions that edited.
    if not is_job and local.stamp.latest_edits.keys() & remote.stamp.latest_edits.keys():
        return None
    for own, other in ((local, remote), (remote, local)):
        editors = other.stamp.latest_edits
        is_copy = len(editors) == 1 and other.stamp.region in own.stamp.latest_edits
        if own.body is None or is_copy or own.stamp.region in editors:
            continue
        if merged.body is None:
            return own
        if other.body and (not is_job or other.body["id"] != own.body["id"]):
            fields = (own.body | other.body).keys() - {*INTERNAL_FIELDS, "description"}
            if differing := sorted(f for f in fields if own.body.get(f) != other.body.get(f)):
                raise NameClash(
                    f"{NAME_CLASH} ({remote.stamp.region}, differs in {', '.join(differing)}): "
                    "give one another name to keep both, or delete the one to be replaced"
                )
    return None


def _notes(
    key: str,
    present: LocalVersion,
    edition: Edition,
    rule: EffectivePlacement,
    lost: Iterable[OverruledEdit],
) -> ReplicationUpdate:
    def state(body: Document | None) -> str:
        is_replaced = body and edition.body and body.get("id") != edition.body.get("id")
        return OPEN if rule.conflicts == "manual" or is_replaced else SETTLED

    return ReplicationUpdate(
        things={key: replica_of(edition.stamp)},
        before={key: present.mark},
        conflicts=tuple(
            Conflict(thing=key, region=rank.region, at=rank.at, body=body, state=state(body))
            for rank, body in lost
            if without_internal_fields(body) != without_internal_fields(edition.body)
        ),
    )


def merge_notes(parts: Iterable[ReplicationUpdate]) -> ReplicationUpdate:
    """Combine several updates of the cross-region replication metadata into one."""
    notes = [*parts]
    return ReplicationUpdate(
        things={key: replica for note in notes for key, replica in note.things.items()},
        before={key: mark for note in notes for key, mark in note.before.items()},
        conflicts=tuple(conflict for note in notes for conflict in note.conflicts),
    )
