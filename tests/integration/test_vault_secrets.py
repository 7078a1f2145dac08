"""Tests that vault lookups block no other jobs, and that their secrets are not recorded."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from functools import partial
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any

import msgspec
import pytest

from engine.core.clock import SystemClock
from engine.dispatch.dispatcher import Request, WorkerLimits
from engine.dispatch.secrets.resolver import Resolver
from engine.dispatch.secrets.substitution import resolve_vault_credentials
from engine.dispatch.vaults.vaults import Vaults
from engine.dispatch.worker import Worker
from engine.model.connection import Connection
from engine.model.credentials.vault import Vault, VaultAccess
from engine.model.runs.execution import AttemptOutcome, AttemptResult
from tests.kit.cluster import wait_for
from tests.kit.engine.http_bench import request
from tests.kit.jobs import SECOND
from tests.kit.servers.clouds import Clouds

OLD, NEW = "canary-old", "canary-new"
PASSWORD = "${secret:v/default/db#password}"


class Clock(SystemClock):
    ahead_us = 0

    def monotonic_us(self) -> int:
        return super().monotonic_us() + self.ahead_us


class Server(ThreadingHTTPServer):
    request_queue_size = 500


class Target:
    """A server that checks a bearer token and echoes it in every response."""

    def __init__(self) -> None:
        self.password = OLD
        self.seen: list[str] = []
        target = self

        class Handler(BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self) -> None:
                token = self.headers.get("Authorization", "").removeprefix("Bearer ")
                target.seen.append(token)
                data = f"you are {token}".encode()
                self.send_response(200 if token in ("", target.password) else 401)
                self.send_header("Content-Length", str(len(data)))
                self.end_headers()
                self.wfile.write(data)

            def log_message(self, *_: object) -> None:
                pass

        self._server = Server(("127.0.0.1", 0), Handler)
        self._server.daemon_threads = True
        self.url = f"http://127.0.0.1:{self._server.server_port}/"
        threading.Thread(target=self._server.serve_forever, args=(0.05,), daemon=True).start()

    def stop(self) -> None:
        self._server.shutdown()
        self._server.server_close()


class Bench:
    """A worker with one vault, and the results that it produced."""

    def __init__(self) -> None:
        self.clouds, self.target, self.clock = Clouds(), Target(), Clock()
        self.clouds.secrets["default/db"] = {"password": OLD}
        access = VaultAccess("kubernetes", self.clouds.url, password=self.clouds.token())
        self.vault = Vault("v", access, refresh_us=300 * SECOND)
        self.vaults = Vaults(lambda _: self.vault, str, self.clock)
        written = Connection(self.target.url, password=PASSWORD, auth="bearer")
        self.results: list[AttemptResult] = []
        self.worker = Worker(
            limits=WorkerLimits(),
            clock=self.clock,
            may_send=lambda: True,
            on_results=self.results.extend,
            resolver=Resolver(
                open_secret=self.vaults.open,
                open_connection=lambda name: resolve_vault_credentials(
                    written, name, self.vaults.open
                ),
                report_rejection=self.vaults.report_rejection,
            ),
        )
        self.worker.start()

    def stop(self) -> None:
        self.worker.stop(SECOND)
        self.vaults.close()
        self.target.stop()
        self.clouds.stop()

    def job(self, name: str, *, is_open: bool = False) -> Request:
        auth: dict[str, Any] = {"type": "bearer", "token": PASSWORD}
        webhook = {"url": self.target.url, "method": "GET", "body": ""}
        return request(name, webhook=webhook if is_open else webhook | {"auth": auth})

    def run(self, name: str, *, by_connection: bool = False) -> AttemptResult:
        connected = {"connection": "api", "url": "/", "method": "GET", "body": ""}
        job = request(name, webhook=connected) if by_connection else self.job(name)
        self.worker.submit([job])
        (result,) = wait_for(
            lambda: [candidate for candidate in self.results if candidate.execution_id == name]
        )
        return result


@pytest.fixture
def bench() -> Iterator[Bench]:
    bench = Bench()
    yield bench
    bench.stop()


def test_many_attempts_share_one_lookup_and_redact_the_secret(bench: Bench) -> None:
    bench.worker.submit([bench.job(f"exe_{number}") for number in range(300)])
    wait_for(lambda: len(bench.results) == 300)
    assert {result.outcome for result in bench.results} == {AttemptOutcome.SUCCESS}
    assert bench.target.seen == [OLD] * 300
    assert len(bench.clouds.asked) == 1
    recorded = msgspec.json.encode(bench.results).decode()
    assert "you are ***" in recorded
    assert "canary" not in recorded


def test_an_attempt_waiting_for_a_vault_blocks_no_other_and_can_be_cancelled(bench: Bench) -> None:
    bench.clouds.answers.clear()
    names = ("exe_waits", "exe_cancelled")
    bench.worker.submit([bench.job(name) for name in names])
    wait_for(lambda: bench.clouds.asked)
    bench.worker.submit([bench.job("exe_open", is_open=True)])
    wait_for(lambda: bench.results)
    assert [result.execution_id for result in bench.results] == ["exe_open"]
    wait_for(lambda: bench.worker.queued == 2)
    assert not bench.worker.is_behind, "results of others need not wait"
    assert all(bench.worker.holds((name, 1)) for name in names)
    bench.worker.cancel("exe_cancelled")
    wait_for(lambda: bench.worker.queued == 1)
    bench.clouds.answers.set()
    wait_for(lambda: len(bench.results) == 2)
    assert bench.results[1].execution_id == "exe_waits"
    assert bench.target.seen == ["", OLD]


def test_an_attempt_waiting_for_a_vault_is_not_sent_after_losing_leadership(bench: Bench) -> None:
    bench.clouds.answers.clear()
    bench.worker.submit([bench.job("exe_a")])
    wait_for(lambda: bench.clouds.asked)
    wait_for(lambda: bench.worker.queued)
    bench.worker.forget()
    wait_for(lambda: not bench.worker.queued)
    bench.clouds.answers.set()
    assert bench.run("exe_b").outcome is AttemptOutcome.SUCCESS
    assert bench.target.seen == [OLD]


def test_without_its_secret_an_attempt_fails_with_the_reason(bench: Bench) -> None:
    del bench.clouds.secrets["default/db"]
    result = bench.run("exe_a")
    assert (result.outcome, result.reached) == (AttemptOutcome.FAILED, False)
    assert "the vault v: there is no default/db" in result.error
    bench.vault = bench.vault._replace(namespaces=("ops",))
    bench.clouds.secrets["default/db"] = {"password": OLD}
    bench.clock.ahead_us += 10 * SECOND
    result = bench.run("exe_b")
    assert "is not for jobs of the namespace default" in result.error
    assert result.retry_after_us is None


@pytest.mark.parametrize("by_connection", [False, True])
def test_the_next_attempt_uses_the_new_secret_if_the_target_rotated_first(
    bench: Bench, by_connection: bool
) -> None:
    run = partial(bench.run, by_connection=by_connection)
    assert run("exe_a").outcome is AttemptOutcome.SUCCESS
    bench.clouds.secrets["default/db"] = {"password": NEW}
    bench.target.password = NEW
    bench.clock.ahead_us += 10 * SECOND
    refused = run("exe_b")
    assert (refused.status_code, refused.retry_after_us) == (401, 0)
    assert run("exe_c").outcome is AttemptOutcome.SUCCESS


def test_the_next_attempt_uses_the_old_secret_if_the_vault_rotated_first(bench: Bench) -> None:
    assert bench.run("exe_a").outcome is AttemptOutcome.SUCCESS
    bench.clouds.secrets["default/db"] = {"password": NEW}
    bench.clock.ahead_us += 300 * SECOND
    assert bench.run("exe_b").status_code == 401
    assert bench.run("exe_c").outcome is AttemptOutcome.SUCCESS
    assert bench.target.seen == [OLD, NEW, OLD]
