"""Tests that egress policies apply to host names, addresses and redirects."""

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
from tests.kit.cluster import wait_for
from tests.kit.engine.http_bench import Bench, request, scripted_target, way
from tests.kit.engine.http_targets import GOOD, answer, serving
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
def test_a_host_is_denied_by_its_name_or_resolved_address(reach: EgressPolicy, reason: str) -> None:
    with serving(GOOD) as (url, received), working(reach) as bench:
        result = bench.one(webhook={"url": url.replace("127.0.0.1", "localhost")})
        assert received == []
    assert (result.outcome, result.retry_after_us, result.reached) == (FAILED, None, False)
    assert reason in result.error, result.error


def test_an_allowed_host_can_be_called_repeatedly() -> None:
    reach = EgressPolicy("etl", allowed=("localhost",), denied=("10.0.0.0/8",))
    with serving(GOOD) as (url, received), working(reach) as bench:
        for k in range(3):
            webhook = {"url": url.replace("127.0.0.1", "localhost")}
            bench.worker.submit([request(f"exe_{k}", webhook=webhook)])
            wait_for(lambda count=k + 1: len(bench.results) == count)
    assert {result.outcome for result in bench.results} == {SUCCESS}, bench.results[0].error
    assert len(received) == 3


def test_a_redirect_cannot_bypass_the_policy() -> None:
    with serving(GOOD) as (other_url, received):
        away = f"Location: {other_url.replace('127.0.0.1', 'localhost')}/b"
        with (
            scripted_target(answer("302 Found", away)) as (url, _),
            working(EgressPolicy("etl", denied=("localhost",)), follows_redirects=True) as bench,
        ):
            result = bench.one(webhook={"url": url})
        assert received == []
    assert (result.outcome, result.retry_after_us) == (FAILED, None)
    assert "localhost" in result.error


def test_the_policy_also_applies_to_pooled_connections() -> None:
    """Pooled connections are shared between namespaces that have different policies."""
    with serving(GOOD) as (url, received), working(EgressPolicy("etl", denied=("::1",))) as bench:
        named = url.replace("127.0.0.1", "localhost")
        bench.worker.submit([request("exe_1", webhook={"url": named})])
        wait_for(lambda: len(bench.results) == 1)
        bench.worker._resolver._reach_of = lambda _: EgressPolicy(
            "other", denied=("127.0.0.0/8", "::1")
        )
        bench.worker.submit([request("exe_2", webhook={"url": named})])
        wait_for(lambda: len(bench.results) == 2)
    assert [result.outcome for result in bench.results] == [SUCCESS, FAILED], bench.results
    assert len(received) == 1
    assert "127.0.0.0/8" in bench.results[1].error


@pytest.mark.parametrize("way", ["plain"], indirect=True)
def test_a_proxied_request_is_checked_by_host_name_only() -> None:
    reach = EgressPolicy("etl", allowed=("far.example",), denied=("127.0.0.0/8",))
    with serving(GOOD) as (proxy, proxied), working(reach, proxy=proxy) as bench:
        for k, url in enumerate(("http://far.example/", "http://near.example/")):
            bench.worker.submit([request(f"exe_{k}", webhook={"url": url})])
            wait_for(lambda count=k + 1: len(bench.results) == count)
        bench.worker.submit([request("exe_3", webhook={"url": proxy})])  # never proxied
        wait_for(lambda: len(bench.results) == 3)
    assert [result.outcome for result in bench.results] == [SUCCESS, FAILED, FAILED]
    assert len(proxied) == 1
