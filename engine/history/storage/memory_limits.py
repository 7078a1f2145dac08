"""The memory limits of all DuckDB databases, which shrink to fit a container's limit."""

from __future__ import annotations

from typing import Final

from engine.core.system.memory import cgroup_memory

HISTORY_MB: Final = 2000
QUERY_MB: Final = 512
"""The limit of one SQL query or analysis."""
MINIMUM_MB: Final = 128
CONTAINER_SHARE: Final = 0.25
"""The share of one database, which leaves room for the history, two queries and the node itself."""


def memory_limit(wanted_mb: int) -> str:
    """Return DuckDB's `memory_limit` setting for a database that could use `wanted_mb`."""
    shares = [max(MINIMUM_MB, int(limit * CONTAINER_SHARE / 1e6)) for limit, _ in cgroup_memory()]
    return f"{min([wanted_mb, *shares])}MB"
