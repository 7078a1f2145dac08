"""The controls of the Explore page. The URL is their only state, so that a link shows all."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any, Final, get_args
from urllib.parse import unquote

import streamlit as st

from app.client.errors import ApiError
from app.console.session import SIDEBAR_PARAMS, Console
from app.console.widgets.time_range import TimeRange
from app.console.widgets.view_chart import PREFIX, SELECTED, ChartSpec, join_jobs
from engine.core.ids import is_job_id
from engine.model.run_view import (
    DEFAULT_GROUPINGS,
    GROUPINGS,
    INPUT,
    KINDS_OF_SINGLE_RUNS,
    MEASURES,
    METRIC,
    OUTPUT,
    TAG,
    RunView,
    Statistic,
    is_tally,
    options_of,
)

JOBS_OFFERED: Final = 200
KINDS: Final = {
    "series": "Over time",
    "bars": "Bars",
    "distribution": "Distribution",
    "heatmap": "Heatmap",
    "calendar": "Calendar",
    "scatter": "Scatter",
}


def view_controls(console: Console, period: TimeRange) -> dict[str, Any]:
    """Show the controls, and return the fields of the view. Those from a link may be invalid."""
    first = st.container(horizontal=True, vertical_alignment="bottom")
    second = st.container(horizontal=True, vertical_alignment="center")
    tags = [tag["name"] for tag in console.client.list_groups()["tags"]]
    with first:
        fields = _jobs(console, tags)
    with second:
        kind = _choice(
            st.segmented_control,
            "Chart",
            "kind",
            KINDS,
            required=True,
            label_visibility="collapsed",
        )
    measures = {name: measure.title for name, measure in MEASURES.items()}
    reported = _reported_names(console, fields, period)
    measures |= {METRIC + name: name for name in reported.get("metrics", ())}
    if kind in KINDS_OF_SINGLE_RUNS:
        measures = {name: title for name, title in measures.items() if not is_tally(name)}
        if is_tally(_in_url("measure")):
            del st.query_params[f"{PREFIX}measure"]
    with first:
        measure = _choice(st.selectbox, "Measure", "measure", measures, width=160)
        options = options_of(kind, measure) if kind in KINDS else set()
        if "against" in options:
            others = {name: title for name, title in measures.items() if name != measure}
            fields["against"] = _choice(st.selectbox, "Against", "against", others, width=160)
        if "statistic" in options:
            usual = MEASURES[measure].statistic if measure in MEASURES else "median"
            statistics = {name: name for name in (usual, *get_args(Statistic))}
            fields["statistic"] = _choice(
                st.selectbox, "Statistic", "statistic", statistics, width=120
            )
        if "by" in options:
            names = [
                DEFAULT_GROUPINGS.get(kind, ""),
                *GROUPINGS,
                *(TAG + tag.partition(":")[0] for tag in tags),
                *(OUTPUT + name for name in reported.get("outputs", ())),
                *(INPUT + name for name in reported.get("inputs", ())),
            ]
            groupings = {name: name or "nothing" for name in names}
            fields["by"] = _choice(st.selectbox, "Group by", "by", groupings, width=150)
    if "previous" in options:
        fields["previous"] = second.toggle(
            "Previous period", **_bound("previous", _in_url("previous") == "true")
        )
    # A default stays out of the URL, so that it follows the measure and the type of chart.
    fields |= {name: "" for name in ("statistic", "by") if not _in_url(name)}
    return fields | {"kind": kind, "measure": measure}


def _jobs(console: Console, tags: list[str]) -> dict[str, Any]:
    listed = console.client.jobs.list(limit=JOBS_OFFERED, namespace=console.namespace or None)
    names = {job["id"]: f"{job['namespace']}/{job['name']}" for job in listed.first()["jobs"]}
    chosen = [names.get(ref, ref) for ref in map(unquote, _in_url("jobs").split(",")) if ref]
    jobs = st.multiselect(
        "Jobs",
        sorted({*names.values(), *chosen}),
        placeholder="All jobs",
        accept_new_options=True,
        **_bound("jobs", chosen),
    )
    tag = _choice(st.selectbox, "Tag", "tag", {"": "any"} | {tag: tag for tag in tags}, width=150)
    if namespace := _in_url("namespace"):
        _choice(st.selectbox, "Namespace", "namespace", {"": "any"}, width=150)
    has_full_names = jobs and all("/" in ref or is_job_id(ref) for ref in jobs)
    return {
        "jobs": jobs,
        "tag": tag,
        "namespace": namespace or ("" if has_full_names else console.namespace),
    }


def _reported_names(
    console: Console, fields: Mapping[str, Any], period: TimeRange
) -> Mapping[str, Any]:
    """Return the lists `metrics`, `outputs` and `inputs` of the chosen jobs."""
    try:
        spec = ChartSpec(RunView.model_construct(**fields), period)
        return {**spec.request(console, "metrics")}
    except ApiError:  # the chart shows the error
        return {}


def _in_url(field: str) -> str:
    return st.query_params.get(PREFIX + field, "")


def _choice(
    widget: Callable[..., Any], label: str, field: str, titles: Mapping[str, str], **options: Any
) -> str:
    """Show a choice whose first option is its default."""
    value = _in_url(field) or next(iter(titles))
    titles = {**titles, value: titles.get(value, value.removeprefix(METRIC))}
    widget(label, [*titles], format_func=titles.get, **options, **_bound(field, value))
    return value


def _bound(field: str, value: object) -> dict[str, Any]:
    """Return the arguments of a widget that shows a value, and writes a change to the URL."""
    key = f"explore_{field}"
    st.session_state[key] = value

    def write() -> None:
        new = st.session_state[key]
        params = {
            name: text
            for name, text in st.query_params.items()
            if name not in (SELECTED, PREFIX + field)
        }
        if new:
            params[PREFIX + field] = (
                join_jobs(new) if isinstance(new, list) else "true" if new is True else new
            )
        show_params(params)

    return {"key": key, "on_change": write}


def show_params(params: Mapping[str, str]) -> None:
    """Replace the URL's parameters as one step of the browser's history."""
    # Streamlit keeps the sidebar's parameters, and refuses to set them.
    st.query_params.from_dict(
        {name: text for name, text in params.items() if name not in SIDEBAR_PARAMS}
    )
