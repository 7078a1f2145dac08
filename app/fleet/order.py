"""In which order clusters are upgraded: a wave begins once the one before has proven itself."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from datetime import datetime
from itertools import groupby
from operator import itemgetter
from typing import Final

from packaging.version import Version

from app.fleet.looks import parse_version
from app.fleet.states import HEALTHY
from engine.core.clock import SECOND_US, from_datetime
from engine.core.durations import format_duration, parse_duration
from engine.core.ids import Instant
from engine.model.job import Document

DONE: Final = "done"
PROVING: Final = "proving"
NEXT: Final = "next"
WAITS: Final = "waits"
NAMED_MAX: Final = 5


def order_of(clusters: Iterable[Document], version: Version, now: Instant) -> list[Document]:
    """Each cluster by its wave, with its part in the upgrade to a version, and why.

    Args:
        clusters: as `fleet_of` shows them.
        version: the target. A cluster with a later version counts as upgraded.
        now: the time.
    """
    found, before = list[Document](), list[str]()
    for _, wave in groupby(sorted(clusters, key=itemgetter("wave", "cluster")), itemgetter("wave")):
        parts = [_part(one, version, now, before) for one in wave]
        before = before or [one["cluster"] for one in parts if one["state"] != DONE]
        found += parts
    return found


def _part(one: Document, version: Version, now: Instant, before: Sequence[str]) -> Document:
    """The state of one cluster. `before` has the unfinished clusters of an earlier wave."""
    current = parse_version(one["version"])
    is_well, has_it = one["state"] == HEALTHY, current is not None and current >= version
    left_us = parse_duration(one["proof"] or "0s")
    if one["well_since"]:
        left_us -= now - from_datetime(datetime.fromisoformat(one["well_since"]))
    if current is None:
        reported = f": it reports {one['version']!r}" if one["version"] else ""
        state, why = WAITS, f"its version is unknown{reported}"
    elif has_it and is_well and left_us <= 0:
        state, why = DONE, ""
    elif has_it:
        left = format_duration(max(left_us, SECOND_US) // SECOND_US * SECOND_US)
        state, why = PROVING, f"has to do well for {left} more"
    elif before:
        more = [f"{len(before) - NAMED_MAX} more"] if len(before) > NAMED_MAX else []
        state, why = WAITS, f"for {', '.join([*before[:NAMED_MAX], *more])}"
    else:
        state, why = NEXT if is_well else WAITS, ""
    if not is_well:
        why = "; ".join(filter(None, [f"it is {one['state']}", *one["why"], why]))
    shown = {name: one[name] for name in ("cluster", "wave", "version")}
    return shown | {"state": state, "why": why}
