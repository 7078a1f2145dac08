"""The rules for pooled connections, which all protocols share.

* Every connection uses TCP keepalive or its protocol's pings, so that a gateway does not drop it
  during a long request, and a peer that has vanished is noticed.
* A connection takes no new attempts once it is `AGE_US_MAX` old, so that DNS changes take effect.
* A connection takes no new attempts after one has timed out on it, because it may be dead.

Attempts that are already using a retired connection continue on it.
"""

from __future__ import annotations

from typing import Final, Protocol

from engine.core.clock import SECOND_US
from engine.core.system.sockets import keepalive_options

KEEPALIVE_IDLE_S: Final = 30
"""Silence before the first probe. Cloud load balancers drop flows that are idle for 4 minutes."""
KEEPALIVE_INTERVAL_S: Final = 15
KEEPALIVE_PROBES: Final = 9
"""Unanswered probes after which a connection is lost. A request survives a two-minute outage."""
KEEPALIVE_OPTIONS: Final = keepalive_options(
    KEEPALIVE_IDLE_S, KEEPALIVE_INTERVAL_S, KEEPALIVE_PROBES
)
"""The `setsockopt` arguments for a connection to a target."""
HEARTBEAT_TIMEOUT_S: Final = 2 * KEEPALIVE_IDLE_S
"""The period that MQTT and AMQP clients announce to their server."""
GRPC_PING_INTERVAL_S: Final = 310
"""gRPC has no TCP keepalive, and its servers disconnect a client that pings within 5 minutes."""

AGE_US_MAX: Final = 300 * SECOND_US


class _Socket(Protocol):
    def setsockopt(self, level: int, option: int, value: int, /) -> None: ...


def enable_keepalive(sock: _Socket) -> None:
    """Turn on keepalive for a TCP socket, which may belong to an asyncio transport."""
    for option in KEEPALIVE_OPTIONS:
        sock.setsockopt(*option)
