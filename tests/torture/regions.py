"""`python -m tests.torture.regions --minutes 5`: torture test for three-node regions.

Each node has its own network namespace. A region is killed, partitioned or unable to send, and then
healed; meanwhile a job is edited in every live region. At the end all regions must have the same
jobs, and every fire time must have run under one id. Repeats with the same id are counted. The exit
code is 1 if a fire time was missed or ran under two ids.
"""

from __future__ import annotations

import argparse
import random
import sys
import tempfile
import time
from collections import defaultdict
from itertools import product
from pathlib import Path

import httpx

from tests.kit.cluster import Target, job, wait_for
from tests.torture.network import Namespaces
from tests.torture.nodes import KEY, Group, Node

COUNTRIES = {"ap": "SG", "eu": "DE", "us": "US"}
NODES = 3
JOBS = 30
FAULT_S, QUIET_S = 25, 20
PATIENCE_S = 120


class RegionNetwork:
    """One region's part of the network, with its nodes numbered from 0."""

    networked = True

    def __init__(self, ground, first):
        self.ground, self.first, self.sink_host = ground, first, ground.sink_host

    def addresses(self, node):
        return self.ground.addresses(self.first + node)

    def prefix(self, node):
        return self.ground.prefix(self.first + node)


class Regions:
    """Three clusters that run the same jobs."""

    def __init__(self, ground, folder):
        self.ground = ground
        self.first = {name: NODES * index for index, name in enumerate(COUNTRIES)}
        self.groups = {
            name: Group(
                [
                    Node(k, RegionNetwork(ground, first), NODES, folder / f"{name}{k}")
                    for k in range(NODES)
                ]
            )
            for name, first in self.first.items()
        }

    def ask(self, name, method, path, **how):
        """Send a request to a region's leader and return the response data."""
        leader = wait_for(self.groups[name].leader, PATIENCE_S, f"{name} has a leader")
        try:
            return leader.ask(method, path, seconds=30, **how)
        except httpx.HTTPStatusError as error:
            raise AssertionError(error.response.text) from None

    def join(self):
        for name, country in COUNTRIES.items():
            documents = [{"kind": "region", "name": name, "country": country}]
            for other in COUNTRIES.keys() - {name}:
                nodes = ",".join(node.http for node in self.groups[other].nodes)
                server = {"url": f"http://{nodes}", "password": KEY}
                documents += [
                    {"kind": "connection", "name": other, **server},
                    {"kind": "region", "name": other, "connection": other},
                ]
            documents.append({"kind": "placement", "name": "all", "mode": "partition"})
            self.ask(name, "POST", "/api/v1/apply", json={"documents": documents})
        wait_for(lambda: all(self.sees(name) == 3 for name in COUNTRIES), PATIENCE_S, "all agree")

    def sees(self, name):
        statuses = self.ask(name, "GET", "/api/v1/regions/-/status")["regions"]
        return sum(region["state"] in ("active", "returned") for region in statuses)

    def are_equal(self, count):
        """Return whether all regions have the same `count` jobs."""
        job_sets = []
        for name in COUNTRIES:
            jobs = self.ask(name, "GET", "/api/v1/jobs?limit=1000")["jobs"]
            job_sets.append(
                {(document["id"], document["name"], document["description"]) for document in jobs}
            )
        return len(job_sets[0]) == count and job_sets[0] == job_sets[1] == job_sets[2]

    def edit(self, name, number, text):
        """Change a job's description in a region, which may be partitioned."""
        self.ask(name, "PATCH", f"/api/v1/jobs/default/job-{number}", json={"description": text})

    def links(self, name):
        """Return all pairs of a node in this region and a node in another."""
        members = {self.first[name] + k for k in range(NODES)}
        return list(product(members, set(range(NODES * len(COUNTRIES))) - members))


