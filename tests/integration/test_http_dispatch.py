"""Tests of HTTP attempts against healthy, failing, slow and broken local targets."""

# ruff: noqa: F811  # a fixture is imported

from __future__ import annotations

import contextlib
import json
import socket
import threading
import time
from collections.abc import Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from typing import Any

import psutil
import pytest
from msgspec import structs

from engine.dispatch.dispatcher import Request
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from tests.kit.cluster import free_ports, wait_for
from tests.kit.engine.http_bench import (
    OK,
    SECRET,
    Bench,
    request,
    scripted_target,
    way,  # noqa: F401
)
from tests.kit.jobs import SECOND


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    seen: list[dict[str, Any]]
    connections: set[Any]

    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers.get("Content-Length") or 0))
        self.seen.append({"headers": dict(self.headers), "path": self.path, "body": body})
        self.connections.add(self.client_address)
        path = self.path
        if path.startswith("/status/"):
            self.send_response(int(path.split("/")[2]))
            self.send_header("Content-Length", "0")
            self.end_headers()
            return
        if path.startswith("/slow"):
            time.sleep(2)
        if path.startswith("/close"):
            self.close_connection = True
            return
        if path.startswith("/endless"):
            self._speak_for_ever()
            return
        content = b"x" * (50 << 20) if path.startswith("/huge") else b"ok"
        self.send_response(int(path[1:]) if path[1:].isdigit() else 200)
        self.send_header("Content-Length", str(len(content)))
        self.end_headers()
        try:
            self.wfile.write(content)
        except OSError:
            self.close_connection = True

    do_GET = do_POST  # noqa: N815  # the name that http.server looks for

    def _speak_for_ever(self) -> None:
        self.close_connection = True
        self.send_response(200)
        self.end_headers()
        with contextlib.suppress(OSError):
            while True:
                self.wfile.write(b"x" * 65536)

    def log_message(self, *_: object) -> None:
        pass


@pytest.fixture
def target() -> Iterator[str]:
    Handler.seen, Handler.connections = [], set()
    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.daemon_threads = True
    # broken pipes are expected
    server.handle_error = lambda *_: None  # type: ignore[method-assign]
    threading.Thread(target=server.serve_forever, daemon=True).start()
    yield f"http://127.0.0.1:{server.server_address[1]}"
    server.shutdown()
    server.server_close()


@pytest.fixture
def bench() -> Iterator[Bench]:
    instance = Bench()
    yield instance
    instance.worker.stop(SECOND)


@pytest.mark.main_path
def test_request_headers_identify_the_run(bench: Bench, target: str) -> None:
    result = bench.one(webhook={"url": f"{target}/x"})
    assert (result.outcome, result.status_code, result.response) == ("success", 200, "ok")
    headers = Handler.seen[0]["headers"]
    assert headers["Idempotency-Key"] == headers["X-Chronos-Execution"] == "exe_1"
    assert headers["X-Chronos-Attempt"] == "1"
    assert headers["X-Chronos-Scheduled-Time"] == "1970-01-01T00:00:00.000001Z"
    assert headers["traceparent"].startswith("00-")
    steps = [step[0] for step in json.loads(result.trace)]
    assert steps == ["schedule", "prepare", "request", "response", "complete"]


def test_request_headers_name_the_period_that_the_job_covers(bench: Bench, target: str) -> None:
    timing = {"schedule": "@daily", "timezone": "Asia/Tokyo", "covers": "previous-day"}
    bench.one(webhook={"url": f"{target}/x"}, scheduled_us=1_798_765_200_000_000, **timing)
    headers = Handler.seen[0]["headers"]
    assert headers["X-Chronos-Date"] == "2026-12-31"
    assert headers["X-Chronos-Period-Start"] == "2026-12-30T15:00:00Z"
    assert headers["X-Chronos-Period-End"] == "2026-12-31T15:00:00Z"


@pytest.mark.parametrize(
    ("path", "codes", "outcome"),
    [
        ("/503", None, AttemptOutcome.FAILED),
        ("/302", None, AttemptOutcome.FAILED),
        ("/404", [404], AttemptOutcome.SUCCESS),
        ("/200", ["300-399"], AttemptOutcome.FAILED),
    ],
)
@pytest.mark.main_path
def test_success_codes_decide_the_outcome(
    bench: Bench, target: str, path: str, codes: Any, outcome: AttemptOutcome
) -> None:
    result = bench.one(webhook={"url": target + path, "success_codes": codes})
    assert result.outcome is outcome
    assert result.status_code == int(path[1:])


