"""Experiments: faults on purpose, and whether jobs did well all the same."""

from __future__ import annotations

from typing import Any, Final

import pandas as pd
import streamlit as st

from app.client.errors import Unreachable
from app.console.page import Page
from app.console.session import Console
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import card, confirmed, empty_state, header, unreachable
from app.console.widgets.states import chosen_of
from app.console.widgets.trial_chart import in_words, trial_chart
from engine.model.faults import FAULTS

PAGE = Page(
    "Experiments",
    ":material/science:",
    97,
    "Platform",
    needs="experiment:read",
    keywords="chaos fault injection game day resilience outage",
    kinds=("experiment",),
)
ON: Final = ("begins", "running")
STATES: Final = {
    "held": "green",
    "new": "blue",
    "begins": "violet",
    "running": "violet",
    "stopped": "yellow",
    "unknown": "orange",
    "broken": "red",
    "off": "gray",
}
NODES: Final = {"follower": "one node that does not lead", "leader": "the leader"}
SHOWN: Final = 5
PACE: Final = "2s"
MEASURES: Final[dict[str, Any]] = {
    "runs": "finished",
    "failed": "failed",
    "retried": "tried again",
    "missed": "missed",
    "unrecorded": "no record",
    "late_ms": st.column_config.NumberColumn("99 % began within", format="%.0f ms"),
}


def render(console: Console) -> None:
    found = console.client.experiment_states()
    with header("Experiments", f"faults on purpose, and what held · {console.times}"):
        if any(one["state"] in ON for one in found) and console.may("experiment:run"):
            _button(console, "", "Stop all", console.client.stop_experiment)
        if st.button("Refresh", icon=":material/refresh:"):
            st.rerun()
        console.link("New experiment", "resources", kind="Experiments")
    if not found:
        empty_state(
            "Nobody has tried yet what jobs do when something breaks",
            "An experiment breaks targets or nodes for a while, and ends by itself.",
            key="experiments",
        )
        return
    columns = {
        "state": [one["state"] for one in found],
        "experiment": [one["experiment"] for one in found],
        "begun": [clock(one["begun_at"], console.zone) for one in found],
        "runs": [one["during"]["runs"] for one in found],
        "failed": [one["during"]["failed"] for one in found],
        "skipped": [one["during"].get("skipped") for one in found],
        "last": [one["notes"][-1]["text"] if one["notes"] else "" for one in found],
    }
    chosen = chosen_of("experiment", columns, STATES, "experiments with how they went")
    runs = any(one["experiment"] == chosen and one["state"] in ON for one in found)
    with card(plain(chosen), "", key="experiment"):
        st.fragment(run_every=PACE if runs else None, key="experiment_live")(_report)(
            console, chosen, runs
        )
        if not runs:
            _begin(console, chosen)


def _report(console: Console, name: str, runs: bool) -> None:
    """The verdict, and how it came to it; live while it runs."""
    try:
        one = console.client.experiment_status(name)
        over_time = console.client.experiment_timeline(name)
    except Unreachable as error:  # its node may be the one that is disturbed
        unreachable(error)
        return
    if runs and one["state"] not in ON:
        st.rerun()
    if not one["notes"]:
        st.caption("It begins." if runs else "It has not run yet.")
        return
    last = plain(one["notes"][-1]["text"])
    st.markdown(f":{STATES[one['state']]}-badge[{one['state']}] {last}")
    if over_time["since"]:
        st.echarts_chart(
            trial_chart(over_time, console.zone),
            key="experiment_chart",
            height=240,
            alt=in_words(over_time),
        )
    st.dataframe(
        pd.DataFrame([one["before"], one["during"]], index=["before", "during"]),
        alt="How runs went before and during the experiment",
        column_config=MEASURES,
    )
    for note in one["notes"]:
        st.caption(f"{clock(note['at'], console.zone)} · {plain(note['text'])}")
    if runs and console.may("experiment:run"):
        _button(console, name, "Stop", console.client.stop_experiment)


def _begin(console: Console, name: str) -> None:
    """Say what it does, and have it begin."""
    if not console.may("experiment:run"):
        return
    spec = console.client.resource("experiments", name)
    effect = FAULTS[spec["fault"]].words.format(
        jobs=plain(", ".join(spec["jobs"][:SHOWN])),
        node=plain(NODES.get(spec["node"], spec["node"])),
        peers=plain(", ".join(spec["peers"]) or "all others"),
    )

    def begin() -> None:
        _carry_out(console, name, "Begin", console.client.run_experiment)

    confirmed("Begin", "begin", f"For {spec['duration']}, {effect}.", begin)


def _button(console: Console, name: str, label: str, act: Any) -> None:
    if st.button(label, icon=":material/stop_circle:", key=f"{label}_{name}"):
        _carry_out(console, name, label, act)


def _carry_out(console: Console, name: str, label: str, act: Any) -> None:
    done = console.carry_out(
        f"{label}_{name}", lambda key: act(name, idempotency_key=key), "The leader hears of it"
    )
    if done is not None:
        st.rerun()
