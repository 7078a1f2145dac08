"""Tests of targets that respond 202 and are polled for completion, over real sockets."""

from __future__ import annotations

import gzip
import json
from collections.abc import Callable, Iterator
from typing import Any

import pytest
from msgspec import UNSET, structs

from engine.core.clock import SystemClock
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.worker import Worker
from engine.model.runs.execution import AttemptOutcome, AttemptResult, Lease
from tests.kit.cluster import wait_for
from tests.kit.engine.http_bench import request, scripted_target, way
from tests.kit.engine.http_targets import answer
from tests.kit.features.workers import TOKEN, ReversingCallbacks
from tests.kit.jobs import SECOND

__all__ = ["way"]


def test_an_accepted_attempt_stays_open_until_its_status_reports_completion() -> None:
    results: list[AttemptResult] = []
    worker = Worker(
        limits=WorkerLimits(),
        clock=SystemClock(),
        may_send=lambda: True,
        on_results=results.extend,
        resolver=Resolver(callbacks=ReversingCallbacks()),
    )
    worker.start()
    try:
        body = f"echo {TOKEN}".encode()
        head = b"HTTP/1.1 202 Accepted\r\nLocation: /runs/7\r\nRetry-After: 1\r\n"
        accepted = head + b"Content-Length: %d\r\n\r\n%b" % (len(body), body)
        with scripted_target(accepted) as (url, received):
            webhook: Any = {"url": f"{url}/run", "accepted": {"timeout": "1h"}}
            first = request("exe_1", webhook=webhook)
            worker.submit([first])
            wait_for(lambda: results)
        (begun,) = results
        assert f"X-Chronos-Token: {TOKEN}".encode() in received[0]
        assert begun.lease is not UNSET
        assert begun.lease.status_url == f"{url}/runs/7"[::-1]
        assert TOKEN not in begun.trace + begun.response, "its target answered with it"
        done = b"HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nwell"
        with scripted_target(done) as (status, received):
            lease = structs.replace(begun.lease, status_url=f"{status}/runs/7"[::-1])
            execution = structs.replace(first.execution, lease=lease)
            worker.submit([structs.replace(first, execution=execution)])
            wait_for(lambda: len(results) > 1)
        assert received[0].startswith(b"GET /runs/7 HTTP/1.1\r\n")
        ended = results[1]
        assert (ended.outcome, ended.response) == (AttemptOutcome.SUCCESS, "well")
        assert ended.lease is UNSET
        assert json.loads(ended.trace)
    finally:
        worker.stop(SECOND)


@pytest.fixture
def send() -> Iterator[Callable[[Request], AttemptResult]]:
    """Yield a function that sends a request through a worker and returns its result."""
    results: list[AttemptResult] = []
    worker = Worker(
        limits=WorkerLimits(),
        clock=SystemClock(),
        may_send=lambda: True,
        on_results=results.extend,
        resolver=Resolver(callbacks=ReversingCallbacks()),
    )

    def send(attempt: Request) -> AttemptResult:
        worker.submit([attempt])
        wait_for(lambda: results)
        return results.pop()

    worker.start()
    yield send
    worker.stop(SECOND)


def poll(send, response: bytes, *, expects_state=False, **webhook: Any) -> AttemptResult:
    """Poll the status of an accepted attempt once and return the result."""
    with scripted_target(response) as (url, _):
        first = request("exe_1", webhook={"url": url, "accepted": {"timeout": "1h"}, **webhook})
        lease = Lease(status_url=f"{url}/7"[::-1], expects_state=expects_state)
        execution = structs.replace(first.execution, lease=lease)
        return send(structs.replace(first, execution=execution))


def status_document(status: str, size: int) -> bytes:
    return json.dumps({"input": "x" * size, "runtimeStatus": status}).encode()


@pytest.mark.parametrize("compressed", [False, True])
def test_a_long_status_document_is_read_completely(send, compressed: bool) -> None:
    def result_of(status: str) -> AttemptResult:
        body = status_document(status, 100_000)
        if compressed:
            return poll(send, answer("200 OK", "Content-Encoding: gzip", body=gzip.compress(body)))
        return poll(send, answer("200 OK", body=body))

    failed, running, completed = map(result_of, ("Failed", "Running", "Completed"))
    assert (failed.outcome, failed.error) == (
        AttemptOutcome.FAILED,
        "the target reported the state: Failed",
    )
    assert not failed.is_in_doubt
    assert running.lease is not UNSET
    assert (completed.outcome, completed.lease) == (AttemptOutcome.SUCCESS, UNSET)
    assert len(running.response) == len(completed.response) == 4096


def test_a_status_document_over_the_limit_fails_and_is_not_retried(send) -> None:
    result = poll(send, answer("200 OK", body=status_document("Running", 1 << 20)))
    assert (result.outcome, result.retry_after_us) == (AttemptOutcome.FAILED, None)
    assert result.error.startswith("the status response cannot be read")
    assert result.is_in_doubt


def test_a_missing_state_is_in_doubt_but_a_redirect_is_the_result(send):
    page = answer("200 OK", body=b"<html></html>")
    result = poll(send, page, expects_state=True)
    assert (result.outcome, result.retry_after_us) == (AttemptOutcome.FAILED, None)
    assert result.is_in_doubt
    redirect = answer("303 See Other", "Location: /result")
    result = poll(send, redirect, expects_state=True, follow_redirects=True)
    assert (result.outcome, result.lease) == (AttemptOutcome.SUCCESS, UNSET)


def test_a_redirect_to_a_login_page_is_in_doubt_and_is_not_retried(send):
    result = poll(send, answer("302 Found", "Location: /login"), expects_state=True)
    assert (result.outcome, result.retry_after_us) == (AttemptOutcome.FAILED, None)
    assert result.is_in_doubt


def test_work_whose_status_has_disappeared_is_in_doubt(send) -> None:
    result = poll(send, answer("404 Not Found"))
    assert (result.outcome, result.is_in_doubt) == (AttemptOutcome.FAILED, True)


def test_the_success_codes_of_the_job_do_not_hide_a_status(send) -> None:
    response = answer("200 OK", body=status_document("Succeeded", 0))
    result = poll(send, response, success_codes=[201])
    assert (result.outcome, result.lease) == (AttemptOutcome.SUCCESS, UNSET)
