"""Tracks many Kubernetes Jobs at once, through a leader change and an outage of the API."""

from __future__ import annotations

import fcntl
import json
import tempfile
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from tests.bench.table import Row
from tests.kit.cluster import Cluster, wait_for
from tests.kit.kubernetes_jobs import Site, open_site


def kubernetes_jobs(count: int, outage_s: float) -> Iterator[Row]:
    """Each pod waits for a lock. Half of them end during the outage, and ten are cancelled."""
    with tempfile.TemporaryDirectory() as name:
        folder = Path(name)
        nodes, config = Cluster(folder, 3), folder / "config.yaml"
        config.write_text(
            json.dumps({"dispatcher": {"concurrency": {"max_concurrent_jobs": 2 * count}}})
        )
        for node in nodes.nodes:
            node.flags = ("--config", str(config))
        with open_site(folder, nodes) as site:
            yield from _measure(site, folder, count, outage_s)


def _measure(site: Site, folder: Path, count: int, outage_s: float) -> Iterator[Row]:
    kubelet, runs = site.kubernetes.kubelet, []
    fields = {"concurrency": "allow", "timeout": "1h", "guarantee": "at_most_once"}
    with (folder / "early").open("w") as early, (folder / "late").open("w") as late:
        for name, lock in (("early", early), ("late", late)):
            fcntl.flock(lock, fcntl.LOCK_EX)
            command = ["flock", "--shared", lock.name, "echo", "done"]
            runs.append(site.start(name, {"image": "any", "command": command}, **fields))
            runs.extend(site.trigger(name) for _ in range(count // 2 - 1))
            wait_for(lambda: len(kubelet.processes) == len(runs), 600)
            time.sleep(10)
            yield Row(
                f"connections with {len(runs):,} running Jobs, logs included",
                str(site.relay.open_connections),
            )
        site.nodes.leader().kill()
        site.nodes.leader()
        site.relay.cut()
        early.close()
        time.sleep(outage_s)
        site.relay.open()
        cancelled = runs[-10:]
        for run in cancelled:
            site.api("POST", f"executions/{run}/cancel")
            site.ended(run)
    ended = {run: site.ended(run) for run in runs}
    results = Counter((run["status"], run["response"] or "") for run in ended.values())
    correct = results["success", "done\n"] + sum(
        ended[run]["status"] == "cancelled" for run in cancelled
    )
    unfinished = [job for job in site.kubernetes.jobs() if not job["status"].get("completionTime")]
    yield Row(f"of {count:,} runs, with the right status and output", f"{correct:,}")
    yield Row("started twice", str(sum(site.starts(run) > 1 for run in runs)))
    yield Row("Jobs or pods left running", str(len(unfinished) + len(kubelet.processes)))
