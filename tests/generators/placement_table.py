"""Generates the documentation table of where each placement mode runs a job.

Each cell shows the regions chosen for one job: normally, and when its region is full, is lost, has
just returned, and has been back for a while.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, get_args

from msgspec.structs import replace

from engine.federation.members import ACTIVE, AWAY, RETURNED, Member
from engine.federation.region_choice import EffectivePlacement, choose_regions
from engine.model.kinds.placement import PlacementSpec

REGIONS: Final = (
    Member(name="de", latitude=50.1, longitude=8.7),
    Member(name="fr", latitude=48.9, longitude=2.4),
    Member(name="jp", latitude=35.7, longitude=139.7),
)
IN_PARIS: Final = EffectivePlacement(
    routing="nearest", regions=("de", "fr", "jp"), latitude=48.9, longitude=2.4
)
JOB: Final = "default/report"
FAULTS: Final = (
    {},
    {"load": 180},
    {"state": AWAY},
    {"state": RETURNED},
    {"state": ACTIVE},
)
EDITS: Final = {
    "newest": "the later",
    "owner_wins": "that in {owner}",
    "merge": "each field's later",
    "manual": "that in {owner}, until you choose",
}
HEAD: Final = (
    *("`mode`", "`runs`", "runs in", "while full", "while lost", "just back", "5 min later"),
    *(f"`{name}`" for name in EDITS),
)


def rows() -> Iterator[tuple[str, ...]]:
    """Yield one row for each combination of `mode` and `runs`."""
    for mode in _choices("mode"):
        for runs in _choices("runs"):
            placing = replace(IN_PARIS, mode=mode, runs=runs)
            usual = choose_regions(placing, JOB, REGIONS)
            first = usual.owner if runs == "all_clusters" else usual.regions[0]
            chosen = [
                choose_regions(
                    placing, JOB, [_after(member, first, change) for member in REGIONS]
                ).regions
                for change in FAULTS
            ]
            edits = (
                EDITS[strategy].format(owner=usual.owner) for strategy in _choices("conflicts")
            )
            yield (f"`{mode}`", f"`{runs}`", *map(", ".join, chosen), *edits)


def _after(member: Member, first: str, change: dict[str, object]) -> Member:
    return replace(member, **change) if member.name == first else member


def _choices(field: str) -> tuple[str, ...]:
    return get_args(PlacementSpec.model_fields[field].annotation)
