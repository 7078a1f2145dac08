"""Helpers that run jobs every second and check that no fire time was missed."""

from __future__ import annotations

from collections import defaultdict
from datetime import datetime

from tests.kit.cluster import Arrival, Cluster, Node, job, wait_for

JOBS = 20
RUN_EVERY_FIRE_TIME = {"concurrency": "allow", "missed_run_policy": "execute_all"}
"""Job settings that skip no fire time, however long an election takes."""


def start_jobs(nodes: Cluster, url: str, jobs: int = JOBS) -> None:
    documents = [job(f"j{k}", f"{url}/{k}", **RUN_EVERY_FIRE_TIME) for k in range(jobs)]
    nodes.leader().request("POST", "/api/v1/jobs/batch", json={"jobs": documents})


def stop_jobs(nodes: Cluster, jobs: int = JOBS) -> None:
    leader = nodes.leader()
    for k in range(jobs):
        leader.request("POST", f"/api/v1/jobs/default%2Fj{k}/disable")
    wait_for(lambda: leader.status()["running"] == 0, what="the last runs end")


def wait_until_caught_up(nodes: Cluster, node: Node) -> None:
    """Wait until the node is healthy, connected and has no lag, as the manual advises."""
    wait_for(node.healthy, what=f"{node.name} is back: {node.data_dir}")

    def shown() -> bool:
        rows = nodes.leader().status()["nodes"]
        return all(row["connected"] and not row["lag"] for row in rows)

    wait_for(shown, what=f"{node.name} has caught up")


def remove_member(node: Node, name: str) -> None:
    """Remove a member, trying again while a busy machine makes the others look down."""

    def is_removed() -> bool:
        try:
            return bool(node.request("DELETE", f"/api/v1/cluster/members/{name}"))
        except AssertionError as error:
            if "would lose its quorum" not in str(error):
                raise
            return False

    wait_for(is_removed, what=f"{name} is removed")


def check_nothing_missed(arrivals: list[Arrival], jobs: int = JOBS) -> None:
    seconds: dict[str, set[int]] = defaultdict(set)
    keys: dict[tuple[str, str], set[str]] = defaultdict(set)
    for arrival in arrivals:
        seconds[arrival.path].add(int(datetime.fromisoformat(arrival.scheduled).timestamp()))
        keys[arrival.path, arrival.scheduled].add(arrival.key)
    assert len(seconds) == jobs
    for path, fired in seconds.items():
        missing = set(range(min(fired), max(fired) + 1)) - fired
        assert not missing, f"{path} missed {sorted(missing)}"
    doubles = {fire: ids for fire, ids in keys.items() if len(ids) > 1}
    assert not doubles, "one fire time, two execution ids"
