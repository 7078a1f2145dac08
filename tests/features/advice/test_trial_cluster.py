"""A conflict is found, tried and fixed, on a compressed schedule against a real target."""

from __future__ import annotations

import threading
import time
from datetime import datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest

from tests.kit.cluster import cluster, job, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]

JOB = "/api/v1/jobs/default/backup"


@pytest.fixture
def database():
    """Yield the URL of a server with one lock, and the fire times of the backups it received."""
    lock, backups = threading.Lock(), []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            if self.path == "/backup":
                backups.append(self.headers["X-Chronos-Scheduled-Time"])
            with lock:
                time.sleep(0.1 if self.path == "/backup" else 1.5)
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_address[1]}", backups
        server.shutdown()


@pytest.mark.timeout(400)
def test_a_conflict_is_found_tried_and_fixed(tmp_path, database):
    url, backups = database
    with cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        jobs = [
            job("reindex", f"{url}/reindex", schedule="0,3,9,12,18,21,30,33,36,45,48,54 * * * * *"),
            job("backup", f"{url}/backup", schedule="1-58/3 * * * * *", concurrency="allow"),
        ]
        node.request("POST", "/api/v1/jobs/batch", json={"jobs": jobs})
        wait_for(lambda: len(backups) > 21, 120)
        advice = wait_for(lambda: (found := _advice(node))["suggested_schedule"] and found, 90)
        assert "times as long when reindex is running" in advice["why"]
        assert advice["suggested_schedule"] == "2-59/3 * * * * *"
        node.request("POST", f"{JOB}/recommendations/trial", json={"runs": 12})
        wait_for(lambda: not node.request("GET", JOB)["canary"], 200)
        applied = wait_for(lambda: _advice(node)["applied"], what=_advice(node)["last_trial"])
        assert node.request("GET", JOB)["schedule"] == "2-59/3 * * * * *"
    predicted, measured = (applied[f"{kind}_gain"]["time_ms"] for kind in ("predicted", "measured"))
    assert predicted / 3 < measured < 3 * predicted
    periods = sorted(int(datetime.fromisoformat(fire).timestamp()) // 3 for fire in backups)
    assert periods == list(range(periods[0], periods[-1] + 1))


def _advice(node):
    return node.request("GET", f"{JOB}/recommendations")
