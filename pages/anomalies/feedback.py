"""Feedback on an anomaly, and the precision of detection that follows from it."""

from __future__ import annotations

from operator import itemgetter
from typing import TYPE_CHECKING, Final, Literal

import streamlit as st

from app.console.session import Console
from app.console.table import Column, table
from app.console.widgets.button_keys import subject_key
from app.console.widgets.format import percent

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

Repeats = Literal["daily", "weekly", "monthly"]
CHOSEN: Final = "anomalies_finding"
"""The URL parameter that names the anomaly shown beside the list."""
LEVEL_DETECTORS: Final = ("lasting_change", "level_shift")
LABELS: Final = {"false_positive": "not an anomaly", "expected": "expected"}
REPEATS: Final[dict[Repeats, str]] = {
    "daily": "every day at this time",
    "weekly": "every week at this time",
    "monthly": "every month at this time",
}


def state_label(finding: types.Finding) -> str:
    """Return an anomaly's feedback in words, or else its state."""
    if feedback := finding.get("feedback"):
        return f"{LABELS[feedback]} {finding.get('repeats') or ''}".strip()
    return finding["state"]


def expected_button(console: Console, finding: types.Finding, note: str) -> None:
    """Show the button that marks an anomaly as expected."""
    effect = (
        "Accept this as the job's normal behavior." if _is_lasting(finding) else "This time only."
    )
    key = subject_key(f"expected_{finding['id']}", finding["state"])
    if st.button("This is expected", help=effect, key=key):
        _send(console, finding["id"], {"feedback": "expected", "note": note})


def other_buttons(console: Console, finding: types.Finding, note: str) -> None:
    """Show the buttons that mark an anomaly as a false positive, or as expected regularly."""
    identity = finding["id"]
    if st.button(
        "Not an anomaly",
        help="Stop reporting anomalies of this job and type that are no more extreme.",
        key=subject_key(f"false_positive_{identity}", finding["state"]),
        type="tertiary",
    ):
        _send(console, identity, {"feedback": "false_positive", "note": note})
    if finding["state"] != "open":  # otherwise this button is on the page
        expected_button(console, finding, note)
    if _is_lasting(finding):
        return
    for repeats, label in REPEATS.items():
        key = subject_key(f"expected_{repeats}_{identity}", finding["state"])
        if st.button(f"Expected {label}", type="tertiary", key=key):
            _send(console, identity, {"feedback": "expected", "repeats": repeats, "note": note})


def _is_lasting(finding: types.Finding) -> bool:
    is_ongoing = finding["detector"] in LEVEL_DETECTORS and finding["state"] != "resolved"
    return is_ongoing or finding["detector"] == "failing_hour"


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
    """Show how many recent anomalies were false positives."""
    result = console.client.findings.anomaly_precision(namespace=console.namespace or None)
    total = result["total"]
    if not total["false_positives"] and not total["expected"]:
        st.caption("No anomaly has feedback yet. Mark one as expected or as not an anomaly.")
        return
    st.caption(
        f"{percent(total['precision'])}: {total['false_positives']:,} of {total['reported']:,} "
        "marked as not an anomaly. Those without feedback count as correct."
    )
    _table(console, "job", result["jobs"])
    _table(console, "detector", result["detectors"])


def _table(console: Console, subject: str, summaries: list[types.FeedbackSummary]) -> None:
    columns: list[Column[types.FeedbackSummary]] = [
        Column(subject.capitalize(), itemgetter("name")),
        Column("Reported", itemgetter("reported"), style="number"),
        Column("Not an anomaly", itemgetter("false_positives"), style="number"),
        Column("Expected", itemgetter("expected"), style="number"),
        Column("Precision", lambda row: percent(row["precision"]), style="number"),
    ]
    identify = itemgetter("name", "name")
    table(console, summaries, columns, key=f"precision_{subject}", noun=subject, identify=identify)
