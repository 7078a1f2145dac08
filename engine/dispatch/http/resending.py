"""Decides, for both HTTP clients, when a request is sent again within its attempt.

A target may close an idle connection while a request is on its way (RFC 9112, 9.3.1). To the
client, that looks the same as a handler that crashes at once. So an attempt that must not be
repeated avoids the question by opening a new connection. So does a retry, which limits the extra
sends of a run to one.
"""

from __future__ import annotations

from typing import Final

from engine.dispatch.dispatcher import Request
from engine.model.jobs.job import Guarantee, JobSpec

CROSSING_US_MAX: Final = 500_000
"""The longest round trip. A close that arrives later was sent after the request had arrived."""

STALE_US: Final = 500_000
"""After this time since an attempt began, another leader may exist, so its lease is checked again.

An earlier check would fail attempts whenever a heartbeat is late.
"""
STALE_ERROR: Final = "the attempt was not sent: this node was no longer sure that it is the leader"

_AT_LEAST_ONCE: Final = Guarantee.AT_LEAST_ONCE


def may_reuse_connection(request: Request) -> bool:
    """Return whether an attempt may use a pooled connection: the first one, if it has a retry."""
    return not request.execution.failures and uses_pooled_connections(request.job.spec)


def uses_pooled_connections(spec: JobSpec) -> bool:
    """Return whether the first attempts of a job may use pooled connections."""
    return spec.guarantee is _AT_LEAST_ONCE and spec.retry_policy.max_attempts > 1


def may_resend(
    *, was_resent: bool, was_reused: bool, waited_us: int, was_refused: bool = False
) -> bool:
    """Return whether a request that got no response is sent again, on a new connection.

    Args:
        was_resent: whether this was already the second send.
        was_reused: whether the connection came from the pool.
        waited_us: the time from sending until the connection was found closed.
        was_refused: whether the target stated that it did not process the request.
    """
    return not was_resent and (was_refused or (was_reused and waited_us <= CROSSING_US_MAX))
