"""Tests of the requests that both HTTP clients send after closed connections and redirects."""

import socket

import psutil
import pytest

from engine.dispatch import pooling
from engine.dispatch.http import resending
from engine.dispatch.secrets.substitution import Secret
from tests.integration.test_http2 import results, run, submit
from tests.integration.test_http_dispatch import Bench, scripted_target, way
from tests.integration.test_http_targets import GOOD, answer, request_headers_of, serving
from tests.kit.cluster import wait_for
from tests.kit.counting_target import CountingTarget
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
    ("status", "path", "body", "part"),
    [
        (307, "/", '{"license": "${secret:lic}"}', "body"),
        (308, "/", '{"password": "written-out"}', "body"),
        (302, "/?l=" + LICENSE.replace("/", "%2F"), "${secret:lic}", "URL"),
    ],
)
def test_a_redirect_that_would_reveal_a_secret_fails(bench, status, path, body, part):
    result, received = redirected(bench, status, path, body=body)
    assert f"the {part} contains a secret" in result.error
    assert "0f-the-shop" not in result.error + result.trace
    assert (received, result.retry_after_us) == ([], None)


def test_an_object_key_follows_a_redirect(bench):
    result, received = redirected(bench, 307, "/daily-report", body='{"key": "daily-report"}')
    assert (result.error, len(received)) == ("", 1)
