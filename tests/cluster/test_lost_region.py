"""Three clusters run the same jobs: one is lost, and comes back."""

from __future__ import annotations

import time
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from tests.kit.cluster import Cluster, Node, Target, job, target, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

PLACES = {"ap": "SG", "eu": "DE", "us": "US"}
JOBS = 9
TAKEN_OVER_S = 10


class Regions:
    """Clusters of one node each, that know each other."""

    def __init__(self, folder: Path):
        self.clusters = {name: Cluster(folder / name, 1) for name in PLACES}

    def node(self, name: str) -> Node:
        return self.clusters[name].nodes[0]

    def start(self) -> None:
        for cluster in self.clusters.values():
            cluster.start()
        for name, country in PLACES.items():
            others = [other for other in PLACES if other != name]
            documents = [
                *(
                    {"kind": "connection", "name": other, "url": self.node(other).url}
                    for other in others
                ),
                *({"kind": "region", "name": other, "connection": other} for other in others),
                {"kind": "region", "name": name, "country": country},
                {"kind": "placement", "name": "all", "mode": "partition", "runs": "preferred"},
            ]
            self.node(name).request("POST", "/api/v1/apply", json={"documents": documents})
        wait_for(lambda: all(self.states(name) == {"active": 3} for name in PLACES))

    def states(self, name: str) -> Counter[str]:
        found = self.node(name).request("GET", "/api/v1/regions/-/status")
        return Counter(one["state"] for one in found["regions"])

    def placed(self, name: str) -> dict[str, str]:
        found = self.node(name).request("GET", "/api/v1/regions/-/jobs")["jobs"]
        return {one["job"]: " ".join(one["regions"]) for one in found}

    def count_with_owner(self, name: str) -> int:
        """How many jobs have been handed to the region that their placement selects."""
        found = self.node(name).request("GET", "/api/v1/regions/-/jobs")["jobs"]
        return sum(one["regions"] == [one["owner"]] for one in found)

    def stop(self) -> None:
        for cluster in self.clusters.values():
            cluster.stop()


@pytest.fixture(scope="module")
def regions(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Regions]:
    made = Regions(tmp_path_factory.mktemp("regions"))
    try:
        made.start()
        yield made
    finally:
        made.stop()


def fires(server: Target) -> dict[tuple[str, str], set[str]]:
    """The executions by which each fire time of each job arrived."""
    found = defaultdict(set)
    for one in server.arrivals:
        found[one.path, one.scheduled].add(one.key)
    return found


def test_an_edit_in_one_region_is_in_all(regions: Regions) -> None:
    eu, us = regions.node("eu"), regions.node("us")
    made = eu.request("POST", "/api/v1/jobs", json=job("edited", eu.url, schedule="@yearly"))

    def read(name: str) -> dict[str, Any]:
        found = regions.node(name).request("GET", "/api/v1/jobs?namespace=default")["jobs"]
        return next((one for one in found if one["name"] == "edited"), {})

    wait_for(lambda: all(read(name).get("id") == made["id"] for name in PLACES))
    us.request("PATCH", "/api/v1/jobs/default/edited", json={"schedule": "@monthly"})
    wait_for(lambda: all(read(name)["schedule"] == "@monthly" for name in PLACES))
    regions.node("ap").request("DELETE", "/api/v1/jobs/default/edited")
    wait_for(lambda: not any(read(name) for name in PLACES))


def test_jobs_of_a_lost_region_run_elsewhere_with_the_same_ids(regions: Regions) -> None:
    with target() as server:
        jobs = [job(f"job-{k}", f"{server.url}/job-{k}", concurrency="allow") for k in range(JOBS)]
        regions.node("eu").request("POST", "/api/v1/jobs/batch", json={"jobs": jobs})
        wait_for(lambda: all(regions.count_with_owner(name) == JOBS for name in PLACES))
        where = regions.placed("eu")
        assert {*where.values()} == {*PLACES}, "each region has some"
        assert regions.placed("us") == where
        wait_for(lambda: len({one.path for one in server.arrivals}) == JOBS)
        time.sleep(3)

        regions.node("us").kill()
        lost, lost_at = [one for one, at in where.items() if at == "us"], time.time()
        wait_for(
            lambda: (
                {one.path for one in server.arrivals if one.at > lost_at + 2}
                >= {f"/{one.partition('/')[2]}" for one in lost}
            )
        )
        assert time.time() - lost_at < TAKEN_OVER_S
        assert regions.states("eu") == {"active": 2, "away": 1}
        alarms = regions.node("eu").request("GET", "/api/v1/cluster/status")["alarms"]
        assert [alarm for alarm in alarms if "the region us is away" in alarm]

        regions.node("us").start()
        wait_for(lambda: regions.placed("eu") == where, what="us has its jobs again")
        time.sleep(3)
        found, now = fires(server), time.time()
    by_job = defaultdict(set)
    for (path, scheduled), executions in found.items():
        assert len(executions) == 1, f"{path} of {scheduled} ran twice, as {executions}"
        by_job[path].add(int(scheduled[17:19]) + 60 * int(scheduled[14:16]))
    for path, seconds in by_job.items():
        first, last = min(seconds), max(seconds)
        assert seconds == {*range(first, last + 1)}, f"{path} was missed, at {now}"
