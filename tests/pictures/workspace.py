"""Sample data for the screenshots: a shop, its services and a warehouse outage."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread
from typing import Any, Final
from urllib.parse import urlsplit

from engine.core.clock import SECOND_US, SystemClock, rfc3339
from tests.kit.cluster import Node, wait_for
from tests.kit.features.templates import install_outdated_digest

Document = dict[str, Any]

WAREHOUSE: Final = "warehouse.example.com"
CALLS: Final = {
    WAREHOUSE: ("pick-orders", "print-labels", "restock", "return-parcels", "sync-stock", "weigh"),
    "billing.example.com": ("charge-cards", "send-invoices"),
    "search.example.com": ("index-products",),
}
"""The shop's jobs, by the host that they call."""
LONG_S: Final = 900.0
"""Timeout for steps that take minutes on a busy machine."""
RECENT_RUNS: Final = {
    "heartbeat": (5, 0.01, "success"),
    "invoice-sync": (15, 0.8, "success"),
    "flaky-import": (20, 0.15, "success"),
    "broken-webhook": (45, 1.0, "failed"),
    "slow-report": (60, 2.0, "failed"),
    "long-crawl": (30, 25.0, "success"),
}
"""Interval in seconds, duration in seconds and final status of each demo job."""
ERRORS: Final = {
    "broken-webhook": "HTTP 503",
    "slow-report": "no answer within the job's timeout of 2s",
}

CRONTAB: Final = """\
MAILTO=ops@example.com
25 6 * * *    /usr/local/bin/rotate-logs --keep 14
30 2 * * 1-5  pg_dump shop | gzip > /srv/backup/shop.gz
*/10 * * * *  curl -fsS https://shop.example.com/cache/warm
0 9 31 2 *    /usr/local/bin/never
"""
PAST_RUNS: Final = """\
dag_id,logical_date,start_date,end_date,state,operator
nightly_load,2026-01-31T01:00:00Z,2026-01-31T01:00:02Z,2026-01-31T01:04:30Z,success,bash
nightly_load,2026-02-01T01:00:00Z,2026-02-01T01:00:01Z,2026-02-01T01:04:12Z,success,bash
nightly_load,2026-02-02T01:00:00Z,2026-02-02T01:00:02Z,tomorrow,success,bash
nightly_load,2026-02-03T01:00:00Z,2026-02-03T01:00:02Z,2026-02-03T01:09:40Z,failed,bash
"""


class Services(ThreadingHTTPServer):
    """An HTTP proxy that responds in place of every host that the shop's jobs call."""

    daemon_threads = True

    def __init__(self) -> None:
        super().__init__(("127.0.0.1", 0), _Service)
        self.url = f"http://127.0.0.1:{self.server_address[1]}"
        self.down: set[str] = set()


class _Service(BaseHTTPRequestHandler):
    server: Services

    def do_POST(self) -> None:
        self.rfile.read(int(self.headers.get("Content-Length") or 0))
        is_down = urlsplit(self.path).hostname in self.server.down
        body = b'{"error": "no shelf answers"}' if is_down else b'{"status": "done"}'
        self.send_response(503 if is_down else 200)
        self.send_header("Content-Type", "application/json")
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_: object) -> None:
        pass


@contextmanager
def services() -> Iterator[Services]:
    """Run the mock services for the duration of the context."""
    with Services() as served:
        Thread(target=served.serve_forever, daemon=True).start()
        yield served
        served.shutdown()


def load_sample_data(node: Node) -> None:
    """Load the demo with its history, and the shop."""
    node.request("POST", "/api/v1/demo?history=90d")
    node.request("POST", "/api/v1/history/import", json=_last_hour())
    node.request("POST", "/api/v1/apply", json={"documents": [*_jobs(), *_kinds()]})
    node.request("POST", "/api/v1/calendars", json=_calendar())
    for scope, note in (("job:demo/month-end-close", "the books are open"), ("tag:team:web", "")):
        length = {"from": "2030-01-04T06:00:00Z", "for": "2h"} if not note else {"for": "2h"}
        request = {"scope": scope, "note": note or "the new shop front goes live", **length}
        node.request("POST", "/api/v1/pauses", json=request, headers={"X-Chronos-Actor": "ann"})
    install_outdated_digest(node, "stand-up")


def train_models(node: Node) -> None:
    """Train the models, as "Train now" does, and wait for them."""
    node.request("POST", "/api/v1/models/train", json={})
    wait_for(
        lambda: (
            (status := node.request("GET", "/api/v1/models"))["models"] and not status["training"]
        ),
        LONG_S,
        what="the models are trained",
    )


def _last_hour() -> Document:
    """Return demo runs for the last hour, so that charts have data immediately."""
    now = SystemClock().now_us() // SECOND_US
    runs = []
    for name, (every, takes, status) in RECENT_RUNS.items():
        for due in range(now // every * every - 3600, now - int(takes) - 1, every):
            start = due * SECOND_US + 2_000 + 900 * (due % 7)
            runs.append(
                {
                    "job_name": name,
                    "namespace": "demo",
                    "scheduled_time": rfc3339(due * SECOND_US),
                    "started_at": rfc3339(start),
                    "completed_at": rfc3339(start + int(takes * SECOND_US)),
                    "status": status,
                    "error": ERRORS.get(name, ""),
                }
            )
    return {"label": "last-hour", "executions": runs}


def _jobs() -> Iterator[Document]:
    for host, names in CALLS.items():
        for name in names:
            yield {
                "kind": "job",
                "name": name,
                "namespace": "shop",
                "schedule": "@every 10s",
                "webhook": {
                    "url": f"http://{host}/{name}",
                    "method": "POST",
                    "body": '{"day": "today"}',
                },
                "retry_policy": {"max_attempts": 1},
                "tags": {"team": "shop"},
                "enabled": True,
            }


def _kinds() -> Iterator[Document]:
    yield {"kind": "semaphore", "name": "warehouse", "namespace": "shop", "permits": 3}
    yield {
        "kind": "namespace",
        "name": "shop",
        "title": "The shop",
        "quotas": {"max_jobs": 200, "max_concurrent_jobs": 20},
    }
    yield {"kind": "rate", "name": "all", "service": "gcp/cloud-run"}
    builds = {"service": "aws/fargate", "cpus": 4, "memory": 8_192}
    yield {"kind": "rate", "name": "builds", "jobs": ["demo/*build*"], **builds}
    yield {"kind": "budget", "name": "demo", "amount": 200, "namespaces": ["demo"]}


def _calendar() -> Document:
    return {
        "name": "munich",
        "weekend": ["SAT", "SUN"],
        "country": "DE",
        "subdivision": "BY",
        "dates": ["2026-12-24"],
        "open_dates": ["2026-12-19"],
    }
