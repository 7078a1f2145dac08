"""Regions: clusters that run the same jobs, where each job runs, and why there."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

import pandas as pd
import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets.format import clock, counted, plain
from app.console.widgets.layout import card, empty_state, header, unreachable
from app.console.widgets.rows import table_to_open
from app.console.widgets.world import world

PAGE = Page(
    "Regions",
    ":material/public:",
    43,
    "Platform",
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
# how to reach the others, with an API key of each as the password
chronosctl connection set eu --url https://chronos.eu.example.com --auth bearer --password
chronosctl region set eu --connection eu
# this cluster itself
chronosctl region set us --country US
# once all know each other, say in one of them which jobs they share
chronosctl placement set all --mode partition --runs preferred
"""


def render(console: Console) -> None:
    with header("Regions", f"clusters that run the same jobs · {console.times}"):
        if console.may("admin:cluster"):
            console.link("Placements", "resources", kind="Placements")
            console.link("Add a region", "resources", new="region")
    _live(console)


@st.fragment(run_every=PACE, key="regions_live")
def _live(console: Console) -> None:
    """All that changes when a region is lost."""
    if regions := _regions(console):
        _jobs(console, regions)


def _regions(console: Console) -> list[str]:
    """How all are; their names."""
    try:
        found = console.client.region_states()
    except Unreachable as error:
        unreachable(error)
        return []
    except ApiError as error:  # no leader, and so nobody who hears of the others
        show_error(error)
        return []
    regions = found["regions"]
    for region in regions:  # without a majority, the regions cannot agree that one is away
        if region["state"] in ("active", "returned") and region.get("is_responding") is False:
            region["state"] = "silent"
    if not regions:
        _how_to_join()
        return []
    _notices(console, found)
    spec = world(regions)
    if spec:
        told = ", ".join(f"{one['region']} is {one['state']}" for one in regions)
        st.vega_lite_chart(spec, key="regions_map", width="stretch", alt=f"Map: {told}")
    _table(console, regions)
    return [one["region"] for one in regions]


def _how_to_join() -> None:
    empty_state(
        "This cluster shares its jobs with no other",
        "Clusters in several regions can run the same jobs, each fire time in one of them. When a "
        "region is lost, others take over its jobs within seconds.",
        key="regions",
    )
    with card("Join regions", "on each cluster, with names of your own", key="join"):
        st.code(JOIN, language="bash")


def _notices(console: Console, found: Mapping[str, Any]) -> None:
    """What is not as it should be, and what became of it."""
    if not found["runs_jobs"]:
        st.error(
            f"**{plain(found['region'])} runs no shared jobs now:** it hears of no majority of the "
            "regions, so others may have taken over.",
            icon=":material/link_off:",
        )
    for one in found["regions"]:
        if one["state"] in ("away", "silent", "returned") or one["elsewhere"] or one["why"]:
            _notice(console, one)
    if jobs := found["unplaced_jobs"]:
        st.markdown(f":red-badge[nowhere] {counted(jobs, 'job')} may run in no region that is here")


def _notice(console: Console, one: Mapping[str, Any]) -> None:
    """What happened to a region, and the way to its jobs."""
    badge, name = f":{STATES[one['state']]}-badge[{one['state']}]", one["region"]
    with st.container(horizontal=True, vertical_alignment="center", key=f"region_{name}"):
        st.markdown(f"{badge} **{plain(name)}** {_story(console, one)}", width="content")
        if one["elsewhere"]:
            st.button("Its jobs", key=f"jobs_of_{name}", on_click=_look_for, args=(name,))


def _look_for(owner: str) -> None:
    """List all jobs of a region, wherever they run."""
    st.session_state.update(regions_q="", regions_in=None, regions_of=owner)


def _story(console: Console, one: Mapping[str, Any]) -> str:
    """What happened to a region and its jobs."""
    said = []
    if one["state"] == "away":
        heard = one["heard_at"]
        said.append(f"was last heard {clock(heard, console.zone)}" if heard else "is not heard")
    elif one["state"] == "silent":
        said.append("is not responding, and the jobs that it ran have not been taken over")
    elif one["state"] == "returned":
        said.append("is back, and has all its jobs again within 5 minutes")
    taken = [f"{plain(name)} runs {jobs:,}" for name, jobs in one["elsewhere"].items()]
    if taken:
        said.append(f"of its jobs, {' and '.join(taken)}")
    if one["why"]:
        said.append(plain(one["why"]))
    return " · ".join(said)


def _table(console: Console, regions: Sequence[Mapping[str, Any]]) -> None:
    own = {one["region"]: " (this one)" if one["is_own"] else "" for one in regions}
    table = pd.DataFrame(
        {
            "state": [[one["state"]] for one in regions],
            "region": [one["region"] + own[one["region"]] for one in regions],
            "country": [one["country"] for one in regions],
            "jobs": [one["jobs"] for one in regions],
            "load": [None if one["load"] is None else one["load"] / 100 for one in regions],
            "capacity": [one["capacity"] for one in regions],
            "last heard": [
                "–" if one["is_own"] else clock(one["heard_at"], console.zone) for one in regions
            ],
            "not reached, because": [one["why"] for one in regions],
        }
    )
    st.dataframe(
        table,
        key="regions_table",
        hide_index=True,
        row_height=36,
        placeholder="–",
        alt=f"{counted(len(regions), 'region')} with their state, jobs and load",
        column_config={
            "state": st.column_config.MultiselectColumn(
                options=list(STATES), color=list(STATES.values())
            ),
            "load": st.column_config.NumberColumn(format="percent"),
        },
    )


def _jobs(console: Console, regions: Sequence[str]) -> None:
    """Where each job runs, and why there."""
    with card("Where jobs run", "and why there", key="placed"):
        filters = _filters(regions)
        key = f"regions_page_{hash(str(filters))}"
        page = st.session_state.get(key, 1)
        found = console.client.placed_jobs(
            **filters, limit=PAGE_SIZE, offset=(page - 1) * PAGE_SIZE
        )
        jobs, total = found["jobs"], found["total"]
        if not total:
            st.caption(
                "No job that regions share matches."
                if any(filters.values())
                else "Regions share no job yet: a placement says which they do."
            )
            return
        table = pd.DataFrame(
            {
                "job": [one["job"] for one in jobs],
                "on": [one["enabled"] for one in jobs],
                "runs in": [", ".join(one["regions"]) or "nowhere" for one in jobs],
                "why": [one["why"] for one in jobs],
                "belongs to": [one["owner"] for one in jobs],
                "placement": [one["placement"] for one in jobs],
            }
        )
        if not jobs:  # there are fewer pages than a moment ago
            del st.session_state[key]
            st.rerun()
        ids = [one["job"] for one in jobs]
        table_to_open(
            console,
            table,
            "job",
            ids,
            key=f"regions_jobs_{hash(tuple(ids))}",
            height="content",
            alt=f"{counted(total, 'job')} with the regions that run them, and why",
            column_config={"on": st.column_config.CheckboxColumn(width=40)},
        )
        st.pagination(-(-total // PAGE_SIZE), key=key)


def _filters(regions: Sequence[str]) -> dict[str, str]:
    """What the list is asked for."""
    with st.container(horizontal=True, vertical_alignment="bottom", key="filters_regions"):
        words = st.text_input(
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
    return {"q": words, "region": runs_in or "", "owner": owner or ""}
