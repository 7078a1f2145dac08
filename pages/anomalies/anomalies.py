"""Console page for anomalies in the runs of jobs: their evidence, charts and triage."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Literal

import pandas as pd
import streamlit as st

from analytics.charts import figures
from app.client.errors import ApiError
from app.console.page import Page
from app.console.session import Console, show_error
from app.console.widgets import descriptions
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.comments import comments
from app.console.widgets.explore import explore_runs
from app.console.widgets.format import clock, counted, percent, plain
from app.console.widgets.layout import card, empty_state, header
from app.console.widgets.row_selection import url_row_selection

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Anomalies", ":material/troubleshoot:", 1, "Insights", keywords="slower slow unusual outlier"
)
STATES = ["open", "acknowledged", "muted", "resolved"]
COLORS = ["red", "orange", "gray", "green"]
DEFAULT_STATES = ["open", "acknowledged"]
PACE_S = 5.0
CHOSEN, DETECTOR = "anomalies_finding", "detector"
Action = Literal["acknowledge", "mute", "resolve", "reopen"]
ACTIONS: dict[Action, tuple[str, str, str]] = {
    "acknowledge": (":material/visibility:", "acknowledged", "Mark this anomaly as seen."),
    "mute": (":material/notifications_off:", "muted", "Hide this anomaly until it ends."),
    "resolve": (
        ":material/check_circle:",
        "resolved",
        "Mark this anomaly as over, or accept the new level as normal.",
    ),
    "reopen": (":material/undo:", "open", "Mark this anomaly as open again."),
}


def render(console: Console) -> None:
    with header(
        "Anomalies", f"unusual runs, detected automatically for every job · {console.times}"
    ):
        pass
    identity = st.query_params.get("job", "")
    if identity:
        _job(console, identity)
        return
    if linked := st.query_params.get("finding", ""):
        _linked(console, linked)
        return
    states = st.pills(
        "State",
        STATES,
        default=DEFAULT_STATES,
        selection_mode="multi",
        key="anomalies_state",
        bind="query-params",
    )
    page = console.client.findings.list(state=",".join(states) or None, limit=200).first()
    latest = ""
    if page["findings"]:
        _list(console, page["findings"], page["total"])
        latest = page["findings"][0]["id"]
    else:
        _empty_list(console, states)
    if chosen := st.query_params.get(CHOSEN, latest):  # still shown after its state is filtered out
        _show_anomaly(console, chosen)


def _empty_list(console: Console, states: list[str]) -> None:
    """Show the empty state, mentioning any anomalies that the state filter hides."""
    hidden = console.client.findings.list(limit=1).first()["total"] if states else 0
    if not hidden:
        empty_state(
            "Nothing unusual found so far",
            "A job is analysed once it has about twenty runs, and newly imported history "
            "within minutes. Anomalies appear here automatically.",
            key="anomalies",
        )
        _await_findings(console)
        return
    empty_state(
        f"No {' or '.join(states)} anomalies",
        f"The filter hides {counted(hidden, 'result')} in other states. An anomaly is "
        "resolved automatically after twenty normal runs.",
        key="anomalies",
    )
    st.button("Show all", icon=":material/filter_alt_off:", on_click=_show_all_states)


@st.fragment(key="findings_awaited")
def _await_findings(console: Console) -> None:
    """Redraw the page when the first anomaly is detected."""
    redraw_on_changes("findings_changes", pace_s=PACE_S, filters={"kind": "finding"})
    if console.client.findings.list(limit=1).first()["total"]:
        st.rerun()


def _show_all_states() -> None:
    st.session_state["anomalies_state"] = STATES


def _list(console: Console, anomalies: list[types.Finding], total: int) -> None:
    table = pd.DataFrame(
        {
            "state": [[anomaly["state"]] for anomaly in anomalies],
            "job": [anomaly["job_name"] for anomaly in anomalies],
            "evidence": [anomaly["evidence"] for anomaly in anomalies],
            "what": [anomaly["title"] for anomaly in anomalies],
            "runs": [anomaly["runs"] for anomaly in anomalies],
            "latest": [console.time_of(anomaly, anomaly["last_at"]) for anomaly in anomalies],
            "namespace": [anomaly["namespace"] for anomaly in anomalies],
        }
    )
    identities = [anomaly["id"] for anomaly in anomalies]
    with card("Detected anomalies", f"{total} · choose one to see its chart", key="findings"):
        st.dataframe(
            table,
            **url_row_selection(
                CHOSEN, identities, f"findings_{hash(''.join(identities))}", DETECTOR
            ),
            hide_index=True,
            row_height=36,
            alt=f"{len(anomalies):,} of {total:,} anomalies, the latest first",
            column_config={
                "state": st.column_config.MultiselectColumn(options=STATES, color=COLORS),
                "evidence": st.column_config.TextColumn(width=470),
            },
        )


def _linked(console: Console, identity: str) -> None:
    """Show the single anomaly whose id is in the page's URL."""
    if st.button("All anomalies", icon=":material/arrow_back:"):
        console.go("anomalies")
    _show_anomaly(console, identity)