@pytest.mark.parametrize(
    "auth",
    [
        {"type": "bearer", "token": SECRET},
        {"type": "basic", "username": "u", "password": SECRET},
        {"type": "api_key", "api_key": SECRET, "header": "X-Custom"},
    ],
)
def test_credentials_are_sent_but_not_recorded(
    bench: Bench, target: str, auth: dict[str, str]
) -> None:
    headers = {"X-Api-Key": SECRET, "Accept": "text/plain"}
    result = bench.one(webhook={"url": target, "auth": auth, "headers": headers})
    sent = Handler.seen[0]["headers"]
    assert sent["Accept"] == "text/plain"
    assert any(name in sent for name in ("Authorization", "X-Custom"))
    assert SECRET not in result.trace
    assert '"auth"' in result.trace


def test_a_slow_target_times_out(bench: Bench, target: str) -> None:
    result = bench.one(webhook={"url": f"{target}/slow"}, timeout="200ms")
    assert result.outcome is AttemptOutcome.TIMEOUT
    assert result.error == "no answer within the job's timeout of 200ms"


def test_a_huge_response_is_truncated_and_its_status_decides_the_outcome(
    bench: Bench, target: str
) -> None:
    result = bench.one(webhook={"url": f"{target}/huge"})
    assert result.outcome is AttemptOutcome.SUCCESS
    assert len(result.response) == 4096
    assert '"cut":true' in result.trace


def test_oversized_responses_use_little_memory_and_block_no_other_attempt(
    bench: Bench, target: str
) -> None:
    before = psutil.Process().memory_info().rss
    for k in range(8):
        path = "/huge" if k % 2 else "/endless"
        bench.worker.submit(
            [request(f"exe_loud_{k}", webhook={"url": target + path}, timeout="10m")]
        )
    bench.worker.submit([request(f"exe_{k}", webhook={"url": target}) for k in range(20)])
    wait_for(lambda: len(bench.results) == 24)  # the endless responses are still being read
    assert {result.outcome for result in bench.results} == {AttemptOutcome.SUCCESS}
    assert max(len(result.response) for result in bench.results) == 4096
    growth = psutil.Process().memory_info().rss - before
    assert growth < 200 << 20, "four answers of 50 MB, made in this very process, and no more"


def test_a_closed_connection_is_reported(bench: Bench, target: str) -> None:
    result = bench.one(webhook={"url": f"{target}/close"})
    assert result.outcome is AttemptOutcome.FAILED
    assert "closed" in result.error


def test_a_refused_connection_is_reported(bench: Bench) -> None:
    result = bench.one(webhook={"url": f"http://127.0.0.1:{free_ports(1)[0]}/"})
    assert result.outcome is AttemptOutcome.FAILED
    assert "refused" in result.error


def test_garbage_is_a_failure_not_a_crash(bench: Bench) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server:

        def speak() -> None:
            connection, _ = server.accept()
            connection.recv(65536)
            connection.sendall(b"\x00\xffnot http at all\r\n\r\n")
            connection.close()

        threading.Thread(target=speak, daemon=True).start()
        url = f"http://127.0.0.1:{server.getsockname()[1]}/"
        result = bench.one(webhook={"url": url})
    assert result.outcome is AttemptOutcome.FAILED


def test_connections_are_reused(bench: Bench, target: str) -> None:
    for k in range(20):
        bench.worker.submit([request(f"exe_{k}", webhook={"url": target})])
        wait_for(lambda count=k + 1: len(bench.results) == count)
    assert len(Handler.connections) == 1


def test_a_cancelled_attempt_reports_nothing(bench: Bench, target: str) -> None:
    bench.worker.submit([request("exe_1", webhook={"url": f"{target}/slow"})])
    wait_for(lambda: bench.worker.in_flight == 1)
    bench.worker.cancel("exe_1")
    wait_for(lambda: bench.worker.in_flight == 0)
    assert not bench.results


