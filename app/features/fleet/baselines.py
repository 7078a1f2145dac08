"""Compares a managed cluster with its baseline configuration, and updates it by REST API."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple, cast

import msgspec

from app.features.fleet.pushes import DELIVERIES_KEY, Push, delivery_of, enforced_push
from app.features.fleet.schemas import Change, ChangeResult
from app.node.remote_clusters import ClusterClient, ClusterRequestError
from engine.core.ids import new_request_id
from engine.model.document_keys import JOB
from engine.model.kinds import KINDS
from engine.model.resource import Resource
from engine.state.view import View

APPLY_TIMEOUT_S: Final = 60.0


class Plan(NamedTuple):
    """The differences between a managed cluster and the baseline configuration pushed to it.

    Attributes:
        differing: `created` or `updated`, by the key of each document that must be applied.
        obsolete: the keys of resources that earlier pushes applied and this one no longer contains.
    """

    differing: dict[str, str]
    obsolete: list[str]

    def changes(self) -> list[Change]:
        """Return what enforcing a baseline would do to each resource on the managed cluster."""
        results = self.differing | dict.fromkeys(self.obsolete, "deleted")
        return [
            {"resource": key, "result": cast(ChangeResult, result)}
            for key, result in results.items()
        ]


class _Result(msgspec.Struct):
    result: str


class _Applied(msgspec.Struct):
    documents: list[_Result]


async def plan(calls: ClusterClient, view: View, cluster: Resource, push: Push) -> Plan:
    """Dry-run a baseline configuration on a managed cluster, and return what would change.

    Raises:
        ClusterRequestError: the member does not respond or rejects a document, or another baseline
            manages one of the documents on that member.
    """
    keys, owners = push.resource_keys, _other_owners(view, cluster, push)
    if conflicts := [
        f"{key} belongs to the baseline {owners[key]}" for key in keys if key in owners
    ]:
        raise ClusterRequestError(
            f"{'; '.join(conflicts)} (keep each document in one baseline)", 409
        )
    # A node that is cut off from its leader would otherwise respond with outdated state.
    results = await _post(calls, push, {"dry_run": "true", "consistency": "linearizable"})
    return Plan(
        {key: result for key, result in zip(keys, results, strict=True) if result != "unchanged"},
        sorted(set(delivery_of(cluster, push).things) - set(keys) - owners.keys()),
    )


def _other_owners(view: View, cluster: Resource, push: Push) -> dict[str, str]:
    """Map a cluster's resources that another baseline configuration manages to its name.

    Two baselines that manage the same resource would undo each other's changes.
    """
    pushes = (enforced_push(view, cluster, name) for name in cluster.own.get(DELIVERIES_KEY, {}))
    return {
        key: other_push.baseline
        for other_push in pushes
        if other_push and other_push.baseline != push.baseline
        for key in delivery_of(cluster, other_push).things
    }


async def apply(calls: ClusterClient, push: Push) -> None:
    """Create or update the resources of a baseline configuration on a managed cluster.

    Raises:
        ClusterRequestError: the member does not respond or rejects a document.
    """
    await _post(calls, push, {})


async def _post(calls: ClusterClient, push: Push, params: Mapping[str, str]) -> list[str]:
    """Send a baseline's resources to a managed cluster's apply API, and return each result."""
    body, key = {"documents": push.documents}, new_request_id()
    response = await calls.request(
        "POST", "/api/v1/apply", body, params=params, key=key, silent_s=APPLY_TIMEOUT_S
    )
    try:
        rows = msgspec.convert(response, _Applied).documents
    except msgspec.ValidationError as error:
        raise ClusterRequestError(f"the managed cluster's response is not valid: {error}") from None
    if len(rows) != len(push.documents):
        raise ClusterRequestError(
            f"the managed cluster returned {len(rows)} results for {len(push.documents)} documents"
        )
    return [row.result for row in rows]


async def delete(calls: ClusterClient, keys: list[str]) -> dict[str, ClusterRequestError]:
    """Delete resources on a managed cluster by key, and return the error for each that remains.

    Resources may refer to each other, so rejected deletions are retried as long as others succeed.
    """
    errors = dict[str, ClusterRequestError]()
    for key in keys:
        kind, _, name = key.partition("/")
        plural = "jobs" if kind == JOB else KINDS[kind].plural
        try:
            path = f"/api/v1/{plural}/{name.removeprefix('/')}"
            await calls.request("DELETE", path, key=new_request_id())
        except ClusterRequestError as error:
            if error.status != 404:
                errors[key] = error
    return await delete(calls, list(errors)) if 0 < len(errors) < len(keys) else errors
