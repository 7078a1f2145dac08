"""Tests of HTTP/2 webhooks against a real TLS server that negotiates the version."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from engine.model.runs.execution import AttemptOutcome, AttemptResult
from tests.kit.cluster import wait_for
from tests.kit.engine.http2 import results, run, serving, submit
from tests.kit.engine.http_bench import SECRET, Bench
from tests.kit.servers.http2 import Site

SUCCESS, TIMEOUT = AttemptOutcome.SUCCESS, AttemptOutcome.TIMEOUT


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[tuple[Site, Bench]]:
    with serving(tmp_path, "h2", "http/1.1") as site_and_bench:
        yield site_and_bench


def response_detail(result: AttemptResult) -> dict[str, Any]:
    """Return the details of the trace's `response` step."""
    (detail,) = (detail for kind, _, detail in json.loads(result.trace) if kind == "response")
    return dict(detail)


def test_many_runs_share_one_connection(pair: tuple[Site, Bench]) -> None:
    site, bench = pair
    burst = [f"exe_{number}" for number in range(60)]
    by_run = run(bench, site.url, "exe_first") | run(bench, site.url, *burst)
    assert {result.outcome for result in by_run.values()} == {SUCCESS}
    assert {response_detail(result)["http"] for result in by_run.values()} == {"2"}
    assert {version for version, _, _ in site.seen} == {"2"}
    assert len({caller for _, caller, _ in site.seen}) == 1
    assert sorted(name for _, _, name in site.seen) == sorted(by_run)


def test_a_target_without_http2_is_called_with_http1(tmp_path: Path) -> None:
    with serving(tmp_path, "http/1.1") as (site, bench):
        by_run = run(bench, site.url, *(f"exe_{number}" for number in range(20)))
    assert {result.outcome for result in by_run.values()} == {SUCCESS}
    assert {response_detail(result)["http"] for result in by_run.values()} == {"1.1"}


def test_secrets_are_redacted(pair: tuple[Site, Bench]) -> None:
    site, bench = pair
    sent = {"headers": {"X-Api-Key": SECRET}, "body": json.dumps({"password": SECRET})}
    result = run(bench, site.url, "exe_a", webhook=sent)["exe_a"]
    assert response_detail(result)["headers"]["set-cookie"] == "***"
    assert SECRET not in result.trace


def test_an_unresponsive_connection_is_abandoned(pair: tuple[Site, Bench]) -> None:
    site, bench = pair
    run(bench, site.url, "exe_a")
    site.hold(site.seen[0][1])
    assert run(bench, site.url, "exe_b", timeout="1s")["exe_b"].outcome is TIMEOUT
    assert run(bench, site.url, "exe_c", timeout="10s")["exe_c"].outcome is SUCCESS
    callers = [caller for _, caller, _ in site.seen]
    assert callers[0] == callers[1] != callers[2]


def test_a_slow_response_does_not_close_the_shared_connection(pair: tuple[Site, Bench]) -> None:
    site, bench = pair
    submit(bench, f"{site.url}/held", "exe_slow", timeout="1s")
    wait_for(lambda: site.seen)
    run(bench, site.url, "exe_a")
    assert results(bench, "exe_slow")["exe_slow"].outcome is TIMEOUT
    run(bench, site.url, "exe_b")
    assert len({caller for _, caller, _ in site.seen}) == 1


def test_a_cancelled_or_timed_out_stream_does_not_affect_the_others(
    pair: tuple[Site, Bench],
) -> None:
    site, bench = pair
    run(bench, site.url, "exe_first")
    submit(bench, f"{site.url}/held", "exe_a", "exe_b", "exe_cancelled")
    submit(bench, f"{site.url}/held", "exe_late", timeout="1s")
    wait_for(lambda: len(site.seen) == 5)
    bench.worker.cancel("exe_cancelled")
    assert results(bench, "exe_late")["exe_late"].outcome is TIMEOUT
    site.release()
    by_run = results(bench, "exe_a", "exe_b")
    assert {result.outcome for result in by_run.values()} == {SUCCESS}
    assert len({caller for _, caller, _ in site.seen}) == 1


def test_a_server_restart_neither_loses_nor_duplicates_requests(pair: tuple[Site, Bench]) -> None:
    site, bench = pair
    by_run = run(bench, site.url, "exe_first")
    before = [f"exe_{number}" for number in range(20)]
    submit(bench, f"{site.url}/held", *before)
    wait_for(lambda: len(site.seen) == 1 + len(before))
    site.restart()
    by_run |= results(bench, *before) | run(bench, site.url, "exe_after")
    assert {result.outcome for result in by_run.values()} == {SUCCESS}, {
        result.error for result in by_run.values()
    }
    assert sorted(name for _, _, name in site.seen) == sorted(by_run)


@pytest.mark.slow
def test_an_old_connection_is_replaced_even_while_it_is_busy(
    pair: tuple[Site, Bench], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("engine.dispatch.pooling.AGE_US_MAX", 0)
    site, bench = pair
    submit(bench, f"{site.url}/held", "exe_held", timeout="10m")
    wait_for(lambda: site.seen)

    def uses_another_connection() -> bool:
        run(bench, site.url, f"exe_{len(site.seen)}")
        return site.seen[-1][1] != site.seen[0][1]

    wait_for(uses_another_connection)
    site.release()
    assert results(bench, "exe_held")["exe_held"].outcome is SUCCESS