def test_nothing_is_sent_while_the_lease_is_in_doubt(target: str) -> None:
    sure: list[bool] = []
    bench = Bench(may_send=lambda: bool(sure))
    bench.worker.submit([request("exe_1", webhook={"url": target})])
    wait_for(lambda: bench.worker.queued == 1)
    assert not Handler.seen
    sure.append(True)
    wait_for(lambda: bench.results)
    bench.worker.stop(SECOND)


@pytest.mark.parametrize("is_pooled", [False, True])
def test_a_request_that_began_before_a_pause_is_not_sent_without_the_lease(
    target: str, monkeypatch: pytest.MonkeyPatch, is_pooled: bool
) -> None:
    confirmations = [True]
    bench = Bench(may_send=lambda: bool(confirmations and confirmations.pop()))
    if is_pooled:
        confirmations += [True] * 9
        assert bench.one(webhook={"url": target}).outcome == "success"
        bench.results.clear()
    confirmations[:] = [True]
    for module in ("plain", "curl_sends"):
        monkeypatch.setattr(f"engine.dispatch.http.{module}.STALE_US", -1)
    result = bench.one(webhook={"url": target})
    bench.worker.stop(SECOND)
    assert (result.reached, result.retry_after_us, len(Handler.seen)) == (False, 0, is_pooled)
    assert "no longer sure that it is the leader" in result.error


def test_queued_attempts_are_dropped_when_leadership_is_lost(target: str) -> None:
    bench = Bench(may_send=lambda: False)
    bench.worker.submit([request("exe_1", webhook={"url": target})])
    wait_for(lambda: bench.worker.queued == 1)
    bench.worker.forget()
    wait_for(lambda: bench.worker.queued == 0)
    bench.worker.stop(SECOND)
    assert not Handler.seen


def test_at_the_in_flight_limit_the_oldest_fire_time_goes_first(target: str) -> None:
    bench = Bench(in_flight_max=1)
    bench.worker.submit(
        [
            request("exe_late", scheduled_us=9, webhook={"url": target}),
            request("exe_early", scheduled_us=2, webhook={"url": target}),
        ]
    )
    wait_for(lambda: len(bench.results) == 2)
    bench.worker.stop(SECOND)
    assert [result.execution_id for result in bench.results] == ["exe_early", "exe_late"]


def test_the_per_job_limit_serializes_attempts(target: str) -> None:
    bench = Bench(per_job_max=1)
    bench.worker.submit(
        [request(f"exe_{k}", scheduled_us=k, webhook={"url": target}) for k in range(5)]
    )
    wait_for(lambda: len(bench.results) == 5)
    bench.worker.stop(SECOND)
    assert [result.execution_id for result in bench.results] == [f"exe_{k}" for k in range(5)]


def test_attempts_unsent_when_the_lease_is_lost_are_never_sent(target: str) -> None:
    lease = [True]
    bench = Bench(may_send=lambda: bool(lease), per_target_max=1)
    bench.worker.submit([request(f"exe_{k}", webhook={"url": f"{target}/slow"}) for k in range(3)])
    wait_for(lambda: Handler.seen)
    lease.clear()
    bench.worker.forget()
    wait_for(lambda: bench.results)
    lease.append(True)
    wait_for(lambda: not bench.worker.in_flight)
    assert bench.worker.queued == 0
    bench.worker.stop(SECOND)
    assert len(Handler.seen) == len(bench.results) == 1


def test_the_deadline_of_an_attempt_begins_when_it_is_sent(target: str) -> None:
    bench = Bench(per_target_max=1)
    bench.worker.submit(
        [request(f"exe_{k}", webhook={"url": f"{target}/slow"}, timeout="5s") for k in range(3)]
    )
    wait_for(lambda: len(bench.results) == 3)
    bench.worker.stop(SECOND)
    assert {result.outcome for result in bench.results} == {AttemptOutcome.SUCCESS}


def test_forget_after_cancel_empties_the_queue(target: str) -> None:
    bench = Bench(may_send=lambda: False)
    waiting = [request(f"exe_{k}", webhook={"url": target}) for k in range(3)]
    for _ in range(200):
        bench.worker.submit(waiting)
        bench.worker.cancel("exe_0")
        bench.worker.forget()
    bench.worker.cancel("exe_none")
    wait_for(lambda: bench.worker.queued == 0)
    bench.worker.stop(SECOND)


