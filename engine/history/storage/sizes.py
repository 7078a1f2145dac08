"""Measures each namespace's history, and finds the days that exceed its quota."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

import duckdb

from engine.core.clock import DAY_US
from engine.core.ids import Instant

ROW_BYTES: Final = 200
"""Approximate size of a history row without its text columns, in bytes."""
_BY_DAY: Final = f"""
SELECT namespace, epoch_us(recorded_at::DATE) AS day, sum(size)::BIGINT
FROM (
    SELECT namespace, recorded_at,
           strlen(trace) + strlen(response) + strlen(error) + {ROW_BYTES} AS size
    FROM attempts
    UNION ALL
    SELECT namespace, recorded_at,
           strlen(response) + strlen(error) + strlen(reason) + strlen(url) + {ROW_BYTES}
    FROM executions
)
WHERE namespace IN (SELECT unnest($names))
GROUP BY ALL ORDER BY day DESC
"""  # noqa: S608  # trusted constant


class NamespaceSize(NamedTuple):
    """The size in bytes of a namespace's run history, and where its quota cuts it off.

    Runs before `keeps_from_us` exceed the quota. It is the start of a day, or 0 if the namespace is
    within its quota. The latest day is always kept.
    """

    bytes: int
    keeps_from_us: Instant = 0


def sizes_of(db: duckdb.DuckDBPyConnection, most: Mapping[str, int]) -> dict[str, NamespaceSize]:
    """Return the history size of each namespace in `most`, which maps it to its byte quota."""
    sizes = dict.fromkeys(most, NamespaceSize(0))
    if not most:
        return sizes
    for namespace, day, size in db.execute(_BY_DAY, {"names": list(most)}).fetchall():
        before = sizes[namespace]
        total = before.bytes + size
        keeps_from_us = before.keeps_from_us
        if before.bytes and total > most[namespace] and not keeps_from_us:
            keeps_from_us = day + DAY_US
        sizes[namespace] = NamespaceSize(total, keeps_from_us)
    return sizes
