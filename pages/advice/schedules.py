"""Console page that suggests better hours for a job, and spreads out crowded minutes."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Literal

import pandas as pd
import streamlit as st

from analytics.charts import figures
from analytics.charts.units import milliseconds
from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets import descriptions
from app.console.widgets.explore import explore
from app.console.widgets.format import clock, counted, percent, plain
from app.console.widgets.layout import card, confirm_button, empty_state, first_job, header

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page("Recommendations", ":material/schedule:", 0, "Insights", keywords="smart schedules")
VIEWS = ["One job", "Crowded minutes"]
JOBS_MAX = 1000
ADVICE_COMMENT_PREFIX = "advice: "
"""The prefix of the comment on a job version that applied a recommendation."""


def render(console: Console) -> None:
    with header("Recommendations", "suggested from past runs, tested on later ones"):
        pass
    view = st.segmented_control(
        "View", VIEWS, default=VIEWS[0], key="schedules_view", bind="query-params", required=True
    )
    if view == VIEWS[1]:
        _herd(console)
        return
    jobs = console.client.jobs.list(limit=JOBS_MAX, sort="name").first()["jobs"]
    if not jobs:
        first_job(console)
        return
    _job_advice(console, _selected_job(jobs))


def _selected_job(jobs: list[types.ListedJob]) -> str:
    """Return the job from the URL or the selector. The node reports an unknown job."""
    linked = st.query_params.get("job", "")
    names = {job["id"]: f"{job['namespace']}/{job['name']}" for job in jobs}
    linked_id = next((job_id for job_id, name in names.items() if linked in (job_id, name)), None)
    if linked and linked_id is None:
        return linked
    ids = list(names)
    picked: str = st.selectbox(
        "Job",
        ids,
        ids.index(linked_id) if linked_id else 0,
        format_func=lambda job_id: names[job_id],
        key=f"schedules_job_{linked_id}",
        width=420,
    )
    if picked != linked_id:
        st.query_params["job"] = picked
    return picked


def _job_advice(console: Console, ref: str) -> None:
    try:
        advice = console.client.jobs.recommendations(ref)
    except ApiError as error:
        show_error(error)
        return
    _undo(console, advice["job_id"])
    if not advice["enough"]:
        empty_state("Not enough data", plain(advice["why"]), key="no_data")
    left, right = st.columns([2, 1])
    with left:
        if advice["optimal_time_slots"]:
            _slots(advice)
        if advice["suggested_schedule"]:
            _what_if(
                console.client.jobs.preview_recommendations(advice["job_id"]),
                advice["timezone"],
            )
    with right:
        if advice["enough"]:
            _suggestion(console, advice)
            _insights(advice)
            _retries(console, advice)


def _slots(advice: types.Recommendations) -> None:
    best = advice["optimal_time_slots"][0]
    caption = f"hours in {advice['timezone']} · the higher, the better"
    with card("Performance by hour of the day", caption, key="slots"):
        explore(
            figures.slots(advice), key=f"slots_{advice['job_id']}", alt=descriptions.slots(advice)
        )
        st.caption(
            f"{best['hour']:02}:00 scores best: {percent(best['success_rate'])} of runs "
            f"succeeded, and a run takes {milliseconds(best['duration_ms'])} and starts "
            f"{milliseconds(best['lateness_ms'])} late."
        )


def _suggestion(console: Console, advice: types.Recommendations) -> None:
    with card("Schedule", key="suggestion"):
        st.markdown(f"Today &nbsp; `{advice['schedule']}`")
        suggested = advice["suggested_schedule"]
        st.markdown(f"Suggested &nbsp; `{suggested}`" if suggested else "No change is suggested")
        st.caption(plain(_sentence(advice["why"])))
        _verdict(advice["backtest"])
        if not suggested:
            return
        zone = advice["timezone"]
        times = {
            "current schedule": [clock(fire["utc"], zone) for fire in advice["next_today"]],
            "suggested schedule": [clock(fire["utc"], zone) for fire in advice["next_suggested"]],
        }
        st.dataframe(
            pd.DataFrame(times),
            hide_index=True,
            key="schedules_next",
            row_height=30,
            height=190,
            alt="The next fire times under the current schedule and under the suggested one",
        )
        confirm_button(
            "Apply",
            f"{advice['job_id']}_schedule",
            f"This saves a new version of the job with the schedule `{suggested}`. You "
            "can undo it.",
            partial(_apply, console, advice, "schedule"),
        )


def _verdict(test: types.AdviceBackTest | None) -> None:
    if test is None:
        return
    if not test["holds"]:
        st.markdown(":orange-badge[:material/rule: did not hold on later runs]")
        return
    st.markdown(":green-badge[:material/verified: held on later runs]")
    st.caption(
        f"Trained on {test['learned']} runs and tested on {test['judged']} later ones: "
        f"{percent(test['time_saved'])} less time from fire time to end, and "
        f"{percent(test['failures_saved'])} fewer failures. It beat the current schedule "
        f"in {percent(test['agreement'])} of resamples."
    )


def _insights(advice: types.Recommendations) -> None:
    caption = f"confidence {advice['confidence']:.2f} · {advice['runs']} runs"
    with card("Insights", caption, key="insights"):
        for text in advice["insights"]:
            st.markdown(f"* {plain(text)}")


def _retries(console: Console, advice: types.Recommendations) -> None:
    retry = advice["retry"]
    with card("Retries", key="retries"):
        st.caption(plain(_sentence(retry["why"])))
        policy = retry["suggested"]
        if not policy:
            return
        st.markdown(
            f"{policy['max_attempts']} attempts, with an initial retry delay of "
            f"{policy['initial_interval']}"
        )
        confirm_button(
            "Apply",
            f"{advice['job_id']}_retry",
            f"A new version of the job will make up to {policy['max_attempts']} attempts.",
            partial(_apply, console, advice, "retry"),
        )


def _what_if(preview: types.WhatIf, zone: str) -> None:
    if preview["suggested"] is None:
        return
    today, after = preview["today"], preview["suggested"]
    with card("Simulation of the last 30 days", key="what_if"):
        explore(figures.what_if(preview), key="what_if_chart", alt=descriptions.what_if(preview))
        st.dataframe(
            pd.DataFrame(
                {
                    "": ["today", "suggested"],
                    "schedule": [today["schedule"], after["schedule"]],
                    "fires": [today["fires"], after["fires"]],
                    "expected to fail": [percent(variant["failing"]) for variant in (today, after)],
                    "from fire time to end": [
                        milliseconds(variant["turnaround_ms"]) for variant in (today, after)
                    ],
                }
            ),
            hide_index=True,
            key="what_if_table",
            alt=(
                "The current and the suggested schedule: fire times, failures and time from "
                "fire time to end"
            ),
        )
        with st.expander(
            f"{len(preview['gone'])} fire times removed, {len(preview['added'])} added",
            key="what_if_fires",
        ):
            fires = [(at, "removed") for at in preview["gone"]] + [
                (at, "added") for at in preview["added"]
            ]
            moves = {
                f"fire, {zone}": [clock(at, zone) for at, _ in sorted(fires)],
                "": [change for _, change in sorted(fires)],
            }
            st.dataframe(
                pd.DataFrame(moves),
                hide_index=True,
                key="what_if_moves",
                height=240,
                alt="Fire times that would be removed and added, in time order",
            )


def _apply(
    console: Console, advice: types.Recommendations, part: Literal["schedule", "retry"]
) -> None:
    done = console.carry_out(
        f"advice_{advice['job_id']}_{part}_{advice['version']}",
        lambda key: console.client.jobs.apply_recommendations(
            advice["job_id"], part=part, if_match=advice["version"], idempotency_key=key
        ),
        "The job has a new version",
    )
    if done is not None:
        st.rerun()


def _undo(console: Console, job_id: str) -> None:
    """Offer to undo a recommended schedule change while it is the job's newest version."""
    versions = console.client.jobs.list_versions(job_id)["versions"]
    if len(versions) < 2 or not versions[0]["comment"].startswith(ADVICE_COMMENT_PREFIX):
        return
    newest, before = (version["version"] for version in versions[:2])
    with st.container(horizontal=True, vertical_alignment="center", key="schedules_undo"):
        st.markdown(f":material/check: Version {newest} applied the recommendation.")
        if st.button("Undo", icon=":material/undo:"):
            back = console.carry_out(
                f"advice_undo_{job_id}_{newest}",
                lambda key: console.client.jobs.roll_back(job_id, before, idempotency_key=key),
                f"Rolled back to version {before}",
            )
            if back is not None:
                st.rerun()