def inject_fault(regions, name, kind):
    """Inject a fault into a region and return a function that heals it."""
    if kind == "killed":
        for node in regions.groups[name].nodes:
            node.kill()
        return lambda: [node.start() for node in regions.groups[name].nodes]
    pairs = regions.links(name)
    if kind == "cut off":
        pairs += [(other, member) for member, other in pairs]
    for pair in pairs:
        regions.ground.cut(*pair)
    return lambda: [regions.ground.join(*pair) for pair in pairs]


def torture(minutes, seed):
    """Run the test and return whether every fire time ran once."""
    dice = random.Random(seed)
    with tempfile.TemporaryDirectory() as folder:
        ground = Namespaces(NODES * len(COUNTRIES))
        regions = sink = None
        try:
            sink = Target(host=ground.sink_host)
            regions = Regions(ground, Path(folder))
            for group in regions.groups.values():
                group.start()
                group.settle()
            regions.join()
            jobs = [
                job(f"job-{k}", f"{sink.url}/{k}", concurrency="allow", schedule="@every 2s")
                for k in range(JOBS)
            ]
            regions.ask("eu", "POST", "/api/v1/jobs/batch", json={"jobs": jobs})
            wait_for(lambda: regions.are_equal(JOBS), PATIENCE_S, "all have the jobs")
            time.sleep(QUIET_S)
            end = time.monotonic() + 60 * minutes
            while time.monotonic() < end:
                name, kind = dice.choice([*COUNTRIES]), dice.choice(("killed", "cut off", "mute"))
                heal, began = inject_fault(regions, name, kind), time.time()
                number = dice.randrange(JOBS)
                for region in COUNTRIES.keys() - ({name} if kind == "killed" else set()):
                    regions.edit(region, number, f"edited in {region} at {began:.0f}")
                time.sleep(FAULT_S)
                heal()
                say(
                    f"{name} was {kind}: no job paused for longer than {silence(sink, began):.1f} s"
                )
                time.sleep(QUIET_S)
            wait_for(lambda: all(regions.sees(name) == 3 for name in COUNTRIES), PATIENCE_S)
            wait_for(lambda: regions.are_equal(JOBS), PATIENCE_S, "all have the same again")
            time.sleep(QUIET_S)
            return judge(sink)
        finally:
            for group in regions.groups.values() if regions else ():
                for node in group.nodes:
                    node.terminate()
            if sink:
                sink.close()
            ground.close()


def silence(sink, began):
    """Return the longest gap in any job's runs since a fault began, in seconds."""
    last, longest = {}, 0.0
    for arrival in list(sink.arrivals):
        if arrival.at > began:
            longest = max(longest, arrival.at - last.get(arrival.path, began))
            last[arrival.path] = arrival.at
    return longest


def judge(sink):
    """Print the numbers of missed and repeated fire times, and return whether they pass."""
    ran = defaultdict(lambda: defaultdict(list))
    for arrival in sink.arrivals:
        ran[arrival.path][arrival.scheduled].append(arrival.key)
    missed = twice = repeats = fires = 0
    for keys_by_time in ran.values():
        seconds = sorted(
            time.mktime(time.strptime(at[:19], "%Y-%m-%dT%H:%M:%S")) for at in keys_by_time
        )
        fires += len(keys_by_time)
        missed += round((seconds[-1] - seconds[0]) / 2) + 1 - len(keys_by_time)
        twice += sum(len({*keys}) > 1 for keys in keys_by_time.values())
        repeats += sum(len(keys) - len({*keys}) for keys in keys_by_time.values())
    say(f"{fires} fire times: {missed} missed, {twice} under two ids, {repeats} sent again")
    return not (missed or twice or len(ran) < JOBS)


def say(line):
    sys.stdout.write(f"{line}\n")
    sys.stdout.flush()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--minutes", type=float, default=5.0)
    parser.add_argument("--seed", type=int, default=1)
    options = parser.parse_args()
    return 0 if torture(options.minutes, options.seed) else 1


if __name__ == "__main__":
    sys.exit(main())
