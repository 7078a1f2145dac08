"""Replay page section that compares two runs side by side."""

from __future__ import annotations

import json
from collections.abc import Mapping, Sequence
from difflib import SequenceMatcher
from typing import TYPE_CHECKING, Any, Final, Literal

import pandas as pd
import streamlit as st

from app.client.errors import ApiError
from app.console.session import Console, show_error
from app.console.widgets.format import plain
from app.console.widgets.layout import card
from engine.core.english import counted
from pages.replay.inspector import format_cell_value

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

OTHERS_MAX: Final = 50
ROWS_MAX: Final = 200
LINES_MAX: Final = 400
TABLE_PX: Final = 430
HIGHLIGHT_STYLE: Final = "background-color: rgba(199, 126, 5, 0.18)"
SIDES: Final[tuple[Literal["left", "right"], ...]] = ("left", "right")
UNCHANGED_PREFIX: Final = "\N{NO-BREAK SPACE}"
"""Prefix of an unchanged diff line. After a plain space, the line is too pale to read."""


@st.fragment(key="replay_compare")
def compare(console: Console, identity: str, facts: Mapping[str, Any]) -> None:
    """Let the user select another run of the job, and compare it with this run."""
    other_runs = _other_runs(console, identity, facts)
    with card("Compare", "this run on the left, another on the right", key="replay_compare"):
        requested_id = st.query_params.get("other", "")
        if requested_id and requested_id not in other_runs:
            other_runs = {requested_id: requested_id, **other_runs}
        if not other_runs:
            st.caption("This job has no other runs yet.")
            return
        names = list(other_runs)
        chosen = st.selectbox(
            "Other run",
            names,
            index=names.index(requested_id) if requested_id else None,
            format_func=lambda run_id: other_runs[run_id],
            placeholder="Choose a run of this job",
            label_visibility="collapsed",
        )
        if not chosen:
            return
        st.query_params["other"] = chosen
        try:
            compared = console.client.executions.compare(identity, chosen)
        except ApiError as error:
            show_error(error)
            return
        _comparison(console, compared)


def _other_runs(console: Console, identity: str, facts: Mapping[str, Any]) -> dict[str, str]:
    """Return labels for the job's other runs, keyed by run ID, newest first."""
    page = console.client.executions.list(job_id=facts["job_id"], limit=OTHERS_MAX).first()
    return {
        row["id"]: " · ".join(
            [row["status"], console.time_of(row, row["scheduled_time"]), row["trigger"], row["id"]]
        )
        for row in page["executions"]
        if row["id"] != identity
    }


def _comparison(console: Console, compared: types.ExecutionsCompared) -> None:
    first = compared["first_difference"]
    if first is None:
        st.markdown(":green[Both runs match] at every step. The runs differ only in timing.")
    else:
        st.markdown(f"**First difference** &nbsp; :orange[{plain(first['words'])}]")
    row = _chosen_row(compared)
    if row is not None:
        _both_sides(console, compared, row)
    if st.button("Replay the other run", icon=":material/swap_horiz:", key="swap"):
        left, right = compared["left"]["id"], compared["right"]["id"]
        console.go("replay", id=right, other=left)