def _herd(console: Console) -> None:
    switched_off = st.toggle("Include disabled jobs", key="schedules_off", bind="query-params")
    plan = console.client.balance.read(switched_off=switched_off)
    _batches(console, plan)
    if not plan["jobs"]:
        empty_state(
            "No jobs", "No job is enabled, so there are no starts to spread out.", key="herd"
        )
        return
    before, after = plan["before"], plan["after"]
    numbers = st.columns(4)
    numbers[0].metric("Busiest minute", counted(before["starts"], "start"), border=True)
    numbers[1].metric("After the moves", counted(after["starts"], "start"), border=True)
    numbers[2].metric("Peak concurrency", f"{before['load']} → {after['load']}", border=True)
    numbers[3].metric("Jobs with a window", f"{plan['windows']} of {plan['jobs']}", border=True)
    steady = plan["steady_per_minute"]
    caption = f"{clock(plan['day'], 'UTC')} UTC, the day of the busiest minute"
    with card("Starts per minute", caption, key="herd_chart"):
        explore(figures.herd(plan), key="herd_minutes", alt=descriptions.herd(plan))
        if steady:
            st.caption(
                f"This excludes {steady:.3g} starts per minute from jobs that run at "
                "least every minute."
            )
    if plan["moves"]:
        _moves(console, plan, switched_off)
    else:
        empty_state("Nothing to move", plain(_sentence(plan["why"])), key="no_moves")


