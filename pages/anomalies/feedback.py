"""Feedback on an anomaly, and the precision of detection that follows from it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final, Literal

import pandas as pd
import streamlit as st

from app.console.session import Console
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import percent
from app.console.widgets.layout import section

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

Repeats = Literal["daily", "weekly", "monthly"]
CHOSEN: Final = "anomalies_finding"
"""The URL parameter that names the anomaly shown beside the list."""
LEVEL_DETECTORS: Final = ("lasting_change", "level_shift")
LABELS: Final = {"false_positive": "not an anomaly", "expected": "expected"}
REPEATS: Final[dict[Repeats | None, str]] = {
    None: "this time only",
    "daily": "every day at this time",
    "weekly": "every week at this time",
    "monthly": "every month at this time",
}


def state_label(finding: types.Finding) -> str:
    """Return an anomaly's feedback in words, or else its state."""
    if feedback := finding.get("feedback"):
        return f"{LABELS[feedback]} {finding.get('repeats') or ''}".strip()
    return finding["state"]


def buttons(console: Console, finding: types.Finding, note: str) -> None:
    """Show the buttons that mark an anomaly as a false positive or as expected."""
    identity = finding["id"]
    if st.button(
        "Not an anomaly",
        icon=":material/thumb_down:",
        help="Stop reporting anomalies of this job and type that are no more extreme.",
        key=subject_key(f"false_positive_{identity}", finding["state"]),
        type="tertiary",
    ):
        _send(console, identity, {"feedback": "false_positive", "note": note})
    icon = ":material/event_available:"
    is_ongoing = finding["detector"] in LEVEL_DETECTORS and finding["state"] != "resolved"
    if is_ongoing or finding["detector"] == "failing_hour":
        effect = "Accept this as the job's normal behavior."
        if st.button(
            "Expected",
            icon=icon,
            help=effect,
            type="tertiary",
            key=subject_key(f"expected_{identity}", finding["state"]),
        ):
            _send(console, identity, {"feedback": "expected", "note": note})
        return
    for repeats, label in REPEATS.items():
        key = subject_key(f"expected_{repeats}_{identity}", finding["state"])
        if st.button(f"Expected {label}", icon=icon, type="tertiary", key=key):
            _send(console, identity, {"feedback": "expected", "repeats": repeats, "note": note})


def _send(console: Console, identity: str, feedback: types.AnomalyFeedback) -> None:
    done = console.carry_out(
        f"feedback_{identity}_{feedback}",
        lambda key: console.client.findings.give_feedback(identity, feedback, idempotency_key=key),
        "Feedback saved",
    )
    if done is not None:
        st.query_params[CHOSEN] = identity  # it stays on the page, so that the user can undo this
        st.rerun()


def precision(console: Console) -> None:
    """Show how many recent anomalies were false positives, once any has feedback."""
    result = console.client.findings.anomaly_precision(namespace=console.namespace or None)
    total = result["total"]
    if not total["false_positives"] and not total["expected"]:
        return
    with section("Precision", "last 30 days", key="precision"):
        st.caption(
            f"{percent(total['precision'])}: {total['false_positives']:,} of {total['reported']:,} "
            "marked as not an anomaly. Those that nobody has reviewed count as correct."
        )
        by_job, by_detector = st.columns(2)
        with by_job:
            _table("job", result["jobs"])
        with by_detector:
            _table("detector", result["detectors"])


def _table(subject: str, summaries: list[types.FeedbackSummary]) -> None:
    table = pd.DataFrame(
        {
            subject: [row["name"] for row in summaries],
            "reported": [row["reported"] for row in summaries],
            "false": [row["false_positives"] for row in summaries],
            "expected": [row["expected"] for row in summaries],
            "precision": [percent(row["precision"]) for row in summaries],
        }
    )
    st.dataframe(table, hide_index=True, key=f"precision_{subject}", alt=f"Precision by {subject}")
