"""Tests of the requests that both HTTP clients send after closed connections and redirects."""

import socket
import threading
from contextlib import contextmanager, suppress

import psutil
import pytest

from engine.dispatch import pooling
from engine.dispatch.http import resending
from engine.dispatch.secrets.substitution import Secret
from tests.kit.cluster import wait_for
from tests.kit.counting_target import CountingTarget
from tests.kit.engine.http2 import results, run, submit
from tests.kit.engine.http_bench import Bench, scripted_target, way
from tests.kit.engine.http_targets import GOOD, answer, request_headers_of, serving
from tests.kit.jobs import SECOND

__all__ = ["way"]

LICENSE = "l1cense/0f-the-shop"


@pytest.fixture
def bench(way):
    instance = Bench(open_secret=lambda _: Secret(LICENSE))
    yield instance
    instance.worker.stop(SECOND)


@pytest.fixture
def target():
    with CountingTarget() as server:
        yield server


@pytest.mark.parametrize("idle", [1, 6])
@pytest.mark.parametrize(
    ("attempts", "is_late", "sends"), [(1, False, 1), (3, True, 1), (3, False, 2)]
)
def test_a_crashing_handler_runs_as_often_as_recorded(
    bench, target, monkeypatch, idle, attempts, is_late, sends
):
    others = [f"exe_{number}" for number in range(idle)]
    submit(bench, f"{target.url}/held", *others)
    wait_for(lambda: len(target.started) == idle)
    target.release.set()
    results(bench, *others)
    if is_late:
        monkeypatch.setattr(resending, "CROSSING_US_MAX", -SECOND)
    policy = {"max_attempts": attempts}
    result = run(bench, f"{target.url}/crash", "exe_a", retry_policy=policy)["exe_a"]
    assert result.error.startswith("the server closed without an answer")
    assert result.is_in_doubt
    assert target.started["exe_a"] == sends == 1 + result.trace.count('"resent":true')


def test_a_waiting_request_has_keepalive(bench, target):
    submit(bench, f"{target.url}/held", "exe_a")
    wait_for(lambda: target.started)
    connections = psutil.Process().net_connections("tcp")
    (descriptor,) = {found.fd for found in connections if found.raddr == target.server_address}
    with socket.fromfd(descriptor, socket.AF_INET, socket.SOCK_STREAM) as sock:
        for level, option, value in pooling.KEEPALIVE_OPTIONS:
            assert sock.getsockopt(level, option) == value


def test_a_wrong_content_length_does_not_cut_the_body(bench):
    with scripted_target(GOOD) as (url, received):
        bench.one(webhook={"url": url, "headers": {"Content-Length": "5"}, "body": "0123456789"})
    assert request_headers_of(received[0])["Content-Length"] == "10"


def test_nothing_of_a_request_carries_over_to_the_next(bench):
    early = {"method": "PUT", "body": "early", "headers": {"X-Early": "1"}}
    webhooks = [early, *({"method": name, "body": ""} for name in ("HEAD", "DELETE", "POST"))]
    responses = [answer("200 OK", "X-Early: 1", body=b"early"), answer("200 OK"), GOOD, GOOD]
    with scripted_target(*responses) as (url, received):
        ended = [
            run(bench, url, f"exe_{n}", webhook=webhook, guarantee="at_most_once")[f"exe_{n}"]
            for n, webhook in enumerate(webhooks)
        ]
    assert [raw.split()[0] for raw in received] == [b"PUT", b"HEAD", b"DELETE", b"POST"]
    lengths = [request_headers_of(raw).get("Content-Length") for raw in received]
    assert lengths == ["5", None, None, "0"]
    assert [result.response for result in ended] == ["early", "", "ok", "ok"]
    assert "early" not in (str(received[1:]) + str(ended[1:])).lower()


def redirected(bench, status, path="/", **webhook):
    """Return the result of a redirect to another origin, and the requests received there."""
    with (
        serving(GOOD) as (other, received),
        scripted_target(answer(f"{status} Moved", f"Location: {other}{path}")) as (url, _),
    ):
        return bench.one(webhook={"url": url, "follow_redirects": True, **webhook}), received