def test_a_stopped_worker_does_not_write_to_reused_file_descriptors(tmp_path: Path) -> None:
    bench = Bench()
    bench.worker.stop(SECOND)
    with contextlib.ExitStack() as files:
        # Open the lowest free descriptors, which include those that the worker closed.
        paths = [tmp_path / str(k) for k in range(64)]
        for path in paths:
            files.enter_context(path.open("wb"))
        bench.worker.cancel("exe_1")
        bench.worker.submit([])
        bench.worker.stop(SECOND)
    assert not any(path.stat().st_size for path in paths)


def test_a_connect_timeout_is_reported(bench: Bench) -> None:
    with contextlib.ExitStack() as sockets:
        server = sockets.enter_context(socket.socket())
        server.bind(("127.0.0.1", 0))
        server.listen(0)
        for _ in range(6):
            caller = sockets.enter_context(socket.socket())
            caller.setblocking(False)
            caller.connect_ex(server.getsockname())
        url = f"http://127.0.0.1:{server.getsockname()[1]}/"
        result = bench.one(webhook={"url": url}, timeout="300ms")
    assert result.outcome is AttemptOutcome.TIMEOUT
    assert "no connection" in result.error


def test_a_header_with_a_line_break_is_not_sent(bench: Bench, target: str) -> None:
    attempt = request("exe_1", webhook={"url": target})
    webhook = structs.replace(attempt.job.spec.webhook, headers={"A": f"{SECRET}\r\nX: y"})
    job = structs.replace(
        attempt.job,
        id="job_of_its_own",
        version=1,
        spec=structs.replace(attempt.job.spec, webhook=webhook),
    )
    bench.worker.submit([structs.replace(attempt, job=job)])
    wait_for(lambda: bench.results)
    assert bench.results[0].outcome is AttemptOutcome.FAILED
    assert SECRET not in bench.results[0].error
    assert not Handler.seen


def test_a_burst_above_the_idle_limit_still_reuses_connections(target: str) -> None:
    bench = Bench(in_flight_max=16, idle_connections_max=1)
    bench.worker.submit([request(f"exe_{k}", webhook={"url": target}) for k in range(320)])
    wait_for(lambda: len(bench.results) == 320)
    bench.worker.stop(SECOND)
    assert len(Handler.connections) <= 32


def in_doubt_attempt(url: str, status: int, **fields: Any) -> Request:
    """Return a second attempt for a run whose first attempt is in doubt."""
    webhook = {"url": url, "headers": {"X-Team": "data"}}
    webhook["status_url"] = f"/status/{status}/{{execution_id}}"
    first = request("exe_1", webhook=webhook, guarantee="effect_once", **fields)
    execution = structs.replace(first.execution, attempt=2, asks_first=True)
    return structs.replace(first, execution=execution)


def outcome_of(bench: Bench, attempt: Request) -> AttemptResult:
    bench.worker.submit([attempt])
    wait_for(lambda: bench.results)
    return bench.results[0]


def test_a_request_that_the_target_already_received_is_not_resent(
    bench: Bench, target: str
) -> None:
    result = outcome_of(bench, in_doubt_attempt(f"{target}/run", 200))
    assert (result.outcome, result.status_code) == (AttemptOutcome.SUCCESS, 200)
    [status_check] = Handler.seen
    assert status_check["path"] == "/status/200/exe_1"
    assert status_check["headers"]["X-Team"] == "data"


@pytest.mark.parametrize("status", [404, 410])
def test_a_request_that_the_target_did_not_receive_is_resent(
    bench: Bench, target: str, status: int
) -> None:
    result = outcome_of(bench, in_doubt_attempt(f"{target}/run", status))
    assert (result.outcome, result.status_code) == (AttemptOutcome.SUCCESS, 200)
    assert [seen["path"] for seen in Handler.seen] == [f"/status/{status}/exe_1", "/run"]
    assert Handler.seen[1]["headers"]["Idempotency-Key"] == "exe_1"
    assert Handler.seen[1]["headers"]["X-Chronos-Attempt"] == "2"


