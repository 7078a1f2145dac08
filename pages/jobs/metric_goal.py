"""Shows and edits what a job's owner calls good for one of its metrics."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, cast

import streamlit as st

from analytics.charts.units import format_metric, metric_title, metric_unit
from app.console.session import Console
from app.console.widgets.format import plain

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

DURATION: Final = "duration_ms"
DIRECTIONS: Final = {"": "By its name", "higher": "Higher", "lower": "Lower", "neither": "Neither"}
BOUNDS: Final = {"at_least": "At least", "at_most": "At most"}


def _stored_entry(job: types.Job, metric: str) -> dict[str, Any]:
    """Return a metric's entry in a job's field `metrics`. The metric "" is the duration."""
    entry = job.get("metrics", {}).get(metric or DURATION, {})
    return {"expression": entry} if isinstance(entry, str) else dict(entry)


def _label(job: types.Job, metric: str) -> str:
    entry, unit = _stored_entry(job, metric), metric_unit(metric)
    bounds = (
        f"{label.lower()} {format_metric(entry[key], unit)}"
        for key, label in BOUNDS.items()
        if key in entry
    )
    name = plain(metric_title(metric)) if metric else "the duration"
    is_directed = entry.get("better") in ("higher", "lower")
    parts = [*bounds, *([f"{entry['better']} is better"] if is_directed else [])]
    return f"Goal for {name}: {', '.join(parts)}" if parts else f"Set a goal for {name}"


def goal_button(console: Console, job: types.Job, metric: str) -> None:
    """Offer a form for a metric's direction and bounds, if the user may edit the job."""
    if not console.may("job:update", job["namespace"]):
        return
    name, entry = metric or DURATION, _stored_entry(job, metric)
    key = f"goal_{job['id']}_{name}_{job['version']}"
    with (
        st.popover(_label(job, metric), icon=":material/flag:", type="tertiary", key=key),
        st.form(f"form_{key}", border=False),
    ):
        st.markdown(f"What is good for **{plain(metric_title(metric))}**?")
        better = st.segmented_control(
            "Better",
            [*DIRECTIONS],
            default=entry.get("better", ""),
            required=True,
            format_func=lambda direction: DIRECTIONS[direction],
            help="A change in the better direction is no anomaly. Well-known names, such as `auc` "
            "and `rejected`, have a direction already.",
        )
        unit = "" if metric_unit(metric) == "number" else f" ({metric_unit(metric)})"
        bounds = {
            bound: st.number_input(f"{words}{unit}", value=entry.get(bound), step=1.0, format="%g")
            for bound, words in BOUNDS.items()
        }
        st.caption(
            "A value beyond a bound is an anomaly, and smaller changes on that side no longer are. "
            "If you deploy the job from a file, add the goal there."
        )
        if not st.form_submit_button("Save", type="primary"):
            return
    changed = entry | bounds | {"better": better or None}
    is_empty = all(value is None for value in changed.values())
    patch = cast("types.JobDocumentPatch", {"metrics": {name: None if is_empty else changed}})
    console.submit(
        f"{key}_{changed}",
        lambda request: console.client.jobs.patch(
            job["id"], patch, if_match=job["version"], idempotency_key=request
        ),
        "Goal saved",
    )
