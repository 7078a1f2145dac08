"""Tests of HTTP/2 webhooks against a real TLS server that negotiates the version."""

from __future__ import annotations

import asyncio
import contextlib
import json
import socket
import ssl
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
from hypercorn.asyncio import serve
from hypercorn.config import Config

from engine.model.runs.execution import AttemptOutcome, AttemptResult
from tests.integration.test_http_dispatch import SECRET, Bench, request
from tests.integration.test_http_targets import working
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports, wait_for
from tests.kit.loop import Loop

SUCCESS, TIMEOUT = AttemptOutcome.SUCCESS, AttemptOutcome.TIMEOUT


class Site:
    """An echo server. Requests under /held wait until they are released."""

    def __init__(self, files: tuple[Path, Path], versions: list[str]):
        (port,) = free_ports(1)
        self._address = "127.0.0.1", port
        self.url = f"https://127.0.0.1:{port}"
        self.seen: list[tuple[str, tuple[str, int], str]] = []
        """HTTP version, client address and run ID of each request."""
        self.silent: tuple[str, int] | None = None
        """Address of a client whose requests get no response until released."""
        self._config = Config()
        self._config.bind = [f"127.0.0.1:{port}"]
        self._config.certfile, self._config.keyfile = map(str, files)
        self._config.alpn_protocols = versions
        self._loop = Loop()
        self.open()

    def open(self) -> None:
        """Start listening, always on the same address."""
        self._closing, self._may_answer = asyncio.Event(), asyncio.Event()
        self._loop.start(self._serve())
        wait_for(self._listens)

    async def _serve(self) -> None:
        with contextlib.suppress(ssl.SSLError):  # raised when clients have disconnected
            await serve(self, self._config, shutdown_trigger=self._closing.wait)  # type: ignore[arg-type]

    def close(self) -> None:
        """Refuse new connections and finish the requests in progress."""

        async def end() -> None:
            self._closing.set()

        self._loop.run(end())
        wait_for(lambda: not self._listens())
        self.release()

    def _listens(self) -> bool:
        with socket.socket() as caller:
            return caller.connect_ex(self._address) == 0

    def release(self) -> None:
        async def answer() -> None:
            self._may_answer.set()

        self._loop.run(answer())

    def stop(self) -> None:
        self.close()
        self._loop.close()

    async def __call__(self, scope: Any, receive: Any, send: Any) -> None:
        if scope["type"] != "http":
            return
        request_headers = {name.decode(): value.decode() for name, value in scope["headers"]}
        self.seen.append(
            (scope["http_version"], scope["client"], request_headers["x-chronos-execution"])
        )
        body, more = b"", True
        while more:
            part = await receive()
            body, more = body + part.get("body", b""), part.get("more_body", False)
        if scope["client"] == self.silent or scope["path"].startswith("/held"):
            await self._may_answer.wait()
        headers = [(b"set-cookie", request_headers.get("x-api-key", "").encode())]
        await send({"type": "http.response.start", "status": 200, "headers": headers})
        await send({"type": "http.response.body", "body": body})


@contextlib.contextmanager
def serving(folder: Path, *versions: str) -> Iterator[tuple[Site, Bench]]:
    """Yield a server with the given ALPN protocols and a worker that trusts it."""
    authority = Authority(folder / "certificates")
    site = Site(authority.issue("site"), list(versions))
    with working(ca_file=authority.file) as bench:
        yield site, bench
    site.stop()


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[tuple[Site, Bench]]:
    with serving(tmp_path, "h2", "http/1.1") as site_and_bench:
        yield site_and_bench


def run(bench: Bench, url: str, *names: str, **fields: Any) -> dict[str, AttemptResult]:
    """Start attempts together and return their results by run ID."""
    submit(bench, url, *names, **fields)
    return results(bench, *names)


def submit(bench: Bench, url: str, *names: str, **fields: Any) -> None:
    webhook = {"url": url} | fields.pop("webhook", {})
    bench.worker.submit([request(name, webhook=webhook, **fields) for name in names])


def results(bench: Bench, *names: str) -> dict[str, AttemptResult]:
    def known() -> dict[str, AttemptResult] | None:
        arrived = {
            result.execution_id: result for result in bench.results if result.execution_id in names
        }
        return arrived if len(arrived) == len(names) else None

    by_run: dict[str, AttemptResult] = wait_for(known)
    return by_run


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
    site.silent = site.seen[0][1]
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
    site.close()
    site.open()
    by_run |= results(bench, *before) | run(bench, site.url, "exe_after")
    assert {result.outcome for result in by_run.values()} == {SUCCESS}, {
        result.error for result in by_run.values()
    }
    assert sorted(name for _, _, name in site.seen) == sorted(by_run)
