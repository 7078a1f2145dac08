"""`python -m tests.torture.rolling --times 20`: rolling upgrades of Compose under load.

It needs `docker compose` and the image. It starts the cluster in `data/deploy/compose`, replaces
each container in turn as the manual describes, and reports whether a fire time was lost.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import time
from datetime import datetime
from typing import Final

import httpx

from tests.cluster.job_load import RUN_EVERY_FIRE_TIME, check_nothing_missed
from tests.kit.cluster import ROOT, Target, job, wait_for
from tests.torture.first_login import first_login

COMPOSE: Final = ("docker", "compose", "--file", str(ROOT / "data/deploy/compose/compose.yaml"))
NODES: Final = {
    "chronos-1": "http://127.0.0.1:8081",
    "chronos-2": "http://127.0.0.1:8082",
    "chronos-3": "http://127.0.0.1:8083",
}
URL: Final = NODES["chronos-1"]


def compose(*arguments: str) -> str:
    """Run a Compose command and return its output."""
    return subprocess.run(
        [*COMPOSE, *arguments], check=True, stdout=subprocess.PIPE, text=True
    ).stdout


def replace(node: str) -> None:
    """Recreate a node's container and wait until it is ready."""
    compose("up", "--detach", "--no-deps", "--force-recreate", node)
    try:
        wait_for(lambda: can_serve(node), what=f"{node} is back")
    except AssertionError:
        # logs vanish with the containers
        sys.stderr.write(compose("logs", "--tail", "1000", *NODES))
        raise


def can_serve(node: str) -> bool:
    """Return whether a node is ready. Podman runs health checks only under systemd."""
    try:
        return httpx.get(f"{NODES[node]}/ready", timeout=5).is_success
    except httpx.HTTPError:
        return False


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--times", type=int, default=20, help="how often each node is replaced")
    parser.add_argument("--jobs", type=int, default=50, help="each fires every second")
    parser.add_argument("--host", required=True, help="where containers reach this machine")
    options = parser.parse_args()
    compose("up", "--detach", *NODES)
    wait_for(lambda: all(map(can_serve, NODES)), what="all nodes are up")
    target = Target(host=options.host)
    reads = ("cat", "/var/lib/chronos/admin-password")
    headers = first_login(URL, ([*COMPOSE, "exec", "--no-TTY", node, *reads] for node in NODES))
    jobs = [job(f"j{k}", f"{target.url}/{k}", **RUN_EVERY_FIRE_TIME) for k in range(options.jobs)]
    httpx.post(
        f"{URL}/api/v1/jobs/batch", json={"jobs": jobs}, headers=headers, timeout=60
    ).raise_for_status()
    wait_for(lambda: len(target.arrivals) > options.jobs, what="the first fires")
    for turn in range(options.times):
        for node in NODES:
            replace(node)
        sys.stderr.write(f"{turn + 1}: {len(target.arrivals)} arrivals\n")
    time.sleep(10)  # wait for retries to arrive
    arrivals = list(target.arrivals)
    check_nothing_missed(arrivals, options.jobs)
    late = sorted(
        arrival.at - datetime.fromisoformat(arrival.scheduled).timestamp() for arrival in arrivals
    )
    sent = len({(arrival.path, arrival.scheduled) for arrival in arrivals})
    sys.stdout.write(
        f"{options.times} rolling restarts: {sent} fire times, 0 missed, "
        f"{len(arrivals) - sent} sent again, the latest {late[-1]:.1f} s late, "
        f"99 of 100 within {late[len(late) * 99 // 100]:.2f} s\n"
    )


if __name__ == "__main__":
    main()
