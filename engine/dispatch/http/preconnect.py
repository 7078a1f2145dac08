"""Opens HTTPS connections shortly before a burst of jobs is due.

Without them, every attempt that starts during the first TLS handshake opens a connection of its
own, although one HTTP/2 connection could carry a hundred.

libcurl never reuses a connection that was opened with `CONNECT_ONLY`. So these are ordinary
transfers, which are aborted just before they would send a request. libcurl then keeps an HTTP/2
connection. It closes an HTTP/1.1 connection, but has cached the address and the trusted CAs.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from typing import Any, Final

import pycurl

from engine.core.clock import SECOND_US, Clock
from engine.core.containment import contained
from engine.dispatch.dispatcher import MaySend, Unsendable, WorkerLimits
from engine.dispatch.http.curl_handle import set_connection_limits
from engine.dispatch.http.curl_network import CurlNetwork
from engine.dispatch.http.resending import uses_pooled_connections
from engine.dispatch.reactor import Reactor
from engine.model.credentials.hosts import host_port_of
from engine.model.egress import EgressPolicy
from engine.model.jobs.job import Job
from engine.model.validation.urls import sendable_url

BURST_JOBS_MIN: Final = 8
"""The fewest jobs for one target that justify a handshake, which HTTP/1.1 would waste."""
COUNTING_US: Final = 100_000
"""How long upcoming jobs are counted before connections are opened for them."""
WARM_US: Final = 5 * SECOND_US
"""How long after its last use a target is assumed to keep its connections open."""
STREAMS_PER_CONNECTION: Final = 100
"""libcurl's limit of concurrent requests on an HTTP/2 connection."""

EgressOf = Callable[[Job], EgressPolicy | None]
"""Returns the hosts that a job may call. Raises `Unsendable` if this node must not send it."""


class Preconnector:
    """Counts the upcoming jobs of each target, and connects to the targets that have many.

    Args:
        multi: the libcurl multi handle whose pool receives the connections.
        responded_us: returns the monotonic time of a target's last response on a pooled connection.
    """

    def __init__(
        self,
        reactor: Reactor,
        limits: WorkerLimits,
        clock: Clock,
        network: CurlNetwork,
        *,
        multi: Any,
        may_send: MaySend,
        egress_of: EgressOf,
        responded_us: Callable[[str], int],
    ):
        self._reactor = reactor
        self._limits = limits
        self._clock = clock
        self._network = network
        self._multi = multi
        self._may_send = may_send
        self._egress_of = egress_of
        self._responded_us = responded_us
        self._upcoming: dict[str, list[Job]] = {}
        self._opened_us: dict[str, int] = {}
        self.connecting: set[Any] = set()
        """The pycurl handles that are opening a connection."""

    def expect(self, job: Job, target: str) -> None:
        """Count a job that is about to call a target, which is given as `host:port`."""
        if not uses_pooled_connections(job.spec):
            return
        if not self._upcoming:
            self._reactor.call_after(COUNTING_US, self._connect_to_busy_targets)
        self._upcoming.setdefault(target, []).append(job)

    def release(self, curl: Any) -> None:
        """Remove a handle that has ended. If it failed, the attempts will report why."""
        self.connecting.remove(curl)
        self._multi.remove_handle(curl)
        curl.close()

    def close(self) -> None:
        """Stop connecting."""
        self._reactor.call_after(None, self._connect_to_busy_targets)
        for curl in tuple(self.connecting):
            self.release(curl)

    def _connect_to_busy_targets(self) -> None:
        upcoming, self._upcoming = self._upcoming, {}
        now_us = self._clock.monotonic_us()
        cold_us = now_us - WARM_US
        self._opened_us = {
            name: at_us for name, at_us in self._opened_us.items() if at_us > cold_us
        }
        for target, jobs in upcoming.items():
            is_warm = target in self._opened_us or self._responded_us(target) > cold_us
            if len(jobs) >= BURST_JOBS_MIN and not is_warm and self._may_send():
                self._opened_us[target] = now_us
                with contained("target", target):
                    self._connect(jobs[0], min(len(jobs), self._limits.at_once_max))

    def _connect(self, job: Job, requests: int) -> None:
        """Open enough connections to a job's target for this many concurrent requests."""
        if host_port_of(job.spec.webhook.url) is None:
            return
        url = sendable_url(job.spec.webhook.url)
        try:
            reach = self._egress_of(job)
        except Unsendable:
            return
        if reach is not None and reach.refusal_of(url):
            return
        available = self._limits.idle_connections_max - len(self.connecting)
        for _ in range(min(available, math.ceil(requests / STREAMS_PER_CONNECTION))):
            curl = pycurl.Curl()
            self._network.set_up(curl, url, None, reach, [], allows_send=lambda: False)
            set_connection_limits(curl, self._limits)
            self._multi.add_handle(curl)
            self.connecting.add(curl)
