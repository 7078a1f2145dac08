"""An event load generator that retries, and a target that counts the events it receives."""

from __future__ import annotations

import http.client
import itertools
import json
import threading
import time
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Final, NamedTuple

from engine.model.connection import connection_of
from tests.kit.cluster import Cluster, wait_for
from tests.kit.servers import PASSWORD, SECRET

BATCH_SIZE: Final = 500
ACCEPTED: Final = 202
TOO_MANY_REQUESTS: Final = 429
HEADERS: Final = {"Content-Type": "application/cloudevents-batch+json"}
MIXED_TYPES: Final = (
    *("seen",) * 50,  # no trigger matches
    *("read",) * 12,  # rejected by the filter
    *("load",) * 25,
    *("moved",) * 8,
    *("changed",) * 2,
    *("placed", "packed"),
    "paid",  # starts one run per event
)
"""Event types, sent in rotation. Over half start no run, and most others are batched."""
IGNORED_TYPES: Final = {"seen", "read"}
TRIGGERS: Final[dict[str, dict[str, object]]] = {
    "read": {"filter": "event.data.n < 0"},
    "load": {"filter": "event.data.n >= 0", "within": "1s", "batch": 1_000},
    "moved": {"debounce": "500ms", "within": "2s", "key": "event.data.customer"},
    "changed": {"throttle": "1s"},
    "placed": {
        "event_types": ["placed", "packed"],
        "sequence": ["event.type == 'placed'", "event.type == 'packed'"],
        "within": "1m",
        "key": "event.data.order",
    },
    "paid": {},
}


class CountingTarget:
    """An HTTP target that records the events that each run delivers."""

    def __init__(self) -> None:
        runs = self.runs = {}  # type: dict[str, bytes]

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_POST(self) -> None:
                body = self.rfile.read(int(self.headers["Content-Length"]))
                runs[self.headers["Idempotency-Key"]] = body
                self.send_response(200)
                self.send_header("Content-Length", "0")
                self.end_headers()

            def log_message(self, *_: object) -> None:
                pass

        class Server(ThreadingHTTPServer):
            daemon_threads = True
            request_queue_size = 1024  # a burst must not overflow the listener's backlog

        self.server = Server(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_address[1]}"
        threading.Thread(target=self.server.serve_forever, daemon=True).start()

    def counts(self) -> Counter[str]:
        """Return the number of runs that delivered each event, by event ID."""
        return Counter(
            event["id"] for body in list(self.runs.values()) for event in json.loads(body)["events"]
        )


@contextmanager
def counting_target() -> Iterator[CountingTarget]:
    """Start a `CountingTarget`, and shut it down on exit."""
    sink = CountingTarget()
    try:
        yield sink
    finally:
        sink.server.shutdown()
        sink.server.server_close()


def create_triggers(nodes: Cluster, url: str) -> None:
    """Create triggers for a job that posts all of its run's events to `url`."""
    job = {"name": "takes", "schedule": "@yearly", "concurrency": "allow"}
    webhook = {"url": url, "method": "POST", "body": '{"events": ${{ events }}}'}
    nodes.leader().request("POST", "/api/v1/jobs", json=job | {"webhook": webhook})
    for name, settings in TRIGGERS.items():
        trigger = {"name": name, "job": "takes", "event_types": [name], **settings}
        nodes.leader().request("POST", "/api/v1/triggers", json=trigger)


def create_broker_trigger(
    nodes: Cluster, options: Mapping[str, str], **gathering: object
) -> dict[str, object]:
    """Create and return a trigger that starts the same job from a broker's messages."""
    server = connection_of(options["url"].replace(f"${{secret:{SECRET}}}", PASSWORD))
    connection = {"name": "messages", "url": server.url}
    connection |= {"username": server.username, "password": server.password}
    nodes.leader().request("POST", "/api/v1/connections", json=connection)
    (topic,) = (options[name] for name in options if name != "url")
    source = {"connection": "messages", "topic": topic}
    trigger = {"name": "messages", "job": "takes"} | source | gathering
    nodes.leader().request("POST", "/api/v1/triggers", json=trigger)
    return trigger


class SendResult(NamedTuple):
    """Statistics of a load run.

    Attributes:
        total: number of events sent that should reach a run.
        late_s: how long after the planned end the last request was accepted.
        waits: seconds until each request was accepted, in ascending order.
        refusals: number of rejected requests by HTTP status; 0 means no response.
    """

    total: int
    late_s: float
    waits: list[float]
    refusals: Counter[int]


def send(
    nodes: Cluster, rate: int, seconds: float, types: Sequence[str] = MIXED_TYPES
) -> SendResult:
    """Send `rate` events per second in batches, retrying each until a node accepts it."""
    total = round(rate * seconds)
    turns = itertools.count()
    waits: list[float] = []
    refusals: Counter[int] = Counter()
    begun = time.monotonic()

    def post(body: bytes) -> int:
        node = nodes.nodes[next(turns) % len(nodes.nodes)]
        with closing(http.client.HTTPConnection(node.http, timeout=30)) as line:
            try:
                line.request("POST", "/api/v1/events", body, HEADERS)
                return line.getresponse().status
            except OSError, http.client.HTTPException:
                return 0

    def one(first: int) -> None:
        time.sleep(max(0.0, begun + first / rate - time.monotonic()))
        body = _body(range(first, min(first + BATCH_SIZE, total)), types)
        since = time.monotonic()
        while (status := post(body)) != ACCEPTED:
            refusals[status] += 1
            time.sleep(1 if status == TOO_MANY_REQUESTS else 0.05)
        waits.append(time.monotonic() - since)

    with ThreadPoolExecutor(32) as pool:
        list(pool.map(one, range(0, total, BATCH_SIZE)))
    late_s = time.monotonic() - begun - seconds
    expected = sum(types[n % len(types)] not in IGNORED_TYPES for n in range(total))
    return SendResult(expected, late_s, sorted(waits), refusals)


def _body(numbers: range, types: Sequence[str]) -> bytes:
    events = [
        {
            "specversion": "1.0",
            "id": f"e{n}",
            "source": "/load",
            "type": types[n % len(types)],
            "data": {"n": n, "order": (n + 1) // 2, "customer": n // 100 % 10, "total": "99.95"},
        }
        for n in numbers
    ]
    return json.dumps(events).encode()


def check_exactly_once(sink: CountingTarget, total: int) -> None:
    """Check that each event is delivered by exactly one run.

    Raises:
        AssertionError: an event was lost or delivered by several runs.
    """
    wait_for(lambda: len(sink.counts()) >= total, what="all events")
    counts = sink.counts()
    assert (len(counts), max(counts.values())) == (total, 1)
