"""Builds the status of all regions, as shown to users."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final, cast

from app.features.regions.locator import JobLocator, RegionJobCounts
from engine.core.clock import Clock, rfc3339
from engine.federation.members import AWAY, Member
from engine.federation.peer import LOST_US
from engine.model.resource import REGION
from engine.state.view import View

if TYPE_CHECKING:
    from app.features.regions.schemas import RegionState, RegionStates, RegionStatus

NEW: Final = "new"
"""The state of a region that is not part of the agreed membership yet."""


def status_of(
    view: View, atlas: JobLocator, peer_status: Mapping[str, Any], clock: Clock
) -> RegionStates:
    """Return the status of all known regions, counting only the jobs that `view` shows."""
    own_name, members = view.locator.region, view.register.value.members
    members_by_name = {member.name: member for member in members}
    names = {*members_by_name, *(region.name for region in view.resources(REGION))}
    counts = atlas.counts(view.jobs())
    now = clock.now_us()
    return {
        "region": own_name,
        "runs_jobs": bool(peer_status["holds"]),
        "shared_jobs": counts.jobs,
        "unplaced_jobs": counts.nowhere,
        "regions": [
            _region(
                name,
                members_by_name.get(name),
                peer_status,
                counts,
                now,
                is_own=name == own_name,
            )
            for name in sorted(names)
        ],
    }


def _region(
    name: str,
    member: Member | None,
    peer_status: Mapping[str, Any],
    counts: RegionJobCounts,
    now: int,
    *,
    is_own: bool,
) -> RegionStatus:
    silent_us = None if is_own else peer_status["silent_us"].get(name)
    heartbeat = peer_status["said"].get(name, {})
    return {
        "region": name,
        "is_own": is_own,
        "state": cast("RegionState", member.state) if member else NEW,
        "is_responding": is_own or (None if silent_us is None else silent_us < LOST_US),
        "country": member.country if member else "",
        "latitude": member.latitude if member else None,
        "longitude": member.longitude if member else None,
        "capacity": member.capacity if member else None,
        "priority": member.priority if member else None,
        "load": heartbeat.get("load", member.load if member else None),
        "jobs": 0 if member is None or member.state == AWAY else counts.runs[name],
        "last_seen": rfc3339(None if silent_us is None else now - silent_us),
        "why": peer_status["faults"].get(name, ""),
        "elsewhere": dict(sorted(counts.elsewhere.get(name, {}).items())),
    }
