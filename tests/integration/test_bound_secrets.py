"""Tests that a secret restricted to certain hosts is never sent to another host."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from functools import partial
from typing import Any

import pytest
from msgspec import structs

from engine.core.errors import ChronosError
from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.protocols.http import HttpDispatcher
from engine.dispatch.secrets.substitution import Secret
from engine.model.runs.execution import AttemptOutcome
from tests.kit.cluster import wait_for
from tests.kit.engine.http_bench import Bench, request, scripted_target, way
from tests.kit.engine.http_targets import GOOD, answer, serving
from tests.kit.jobs import SECOND

__all__ = ["way"]

VALUE = "s3cr3t-t0ken"
BODY = {"method": "POST", "body": '{"token": "${secret:slack}"}'}


@contextlib.contextmanager
def working(*hosts: str, where: str = "", **settings: Any) -> Iterator[Bench]:
    """Yield a worker with the secret `slack` limited to `hosts`, and `where` unrestricted."""
    secrets = {"default/slack": Secret(VALUE, hosts), "default/where": Secret(where)}

    def opened(name: str) -> Secret:
        if name not in secrets:
            raise ChronosError(f"there is no secret {name}")
        return secrets[name]

    http = partial(HttpDispatcher, settings=HttpSettings(follows_redirects=True, **settings))
    bench = Bench(own={"http": http}, open_secret=opened)
    yield bench
    bench.worker.stop(SECOND)


def elsewhere(url: str) -> str:
    """Return the same URL with a host name that the secret does not allow."""
    return url.replace("127.0.0.1", "localhost")


def test_a_secret_is_sent_to_an_allowed_host() -> None:
    with scripted_target(GOOD) as (url, received), working("127.0.0.1") as bench:
        result = bench.one(webhook=BODY | {"url": url})
    assert result.outcome is AttemptOutcome.SUCCESS
    assert VALUE.encode() in received[0]


def test_a_redirect_to_another_host_fails_without_a_retry() -> None:
    with serving(GOOD) as (other, stolen), working("127.0.0.1") as bench:
        away = answer("307 Moved", f"Location: {elsewhere(other)}/b")
        with scripted_target(answer("307 Moved", "Location: /a"), away) as (url, received):
            result = bench.one(webhook=BODY | {"url": url})
        assert (len(received), stolen) == (2, [])
    assert (result.outcome, result.retry_after_us) == (AttemptOutcome.FAILED, None)
    assert "the body contains a secret" in result.error
    assert "localhost" in result.error


@pytest.mark.parametrize("how", ["a changed URL", "a secret in the host", "a name of its own"])
def test_nothing_is_sent_to_another_host(how: str) -> None:
    with serving(GOOD) as (url, received):
        host = elsewhere(url).removeprefix("http://")
        webhook = {
            "a changed URL": {"url": f"http://{host}/"},
            "a secret in the host": {"url": "http://${secret:where}@127.0.0.1/"},
            "a name of its own": {"url": url, "headers": {"host": "other.test"}},
        }[how]
        with working("127.0.0.1", where=f"{host}/") as bench:
            result = bench.one(webhook=BODY | webhook)
        assert received == []
    assert (result.outcome, result.retry_after_us) == (AttemptOutcome.FAILED, None)
    assert (result.reached, "default/slack" in result.error) == (False, True)
    assert host not in result.error or how == "a changed URL"


@pytest.mark.parametrize("is_moved", [False, True])
def test_a_status_url_cannot_send_the_secret_to_another_host(is_moved: bool) -> None:
    with serving(GOOD) as (other, stolen), working("127.0.0.1") as bench:
        away = f"{elsewhere(other)}/runs"
        with serving(answer("302 There", f"Location: {away}/1")) as (url, received):
            status_url = ("/runs" if is_moved else away) + "/{execution_id}"
            webhook = BODY | {"url": url, "status_url": status_url}
            attempt = request("exe_1", webhook=webhook, guarantee="effect_once")
            execution = structs.replace(attempt.execution, attempt=2, asks_first=True)
            bench.worker.submit([structs.replace(attempt, execution=execution)])
            wait_for(lambda: bench.results)
        assert (len(received), stolen) == (int(is_moved), [])
    (result,) = bench.results
    assert (result.outcome, result.retry_after_us) == (AttemptOutcome.FAILED, None)
    assert "default/slack" in result.error


def test_a_proxy_does_not_bypass_the_host_restriction() -> None:
    with serving(GOOD) as (proxy, received):
        with working("api.test", proxy=proxy, no_proxy="none.test") as bench:
            bench.worker.submit([request("exe_1", webhook=BODY | {"url": "http://other.test/"})])
            wait_for(lambda: bench.results)
            assert received == []
            bench.worker.submit([request("exe_2", webhook=BODY | {"url": "http://api.test/"})])
            wait_for(lambda: len(bench.results) == 2)
        assert received[0].startswith(b"POST http://api.test/ HTTP/1.1")
    assert [result.outcome for result in bench.results] == ["failed", "success"]
