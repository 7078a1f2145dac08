"""Pushes: the version of a baseline that is enforced, and the members that it is enforced on.

A push is a snapshot, stored with its baseline. Editing the baseline or the fleet never extends it.
"""

from __future__ import annotations

from hashlib import sha256
from typing import Any, Final

import msgspec

from engine.core.ids import Instant
from engine.model.job import Document
from engine.model.resource import BASELINE, CLUSTER, CONNECTION, Resource, key_of
from engine.model.things import key_in
from engine.state.view import View

LAST_PUSH: Final = "last_push"
"""The key of the `Push` in a baseline's `own`."""
PUSHED: Final = "pushed"
"""The key of the documents' digest in a baseline's `own`. Release 0.1.0 stores nothing else."""
BROUGHT: Final = "brought"
"""The key of the `Delivery` of each baseline, by name, in a cluster's `own`."""


class Push(msgspec.Struct, frozen=True, kw_only=True):
    """Everything about a baseline that has an effect on members.

    Attributes:
        baseline: its name.
        created_us: when it was created, which distinguishes it from a deleted one of that name.
        version: the version that was pushed.
        documents: what members must have.
        digest: of the documents.
        selector: the labels that members must have.
        drift: `heal` or `report`.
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
        """Unique among the pushes of a baseline's name."""
        return f"{self.created_us}-{self.version}"

    @property
    def things(self) -> list[str]:
        """The keys of the documents."""
        return [key_in(document) for document in self.documents]

    @property
    def settings(self) -> tuple[object, ...]:
        """The part that changes when the baseline is edited."""
        return self.digest, self.selector, self.drift

    @property
    def plan_id(self) -> str:
        """Equal for two pushes of a baseline that have the same effect."""
        return _digest([self.created_us, self.settings, self.members])

    def exclusion(self, view: View, cluster: Resource) -> str:
        """Why this push is not enforced on a cluster; empty if it is."""
        if cluster.name not in self.members:
            return "the last push did not include it"
        if self.members[cluster.name] != fingerprint(view, cluster):
            return "it was added again or its URL changed after the last push"
        if not _matches(self.selector, cluster):
            return "its labels no longer match the last push"
        return ""

    def stored(self) -> dict[str, Any]:
        """The baseline's `own`, with the digest that an older leader looks for."""
        return {PUSHED: self.digest, LAST_PUSH: msgspec.to_builtins(self)}


class Delivery(msgspec.Struct, frozen=True):
    """What a baseline has applied to a member. Only these `things` are ever deleted there.

    `digest`, `created_us` and `version` are those of the push. Release 0.1.0 stores no
    `created_us` or `version`, so they may be 0.
    """

    digest: str = ""
    things: list[str] = []  # a struct copies its default
    created_us: Instant = 0
    version: int = 0

    def is_of(self, push: Push) -> bool:
        """Whether the member has received this push."""
        return self.digest == push.digest and self.version in (0, push.version)


def next_push(view: View, baseline: Resource) -> Push:
    """What pushing a baseline now would store."""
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


def last_push(view: View, baseline: Resource) -> Push | None:
    """The push that is in force, if any.

    A push by release 0.1.0 is reconstructed if the documents still have its digest. It includes
    only the members that received them, since the selector may have been edited afterwards.
    """
    if LAST_PUSH in baseline.own:
        return msgspec.convert(baseline.own[LAST_PUSH], Push)
    if not baseline.own.get(PUSHED):
        return None
    push = next_push(view, baseline)
    if push.digest != baseline.own[PUSHED]:
        return None
    members = {
        cluster.name: push.members[cluster.name]
        for cluster in view.resources(CLUSTER)
        if cluster.name in push.members and delivery_of(cluster, push).digest == push.digest
    }
    return msgspec.structs.replace(push, members=members)


def enforced(view: View, cluster: Resource, name: str) -> Push | None:
    """The push of a baseline that is enforced on a cluster. Nothing else may change a member."""
    baseline = view.resource(key_of(BASELINE, "", name))
    push = last_push(view, baseline) if baseline else None
    return push if push and not push.exclusion(view, cluster) else None


def fingerprint(view: View, cluster: Resource) -> str:
    """Changes when a cluster's name may have come to stand for other machines."""
    connection = view.resource(f"{CONNECTION}/{cluster.body['connection']}")
    return _digest([cluster.created_us, connection.body.get("url") if connection else None])


def delivery_of(cluster: Resource, push: Push) -> Delivery:
    """What the baseline of a push has applied to a cluster, by this push or earlier ones."""
    found = msgspec.convert(cluster.own.get(BROUGHT, {}).get(push.baseline, {}), Delivery)
    return found if found.created_us in (0, push.created_us) else Delivery()


def with_delivery(
    view: View, cluster: Resource, baseline: str, delivery: Delivery
) -> dict[str, Any]:
    """The cluster's `own` with a new delivery, and without those of deleted baselines."""
    others = {
        name: stored
        for name, stored in cluster.own.get(BROUGHT, {}).items()
        if view.resource(key_of(BASELINE, "", name))
    }
    return cluster.own | {BROUGHT: others | {baseline: msgspec.to_builtins(delivery)}}


def _matches(selector: dict[str, str], cluster: Resource) -> bool:
    labels: dict[str, str] = cluster.body.get("labels", {})
    return selector.items() <= labels.items()


def _digest(value: object) -> str:
    return sha256(msgspec.json.encode(value, order="sorted")).hexdigest()
