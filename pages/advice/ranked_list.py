"""The recommendations of all jobs, the largest gain first, each with its evidence."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import TYPE_CHECKING, Final

import streamlit as st

from analytics.charts.units import milliseconds
from app.console.session import Console
from app.console.widgets import descriptions
from app.console.widgets.explore import explore
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import empty_state, first_job
from engine.core.english import counted
from pages.advice import evidence
from pages.advice.actions import apply_button, sentence, undo_button
from pages.advice.balancing import move_button, undoable_batches

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

FIRST_ROWS: Final = 8
BALANCED_JOBS_MAX: Final = 500
"""With more jobs, crowded minutes are only searched for in their own view."""
HOUR_MS: Final = 3_600_000
COLUMNS: Final = (2, 3)
_APPLIED_ROWS: Final = "schedules_applied_rows"
"""Session state key of the rows that were applied, which stay in place to offer Undo."""


def ranked_list(console: Console) -> None:
    """Show the ranked recommendations, then crowded minutes, then what was applied earlier."""
    namespace = console.namespace or None
    jobs = console.client.jobs.list(namespace=namespace, limit=1).first()["total"]
    if not jobs and not namespace:
        first_job(console)
        return
    with st.spinner("Analyzing the run history"):
        ranking = console.client.list_recommendations(namespace=namespace)
    if ranking["truncated"]:
        st.caption(
            f"Only the {ranking['analyzed']} most promising jobs were analyzed. To see others, "
            "choose a namespace in the sidebar, or a job above."
        )
    applied = {(row["job_id"], row["version"] - 1): row for row in ranking["applied"]}
    remembered = st.session_state.get(_APPLIED_ROWS, {})
    in_place = {key: row for key, row in remembered.items() if key in applied}
    _rows(console, [*ranking["recommendations"], *in_place.values()], applied)
    is_crowded = jobs <= BALANCED_JOBS_MAX and _crowded_minute(console, namespace)
    if not (ranking["recommendations"] or in_place or is_crowded):
        empty_state(
            "No recommendations",
            "Chronos recommends a change when a job is clearly slower or fails more often at some "
            "hours, or when its retries do not fit its failures. A job needs 60 scheduled runs.",
            key="recommendations",
        )
    if jobs > BALANCED_JOBS_MAX:
        st.caption("To find jobs that start at the same time, open **Crowded minutes**.")
    _applied_earlier(console, [row for key, row in applied.items() if key not in in_place])


def _rows(
    console: Console,
    rows: Iterable[types.RankedRecommendation],
    applied: dict[tuple[str, int], types.AppliedRecommendation],
) -> None:
    ranked = sorted(rows, key=_rank)
    shown = ranked if st.session_state.get("schedules_all") else ranked[:FIRST_ROWS]
    for row in shown:
        _row(console, row, applied.get((row["job_id"], row["version"])))
    if len(ranked) > FIRST_ROWS:
        st.toggle(f"Show all {len(ranked)} recommendations", key="schedules_all")


def _rank(row: types.RankedRecommendation) -> tuple[int, int, int, str]:
    gain = row["gain"]
    return -gain["failures"], -gain["time_ms"], -gain["retries"], row["job_id"]


def _row(
    console: Console, row: types.RankedRecommendation, applied: types.AppliedRecommendation | None
) -> None:
    """Show one recommendation: the change, its gain and its buttons beside the evidence."""
    name = f"{row['job_id']}_{row['part']}_{row['version']}"
    with st.container(border=True, key=f"card_recommendation_{name}"):
        text, chart = st.columns(COLUMNS, gap="medium")
        with text, st.container(gap="xsmall"):
            state = "" if row["enabled"] else " :gray-badge[disabled]"
            state += " :green-badge[:material/check: applied]" if applied else ""
            st.markdown(f"**{plain(row['job_name'])}** :gray[{plain(row['namespace'])}]{state}")
            _summary(row)
            _buttons(console, row, applied)
        if schedule := row["schedule"]:
            figure, alt = evidence.hours_figure(schedule), evidence.describe_hours(schedule)
        else:
            assert row["retry"] is not None
            figure = evidence.attempts_figure(row["retry"])
            alt = evidence.describe_attempts(row["retry"])
        with chart:
            explore(figure, key=f"evidence_{name}", alt=alt)


def _summary(row: types.RankedRecommendation) -> None:
    if schedule := row["schedule"]:
        removed, added = _hours(schedule["removed_hours"]), _hours(schedule["added_hours"])
        title = f"Run at {added} instead of {removed}" if added else f"Skip the runs at {removed}"
        change = f"`{schedule['current']}` → `{schedule['suggested']}`"
        tested = schedule["tested_runs"]
        basis = f"Based on {counted(row['runs'], 'run')}, and verified on the last {tested:,}."
    else:
        assert row["retry"] is not None
        title, change, basis = _retry_title(row["retry"]), "", plain(sentence(row["reason"]))
    st.markdown(f"#### {title}", anchors=False)
    st.markdown(f"{_gain_text(row['gain'])}\n\n{change}")
    st.caption(basis)


def _hours(hours: list[int]) -> str:
    return ", ".join(f"{hour:02}:00" for hour in hours)


def _retry_title(change: types.RecommendedRetries) -> str:
    current, suggested = change["current"], change["suggested"]
    if suggested["max_attempts"] == 1:
        return "Stop retrying"
    if suggested["max_attempts"] != current["max_attempts"]:
        return f"Make {suggested['max_attempts']} attempts instead of {current['max_attempts']}"
    return f"Retry after {suggested['initial_interval']} instead of {current['initial_interval']}"


def _gain_text(gain: types.RecommendationGain) -> str:
    """Describe a monthly gain, with savings in green and costs in orange."""
    failures, time_ms, retries = abs(gain["failures"]), abs(gain["time_ms"]), abs(gain["retries"])
    time = f"{time_ms / HOUR_MS:,.1f} h" if time_ms >= 2 * HOUR_MS else milliseconds(time_ms)
    amounts = (
        (gain["failures"], counted(failures, "failed run")),
        (gain["time_ms"], f"{time} of run time"),
        (gain["retries"], counted(retries, "retry", "retries")),
    )
    saved = " and ".join(f":green[**{text}**]" for amount, text in amounts if amount > 0)
    added = " and ".join(f":orange[**{text}**]" for amount, text in amounts if amount < 0)
    text = f"Saves about {saved} a month" if saved else "The monthly gain is small"
    return f"{text}, but adds {added}." if added else f"{text}."


def _buttons(
    console: Console, row: types.RankedRecommendation, applied: types.AppliedRecommendation | None
) -> None:
    job_id, version = row["job_id"], row["version"]
    with st.container(horizontal=True, vertical_alignment="center"):
        if console.may("job:update", row["namespace"]):
            if applied:
                undo_button(console, job_id, applied["version"])
            else:
                apply_button(console, job_id, version, row["part"], partial(_remember, row))
        if st.button(
            "Show details", type="tertiary", key=f"details_{job_id}_{row['part']}_{version}"
        ):
            console.go("schedules", job=job_id)


def _remember(row: types.RankedRecommendation) -> None:
    st.session_state.setdefault(_APPLIED_ROWS, {})[row["job_id"], row["version"]] = row


def _crowded_minute(console: Console, namespace: str | None) -> bool:
    """Show the recommendation to spread out start times, and return whether there is one."""
    plan = console.client.balance.read(namespace=namespace)
    with_disabled = not plan["moves"]
    if with_disabled:  # like the other rows, this one also covers disabled jobs
        plan = console.client.balance.read(namespace=namespace, switched_off=True)
    if plan["moves"]:
        with st.container(border=True, key="card_recommendation_crowded"):
            text, chart = st.columns(COLUMNS, gap="medium")
            with text, st.container(gap="xsmall"):
                _crowded_minute_summary(plan, with_disabled)
                move_button(console, plan["moves"], with_disabled)
            with chart:
                explore(
                    evidence.peak_figure(plan), key="evidence_peak", alt=descriptions.herd(plan)
                )
    undoable_batches(console, plan)
    return bool(plan["moves"] or plan["batches"])


def _crowded_minute_summary(plan: types.BalancePlan, with_disabled: bool) -> None:
    before, after = plan["before"], plan["after"]
    state = " :gray-badge[counting disabled jobs]" if with_disabled else ""
    st.markdown(f"**{counted(len(plan['moves']), 'job')}**{state}")
    st.markdown("#### Spread out start times", anchors=False)
    st.markdown(
        f"The busiest minute would have :green[**{counted(after['starts'], 'start')}**] instead of "
        f"{before['starts']:,}."
    )
    st.caption("Each job stays within its start window. **Crowded minutes** lists the moves.")


def _applied_earlier(console: Console, rows: list[types.AppliedRecommendation]) -> None:
    if rows:
        st.markdown("**Applied recommendations**")
    for row in rows:
        with st.container(horizontal=True, vertical_alignment="center"):
            st.markdown(
                f"**{plain(row['job_name'])}** :gray[{plain(row['namespace'])}] &nbsp; "
                f"{plain(sentence(row['reason']))} "
                f":gray[{plain(row['by'])}, {clock(row['at'], console.zone)}]",
                width="stretch",
            )
            if console.may("job:update", row["namespace"]):
                undo_button(console, row["job_id"], row["version"])
