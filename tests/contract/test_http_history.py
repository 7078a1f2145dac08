"""A real node's history agrees with the work of an HTTP target behind a relay and nginx."""

from contextlib import closing
from secrets import token_hex
from urllib.parse import unquote

import pytest

from tests.kit.certificates import Authority
from tests.kit.cluster import HTTP, PATIENCE_S, Cluster, job, wait_for
from tests.kit.counting_target import CountingTarget
from tests.kit.engine.http2 import results, run, submit
from tests.kit.engine.http_targets import working
from tests.kit.loop import Loop
from tests.kit.relay import Relay
from tests.kit.servers.nginx import REQUESTS_PER_CONNECTION, Nginx

pytestmark = [pytest.mark.slow, pytest.mark.external]


@pytest.fixture(scope="module")
def authority(tmp_path_factory):
    return Authority(tmp_path_factory.mktemp("certificates"))


@pytest.fixture(scope="module")
def node(tmp_path_factory, authority):
    folder = tmp_path_factory.mktemp("node")
    settings = folder / "chronos.yaml"
    settings.write_text(f"dispatcher: {{http: {{ca_file: {authority.file}}}}}")
    nodes = Cluster(folder, 1)
    nodes.nodes[0].flags = ["--config", str(settings)]
    try:
        yield nodes.start().leader()
    finally:
        nodes.stop()


@pytest.fixture
def target():
    with CountingTarget() as server:
        yield server


@pytest.fixture
def nginx(tmp_path, target, authority):
    server = Nginx(tmp_path, target.server_port, authority.issue("nginx")).start()
    yield server
    server.stop()


@pytest.fixture(params=["http", "https"])
def route(request, nginx):
    """A relay in front of nginx, and its URL."""
    with closing(Loop()) as loop:
        relay = Relay(loop, nginx.port if request.param == "http" else nginx.http2_port)
        yield relay, f"{request.param}://127.0.0.1:{relay.port}"
        relay.cut()


def trigger(node, url, attempts=3, **fields):
    policy = {"max_attempts": attempts, "initial_interval": "10ms"}
    document = job(f"j{token_hex(8)}", url, schedule="@yearly", retry_policy=policy, **fields)
    created = node.request("POST", "/api/v1/jobs", json=document)
    return node.request("POST", f"/api/v1/jobs/{created['id']}/trigger")["id"]


def recorded(node, run_id):
    """Wait for a run to end, and return its status and number of attempts."""

    def ended():
        row = node.request("GET", f"/api/v1/executions/{run_id}")
        return row["status"] in ("success", "failed") and (row["status"], row["attempts"])

    return wait_for(ended)


def test_a_handler_with_a_long_response_finishes(node, target, route):
    run_id = trigger(node, f"{route[1]}/megabytes/40")
    assert recorded(node, run_id) == ("success", 1)
    wait_for(lambda: target.started[run_id] == target.finished[run_id] == 1)


@pytest.mark.parametrize(("attempts", "status"), [(1, "failed"), (2, "success")])
def test_each_send_after_a_reset_is_an_attempt(node, target, route, attempts, status):
    relay, url = route
    assert recorded(node, trigger(node, url)) == ("success", 1)
    run_id = trigger(node, f"{url}/held", attempts)
    wait_for(lambda: target.started[run_id])
    target.release.wait(0.7)  # longer than a close that crosses the request can take
    relay.reset()
    target.release.set()
    assert recorded(node, run_id) == (status, attempts)
    assert target.started[run_id] == attempts


def test_a_retry_avoids_a_dropped_connection(node, target, route):
    relay, url = route
    assert recorded(node, trigger(node, url)) == ("success", 1)
    relay.drop()
    run_id = trigger(node, url, 10, timeout="1s")
    status, attempts = recorded(node, run_id)
    assert status == "success"
    assert 1 <= target.started[run_id] < attempts


@pytest.mark.parametrize("limit_us", [-1, 60_000_000], ids=["late", "at once"])
def test_requests_that_goaway_refuses_are_resent(target, nginx, authority, monkeypatch, limit_us):
    monkeypatch.setattr("engine.dispatch.http.resending.CROSSING_US_MAX", limit_us)
    names = [f"exe_{number}" for number in range(REQUESTS_PER_CONNECTION + 10)]
    with closing(Loop()) as loop, working(ca_file=authority.file) as bench:
        relay = Relay(loop, nginx.http2_port)
        url = f"https://127.0.0.1:{relay.port}"
        run(bench, url, "exe_first")
        relay.stall(requests=False)
        submit(bench, url, *names)
        run(bench, f"https://127.0.0.1:{nginx.http2_port}", "exe_after_the_others_were_sent")
        relay.resume()
        ended = results(bench, *names).values()
        relay.cut()
    assert {result.error for result in ended} == {""}
    assert any('"resent":true' in result.trace for result in ended)
    assert {target.started[name] for name in names} == {1}


def test_saving_a_header_that_chronos_sets_gives_a_warning(node, target):
    document = job("own-key", target.url, schedule="@yearly")
    document["webhook"]["headers"] = {"Idempotency-Key": "mine"}
    response = HTTP.post(f"{node.url}/api/v1/jobs", json=document, timeout=PATIENCE_S)
    assert response.is_success
    assert "Chronos sets Idempotency-Key itself" in unquote(str(response.headers))
