"""Console page for regions that share jobs: their state, and where each job runs and why."""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Page, Tab
from app.console.panel import panel
from app.console.session import Console, show_error
from app.console.table import (
    Cell,
    Column,
    Link,
    PageRequest,
    Rows,
    badge,
    lines,
    static_table,
    table,
    text,
)
from app.console.widgets.format import clock, plain, status_badge
from app.console.widgets.layout import empty_state, header, more_menu, section, unreachable
from app.console.widgets.resource_form import new_resource_button
from app.console.widgets.states import show_health
from engine.core.english import counted
from pages.regions.world import world

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Regions", ":material/public:", 10, "Settings", tabs=("regions.regions", "regions.conflicts")
)
TAB = Tab(
    "Regions",
    keywords="map federation failover countries residency placement multi-region",
    kinds=("region", "placement"),
)
PACE: Final = "5s"
PAGE_SIZE: Final = 50
STATES: Final = {
    "active": "green",
    "returned": "orange",
    "away": "red",
    "silent": "red",
    "new": "blue",
}
NOWHERE: Final = "-"
JOIN: Final = """\
# Add each of the other regions. The password is an API key of that region.
chronosctl config connection set eu --url https://chronos.eu.example.com --auth bearer --password
chronosctl cluster region set eu --connection eu
# Add this cluster's own region.
chronosctl cluster region set us --country US
# When every cluster lists all regions, choose the jobs to share, on one of them.
chronosctl cluster placement set all --mode partition --runs preferred
"""


def render(console: Console) -> None:
    with header("Regions", f"clusters that run the same jobs · {console.times}"):
        new_resource_button(console, "placement", "New placement")
        new_resource_button(console, "region", "New region", is_primary=True)
        if console.may("admin:cluster"):
            placements = partial(console.go, "resources", kind="Placements")
            more_menu({"Show placements": placements}, key="regions")
    _live(console)


@st.fragment(run_every=PACE, key="regions_live")
def _live(console: Console) -> None:
    """Show the region states and job placements, which change when a region is lost."""
    try:
        response = console.client.regions.states()
    except Unreachable as error:
        unreachable(error)
        return
    except ApiError as error:  # there is no leader, so no node is in contact with the other regions
        show_error(error)
        return
    regions = response["regions"]
    if not regions:
        _how_to_join()
        return
    show_health("region", [(state, STATES[state]) for state in map(_state, regions)], key="regions")
    _notices(console, response)
    if drawing := world([{**region, "state": _state(region)} for region in regions]):
        panel(drawing, key="regions_map")
    _table(console, regions)
    _jobs(console, [region["region"] for region in regions])


def _state(region: types.RegionStatus) -> str:
    """Return a region's state by consensus, or `silent` if it should respond but does not.

    Without a majority, the regions cannot agree that one is away.
    """
    is_silent = region["state"] in ("active", "returned") and region.get("is_responding") is False
    return "silent" if is_silent else region["state"]


def _how_to_join() -> None:
    empty_state(
        "This cluster does not share jobs with other regions",
        "Clusters in several regions can share the same jobs, with each run "
        "taking place in one of them. If a region is lost, the others take over its jobs "
        "within seconds.",
        key="regions",
    )
    with section("Join regions", "run this on each cluster, using your own names", key="join"):
        st.code(JOIN, language="bash", wrap_lines=True)


def _notices(console: Console, response: types.RegionStates) -> None:
    """Show warnings about unavailable regions, and about jobs that no region can run."""
    if not response["runs_jobs"]:
        st.error(
            f"**{plain(response['region'])} runs no shared jobs now:** it cannot reach a "
            "majority of the regions, so others may have taken over.",
            icon=":material/link_off:",
        )
    for region in response["regions"]:
        if _state(region) in ("away", "silent", "returned") or region["elsewhere"] or region["why"]:
            _notice(console, region)
    if jobs := response["unplaced_jobs"]:
        st.markdown(f":red[{counted(jobs, 'job')} cannot run in any available region.]")


def _notice(console: Console, region: types.RegionStatus) -> None:
    """Show what happened to a region, with a button that lists its jobs."""
    state, name = _state(region), region["region"]
    label = status_badge(state, STATES[state])
    with st.container(horizontal=True, vertical_alignment="center", key=f"region_{name}"):
        st.markdown(f"{label} **{plain(name)}** {_status_text(console, region)}", width="content")
        if region["elsewhere"]:
            st.button("Show jobs", key=f"jobs_of_{name}", on_click=_filter_by_owner, args=(name,))


