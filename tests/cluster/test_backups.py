"""Three real nodes are copied to a bucket while jobs run and the leader dies."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from app.backups.asked import Place
from app.backups.restoring import restore
from app.backups.storage import Storage
from engine.core.clock import SystemClock
from engine.history.store import History
from tests.cluster.jobs_at_work import start_jobs, stop_jobs
from tests.kit.certificates import Authority
from tests.kit.cluster import Cluster, cluster, target, wait_for
from tests.kit.servers.ministack import KEY, REGION, SECRET, Ministack

pytestmark = [pytest.mark.cluster, pytest.mark.external]
PLACE = "backups/chronos"
STATUS = "/api/v1/backups/night/-/status"


def copied(nodes: Cluster) -> Any:
    """Have the cluster copied now; how the backup is once the copy was compared."""
    before = nodes.leader().request("GET", STATUS)["checked_at"]
    nodes.leader().request("POST", "/api/v1/backups/night/-/run", json={})

    def kept() -> Any:
        found = nodes.leader().request("GET", STATUS)
        return found["checked_at"] != before and found

    found = wait_for(kept, what="a copy that was compared")
    assert (found["state"], found["fault"]) == ("kept", "")
    return found


def test_what_is_put_back_equals_the_nodes_that_kept_running(tmp_path: Path) -> None:
    stack = Ministack(tmp_path, Authority(tmp_path / "tls").issue("aws")).start()
    url = f"http://127.0.0.1:{stack.port}"
    where = {"LocationConstraint": REGION}
    stack.client("s3").create_bucket(Bucket="backups", CreateBucketConfiguration=where)
    server = {"url": url, "auth": "aws", "username": KEY, "password": SECRET}
    try:
        with target() as sink, cluster(tmp_path, 3) as nodes:
            leader = nodes.leader()
            s3 = {"name": "s3", "scope": f"{REGION}/s3", **server}
            leader.request("POST", "/api/v1/connections", json=s3)
            night = {"name": "night", "place": PLACE, "connection": "s3"}
            leader.request("POST", "/api/v1/backups", json=night)
            start_jobs(nodes, sink.url)
            begun = copied(nodes)["since"]
            leader = nodes.leader()
            leader.kill()
            assert copied(nodes)["since"] == begun
            stop_jobs(nodes)
            copied(nodes)
            wait_for(nodes.settled, what="the others at the same index")
            kept_running = nodes.up()[0].data_dir
        place = Place(path=PLACE, endpoint=url, region=REGION, key=KEY, secret=SECRET)
        restored = restore(Storage(place, tmp_path), tmp_path / "restored")
    finally:
        stack.stop()
    hashes = {
        history_hash(folder, restored.entry) for folder in (kept_running, tmp_path / "restored")
    }
    assert len(hashes) == 1


def history_hash(data_dir: Path, upto: int) -> str:
    history = History(data_dir, node="reader", clock=SystemClock(), export_every_s=0)
    history.start()
    try:
        assert history.watermark >= upto
        return history.content_hash(upto)
    finally:
        history.stop()
