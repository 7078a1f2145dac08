"""Builds the API documents for the status of the fleet's clusters and baselines."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from typing import Any, Final

from app.features.fleet.pushes import Push, delivery_of, last_push, next_push
from app.features.fleet.schemas import BaselineStatus, ClusterKeeps, FleetCluster, SyncState
from app.features.fleet.states import AILING, HEALTHY, NEW, UNREACHABLE
from engine.core.clock import rfc3339
from engine.model.kinds.cluster import ClusterSpec
from engine.model.resource import CLUSTER, Resource
from engine.state.view import View

ORDER: Final = (UNREACHABLE, AILING, NEW, HEALTHY)
_UNKNOWN: Final[dict[str, Any]] = {
    "state": NEW,
    "fault": "",
    **dict.fromkeys(("since", "seen_at", "well_since", "look")),
}
_NO_HEALTH_DATA: Final[dict[str, Any]] = {
    **dict.fromkeys(("version", "nodes", "nodes_up", "jobs", "running", "failed", "success_rate")),
    "failing": [],
    "troubles": [],
}


def fleet_status(view: View, states: Mapping[str, Mapping[str, Any]]) -> list[FleetCluster]:
    """Return each fleet cluster with its known state, unhealthy clusters first."""
    clusters = list(_clusters(view, states))
    return sorted(
        clusters, key=lambda cluster: (ORDER.index(cluster["state"]), -(cluster["failed"] or 0))
    )


def _clusters(view: View, states: Mapping[str, Mapping[str, Any]]) -> Iterator[FleetCluster]:
    for cluster in view.resources(CLUSTER):
        spec = ClusterSpec.model_construct(None, **cluster.body)
        state = states.get(cluster.name, _UNKNOWN)
        health = state["look"] or _NO_HEALTH_DATA
        yield {
            "cluster": cluster.name,
            "state": state["state"],
            "why": [state["fault"]] if state["fault"] else health["troubles"],
            "since": state["since"],
            "seen_at": state["seen_at"],
            "well_since": state["well_since"],
            "labels": spec.labels,
            "wave": spec.wave,
            "proof": spec.proof,
            "console": spec.console,
            "version": health["version"],
            "nodes": health["nodes"],
            "nodes_up": health["nodes_up"],
            "jobs": health["jobs"],
            "running": health["running"],
            "failed": health["failed"],
            "success_rate": health["success_rate"],
            "failing": health["failing"],
        }


def baseline_status_of(
    view: View,
    baseline: Resource,
    clusters: Iterable[Resource],
    states: Mapping[str, Mapping[str, Any]],
) -> BaselineStatus:
    """Return a baseline configuration's sync status on those of `clusters` that it targets.

    These are the clusters that its last or next push includes.
    """
    last, upcoming = last_push(baseline), next_push(view, baseline)
    rows = []
    for cluster in clusters:
        if cluster.name not in upcoming.members and not (last and cluster.name in last.members):
            continue
        if last is None:
            row = _row(cluster, "unpushed", "")
        elif reason := last.exclusion(view, cluster):
            row = _row(cluster, "unpushed", f"not enforced: {reason}")
        else:
            row = _observed(cluster, last, states.get(cluster.name, _UNKNOWN))
            if row["state"] == "synced" and last.settings != upcoming.settings:
                explanation = (
                    f"it matches the pushed version {last.version}; later edits are not pushed"
                )
                row |= {"state": "unpushed", "why": explanation}
        rows.append(row)
    return {
        "baseline": baseline.name,
        "is_pushed": last is not None and last.plan_id == upcoming.plan_id,
        "pushed_version": last.version if last else None,
        "clusters": rows,
    }


def _observed(cluster: Resource, push: Push, state: Mapping[str, Any]) -> ClusterKeeps:
    """Return whether a managed cluster is in sync with its baseline configuration.

    The status is based on what the current leader has seen since the baseline was pushed.
    """
    if state["state"] == UNREACHABLE:
        return _row(cluster, "unknown", f"it is unreachable: {state['fault']}")
    check = state.get("baselines", {}).get(push.baseline, {})
    if check.get("push") != push.id:
        if delivery_of(cluster, push).is_of(push):
            return _row(cluster, "unknown", "the current leader has not checked it yet")
        return _row(cluster, "waiting", "it has not received the last push yet")
    name: SyncState
    if check["fault"]:
        name = "failing" if check["is_conclusive"] else "unknown"
    else:
        name = "drifted" if check["drifted"] else "synced"
    row = _row(cluster, name, check["fault"])
    row["drifted"], row["checked_at"] = check["drifted"], rfc3339(check["at_us"])
    return row


def _row(cluster: Resource, state: SyncState, reason: str) -> ClusterKeeps:
    return {
        "cluster": cluster.name,
        "state": state,
        "why": reason,
        "drifted": [],
        "checked_at": None,
    }