def _show_anomaly(console: Console, identity: str) -> None:
    """Show an anomaly, with a chart of the affected runs and its comments."""
    try:
        finding = console.client.findings.read(identity)
    except ApiError as error:
        show_error(error)
        return
    _finding(console, finding)
    _chart(console, finding["job_id"], _chart_detector(finding))
    comments(console, f"finding/{finding['id']}", finding["namespace"])


def _chart_detector(finding: types.Finding) -> str:
    """Return the detector whose chart shows an anomaly.

    An anomaly that several jobs share is charted for the first of them.
    """
    found_by = finding["detector"]
    return {"shared_failure": "failure_spike", "shared_gap": "cadence"}.get(found_by, found_by)


def _finding(console: Console, finding: types.Finding) -> None:
    name = f"{plain(finding['job_name'])}: {finding['title'].lower()}"
    with card(name, finding["explanation"], key="finding"):
        st.markdown(plain(finding["evidence"]))
        state_text = f"{finding['state']} by {finding['by']}" if finding["by"] else finding["state"]
        note_text = f" · {finding['note']}" if finding["note"] else ""
        first, last = (
            console.time_of(finding, at) for at in (finding["first_at"], finding["last_at"])
        )
        st.caption(plain(f"{first} to {last} · {state_text}{note_text}"))
        with st.container(horizontal=True, vertical_alignment="bottom"):
            note = st.text_input("Note", key=f"note_{finding['id']}", placeholder="Why", width=320)
            for action, (icon, state, effect) in ACTIONS.items():
                if state != finding["state"] and st.button(
                    action.capitalize(), icon=icon, help=effect, key=f"{action}_{finding['id']}"
                ):
                    _change_state(console, finding["id"], action, note)
            if st.button("Open run", icon=":material/receipt_long:", key="finding_run"):
                console.go("execution", id=finding["execution_id"])
            if finding["imported"]:
                st.caption("Imported: this cluster has no such job.")
            elif st.button("Open job", icon=":material/work:", key="finding_job"):
                console.go("job", id=finding["job_id"])
            if st.button("Link", icon=":material/link:", key="finding_link"):
                console.go("anomalies", finding=finding["id"])


def _change_state(console: Console, identity: str, action: Action, note: str) -> None:
    done = console.carry_out(
        f"{action}_{identity}_{note}",
        lambda key: console.client.findings.judge(identity, action, note=note, idempotency_key=key),
        ACTIONS[action][1].capitalize(),
    )
    if done is not None:
        st.rerun()


