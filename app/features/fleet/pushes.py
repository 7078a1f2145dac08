"""Baseline pushes: the enforced version of a baseline, and the clusters it is enforced on.

A baseline is a set of jobs and resources that managed clusters must have. A push is a snapshot of
it, and is stored with it. Editing the baseline or the fleet never extends it.
"""

from __future__ import annotations

from hashlib import sha256
from typing import Any, Final

import msgspec

from engine.core.ids import Instant
from engine.model.document_keys import document_key
from engine.model.jobs.job import Document
from engine.model.resource import BASELINE, CLUSTER, CONNECTION, Resource, key_of
from engine.state.view import View

LAST_PUSH: Final = "last_push"
"""Key of the last `Push` in a baseline's internal `own` data."""
DELIVERIES_KEY: Final = "brought"
"""Key in a cluster's `own` data that holds the `Delivery` of each baseline, by name."""


class Push(msgspec.Struct, frozen=True, kw_only=True):
    """Snapshot of everything in a baseline configuration that affects managed clusters.

    Attributes:
        baseline: the baseline's name.
        created_us: when the baseline was created, which distinguishes it from a deleted one of the
            same name.
        version: the version that was pushed.
        documents: the jobs and resources that members must have.
        digest: the hash of the documents.
        selector: the labels that members must have.
        drift: `heal` to undo changes made on a member, or `report` to only report them.
        members: the `fingerprint` of each cluster that the selector matched, by name.
    """

    baseline: str
    created_us: Instant
    version: int
    documents: list[Document]
    digest: str
    selector: dict[str, str]
    drift: str
    members: dict[str, str]

    @property
    def id(self) -> str:
        """An ID of this published version, unique among baseline configurations of this name."""
        return f"{self.created_us}-{self.version}"

    @property
    def resource_keys(self) -> list[str]:
        """The resource keys of the documents that this baseline pushes to managed clusters."""
        return [document_key(document) for document in self.documents]

    @property
    def settings(self) -> tuple[object, ...]:
        """The parts of a published baseline configuration that editing the baseline changes."""
        return self.digest, self.selector, self.drift

    @property
    def plan_id(self) -> str:
        """A hash that is equal for published baseline configurations with the same effect."""
        return _digest([self.created_us, self.settings, self.members])

    def exclusion(self, view: View, cluster: Resource) -> str:
        """Return why this baseline configuration is not enforced on a cluster, or "" if it is."""
        if cluster.name not in self.members:
            return "the last push did not include it"
        if self.members[cluster.name] != fingerprint(view, cluster):
            return "it was added again or its URL changed after the last push"
        if not _matches(self.selector, cluster):
            return "its labels no longer match the last push"
        return ""

    def stored(self) -> dict[str, Any]:
        """Serialize this published baseline version, for the `own` field of its resource."""
        return {LAST_PUSH: msgspec.to_builtins(self)}


class Delivery(msgspec.Struct, frozen=True):
    """Record of what a baseline configuration has applied to a managed cluster.

    Only the resources in `things` get deleted.

    `digest`, `created_us` and `version` are those of the push. The last two are 0 in old records.
    """

    digest: str = ""
    things: list[str] = []  # a struct copies its default
    created_us: Instant = 0
    version: int = 0

    def is_of(self, push: Push) -> bool:
        """Return whether the managed cluster has received this version of a baseline."""
        return self.digest == push.digest and self.version in (0, push.version)


def next_push(view: View, baseline: Resource) -> Push:
    """Return the snapshot to store if a baseline configuration were pushed to clusters now."""
    selector = baseline.body.get("clusters", {})
    return Push(
        baseline=baseline.name,
        created_us=baseline.created_us,
        version=baseline.version,
        documents=list(baseline.body["documents"]),
        digest=_digest(baseline.body["documents"]),
        selector=selector,
        drift=baseline.body.get("drift", "heal"),
        members={
            cluster.name: fingerprint(view, cluster)
            for cluster in view.resources(CLUSTER)
            if _matches(selector, cluster)
        },
    )


def last_push(baseline: Resource) -> Push | None:
    """Return the version of a baseline configuration last pushed to clusters, or None."""
    return msgspec.convert(baseline.own[LAST_PUSH], Push) if LAST_PUSH in baseline.own else None


def enforced_push(view: View, cluster: Resource, name: str) -> Push | None:
    """Return the pushed version of a baseline configuration enforced on a cluster, or None.

    Only an enforced push may change a member cluster.
    """
    baseline = view.resource(key_of(BASELINE, "", name))
    push = last_push(baseline) if baseline else None
    return push if push and not push.exclusion(view, cluster) else None


def fingerprint(view: View, cluster: Resource) -> str:
    """Return a hash that changes when a managed cluster is registered anew or changes its URL."""
    connection = view.resource(f"{CONNECTION}/{cluster.body['connection']}")
    return _digest([cluster.created_us, connection.body.get("url") if connection else None])


def delivery_of(cluster: Resource, push: Push) -> Delivery:
    """Return what this or earlier versions of a baseline have applied to a managed cluster."""
    delivery = msgspec.convert(cluster.own.get(DELIVERIES_KEY, {}).get(push.baseline, {}), Delivery)
    return delivery if delivery.created_us in (0, push.created_us) else Delivery()


def with_delivery(
    view: View, cluster: Resource, baseline: str, delivery: Delivery
) -> dict[str, Any]:
    """Return a cluster's `own` data, updated with what a baseline configuration applied to it.

    The records of deleted baselines are dropped.
    """
    existing = {
        name: stored
        for name, stored in cluster.own.get(DELIVERIES_KEY, {}).items()
        if view.resource(key_of(BASELINE, "", name))
    }
    return cluster.own | {DELIVERIES_KEY: existing | {baseline: msgspec.to_builtins(delivery)}}


def _matches(selector: dict[str, str], cluster: Resource) -> bool:
    labels: dict[str, str] = cluster.body.get("labels", {})
    return selector.items() <= labels.items()


def _digest(value: object) -> str:
    return sha256(msgspec.json.encode(value, order="sorted")).hexdigest()
