"""A plan lowers the peak that a real target measures, on a compressed schedule."""

import json
import threading
import time
from datetime import datetime
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import pytest
from typer.testing import CliRunner

from app.cli.main import app
from tests.kit.cluster import cluster, job, wait_for

pytestmark = [pytest.mark.cluster, pytest.mark.slow]
JOBS, PERIOD_S = 6, 10


@pytest.fixture
def target():
    """Yield the URL of a server that slows under load, and each request's job, period and load."""
    running, received = set(), []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            self.rfile.read(int(self.headers["Content-Length"]))
            running.add(self)
            fire = datetime.fromisoformat(self.headers["X-Chronos-Scheduled-Time"])
            received.append((self.path, int(fire.timestamp()) // PERIOD_S, len(running)))
            time.sleep(0.4 + 0.1 * len(running))
            running.remove(self)
            self.send_response(204)
            self.end_headers()

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield f"http://127.0.0.1:{server.server_address[1]}", received
        server.shutdown()


def test_a_plan_lowers_the_peak_and_every_period_gets_one_run(tmp_path, target):
    url, received = target

    def peak_of_next_periods():
        count = len(received)
        wait_for(lambda: len(received) >= count + 2 * JOBS, 90)
        return max(load for *_, load in received[-JOBS:])

    with cluster(tmp_path, 1) as nodes:
        node = nodes.leader()
        timing = {"schedule": f"*/{PERIOD_S} * * * * *", "window": "7s", "window_start": "fixed"}
        jobs = [job(f"job-{number}", f"{url}/{number}", **timing) for number in range(JOBS)]
        node.request("POST", "/api/v1/jobs/batch", json={"jobs": jobs})
        assert peak_of_next_periods() >= JOBS - 1
        command = f"--url {node.url} insight recommend plan --pin job-3 --apply -o json"
        result = CliRunner().invoke(app, command)
        assert result.exit_code == 0, result.output
        done = json.loads(result.stdout)["applied"]
        assert "default/job-3" not in [moved["job"] for moved in done["changed"]]
        assert peak_of_next_periods() <= JOBS / 2
        (predicted,) = node.request("GET", f"/api/v1/night/{done['batch']}")["predicted"].values()
        assert predicted <= JOBS / 2
        node.request("POST", f"/api/v1/night/{done['batch']}/undo")
        assert peak_of_next_periods() >= JOBS - 1
    for number in range(JOBS):
        periods = sorted(period for path, period, _ in received if path == f"/{number}")
        assert periods == list(range(periods[0], periods[-1] + 1))