def test_a_request_is_resent_only_while_the_lease_holds(target: str) -> None:
    lease = iter([True])
    bench = Bench(may_send=lambda: next(lease, False))
    result = outcome_of(bench, in_doubt_attempt(f"{target}/run", 404))
    bench.worker.stop(SECOND)
    assert (result.outcome, result.is_in_doubt) == (AttemptOutcome.FAILED, False)
    assert [seen["path"] for seen in Handler.seen] == ["/status/404/exe_1"]


@pytest.mark.parametrize("status", [401, 503])
def test_a_failed_status_check_is_retried(bench: Bench, target: str, status: int) -> None:
    result = outcome_of(bench, in_doubt_attempt(f"{target}/run", status))
    assert (result.outcome, result.retry_after_us) == (AttemptOutcome.FAILED, 0)
    assert "could not check whether" in result.error
    assert len(Handler.seen) == 1


def test_the_status_check_and_the_request_share_one_timeout(bench: Bench, target: str) -> None:
    result = outcome_of(bench, in_doubt_attempt(f"{target}/slow", 404, timeout="1s"))
    assert result.outcome is AttemptOutcome.TIMEOUT
    assert result.is_in_doubt


def test_a_request_that_was_never_sent_is_not_in_doubt(bench: Bench) -> None:
    nobody = f"http://127.0.0.1:{free_ports(1)[0]}/run"
    result = outcome_of(bench, request("exe_1", webhook={"url": nobody}))
    assert result.outcome is AttemptOutcome.FAILED
    assert not result.is_in_doubt


@contextlib.contextmanager
def target_dropping_second_request(response: bytes) -> Iterator[tuple[str, list[bytes]]]:
    """Serve a target that closes the connection on its second request without responding."""
    received: list[bytes] = []
    server = socket.create_server(("127.0.0.1", 0))

    def serve(connection: socket.socket) -> None:
        with connection, contextlib.suppress(OSError):
            while data := connection.recv(65536):
                received.append(data)
                if len(received) == 2:
                    return
                connection.sendall(response)

    def accept() -> None:
        with contextlib.suppress(OSError):
            while True:
                threading.Thread(target=serve, args=[server.accept()[0]], daemon=True).start()

    threading.Thread(target=accept, daemon=True).start()
    yield f"http://127.0.0.1:{server.getsockname()[1]}", received
    server.close()


@pytest.mark.parametrize(
    "answer",
    [
        OK + b"Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n",
        OK + b"\r\nok",
        b"HTTP/1.1 100 Continue\r\n\r\n" + OK + b"Content-Length: 2\r\n\r\nok",
        b"HTTP/1.0 200 OK\r\nContent-Length: 2\r\n\r\nok",
    ],
)
def test_a_response_is_read_with_any_framing(bench: Bench, answer: bytes) -> None:
    with scripted_target(answer) as (url, _):
        result = bench.one(webhook={"url": url})
    assert (result.outcome, result.response) == (AttemptOutcome.SUCCESS, "ok"), result.error


def test_an_incomplete_response_fails_and_is_recorded(bench: Bench) -> None:
    with scripted_target(OK + b"Content-Length: 20\r\n\r\nhalf") as (url, _):
        result = bench.one(webhook={"url": url})
    assert result.outcome is AttemptOutcome.FAILED
    assert "broke" in result.error
    assert (result.status_code, result.response) == (200, "half")


def test_a_connection_that_the_target_closed_is_not_used_again(bench: Bench) -> None:
    response = OK + b"Content-Length: 2\r\n\r\nok"
    with scripted_target(*[response] * 3) as (url, received):
        for k in range(3):
            time.sleep(0.1)  # let the close arrive
            bench.worker.submit([request(f"exe_{k}", webhook={"url": url})])
            wait_for(lambda count=k + 1: len(bench.results) == count)
    assert {result.outcome for result in bench.results} == {AttemptOutcome.SUCCESS}
    assert len(received) == 3


def test_a_connection_is_dropped_before_its_keep_alive_timeout(bench: Bench, way: str) -> None:
    response = OK + b"Keep-Alive: timeout=1\r\nContent-Length: 2\r\n\r\nok"
    # libcurl ignores Keep-Alive
    with scripted_target(response, response, close=way == "plain") as (url, received):
        for k in range(2):
            bench.worker.submit([request(f"exe_{k}", webhook={"url": url})])
            wait_for(lambda count=k + 1: len(bench.results) == count)
    assert {result.outcome for result in bench.results} == {AttemptOutcome.SUCCESS}
    assert len(received) == 2


