"""A namespace that may not call everything: by name, by address, and after redirects."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from functools import partial
from typing import Any

import pytest

from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.protocols.http import HttpDispatcher
from engine.model.egress import EgressPolicy
from engine.model.runs.execution import AttemptOutcome
from tests.integration.test_http_dispatch import Bench, request, speaking, way
from tests.integration.test_http_targets import GOOD, answer, serving
from tests.kit.cluster import wait_for
from tests.kit.jobs import SECOND

__all__ = ["way"]

SUCCESS, FAILED = AttemptOutcome.SUCCESS, AttemptOutcome.FAILED


@contextlib.contextmanager
def working(reach: EgressPolicy, **settings: Any) -> Iterator[Bench]:
    http = partial(HttpDispatcher, settings=HttpSettings(**settings))
    bench = Bench(own={"http": http}, reach=reach)
    yield bench
    bench.worker.stop(SECOND)


@pytest.mark.parametrize(
    ("reach", "reason"),
    [
        (EgressPolicy("etl", denied=("127.0.0.0/8", "::1")), "by 127.0.0.0/8"),
        (EgressPolicy("etl", denied=("localhost",)), "by localhost"),
        (EgressPolicy("etl", allowed=("example.com",)), "is not among the hosts"),
        (EgressPolicy("etl", allowed=("10.0.0.0/8",)), "is not among the hosts"),
    ],
)
def test_a_name_is_refused_by_what_it_leads_to(reach: EgressPolicy, reason: str) -> None:
    with serving(GOOD) as (url, heard), working(reach) as bench:
        result = bench.one(webhook={"url": url.replace("127.0.0.1", "localhost")})
        assert heard == []
    assert (result.outcome, result.retry_after_us, result.reached) == (FAILED, None, False)
    assert reason in result.error, result.error


def test_what_is_allowed_is_called_also_again() -> None:
    reach = EgressPolicy("etl", allowed=("localhost",), denied=("10.0.0.0/8",))
    with serving(GOOD) as (url, heard), working(reach) as bench:
        for k in range(3):
            webhook = {"url": url.replace("127.0.0.1", "localhost")}
            bench.worker.submit([request(f"exe_{k}", webhook=webhook)])
            wait_for(lambda count=k + 1: len(bench.results) == count)
    assert {one.outcome for one in bench.results} == {SUCCESS}, bench.results[0].error
    assert len(heard) == 3


def test_no_redirect_leads_out() -> None:
    with serving(GOOD) as (other, heard):
        away = f"Location: {other.replace('127.0.0.1', 'localhost')}/b"
        with (
            speaking(answer("302 Found", away)) as (url, _),
            working(EgressPolicy("etl", denied=("localhost",)), follows_redirects=True) as bench,
        ):
            result = bench.one(webhook={"url": url})
        assert heard == []
    assert (result.outcome, result.retry_after_us) == (FAILED, None)
    assert "localhost" in result.error


def test_a_connection_that_others_opened_is_asked_about() -> None:
    """Kept connections are shared; what one namespace may call, another may not."""
    with serving(GOOD) as (url, heard), working(EgressPolicy("etl", denied=("::1",))) as bench:
        named = url.replace("127.0.0.1", "localhost")
        bench.worker.submit([request("exe_1", webhook={"url": named})])
        wait_for(lambda: len(bench.results) == 1)
        bench.worker._resolver._reach_of = lambda _: EgressPolicy(
            "other", denied=("127.0.0.0/8", "::1")
        )
        bench.worker.submit([request("exe_2", webhook={"url": named})])
        wait_for(lambda: len(bench.results) == 2)
    assert [one.outcome for one in bench.results] == [SUCCESS, FAILED], bench.results
    assert len(heard) == 1
    assert "127.0.0.0/8" in bench.results[1].error


@pytest.mark.parametrize("way", ["plain"], indirect=True)
def test_through_a_proxy_a_name_is_judged_and_its_address_is_the_proxy_s_matter() -> None:
    reach = EgressPolicy("etl", allowed=("far.example",), denied=("127.0.0.0/8",))
    with serving(GOOD) as (proxy, asked), working(reach, proxy=proxy) as bench:
        for k, url in enumerate(("http://far.example/", "http://near.example/")):
            bench.worker.submit([request(f"exe_{k}", webhook={"url": url})])
            wait_for(lambda count=k + 1: len(bench.results) == count)
        bench.worker.submit([request("exe_3", webhook={"url": proxy})])  # never proxied
        wait_for(lambda: len(bench.results) == 3)
    assert [one.outcome for one in bench.results] == [SUCCESS, FAILED, FAILED]
    assert len(asked) == 1
