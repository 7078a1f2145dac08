"""Callbacks and status polling for HTTP targets that work asynchronously."""

from __future__ import annotations

from typing import Any

import pytest
from msgspec import UNSET, structs

from engine.core.errors import ChronosError
from engine.dispatch.dispatcher import Request, Unsendable
from engine.dispatch.http.async_targets import (
    POLL_INTERVAL_US,
    TOKEN_HEADER,
    URL_HEADER,
    Callback,
    NoCallbacks,
    interpret_async_response,
    with_callback,
)
from engine.dispatch.http.response_headers import ResponseMetadata, parse_response_metadata
from engine.model.runs.execution import AttemptOutcome, Execution, Lease, Status, Trigger
from tests.kit.jobs import SECOND, known, spec

URL = "http://a.example/run"
GOOD, FAILED = AttemptOutcome.SUCCESS, AttemptOutcome.FAILED


class FakeCallbacks(NoCallbacks):
    def for_attempt(self, execution_id: str, attempt: int) -> Callback:
        return Callback(f"http://node/{execution_id}", f"token-{attempt}")


def async_request(lease: Lease | None = None, **webhook: Any) -> Request:
    accepted = {"timeout": "1m", "silence": "9s"}
    fields = {"url": URL, "method": "POST", "accepted": accepted, "body": "x"} | webhook
    execution = Execution(
        id="exe_1",
        job_id="job_1",
        job_version=1,
        trigger=Trigger.SCHEDULE,
        scheduled_us=1,
        status=Status.RUNNING,
        attempt_started_us=SECOND,
        asks_first=True,
        lease=lease,
    )
    return Request(execution=execution, job=known("job_1", spec(webhook=fields)))


def interpret(request: Request, status: int, body: bytes = b"", **headers: str) -> Any:
    good = 200 <= status < 300
    ended = (GOOD, "") if good else (FAILED, f"HTTP {status}")
    notes = parse_response_metadata(
        {name.replace("_", "-"): value for name, value in headers.items()}
    )
    lasting = status in (400, 404)
    return interpret_async_response(
        request, status, notes, body, ended, is_lasting=lasting, now_us=5 * SECOND
    )[:3]


def test_a_target_receives_a_callback_url_and_token() -> None:
    request, secret = with_callback(async_request(), FakeCallbacks())
    headers = request.job.spec.webhook.headers
    assert headers == {URL_HEADER: "http://node/exe_1", TOKEN_HEADER: "token-1"}
    assert secret == "token-1"
    with pytest.raises(Unsendable, match="does not accept callbacks"):
        with_callback(async_request(), NoCallbacks())


def test_a_status_request_sends_credentials_only_to_the_same_host() -> None:
    headers = {"Authorization": "${secret:a}", "X-Team": "a"}
    for url, expected in (("http://a.example/s", 2), ("http://b.example/s", 1)):
        request, secret = with_callback(
            async_request(Lease(status_url=url), headers=headers), FakeCallbacks()
        )
        webhook = request.job.spec.webhook
        assert (webhook.url, webhook.method, webhook.body, secret) == (url, "GET", "", url)
        assert len(webhook.headers) == expected
        assert not request.execution.asks_first

    class Locked(FakeCallbacks):
        def open(self, sealed: str) -> str:
            raise ChronosError("no key")

    with pytest.raises(Unsendable, match="no key"):
        with_callback(async_request(Lease(status_url="x")), Locked())


def test_202_begins_a_lease() -> None:
    outcome, error, lease = interpret(async_request(), 202, Location="/runs/7", Retry_After="30")
    assert (outcome, error) == (GOOD, "")
    assert (lease.until_us, lease.silence_us) == (61 * SECOND, 9 * SECOND)
    assert (lease.status_url, lease.ask_us) == ("http://a.example/runs/7", 35 * SECOND)
    assert interpret(async_request(), 202)[2].status_url == ""
    assert interpret(async_request(), 202, Location="ftp://a/")[2].ask_us == 0
    assert interpret(async_request(), 200) == (GOOD, "", UNSET)
    assert interpret(async_request(), 503) == (FAILED, "HTTP 503", UNSET)