@pytest.mark.parametrize(
    ("guarantee", "outcome"),
    [
        ("at_least_once", AttemptOutcome.SUCCESS),
        ("at_most_once", AttemptOutcome.FAILED),
        ("effect_once", AttemptOutcome.FAILED),
    ],
)
def test_the_guarantee_decides_on_resending_after_a_reused_connection_closes(
    bench: Bench, guarantee: str, outcome: AttemptOutcome
) -> None:
    good = OK + b"Content-Length: 2\r\n\r\nok"
    with target_dropping_second_request(good) as (url, received):
        for k in range(2):
            webhook = {"url": url, "status_url": "/seen/{execution_id}"}
            attempt = request(f"exe_{k}", webhook=webhook, guarantee=guarantee)
            bench.worker.submit([attempt])
            wait_for(lambda count=k + 1: len(bench.results) == count)
    first, second = bench.results
    assert (first.outcome, second.outcome) == (AttemptOutcome.SUCCESS, outcome)
    assert second.is_in_doubt == (outcome is AttemptOutcome.FAILED)
    assert [b"exe_1" in head for head in received] == [False, True, True][: len(received)]
    assert len(received) == (3 if outcome is AttemptOutcome.SUCCESS else 2)


def test_a_host_name_is_resolved(bench: Bench, target: str) -> None:
    result = bench.one(webhook={"url": target.replace("127.0.0.1", "localhost")})
    assert result.outcome is AttemptOutcome.SUCCESS, result.error


def test_an_unresolvable_host_name_is_reported(bench: Bench) -> None:
    result = bench.one(webhook={"url": "http://nobody.invalid/"})
    assert result.outcome is AttemptOutcome.FAILED
    assert "does not resolve" in result.error
    assert not result.is_in_doubt


def test_a_request_larger_than_a_sockets_buffer_arrives_whole(bench: Bench, target: str) -> None:
    body = "x" * (8 << 20)  # larger than a job allows, to force several writes
    attempt = request("exe_1", webhook={"url": target})
    webhook = structs.replace(attempt.job.spec.webhook, body=body)
    attempt = structs.replace(
        attempt,
        job=structs.replace(attempt.job, spec=structs.replace(attempt.job.spec, webhook=webhook)),
    )
    bench.worker.submit([attempt])
    [result] = wait_for(lambda: bench.results)
    assert result.outcome is AttemptOutcome.SUCCESS, result.error
    assert len(Handler.seen[0]["body"]) == len(body)


@pytest.mark.parametrize("method", ["GET", "HEAD", "DELETE", "PUT"])
def test_each_method_is_sent_as_it_is(bench: Bench, method: str) -> None:
    with scripted_target(OK + b"Content-Length: 2\r\n\r\n" + b"ok" * (method != "HEAD")) as (
        url,
        received,
    ):
        result = bench.one(webhook={"url": f"{url}/a?b=c", "method": method, "body": ""})
    assert result.outcome is AttemptOutcome.SUCCESS, result.error
    first, *lines = received[0].decode().split("\r\n")
    assert first == f"{method} /a?b=c HTTP/1.1"
    assert f"Host: {url.removeprefix('http://')}" in lines
    assert ("Content-Length: 0" in lines) is (method == "PUT")


def test_a_run_with_an_overridden_webhook_sends_its_own_headers(bench: Bench, target: str) -> None:
    first = request("exe_1", webhook={"url": target, "headers": {"X-Kind": "usual"}})
    webhook = structs.replace(first.job.spec.webhook, headers={"X-Kind": "changed"})
    spec_ = structs.replace(first.job.spec, webhook=webhook)
    second = request("exe_2", webhook={"url": target})
    second = structs.replace(second, job=structs.replace(first.job, spec=spec_))
    for count, attempt in enumerate(
        (first, second, structs.replace(first, execution=second.execution))
    ):
        bench.worker.submit([attempt])
        wait_for(lambda expected=count + 1: len(bench.results) == expected)
    kinds = [seen["headers"]["X-Kind"] for seen in Handler.seen]
    assert kinds == ["usual", "changed", "usual"]
    assert '"X-Kind":"changed"' in bench.results[1].trace
