"""Sends requests to an HTTP/2 server."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from engine.model.runs.execution import AttemptResult
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports, wait_for
from tests.kit.engine.http_bench import Bench, request
from tests.kit.engine.http_targets import working
from tests.kit.servers.http2 import Site


@contextlib.contextmanager
def serving(folder: Path, *versions: str) -> Iterator[tuple[Site, Bench]]:
    """Yield a server with the given ALPN protocols and a worker that trusts it."""
    authority = Authority(folder / "certificates")
    (port,) = free_ports(1)
    site = Site(port, authority.issue("site"), list(versions))
    with contextlib.closing(site), working(ca_file=authority.file) as bench:
        yield site, bench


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
