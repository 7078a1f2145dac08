"""Helpers that create a policy, a quota and a semaphore, and check their enforcement."""

from __future__ import annotations

from typing import Any

import pytest

from tests.kit.cluster import Cluster, Node, wait_for

NAMESPACE = "etl"


def job(node: Node, name: str, status: int, **fields: Any) -> dict[str, Any]:
    """Return a manually triggered job that holds its permit for an hour after a failure."""
    return {
        "name": name,
        "namespace": NAMESPACE,
        "schedule": "@yearly",
        "webhook": {"url": f"{node.url}/echo?status={status}"},
        "retry_policy": {"initial_interval": "1h", "max_interval": "1h"},
        "semaphores": ["db"],
        "enabled": True,
        **fields,
    }


def create_limits(node: Node) -> list[str]:
    """Create the limits, and return the IDs of the permit holder and of the waiting run."""
    node.request("POST", "/api/v1/semaphores", json={"name": "db", "namespace": NAMESPACE})
    runs = []
    for name, status in (("holder", 503), ("next", 200)):
        created = node.request("POST", "/api/v1/jobs", json=job(node, name, status, timeout="1m"))
        run = node.request("POST", f"/api/v1/jobs/{created['id']}/trigger")
        runs.append(run["id"])
        wait_for(lambda: semaphore_runs(node) == runs, what=f"{name} is known to the semaphore")
    namespace = {"name": NAMESPACE, "quotas": {"max_jobs": len(runs)}}
    node.request("POST", "/api/v1/namespaces", json=namespace)
    rule = {"condition": {"field": "timeout", "operator": "exists"}}
    policy = {"id": "timeouts", "namespaces": [NAMESPACE], "rules": [rule]}
    node.request("POST", "/api/v1/policies", json=policy)
    return runs


def semaphore_runs(node: Node) -> list[str]:
    """Return the IDs of the runs that hold the semaphore, then of those that wait."""
    (use,) = node.request("GET", "/api/v1/semaphores/-/usage")["semaphores"]
    return [run["execution_id"] for run in use["holders"] + use["line"]]


def check_limits(node: Node, runs: list[str]) -> None:
    """Check that a node enforces the semaphore, the policy and the quota."""
    assert semaphore_runs(node) == runs
    for code, fields in (("POLICY_VIOLATION", {}), ("QUOTA_EXCEEDED", {"timeout": "1m"})):
        with pytest.raises(AssertionError, match=code):
            node.request("POST", "/api/v1/jobs", json=job(node, "another", 200, **fields))


def release_permit(nodes: Cluster, runs: list[str]) -> None:
    """Cancel the permit holder, and wait for the waiting run to succeed."""
    holder, waiting = (f"/api/v1/executions/{run}" for run in runs)
    leader = nodes.leader()
    leader.request("POST", f"{holder}/cancel")
    wait_for(lambda: leader.request("GET", waiting)["status"] == "success", what="the next runs")
