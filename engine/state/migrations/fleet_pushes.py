"""Completes the baseline pushes of release 0.1.0, which stored only the digest of the documents."""

from __future__ import annotations

from hashlib import sha256
from typing import Any

import msgspec
from msgspec import structs

from engine.model.resource import BASELINE, CLUSTER, CONNECTION, Resource
from engine.state.state import State


def convert_pushes(state: State) -> None:
    """Store each such push in full. A baseline that was edited since must be pushed again."""
    for key, baseline in state.resources.items():
        if baseline.kind != BASELINE or "last_push" in baseline.own:
            continue
        if baseline.own.get("pushed") == _digest(baseline.body["documents"]):
            own = baseline.own | {"last_push": _push(state, baseline)}
            state.resources[key] = structs.replace(baseline, own=own)


def _push(state: State, baseline: Resource) -> dict[str, Any]:
    digest, selector = baseline.own["pushed"], baseline.body.get("clusters", {})
    # The selector may have been edited since, so only the clusters that received the push count.
    members = {
        cluster.name: _fingerprint(state, cluster)
        for cluster in state.resources.values()
        if cluster.kind == CLUSTER
        and selector.items() <= cluster.body.get("labels", {}).items()
        and cluster.own.get("brought", {}).get(baseline.name, {}).get("digest") == digest
    }
    return {
        "baseline": baseline.name,
        "created_us": baseline.created_us,
        "version": baseline.version,
        "documents": baseline.body["documents"],
        "digest": digest,
        "selector": selector,
        "drift": baseline.body.get("drift", "heal"),
        "members": members,
    }


def _fingerprint(state: State, cluster: Resource) -> str:
    connection = state.resources.get(f"{CONNECTION}/{cluster.body['connection']}")
    return _digest([cluster.created_us, connection.body.get("url") if connection else None])


def _digest(value: object) -> str:
    return sha256(msgspec.json.encode(value, order="sorted")).hexdigest()