def _job(console: Console, identity: str) -> None:
    try:
        job = console.client.jobs.anomalies(identity, runs=1)
    except ApiError as error:
        show_error(error)
        return
    with st.container(horizontal=True, vertical_alignment="center"):
        st.markdown(
            f"**{plain(job['job_name'])}** :gray[{plain(job['namespace'])}]", width="stretch"
        )
        if st.button("All anomalies", icon=":material/arrow_back:"):
            console.go("anomalies")
        if not job["imported"] and st.button(
            "Open job", icon=":material/work:", key="anomalies_job"
        ):
            console.go("job", id=job["job_id"])
    _chart(console, job["job_id"])


def _chart(console: Console, job_id: str, usual: str | None = None) -> None:
    """Chart a job's runs and expected range, using the URL's detector or else `usual`."""
    try:
        data = console.client.jobs.anomalies(
            job_id, detector=st.query_params.get(DETECTOR) or usual
        )
    except ApiError as error:
        show_error(error)
        return
    _choose_detector(data)
    detector = next(
        candidate for candidate in data["detectors"] if candidate["name"] == data["detector"]
    )
    caption = f"{detector['explanation']} · {console.times_of(data)}"
    with card(detector["title"], caption, key="judged"):
        if not data["enough"]:
            st.caption(
                f"Not enough data: it needs {data['least']} runs, there are {len(data['runs'])}."
            )
            return
        st.markdown(f"{_badge(data['verdict'])} :gray[{data['verdict']['words']}]")
        zone = console.zone_of(data)
        explore_runs(
            console,
            figures.runs_with_expected_range(data, zone),
            partial(_runs, data, zone),
            key=f"judged_{job_id}_{data['detector']}",
            alt=descriptions.anomaly_chart(data, detector["title"], zone),
        )
        st.caption(
            "The grey band is the expected range, red marks runs outside it, and a dashed "
            "line marks a new job version."
        )
    _back_tests(data)


def _runs(data: types.Anomalies, zone: str, ids: list[str]) -> pd.DataFrame:
    """Return a table of the runs that were selected in the chart."""
    by_id = {run["execution_id"]: run for run in data["runs"]}
    return pd.DataFrame(
        {
            "scheduled": [clock(by_id[run_id]["scheduled_time"], zone) for run_id in ids],
            data["unit"]: [by_id[run_id]["value"] for run_id in ids],
            "unusual": [bool(by_id[run_id]["flagged"]) for run_id in ids],
        }
    )


def _choose_detector(data: types.Anomalies) -> None:
    """Show the detector selector, whose value is stored in the URL."""
    titles = {detector["name"]: detector["title"] for detector in data["detectors"]}
    key = f"detector_{data['job_id']}"
    st.session_state[key] = data["detector"]
    st.selectbox(
        "Detector",
        list(titles),
        format_func=lambda name: titles[name],
        key=key,
        on_change=lambda: st.query_params.update({DETECTOR: st.session_state[key]}),
        width=320,
    )


def _badge(verdict: types.Verdict) -> str:
    if verdict["latest"]:
        return ":red-badge[:material/warning: latest run unusual]"
    return ":green-badge[:material/check: latest run as usual]"


def _back_tests(data: types.Anomalies) -> None:
    with card(
        "How the detector was chosen",
        "each detector is tested on synthetic anomalies injected into this job's history",
        key="back_tests",
    ):
        if not data["back_tests"]:
            st.caption(
                "There are too few runs to compare detectors, so the one with the fewest "
                "assumptions is used."
            )
            return
        titles = {detector["name"]: detector["title"] for detector in data["detectors"]}
        table = pd.DataFrame(
            {
                "detector": [titles[test["detector"]] for test in data["back_tests"]],
                "synthetic anomalies found": [
                    percent(test["found"]) for test in data["back_tests"]
                ],
                "false alarms": [percent(test["false_alarms"]) for test in data["back_tests"]],
            }
        )
        alt_text = f"How well {counted(len(table), 'detector')} found the synthetic anomalies"
        st.dataframe(table, hide_index=True, key="back_tests_table", alt=alt_text)
