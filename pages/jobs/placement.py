"""Shows in which regions a job runs, and why."""

from __future__ import annotations

from typing import TYPE_CHECKING

from app.client.errors import ApiError
from app.console.session import Console
from app.console.widgets.format import plain

if TYPE_CHECKING:
    from app.sdk.chronos_client import types


def show_placement(console: Console, job: types.Job) -> None:
    """Show where a job runs as a link to the Regions page, if regions share the job."""
    try:
        placements = console.client.regions.placed_jobs(job=job["id"])["jobs"]
    except ApiError:  # the feature is optional, and needs a permission of its own
        return
    for placement in placements:
        label = (
            f"Runs in {' and '.join(placement['regions'])}"
            if placement["regions"]
            else "Runs nowhere"
        )
        console.link(plain(f"{label}: {placement['why']}"), "regions", regions_q=placement["job"])
