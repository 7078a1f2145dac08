"""The controls of the Explore page. The URL is their only state, so that a link shows all."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, get_args
from urllib.parse import unquote

import streamlit as st

from app.client.errors import ApiError
from app.console.session import SIDEBAR_PARAMS, Console
from app.console.widgets.format import plain
from app.console.widgets.time_range import TimeRange
from app.console.widgets.view_chart import PREFIX, SELECTED, PeriodView, join_jobs
from engine.core.english import abridged_list
from engine.core.ids import is_job_id
from engine.model.run_view import (
    DEFAULT_GROUPINGS,
    GROUPINGS,
    INPUT,
    INTERVALS_S,
    KINDS_OF_SINGLE_RUNS,
    MEASURES,
    METRIC,
    OUTPUT,
    TAG,
    TOP_MAX,
    RunView,
    Statistic,
    is_tally,
    options_of,
)
from engine.model.workflows.workflow import is_step

JOBS_OFFERED: Final = 200
SMALL_CHARTS: Final = "small"
"""The kind of the first view, which only the console has. Each of its charts is a series."""
KINDS: Final = {
    SMALL_CHARTS: "small charts",
    "series": "one chart",
    "bars": "bars",
    "distribution": "distribution",
    "heatmap": "heatmap",
    "calendar": "calendar",
    "scatter": "scatter",
}
TOPS: Final = ("3", "5", "10", "24", "50", str(TOP_MAX))
SCALES: Final = {"": "automatic", "linear": "linear", "log": "logarithmic"}


def chosen_kind() -> str:
    """Return the URL's kind of view. Without any view in the URL, it is the first one."""
    has_view = any(name.startswith(PREFIX) or name == SELECTED for name in st.query_params)
    return _in_url("kind") or ("series" if has_view else SMALL_CHARTS)


def view_controls(console: Console, period: TimeRange, row: Any) -> dict[str, Any]:
    """Show the controls as a sentence, and return the view's fields. A link's may be invalid."""
    kind = chosen_kind()
    drawn_as = "series" if kind == SMALL_CHARTS else kind
    measures = {name: measure.title for name, measure in MEASURES.items()}
    if kind in KINDS_OF_SINGLE_RUNS:
        measures = {name: title for name, title in measures.items() if not is_tally(name)}
        if is_tally(_in_url("measure")):
            del st.query_params[f"{PREFIX}measure"]
    fields: dict[str, Any] = {"kind": drawn_as, "measure": _in_url("measure") or "duration"}
    fields |= _chosen_jobs(console)
    options = options_of(drawn_as, fields["measure"]) if kind in KINDS else set()
    if kind == SMALL_CHARTS:
        options -= {"by", "previous", "scale"}
    reported = _reported_names(console, fields, period)
    measures |= {METRIC + name: name for name in reported.get("metrics", ())}
    with row:
        _choice("Measure", "measure", measures)
        if "against" in options:
            others = {name: title for name, title in measures.items() if name != fields["measure"]}
            st.caption("against", width="content")
            fields["against"] = _choice("Against", "against", others)
        st.caption("of", width="content")
        _job_controls(console, fields)
        if "by" in options:
            st.caption("by", width="content")
            _choice("Group by", "by", _groupings(console, kind, reported))
        st.caption("as", width="content")
        _choice("Chart", "kind", KINDS)
        if options & {"statistic", "interval", "top", "scale", "previous"}:
            menu = st.popover("Options", key="explore_options", on_change="rerun")
            if menu.open:
                with menu:
                    _option_controls(fields["measure"], options)
    # A default stays out of the URL, so that it follows the measure and the type of chart.
    texts = options & {"statistic", "by", "interval", "scale"}
    fields |= {name: _in_url(name) for name in texts}
    if "top" in options and (top := _in_url("top")):
        fields["top"] = int(top) if top.isdecimal() and len(top) < 9 else -1  # the node refuses it
    return fields | {"previous": "previous" in options and _in_url("previous") == "true"}