def _moves(console: Console, plan: types.BalancePlan, switched_off: bool) -> None:
    moves = plan["moves"]
    table = pd.DataFrame(
        {
            "job": [move["job_name"] for move in moves],
            "namespace": [move["namespace"] for move in moves],
            "later by": [f"{move['minutes']} min" for move in moves],
            "today": [move["schedule"] for move in moves],
            "suggested": [move["new_schedule"] for move in moves],
            "window": [move["window"] for move in moves],
            "window left": [move["new_window"] for move in moves],
        }
    )
    with card(
        "Suggested moves",
        f"{len(moves)} · each job stays within the window that its owner set",
        key="moves",
    ):
        versions = [{"id": move["job_id"], "version": move["version"]} for move in moves]
        event = st.dataframe(
            table,
            key=f"moves_{hash(str(versions))}",
            hide_index=True,
            on_select="rerun",
            selection_mode="multi-row",
            row_height=32,
            alt=f"{counted(len(moves), 'job')} and by how much each would start later",
        )
        picked = [versions[row] for row in event["selection"]["rows"] if row < len(versions)]
        chosen = picked or versions
        effect = (
            f"{len(chosen)} jobs will get a new version. You can undo all of these changes "
            "together."
        )
        confirm_button(
            f"Move {len(chosen)} jobs",
            "herd",
            effect,
            partial(_move, console, chosen, switched_off),
        )


def _move(console: Console, chosen: list[dict[str, Any]], switched_off: bool) -> None:
    done = console.carry_out(
        f"balance_{hash(str(chosen))}",
        lambda key: console.client.balance.apply(
            {"jobs": chosen, "switched_off": switched_off}, idempotency_key=key
        ),
    )
    if done is not None:
        _flash_result(console, done, "moved")


def _batches(console: Console, plan: types.BalancePlan) -> None:
    for batch in plan["batches"]:
        with st.container(horizontal=True, vertical_alignment="center"):
            st.markdown(
                f":material/check: {batch['undoable']} jobs moved by {plain(batch['by'])} "
                f":gray[{clock(batch['at'], console.zone)}]"
            )
            name = batch["batch"]
            if st.button("Undo", icon=":material/undo:", key=f"undo_{name}"):
                _undo_batch(console, name)


def _undo_batch(console: Console, batch: str) -> None:
    done = console.carry_out(
        f"balance_undo_{batch}",
        lambda key: console.client.balance.undo({"batch": batch}, idempotency_key=key),
    )
    if done is not None:
        _flash_result(console, done, "undone")


def _flash_result(console: Console, done: types.BalanceDone, verb: str) -> None:
    text = f"{len(done['changed'])} jobs {verb}"
    if done["skipped"]:
        first = done["skipped"][0]
        text += f"; {len(done['skipped'])} skipped: {first['job']}: {first['reason']}"
    console.flash(text)
    st.rerun()


def _sentence(text: str) -> str:
    return text[:1].upper() + text[1:] + "."
