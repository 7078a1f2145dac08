"""The recommendations of all jobs, the largest gain first, each with its evidence."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from app.client.recommendations import group_equal
from app.console.session import Console
from app.console.widgets.format import plain
from app.console.widgets.layout import empty_state, first_job, offer_history
from engine.core.english import counted
from pages.advice.cards import JUST_APPLIED, applied_card, group_card, recommendation_card
from pages.jobs.canaries import canary_card

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

FIRST_ROWS: Final = 8
BALANCED_JOBS_MAX: Final = 500
"""With more jobs, crowded minutes are only searched for in their own view."""


def ranked_list(console: Console) -> None:
    """Show the trials in progress, the ranked recommendations, crowded minutes and results."""
    namespace = console.namespace or None
    jobs = console.client.jobs.list(namespace=namespace, limit=1).first()["total"]
    if not jobs and not namespace:
        first_job(console)
        console.link("Import history to get recommendations at once", "import_history")
        return
    ranking = _ranking(console, namespace)
    rows = ranking["recommendations"]
    if ranking["truncated"]:
        st.caption(
            f"Only the {len(rows)} recommendations with the largest gain are listed. To see "
            "others, choose a namespace in the sidebar, or a job above."
        )
    if failed := ranking["failed"]:
        st.warning(f"The analysis of {plain(', '.join(failed))} failed. See the node's log.")
    for job_id in ranking["trials"]:
        canary_card(console, console.client.jobs.read(job_id))
    just_applied = st.session_state.get(JUST_APPLIED)
    for done in ranking["applied"]:
        if done["job_id"] == just_applied:  # it stays in view, to offer Undo
            applied_card(console, done)
    entries = group_equal(rows)
    for entry in entries if st.session_state.get("schedules_all") else entries[:FIRST_ROWS]:
        if len(entry) > 1:
            group_card(console, entry)
        else:
            recommendation_card(console, entry[0], has_details=True)
    if len(entries) > FIRST_ROWS:
        st.toggle(f"Show all {len(entries)} recommendations", key="schedules_all")
    is_crowded = jobs <= BALANCED_JOBS_MAX and _crowded_minute(console, namespace)
    if not (rows or is_crowded or ranking["trials"]):
        empty_state(
            "No recommendations",
            f"Chronos analyzed {counted(ranking['analyzed'], 'job')} with runs. It recommends a "
            "change when a job does worse at some hour or beside another job, or when its "
            "retries or its timeout do not fit its runs.",
            key="recommendations",
        )
        offer_history(console)
    if jobs > BALANCED_JOBS_MAX:
        st.caption("To find jobs that start at the same time, open **Plan the night**.")
    if earlier := [done for done in ranking["applied"] if done["job_id"] != just_applied]:
        st.markdown("**Applied recommendations**")
    for done in earlier:
        applied_card(console, done)


def _ranking(console: Console, namespace: str | None) -> types.RankedRecommendations:
    """Wait for the first analysis to end. The node holds each request while it runs."""
    note = st.empty()
    with st.spinner("Analyzing the run history"):
        while True:
            ranking = console.client.list_recommendations(namespace=namespace, all_parts=True)
            if ranking["recommendations"] or not ranking["truncated"]:
                note.empty()
                return ranking
            note.caption("With thousands of jobs, this takes a few minutes.")


def _crowded_minute(console: Console, namespace: str | None) -> bool:
    """Show the recommendation to spread out start times, and return whether there is one."""
    plan = console.client.balance.read(namespace=namespace)
    with_disabled = not plan["moves"]
    if with_disabled:  # like the other rows, this one also covers disabled jobs
        plan = console.client.balance.read(namespace=namespace, switched_off=True)
    if plan["moves"]:
        with st.container(border=True, gap="xsmall", key="card_recommendation_crowded"):
            state = " :gray-badge[counting disabled jobs]" if with_disabled else ""
            st.markdown(f"#### Spread out start times{state}", anchors=False)
            st.markdown(f"{plan['before']['starts']:,} jobs start in the same minute.")
            options = {"schedules_off": "true"} if with_disabled else {}
            console.link("Plan the night", "schedules", schedules_view="Plan the night", **options)
    return bool(plan["moves"])
