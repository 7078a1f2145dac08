"""Tests of the connections that are opened shortly before a burst of HTTPS jobs is due."""

import contextlib
import select
import socket
from functools import partial

import psutil
import pytest

from engine.dispatch.http.outbound import HttpSettings
from engine.dispatch.http.preconnect import BURST_JOBS_MIN
from engine.dispatch.protocols.http import HttpDispatcher
from engine.dispatch.secrets.resolver import Resolver
from engine.model.egress import EgressPolicy
from tests.kit.certificates import Authority
from tests.kit.cluster import free_ports, wait_for
from tests.kit.engine.http2 import run
from tests.kit.engine.http_bench import Bench, request
from tests.kit.jobs import SECOND
from tests.kit.servers.http2 import Site


@contextlib.contextmanager
def working(resolver, ca_file=None):
    settings = HttpSettings(ca_file=ca_file)
    http = partial(HttpDispatcher, settings=settings, egress_of=resolver.egress_of)
    bench = Bench(own={"http": http})
    yield bench
    bench.worker.stop(SECOND)


def jobs(url, count=BURST_JOBS_MIN, **fields):
    return [request("exe_1", webhook={"url": url}, **fields).job] * count


@pytest.mark.parametrize("path", ["/", "/${secret:hook}"])
def test_a_burst_uses_the_connection_that_was_opened_for_it(tmp_path, path):
    authority, (port,) = Authority(tmp_path), free_ports(1)
    site = Site(port, authority.issue("site"), ["h2"])

    def client_ports():
        connections = psutil.Process().net_connections("tcp")
        return [found.laddr.port for found in connections if found.raddr[1:] == (port,)]

    with contextlib.closing(site), working(Resolver(), authority.file) as bench:
        bench.worker.expect(jobs(site.url + path))
        (opened,) = wait_for(client_ports)
        wait_for(lambda: not bench.worker._dispatchers["http"]._curl.preconnector.connecting)
        assert site.seen == bench.results == []
        by_run = run(bench, site.url, *(f"exe_{number}" for number in range(BURST_JOBS_MIN)))
        assert {result.error for result in by_run.values()} == {""}
        assert sorted(site.seen) == [["2", opened, name] for name in sorted(by_run)]


@pytest.mark.parametrize(
    ("namespace", "count"),
    [
        ("denied-name", BURST_JOBS_MIN),
        ("denied-address", BURST_JOBS_MIN),
        ("abroad", BURST_JOBS_MIN),
        ("default", BURST_JOBS_MIN - 1),
    ],
)
def test_no_connection_is_opened_for_forbidden_or_few_jobs(namespace, count):
    policies = {
        "denied-name": EgressPolicy(namespace, denied=("localhost",)),
        "denied-address": EgressPolicy(namespace, denied=("127.0.0.0/8", "::1")),
    }
    resolver = Resolver(
        reach_of=policies.get,
        residency_violation=lambda job: "not here" if job.spec.namespace == "abroad" else "",
    )
    with (
        socket.create_server(("127.0.0.1", 0)) as spared,
        socket.create_server(("127.0.0.1", 0)) as called,
        working(resolver) as bench,
    ):
        first, second = (f"https://localhost:{s.getsockname()[1]}/" for s in (spared, called))
        bench.worker.expect(jobs(first, count, namespace=namespace) + jobs(second))
        wait_for(lambda: select.select([called], [], [], 0)[0])
        assert select.select([spared], [], [], 0.1)[0] == []