@pytest.mark.parametrize(
    ("status", "body", "outcome", "goes_on"),
    [
        (202, b"", GOOD, True),
        (200, b'{"status": "InProgress"}', GOOD, True),
        (200, b'{"runtimeStatus": "Running", "output": null}', GOOD, True),
        (200, b'{"status": "Succeeded"}', GOOD, False),
        (200, b'{"status": "passed"}', GOOD, False),
        (200, b'{"status": "COMPLETED_SUCCESSFULLY"}', GOOD, False),
        (200, b'{"status": "FAILURE"}', FAILED, False),
        (200, b'{"status": "TimedOut"}', FAILED, False),
        (200, b'{"State": "TIMED_OUT"}', FAILED, False),
        (200, b'{"status": "IN_PROGRESS"}', GOOD, True),
        (200, b'{"status": "Provisioning"}', GOOD, True),
        (200, b'{"status": "Starting"}', GOOD, True),
        (200, b'{"status": 2}', GOOD, True),
        (200, b'{"status": {"phase": "Running"}}', GOOD, True),
        (200, b'{"status": "ok", "state": "running"}', GOOD, True),
        (200, b'{"status": {"state": "SUCCEEDED"}}', GOOD, False),
        (200, b'{"properties": {"provisioningState": "Failed"}}', FAILED, False),
        (200, b'{"done": false}', GOOD, True),
        (200, b'{"done": true}', GOOD, False),
        (200, b'{"done": true, "error": {"code": 3}}', FAILED, False),
        (200, b'{"status": "Runn', FAILED, False),
        (200, b'{"rows": 7}', GOOD, False),
        (200, b"done", GOOD, False),
        (200, b"[1]", GOOD, False),
        (303, b"", GOOD, False),
        (200, b'{"status": "Failed"}', FAILED, False),
        (404, b"", FAILED, False),
        (503, b"", GOOD, True),
        (0, b"", GOOD, True),
    ],
)
def test_status_responses_are_interpreted(
    status: int, body: bytes, outcome: AttemptOutcome, goes_on: bool
) -> None:
    request = async_request(Lease(status_url="sealed"))
    request = structs.replace(request, job=known("job_1", spec(webhook=_status())))
    actual, error, lease = interpret(request, status, body)
    assert (actual, lease is not UNSET, bool(error)) == (outcome, goes_on, outcome is FAILED)
    if goes_on:
        assert (lease.status_url, lease.ask_us) == (
            "http://a.example/s",
            5 * SECOND + POLL_INTERVAL_US,
        )
        assert bool(lease.heard_us) is (status in (200, 202)), "no answer is no sign"


@pytest.mark.parametrize("header", ["Operation_Location", "Azure_AsyncOperation"])
@pytest.mark.parametrize("status", [200, 201, 202])
def test_an_operation_url_is_polled_in_preference_to_the_location(header: str, status: int) -> None:
    _, _, lease = interpret(
        async_request(), status, Location="/result", **{header: "/operations/7"}
    )
    assert lease.status_url == "http://a.example/operations/7"


def test_the_location_of_a_result_is_not_mistaken_for_a_status_url() -> None:
    assert interpret(async_request(), 201, Location="/result") == (GOOD, "", UNSET)
    request = async_request(Lease(status_url="sealed"))
    assert (
        interpret(request, 200, b'{"status": "Running"}', Location="/result")[2].status_url == URL
    )


@pytest.mark.parametrize("body", [b"<rows>7</rows>", b'{"rows": 7}', b"[1]", b""])
def test_a_response_without_a_state_is_the_result_only_if_the_url_reports_no_states(body):
    def poll(lease, *response, **headers):
        return interpret(async_request(lease, **_status()), *response, **headers)

    running = b'{"status": "Running"}'
    pending = poll(Lease(status_url="sealed"), 202, running)[2]
    reporting = poll(pending, 200, running)[2]
    moved = poll(reporting, 202, Location="/result")[2]
    for lease, status in ((pending, 200), (moved, 200), (reporting, 201), (reporting, 303)):
        assert poll(lease, status, body) == (GOOD, "", UNSET)
    operation = interpret(async_request(), 202, Operation_Location="/s")[2]
    for lease in (reporting, poll(reporting, 503)[2], poll(reporting, 202)[2], operation):
        for status in (200, 302):
            outcome, error, _ = poll(lease, status, body, Location="/login")
            assert outcome is FAILED
            assert "has no state" in error
    assert poll(pending, 302, body, Location="/result") == (GOOD, "", UNSET)


@pytest.mark.parametrize("page", [b"<html>Maintenance</html>", b"\n<!DOCTYPE html>\n<title>Log in"])
def test_an_html_page_is_never_the_result(page):
    polling = async_request(Lease(status_url="sealed"), **_status())
    for request, status in ((async_request(), 200), (polling, 200), (polling, 302)):
        outcome, error, _ = interpret(request, status, page)
        assert (outcome, "HTML page" in error) == (FAILED, True)
    assert interpret(polling, 303, page, Location="/result") == (GOOD, "", UNSET)


def _status() -> dict[str, Any]:
    return {"url": "http://a.example/s", "accepted": {"timeout": "1m"}}


@pytest.mark.parametrize("body", [b'{"state": "ready"}', b'{"rows": 3}', b'{"state": "waiting"}'])
def test_an_unknown_state_is_not_a_success(body):
    request = async_request(Lease(status_url=URL, expects_state=True))
    verdict = interpret_async_response(
        request, 200, ResponseMetadata(), body, (GOOD, ""), is_lasting=False, now_us=SECOND
    )
    assert verdict.outcome is not GOOD or verdict.lease
