"""Whether a connection works: tried by the protocol of its scheme, before a job needs it."""

from __future__ import annotations

from contextlib import closing
from dataclasses import replace
from typing import Final, NamedTuple, Protocol, runtime_checkable

from engine.core.clock import Clock
from engine.core.errors import ChronosError
from engine.dispatch.dispatcher import WorkerLimits, dispatchers
from engine.dispatch.egress import Route
from engine.dispatch.reactor import Reactor
from engine.dispatch.redactor import credentials_of, redact
from engine.dispatch.replies import NotSent
from engine.dispatch.tls import tls_context
from engine.dispatch.ways import Ways
from engine.model.connection import Connection
from engine.model.targets.server import WEB, hosts_of, protocol_of

CONNECT_US_MAX: Final = 10_000_000
"""Somebody waits for it."""
_WEB_LOGIN_UNCHECKED: Final = (
    "the login was not checked, because the test sends no HTTP request; run a job to check it"
)
_ONLY_PROXY_CHECKED: Final = (
    "only the proxy was reached, because the test sends no HTTP request; run a job to check it"
)


@runtime_checkable
class Checks(Protocol):
    """A dispatcher that can look at a server; every `Carrier` does."""

    def check(self, server: Connection) -> str | None:
        """Connect, log in and leave, or raise `NotSent`; returns a warning if there is one."""


class Tried(NamedTuple):
    """How long it took, and what is wrong; no secret of the connection is in it."""

    took_us: int
    fault: str
    warning: str = ""


def try_server(
    server: Connection, limits: WorkerLimits, clock: Clock, route: Route | None = None
) -> Tried:
    """Connect to a server, log in and leave it; blocks, for about ten seconds at most.

    `route` is the one that `Egress.open` returned with the server.
    """
    limits = replace(limits, connect_us_max=min(CONNECT_US_MAX, limits.connect_us_max))
    begun_us, fault, warning = clock.monotonic_us(), "", ""
    try:
        if server.scheme in WEB:
            warning = _connect(server, route or Route.of_node(limits), limits, clock)
        else:
            warning = _log_in(server, limits, clock)
    except (ChronosError, NotSent, OSError, ValueError) as error:
        fault = str(error) or type(error).__name__
    took_us, secrets = clock.monotonic_us() - begun_us, credentials_of(server)
    return Tried(took_us, redact(fault, secrets), redact(warning, secrets))


def _log_in(server: Connection, limits: WorkerLimits, clock: Clock) -> str:
    protocol = protocol_of(server.scheme)
    if not protocol:
        raise ValueError(f"no protocol of this node reaches {server.scheme}://")
    make = dispatchers.get(protocol)
    # One of its own: the worker's belongs to the worker's thread.
    reactor = Reactor(clock)
    dispatcher = make(reactor, limits, clock, lambda: False)
    try:
        if not isinstance(dispatcher, Checks):
            raise NotSent(f"{protocol} is tried by running a job")
        return dispatcher.check(server) or ""
    finally:
        dispatcher.close()
        reactor.close()


def _connect(server: Connection, route: Route, limits: WorkerLimits, clock: Clock) -> str:
    """Connect to a web server without sending a request; returns a warning if there is one."""
    timeout_s = limits.connect_us_max / 1e6
    warning = _WEB_LOGIN_UNCHECKED if server.password else ""
    for place in hosts_of(server):
        if route.proxy_for(server.scheme, place.host):
            with closing(Ways(route.settings, clock)) as ways:
                ways.connect(f"{server.scheme}://{place}/", server, route.reach, timeout_s)
            warning = warning if server.scheme == "https" else _ONLY_PROXY_CHECKED
            continue
        with route.connect(*place, timeout_s) as plain:
            if server.scheme == "https":
                context = tls_context(server, limits.ca_file)
                context.wrap_socket(plain, server_hostname=place.host).close()
    return warning