def _chosen_row(compared: types.ExecutionsCompared) -> Mapping[str, Any] | None:
    """Show the comparison table, and return the selected row or else the first difference."""
    rows, first = compared["rows"], compared["first_difference"]
    marked = first["row"] if first else None
    start = max(0, min((marked or 0) - ROWS_MAX // 2, len(rows) - ROWS_MAX))
    near = rows[start : start + ROWS_MAX]
    picked = st.dataframe(
        _table(near, None if marked is None else marked - start),
        hide_index=True,
        on_select="rerun",
        selection_mode="single-row",
        # Selections are stored by row index, so each pair of runs needs its own key.
        key=f"replay_compared_{compared['left']['id']}_{compared['right']['id']}",
        height=min(TABLE_PX, 36 * (len(near) + 1)),
        placeholder="",
        alt=f"{counted(len(rows), 'step')} of both runs, side by side",
        column_config=_COLUMNS,
    )
    if len(near) < len(rows):
        st.caption(f"rows {start + 1:,} to {start + len(near):,} of {len(rows):,}")
    chosen = picked["selection"]["rows"]
    if chosen and chosen[0] < len(near):
        row: Mapping[str, Any] = near[chosen[0]]
        return row
    return rows[marked] if marked is not None else None


def _table(rows: Sequence[Mapping[str, Any]], marked: int | None) -> Any:
    table = pd.DataFrame(
        {
            "first": ["▶" if index == marked else "" for index in range(len(rows))],
            "attempt": [row["attempt"] for row in rows],
            "left": [_side(row, "left") for row in rows],
            "left_ms": [row["left_offset_ms"] for row in rows],
            "right": [_side(row, "right") for row in rows],
            "right_ms": [row["right_offset_ms"] for row in rows],
            "slower": [row["slower_ms"] for row in rows],
            "difference": [_describe_differences(row) for row in rows],
        }
    )
    return table.style.apply(
        lambda row: [HIGHLIGHT_STYLE if row.name == marked else ""] * len(row), axis="columns"
    )


_COLUMNS: Final = {
    "first": st.column_config.TextColumn("", width=30),
    "attempt": st.column_config.NumberColumn(width=70),
    "left": st.column_config.TextColumn(width=110),
    "left_ms": st.column_config.NumberColumn("ms", width=80, format="%.1f"),
    "right": st.column_config.TextColumn(width=110),
    "right_ms": st.column_config.NumberColumn("ms", width=80, format="%.1f"),
    "slower": st.column_config.NumberColumn("slower by ms", width=100, format="%+.1f"),
    "difference": st.column_config.TextColumn(width="large"),
}


def _side(row: Mapping[str, Any], side: str) -> str:
    if row["kind"] == "outcome" or (row["kind"] == "attempt" and row["differences"][0][side]):
        return str(row["kind"])
    return f"{row[side]} {row['kind']}" if row[side] is not None else "–"


def _both_sides(
    console: Console, compared: types.ExecutionsCompared, row: Mapping[str, Any]
) -> None:
    """Show what each run recorded at a step, side by side, with the differences marked."""
    try:
        sides = {side: _recorded_detail(console, compared[side]["id"], row, side) for side in SIDES}
    except ApiError as error:
        show_error(error)
        return
    left, right = side_by_side(sides["left"], sides["right"])
    for column, side, lines in zip(st.columns(2), SIDES, (left, right), strict=True):
        with column:
            facts = compared[side]
            st.markdown(
                f"**{side.capitalize()}** &nbsp; attempt {row['attempt']}, "
                f"{plain(_side(row, side))} &nbsp; "
                f":gray[{plain(facts['status'])} · {plain(facts['id'])}]"
            )
            st.code("\n".join(lines), language="diff", wrap_lines=True)


def _recorded_detail(console: Console, identity: str, row: Mapping[str, Any], side: str) -> Any:
    """Return one run's recorded step or, for the end of an attempt, its outcome fields."""
    if row[side] is None:
        fields = {
            difference["field"]: difference[side]
            for difference in row["differences"]
            if difference[side] is not None
        }
        return fields if row["kind"] in ("outcome", "attempt") else None
    position = console.client.evaluate_replay({"execution_id": identity, "cursor": row[side]})
    if row["kind"] == "response":
        return position["state"]["response"]
    return position["step"] and position["step"]["detail"]


def side_by_side(left: Any, right: Any) -> tuple[list[str], list[str]]:
    """Return the lines of two values, marking with "-" or "+" those that the other lacks."""
    left_lines, right_lines = (_lines(value) for value in (left, right))
    same = SequenceMatcher(None, left_lines, right_lines, autojunk=False).get_matching_blocks()
    common = [{block.a + k for block in same for k in range(block.size)}]
    common.append({block.b + k for block in same for k in range(block.size)})
    return (
        [
            f"{UNCHANGED_PREFIX if index in common[0] else '-'} {line}"
            for index, line in enumerate(left_lines)
        ],
        [
            f"{UNCHANGED_PREFIX if index in common[1] else '+'} {line}"
            for index, line in enumerate(right_lines)
        ],
    )


def _lines(value: Any) -> list[str]:
    if value is None:
        return ["nothing on this side"]
    lines = json.dumps(value, indent=2, ensure_ascii=False).split("\n")
    return lines if len(lines) <= LINES_MAX else [*lines[:LINES_MAX], "…"]


def _describe_differences(row: Mapping[str, Any]) -> str:
    if row["kind"] == "attempt" or (row["left"] is None) != (row["right"] is None):
        side = row["differences"][0]
        return "left only" if side["right"] is None else "right only"
    changes = [
        f"{difference['field']}: {format_cell_value(difference['left'])} → "
        f"{format_cell_value(difference['right'])}"
        for difference in row["differences"]
    ]
    around = [f"({circumstance['field']})" for circumstance in row["circumstances"]]
    return "; ".join(changes + around)
