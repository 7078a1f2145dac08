"""A cluster's response to a health check."""

from __future__ import annotations

from app.features.fleet.health import ClusterHealth
from engine.core.version import VERSION

HEALTH = ClusterHealth(
    version=VERSION,
    nodes=3,
    nodes_up=3,
    jobs=40,
    running=0,
    failed=2,
    success_rate=0.9,
    failing=("default/a",),
    troubles=(),
    uptime_s=9.0,
)
