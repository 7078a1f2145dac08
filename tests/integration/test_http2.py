"""Targets that speak HTTP/2: a real server, by TLS, as it chooses between the versions."""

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
    """Answers with what it was told; below /held once it may."""

    def __init__(self, files: tuple[Path, Path], versions: list[str]):
        (port,) = free_ports(1)
        self._address = "127.0.0.1", port
        self.url = f"https://127.0.0.1:{port}"
        self.seen: list[tuple[str, tuple[str, int], str]] = []
        """Version, the caller's address, and the run, of each request."""
        self.silent: tuple[str, int] | None = None
        """Who gets no answer any more."""
        self._config = Config()
        self._config.bind = [f"127.0.0.1:{port}"]
        self._config.certfile, self._config.keyfile = map(str, files)
        self._config.alpn_protocols = versions
        self._loop = Loop()
        self.open()

    def open(self) -> None:
        """Listen; again at the same address."""
        self._closing, self._may_answer = asyncio.Event(), asyncio.Event()
        self._loop.start(self._serve())
        wait_for(self._listens)

    async def _serve(self) -> None:
        with contextlib.suppress(ssl.SSLError):  # of callers that have left
            await serve(self, self._config, shutdown_trigger=self._closing.wait)  # type: ignore[arg-type]

    def close(self) -> None:
        """Refuse what comes, and finish what is under way."""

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
        told = {name.decode(): value.decode() for name, value in scope["headers"]}
        self.seen.append((scope["http_version"], scope["client"], told["x-chronos-execution"]))
        body, more = b"", True
        while more:
            part = await receive()
            body, more = body + part.get("body", b""), part.get("more_body", False)
        if scope["client"] == self.silent or scope["path"].startswith("/held"):
            await self._may_answer.wait()
        headers = [(b"set-cookie", told.get("x-api-key", "").encode())]
        await send({"type": "http.response.start", "status": 200, "headers": headers})
        await send({"type": "http.response.body", "body": body})


@contextlib.contextmanager
def serving(folder: Path, *versions: str) -> Iterator[tuple[Site, Bench]]:
    """A site that speaks these, and a worker that trusts it."""
    authority = Authority(folder / "certificates")
    site = Site(authority.issue("site"), list(versions))
    with working(ca_file=authority.file) as bench:
        yield site, bench
    site.stop()


@pytest.fixture
def pair(tmp_path: Path) -> Iterator[tuple[Site, Bench]]:
    with serving(tmp_path, "h2", "http/1.1") as made:
        yield made


def run(bench: Bench, url: str, *names: str, **fields: Any) -> dict[str, AttemptResult]:
    """Attempts that begin together, by their run."""
    submit(bench, url, *names, **fields)
    return results(bench, *names)


def submit(bench: Bench, url: str, *names: str, **fields: Any) -> None:
    webhook = {"url": url} | fields.pop("webhook", {})
    bench.worker.submit([request(name, webhook=webhook, **fields) for name in names])


def results(bench: Bench, *names: str) -> dict[str, AttemptResult]:
    def known() -> dict[str, AttemptResult] | None:
        found = {one.execution_id: one for one in bench.results if one.execution_id in names}
        return found if len(found) == len(names) else None

    found: dict[str, AttemptResult] = wait_for(known)
    return found


def answered(result: AttemptResult) -> dict[str, Any]:
    """What the step `response` has."""
    (detail,) = (detail for kind, _, detail in json.loads(result.trace) if kind == "response")
    return dict(detail)


def test_many_runs_share_one_connection(pair: tuple[Site, Bench]) -> None:
    site, bench = pair
    burst = [f"exe_{number}" for number in range(60)]
    found = run(bench, site.url, "exe_first") | run(bench, site.url, *burst)
    assert {one.outcome for one in found.values()} == {SUCCESS}
    assert {answered(one)["http"] for one in found.values()} == {"2"}
    assert {version for version, _, _ in site.seen} == {"2"}
    assert len({caller for _, caller, _ in site.seen}) == 1
    assert sorted(name for _, _, name in site.seen) == sorted(found)


def test_a_target_without_it_gets_the_version_that_it_has(tmp_path: Path) -> None:
    with serving(tmp_path, "http/1.1") as (site, bench):
        found = run(bench, site.url, *(f"exe_{number}" for number in range(20)))
    assert {one.outcome for one in found.values()} == {SUCCESS}
    assert {answered(one)["http"] for one in found.values()} == {"1.1"}


def test_secrets_are_hidden(pair: tuple[Site, Bench]) -> None:
    site, bench = pair
    sent = {"headers": {"X-Api-Key": SECRET}, "body": json.dumps({"password": SECRET})}
    result = run(bench, site.url, "exe_a", webhook=sent)["exe_a"]
    assert answered(result)["headers"]["set-cookie"] == "***"
    assert SECRET not in result.trace


def test_a_connection_that_fell_silent_is_left(pair: tuple[Site, Bench]) -> None:
    site, bench = pair
    run(bench, site.url, "exe_a")
    site.silent = site.seen[0][1]
    assert run(bench, site.url, "exe_b", timeout="1s")["exe_b"].outcome is TIMEOUT
    assert run(bench, site.url, "exe_c", timeout="10s")["exe_c"].outcome is SUCCESS
    callers = [caller for _, caller, _ in site.seen]
    assert callers[0] == callers[1] != callers[2]


def test_a_slow_answer_costs_others_no_connection(pair: tuple[Site, Bench]) -> None:
    site, bench = pair
    submit(bench, f"{site.url}/held", "exe_slow", timeout="1s")
    wait_for(lambda: site.seen)
    run(bench, site.url, "exe_a")
    assert results(bench, "exe_slow")["exe_slow"].outcome is TIMEOUT
    run(bench, site.url, "exe_b")
    assert len({caller for _, caller, _ in site.seen}) == 1


def test_one_that_ends_early_leaves_the_others_alone(pair: tuple[Site, Bench]) -> None:
    site, bench = pair
    run(bench, site.url, "exe_first")
    submit(bench, f"{site.url}/held", "exe_a", "exe_b", "exe_cancelled")
    submit(bench, f"{site.url}/held", "exe_late", timeout="1s")
    wait_for(lambda: len(site.seen) == 5)
    bench.worker.cancel("exe_cancelled")
    assert results(bench, "exe_late")["exe_late"].outcome is TIMEOUT
    site.release()
    found = results(bench, "exe_a", "exe_b")
    assert {one.outcome for one in found.values()} == {SUCCESS}
    assert len({caller for _, caller, _ in site.seen}) == 1


def test_a_restart_loses_and_doubles_nothing(pair: tuple[Site, Bench]) -> None:
    site, bench = pair
    found = run(bench, site.url, "exe_first")
    before = [f"exe_{number}" for number in range(20)]
    submit(bench, f"{site.url}/held", *before)
    wait_for(lambda: len(site.seen) == 1 + len(before))
    site.close()
    site.open()
    found |= results(bench, *before) | run(bench, site.url, "exe_after")
    assert {one.outcome for one in found.values()} == {SUCCESS}, {
        one.error for one in found.values()
    }
    assert sorted(name for _, _, name in site.seen) == sorted(found)
