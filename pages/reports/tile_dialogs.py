"""The dialogs that edit a report's tile, and that add a job's file as a tile."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

import streamlit as st

from analytics.reports.document import FULL_WIDTH
from app.console.widgets.pin import LIMIT_TO_PERIOD, TILE_WIDTH
from engine.model.run_view import GROUPINGS, MEASURES, options_of
from pages.reports.tile_editor import EDITED, Part, TileEditor

WIDTHS: Final = {4: "Third", 6: "Half", 8: "Two thirds", FULL_WIDTH.width: "Full"}
HEIGHTS: Final = {180: "Short", FULL_WIDTH.height: "Medium", 420: "Tall"}
QUERY_DISPLAYS: Final = {"chart": "Chart", "table": "Table", "all": "Both", "number": "Number"}
VIEW_DISPLAYS: Final = {"all": "Chart", "number": "Number"}
CHART_KINDS: Final = {
    "series": "Over time",
    "bars": "Bars",
    "distribution": "Distribution",
    "heatmap": "Heatmap",
    "calendar": "Calendar",
    "scatter": "Scatter plot",
}
STATISTICS: Final = {"": "Default"} | {
    name: name for name in ("median", "mean", "p95", "max", "total")
}


def add_file(editor: TileEditor) -> None:
    """Open the dialog for a new tile that shows a job's file."""
    st.session_state[EDITED] = editor.ref, editor.version, len(editor.parts)


def show_open_dialog(editor: TileEditor) -> bool:
    """Show the dialog that is open, and return whether there is one."""
    ref, version, index = st.session_state.get(EDITED, ("", "", 0))
    if (ref, version) != (editor.ref, editor.version):
        return False
    title = "Edit tile" if index < len(editor.parts) else "Add a job's file"
    st.dialog(title, width="medium", on_dismiss=_close)(_form)(editor, index)
    return True


def _close() -> None:
    st.session_state.pop(EDITED, None)


def _form(editor: TileEditor, index: int) -> None:
    new: Part = {"file": {"job": "", "name": ""}, "width": TILE_WIDTH}
    others = [*editor.parts]
    part = others.pop(index) if index < len(others) else new
    if part.get("show") != "figures":
        part = part | _content_fields(part) | _size_fields(part)
    position = st.number_input("Position", 1, len(others) + 1, index + 1)
    if st.button("Save tile", type="primary"):
        others.insert(position - 1, part)
        if editor.save(others):
            _close()
            st.rerun()


def _content_fields(part: Part) -> Part:
    fields: Part = {"title": st.text_input("Title", part.get("title", ""))}
    if file := part.get("file"):
        job = st.text_input("Job", file["job"], placeholder="namespace/name")
        hint = "A file of the job's latest successful run. * matches any text."
        name = st.text_input("File", file["name"], placeholder="chart.png", help=hint)
        return fields | {"file": file | {"job": job.strip(), "name": name.strip()}}
    if part.get("view") is None:
        fields["show"] = _choose("Display", QUERY_DISPLAYS, part.get("show", "all"))
        was_limited = not part.get("ignores_period")
        if st.checkbox(LIMIT_TO_PERIOD, was_limited) != was_limited:
            fields["ignores_period"] = was_limited
        return fields
    shown = _choose("Display", VIEW_DISPLAYS, "number" if part.get("show") == "number" else "all")
    return fields | {"show": shown, "view": _view_fields(part["view"])}


def _view_fields(view: Mapping[str, Any]) -> Part:
    """Show the fields of a view, and return it without the options that no longer apply."""
    left, right = st.columns(2)

    def select(column: Any, label: str, titles: Mapping[str, str], value: str) -> str:
        titles = {**titles, value: titles.get(value, value)}
        options = [*titles]
        return str(column.selectbox(label, options, options.index(value), format_func=titles.get))

    measures = {name: measure.title for name, measure in MEASURES.items()}
    kind = select(left, "Chart type", CHART_KINDS, view.get("kind", "series"))
    measure = select(right, "Measure", measures, view.get("measure", "duration"))
    options = options_of(kind, measure)
    edited: Part = {name: view[name] for name in ("namespace", "tag", *options) if name in view}
    if "by" in options:
        groups = {"": "Nothing"} | {name: name.capitalize() for name in GROUPINGS}
        edited["by"] = select(left, "Group by", groups, view.get("by", ""))
    if "statistic" in options:
        edited["statistic"] = select(right, "Statistic", STATISTICS, view.get("statistic", ""))
    if "against" in options:
        edited["against"] = select(right, "Against", measures, view.get("against", "lateness"))
    if "previous" in options:
        edited["previous"] = st.checkbox("Show the previous period", view.get("previous", False))
    jobs = view.get("jobs", [])
    jobs = st.multiselect("Jobs", jobs, jobs, placeholder="All jobs", accept_new_options=True)
    return edited | {"kind": kind, "measure": measure, "jobs": jobs}


def _size_fields(part: Part) -> Part:
    """Show a tile's width and height, and return those that the user has changed."""
    before = {name: part.get(name) or getattr(FULL_WIDTH, name) for name in ("width", "height")}
    chosen = {
        "width": _choose("Width", WIDTHS, before["width"]),
        "height": _choose("Height", HEIGHTS, before["height"]),
    }
    return {name: value for name, value in chosen.items() if value != before[name]}


def _choose(label: str, titles: Mapping[Any, str], value: Any) -> Any:
    titles = {**titles, value: titles.get(value, str(value))}
    return st.segmented_control(
        label, [*titles], default=value, required=True, format_func=titles.__getitem__
    )