@pytest.mark.parametrize("status", [302, 307])
def test_secret_headers_and_the_host_do_not_follow_a_redirect(bench, status):
    headers = {"X-License": "v1 ${secret:lic}", "Host": "shop.example", "X-Team": "data"}
    result, (request,) = redirected(bench, status, headers=headers)
    assert result.error == ""
    assert b"X-Team: data" in request
    assert LICENSE.encode() not in request
    assert b"shop.example" not in request


@pytest.mark.parametrize(
    ("status", "body"),
    [(307, '{"license": "${secret:lic}"}'), (308, '{"password": "written-out"}')],
)
def test_a_redirect_that_would_reveal_a_secret_fails(bench, status, body):
    result, received = redirected(bench, status, body=body)
    assert "the body contains a secret" in result.error
    assert "0f-the-shop" not in result.error + result.trace
    assert (received, result.retry_after_us) == ([], None)


def test_a_location_is_followed_although_the_target_put_a_secret_in_it(bench):
    path = "/?l=" + LICENSE.replace("/", "%2F")
    result, (request,) = redirected(bench, 302, path, body="${secret:lic}")
    assert (result.error, request.split()[1].decode()) == ("", path)
    assert "0f-the-shop" not in result.trace


def test_a_secret_follows_a_redirect_to_one_of_its_hosts(way):
    bench = Bench(open_secret=lambda _: Secret(LICENSE, hosts=("127.0.0.1",)))
    try:
        secret = "${secret:lic}"
        result, (request,) = redirected(bench, 307, body=secret, headers={"X-License": secret})
    finally:
        bench.worker.stop(SECOND)
    assert (result.error, request_headers_of(request)["X-License"]) == ("", LICENSE)


def test_an_object_key_follows_a_redirect(bench):
    result, received = redirected(bench, 307, "/daily-report", body='{"key": "daily-report"}')
    assert (result.error, len(received)) == ("", 1)


@pytest.mark.parametrize(
    ("method", "size", "whole_response", "outcome"),
    [
        ("GET", 2 << 20, None, "success"),
        ("GET", 2 << 20, True, "timeout"),
        ("POST", 2 << 20, None, "timeout"),
        ("GET", 10, None, "timeout"),
        ("GET", 10, False, "success"),
    ],
)
def test_the_status_of_a_stream_decides_at_the_timeout(
    bench, method, size, whole_response, outcome
):
    webhook = {"method": method, "body": "", "whole_response": whole_response}
    for timeout in ("300ms", "20s"):  # a busy machine may not receive enough in the shorter time
        with stream(size) as url:
            job = {"webhook": webhook | {"url": url}, "timeout": timeout}
            result = run(bench, url, f"exe_{timeout}", **job)[f"exe_{timeout}"]
        if result.outcome == outcome:
            break
    assert result.outcome == outcome


def test_a_download_that_stalls_before_its_declared_length_times_out(bench):
    with stream(2 << 20, b"Content-Length: 8388608\r\n") as url:
        job = {"webhook": {"method": "GET", "body": "", "url": url}, "timeout": "1s"}
        assert run(bench, url, "exe_1", **job)["exe_1"].outcome == "timeout"


def test_a_job_can_read_only_the_start_of_a_response(bench):
    with stream(10_000) as url:
        result = bench.one(webhook={"url": url, "whole_response": False}, timeout="1h")
    assert (result.error, result.response) == ("", "x" * 4096)


@contextmanager
def stream(size, headers=b""):
    """Serve one response that stops after `size` bytes, and never ends."""

    def serve():
        with suppress(OSError), server.accept()[0] as connection:
            connection.recv(65536)
            connection.sendall(b"HTTP/1.1 200 OK\r\n" + headers + b"\r\n" + b"x" * size)
            while connection.recv(65536):
                pass

    with socket.create_server(("127.0.0.1", 0)) as server:
        threading.Thread(target=serve, daemon=True).start()
        yield f"http://127.0.0.1:{server.getsockname()[1]}"