def _option_controls(measure: str, options: set[str]) -> None:
    if "statistic" in options:
        usual = MEASURES[measure].statistic if measure in MEASURES else "median"
        statistics = {name: name for name in (usual, *get_args(Statistic))}
        _choice("Statistic", "statistic", statistics, has_label=True)
    if "interval" in options:
        intervals = {"": "automatic"} | {name: name for name in INTERVALS_S}
        _choice("Interval", "interval", intervals, has_label=True)
    if "top" in options:
        _choice("Top", "top", {"": "automatic"} | {top: top for top in TOPS}, has_label=True)
    if "scale" in options:
        _choice("Scale", "scale", SCALES, has_label=True)
    if "previous" in options:
        st.toggle("Previous period", **_bound("previous", _in_url("previous") == "true"))


def _groupings(console: Console, kind: str, reported: Mapping[str, Any]) -> dict[str, str]:
    names = [
        DEFAULT_GROUPINGS.get(kind, ""),
        *GROUPINGS,
        *(TAG + tag.partition(":")[0] for tag in _tags(console)),
        *(OUTPUT + name for name in reported.get("outputs", ())),
        *(INPUT + name for name in reported.get("inputs", ())),
    ]
    return {name: name or "nothing" for name in names}


def _tags(console: Console) -> list[str]:
    return [tag["name"] for tag in console.client.list_groups()["tags"]]


def _chosen_jobs(console: Console) -> dict[str, Any]:
    jobs = [ref for ref in map(unquote, _in_url("jobs").split(",")) if ref]
    has_full_names = jobs and all("/" in ref or is_job_id(ref) for ref in jobs)
    namespace = _in_url("namespace") or ("" if has_full_names else console.namespace)
    return {"jobs": jobs, "tag": _in_url("tag"), "namespace": namespace}


def _job_controls(console: Console, fields: dict[str, Any]) -> None:
    """Show the menu that chooses the jobs, and give the chosen ones their names in `fields`."""
    fields["jobs"] = chosen = [_name_of(console, ref) for ref in fields["jobs"]]
    subjects = (abridged_list(chosen, 2), fields["tag"], _in_url("namespace"))
    label = plain(", ".join(filter(None, subjects)) or "all jobs")
    menu = st.popover(label, key="explore_job_menu", on_change="rerun")
    if not menu.open:  # only then are the jobs and tags listed
        return
    listed = console.client.jobs.list(limit=JOBS_OFFERED, namespace=console.namespace or None)
    names = {f"{job['namespace']}/{job['name']}" for job in listed.first()["jobs"]}
    with menu:
        st.multiselect(
            "Jobs",
            sorted({*names, *chosen}),
            placeholder="All jobs",
            accept_new_options=True,
            width=360,
            **_bound("jobs", chosen),
        )
        _choice("Tag", "tag", {"": "any"} | {tag: tag for tag in _tags(console)}, has_label=True)
        if _in_url("namespace"):
            _choice("Namespace", "namespace", {"": "any"}, has_label=True)


def _name_of(console: Console, ref: str) -> str:
    """Return the name of a job that the URL has by its ID, unless it is a step or is deleted."""
    if not is_job_id(ref) or is_step(ref):
        return ref
    try:
        job = console.client.jobs.read(ref)
    except ApiError:
        return ref
    return f"{job['namespace']}/{job['name']}"


def _reported_names(
    console: Console, fields: Mapping[str, Any], period: TimeRange
) -> Mapping[str, Any]:
    """Return the lists `metrics`, `outputs` and `inputs` of the chosen jobs."""
    try:
        spec = PeriodView(RunView.model_construct(**fields), period)
        return {**spec.request(console, "metrics")}
    except ApiError:  # the chart shows the error
        return {}


def _in_url(field: str) -> str:
    return st.query_params.get(PREFIX + field, "")


def _choice(label: str, field: str, titles: Mapping[str, str], *, has_label: bool = False) -> str:
    """Show a choice whose first option is its default."""
    value = chosen_kind() if field == "kind" else _in_url(field) or next(iter(titles))
    titles = {**titles, value: titles.get(value, value.removeprefix(METRIC))}
    st.selectbox(
        label,
        [*titles],
        format_func=titles.__getitem__,
        label_visibility="visible" if has_label else "collapsed",
        width="stretch" if has_label else min(260, 44 + 7 * len(titles[value])),
        **_bound(field, value),
    )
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
        } | {f"{PREFIX}kind": chosen_kind()}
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
