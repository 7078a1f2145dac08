"""`python -m tests.torture.restored --jobs 1000`: verify a backup taken under load."""

from __future__ import annotations

import argparse
import json
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

from app.features.backups.messages import StorageLocation
from app.features.backups.restore import restore
from app.features.backups.storage import Storage
from tests.cluster.job_load import RUN_EVERY_FIRE_TIME
from tests.kit.cluster import Cluster, Node, Target, job, wait_for
from tests.kit.features.backups import history_hash

COPIES = 3
WATCHED_S = 5


def main() -> None:
    """Back up a busy node, kill it, restore the backup and compare the histories."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--jobs", type=int, default=1_000, help="fires a second")
    jobs = parser.parse_args().jobs
    with tempfile.TemporaryDirectory() as name:
        folder, sink = Path(name), Target()
        nodes = Cluster(folder, 1)
        (node,) = nodes.nodes
        config = folder / "node.json"
        config.write_text(json.dumps({"cluster": {"backup_folders": [name]}}))
        node.flags = ("--config", str(config))
        nodes.start()
        documents = [job(f"j{k}", f"{sink.url}/{k}", **RUN_EVERY_FIRE_TIME) for k in range(jobs)]
        node.request("POST", "/api/v1/jobs/batch", json={"jobs": documents})
        location = f"{name}/backups/chronos"
        node.request("POST", "/api/v1/backups", json={"name": "night", "place": location})
        for _ in range(COPIES):
            began, seen = time.monotonic(), len(sink.arrivals)
            back_up(node)
            took = time.monotonic() - began
            say(f"copied in {took:.1f} s, {(len(sink.arrivals) - seen) / took:.0f} fires/s")
            time.sleep(WATCHED_S)
        node.kill()
        restored = restore(Storage(StorageLocation(path=location), folder), folder / "restored")
        folders = (node.data_dir, folder / "restored")
        is_equal = len({history_hash(directory, restored.entry) for directory in folders}) == 1
        say(f"{restored}: {'equal' if is_equal else 'DIFFERENT'}")


def say(line: str) -> None:
    sys.stdout.write(f"{line}\n")


def back_up(node: Node) -> None:
    """Start a backup and wait until it has been verified."""

    def status() -> Any:
        return node.request("GET", "/api/v1/backups/night/-/status")["checked_at"]

    before = status()
    node.request("POST", "/api/v1/backups/night/-/run", json={})
    wait_for(lambda: status() != before, what="a copy that was compared")


if __name__ == "__main__":
    main()