def _filter_by_owner(owner: str) -> None:
    """Filter the job list to all jobs that belong to a region, wherever they run."""
    st.session_state.update(regions_q="", regions_in=None, regions_of=owner)


def _status_text(console: Console, region: types.RegionStatus) -> str:
    """Describe what happened to a region and its jobs."""
    parts, state = [], _state(region)
    if state == "away":
        last_seen = region["last_seen"]
        parts.append(
            f"last responded at {clock(last_seen, console.zone)}"
            if last_seen
            else "is not responding"
        )
    elif state == "silent":
        parts.append("is not responding, and the jobs that it ran have not been taken over")
    elif state == "returned":
        parts.append("is back, and will take back all its jobs within 5 minutes")
    takeovers = [f"{plain(name)} runs {jobs:,}" for name, jobs in region["elsewhere"].items()]
    if takeovers:
        parts.append(f"{' and '.join(takeovers)} of its jobs")
    if region["why"]:
        parts.append(plain(region["why"]))
    return " · ".join(parts)


def _table(console: Console, regions: Sequence[types.RegionStatus]) -> None:
    suffixes = {region["region"]: " (this one)" if region["is_own"] else "" for region in regions}
    values: dict[str, Sequence[Cell]] = {
        "state": [badge(_state(region), STATES[_state(region)]) for region in regions],
        "region": [region["region"] + suffixes[region["region"]] for region in regions],
        "country": [region["country"] for region in regions],
        "jobs": [region["jobs"] for region in regions],
        "load": [
            None if region["load"] is None else f"{region['load']:.0f}%" for region in regions
        ],
        "capacity": [region["capacity"] for region in regions],
        "last seen": [
            "–" if region["is_own"] else clock(region["last_seen"], console.zone)
            for region in regions
        ],
        "connection error": [region["why"] for region in regions],
    }
    static_table(values, key="regions_table", noun="region", wrapped=("connection error",))


def _jobs(console: Console, regions: Sequence[str]) -> None:
    """Show the region in which each job that regions share runs, and why."""
    with section("Job placement", "where each job runs, and why", key="placed"):
        filters = _filters(regions) | {"namespace": console.namespace}

        def fetch(page: PageRequest) -> Rows[types.PlacedJob]:
            offset = int(page.cursor or 0)
            response: types.PlacedJobs = console.client.request(
                "GET", "/api/v1/regions/-/jobs", filters | {"limit": page.limit, "offset": offset}
            )
            end, total = offset + page.limit, response["total"]
            return Rows(response["jobs"], total, str(end) if end < total else None)

        columns: list[Column[types.PlacedJob]] = [
            Column(
                "Job",
                lambda row: lines(
                    text(row["job"], Link("job", {"id": row["job"]})),
                    "" if row["enabled"] else "disabled",
                ),
            ),
            Column("Runs in", lambda row: ", ".join(row["regions"]) or "nowhere"),
            Column("Why", itemgetter("why"), style="prose"),
            Column("Belongs to", itemgetter("owner"), is_minor=True),
            Column("Placement", itemgetter("placement"), is_minor=True),
        ]
        table(
            console,
            fetch,
            columns,
            key="regions_jobs",
            noun="job",
            identify=itemgetter("job", "job"),
            page_size=PAGE_SIZE,
            filters=filters,
            empty="No shared job matches these filters."
            if any(filters.values())
            else "The regions do not share any jobs yet. Create a placement to share some.",
        )


def _filters(regions: Sequence[str]) -> dict[str, str]:
    """Show the filters of the list of jobs that regions share, and return their values."""
    with st.container(horizontal=True, vertical_alignment="bottom", key="filters_regions"):
        query = st.text_input(
            "Job", key="regions_q", bind="query-params", placeholder="any", width=280
        )
        runs_in = st.selectbox(
            "Runs in",
            [*regions, NOWHERE],
            None,
            format_func=lambda name: "nowhere" if name == NOWHERE else name,
            key="regions_in",
            bind="query-params",
            placeholder="any",
            width=180,
        )
        owner = st.selectbox(
            "Belongs to",
            regions,
            None,
            key="regions_of",
            bind="query-params",
            placeholder="any",
            width=180,
        )
    return {"q": query, "region": runs_in or "", "owner": owner or ""}
