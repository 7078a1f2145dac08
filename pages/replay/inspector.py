"""Replay page panes that show the details of the current step."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import TYPE_CHECKING, Any, Final, Literal

import streamlit as st

from app.console.widgets.format import plain
from app.console.widgets.layout import card
from pages.replay.replay_session import ReplayNavigator

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

CHANGES_PX: Final = 150
STATE_SHOWN: Final = (
    *("attempt", "outcome", "status", "error", "failures", "retries", "elapsed_ms", "late_ms"),
    *("trigger", "node", "job_version", "auth"),
)


def panes(walk: ReplayNavigator, position: types.ReplayState) -> None:
    """Show the replay debugger's step, request, response, state, watches and breakpoints."""
    left, right = st.columns([3, 2])
    with left:
        _step(walk, position)
    with right:
        _changes(position)
        _state(position)
        _watches(walk, position)
        _breakpoints(walk)


def _step(walk: ReplayNavigator, place: types.ReplayState) -> None:
    step, state = place["step"], place["state"]
    if step is None:
        with card("Before the first step", key="replay_step"):
            st.caption("Forward takes the first step. Continue runs to a breakpoint or to the end.")
    else:
        timestamp = walk.console.time_of(place["execution"], step["at"])
        caption = f"attempt {step['attempt']} · {plain(timestamp)} · {step['elapsed_ms']:+.1f} ms"
        with card(plain(step["kind"].capitalize()), caption, key="replay_step"):
            _json(step["detail"])
    with card("Request", "of this attempt, with secrets redacted", key="replay_request"):
        if state["request"]:
            _json(state["request"])
        else:
            st.caption("No request has been sent yet.")
    with card("Response", "to this attempt, with secrets redacted", key="replay_response"):
        if state["response"]:
            body = state["response"].get("body")
            _json({key: value for key, value in state["response"].items() if key != "body"})
            if body:
                st.code(body, language=None, wrap_lines=True)
        else:
            st.caption("No response has been received yet.")


def _json(value: Any) -> None:
    st.code(json.dumps(value, indent=2, ensure_ascii=False), language="json", wrap_lines=True)


def _changes(position: types.ReplayState) -> None:
    """Show what the latest replay step changed, at a fixed height so the next pane stays put."""
    with card("Difference", "how this step changed the state", key="replay_changes"):
        lines = [line for change in position["changes"] for line in _before_and_after(change)]
        text = "\n".join(lines) or (
            "only the time changed" if position["cursor"] else "nothing yet"
        )
        st.code(text, language="diff", height=CHANGES_PX, wrap_lines=True)


def _before_and_after(change: types.ReplayChange) -> Iterator[str]:
    name = change["name"].replace("_", " ")
    of_step = "step " if name in ("request", "response") else ""
    for sign, value in (("-", change["before"]), ("+", change["after"])):
        if value not in (None, ""):
            # A line break in an error message would look like the start of another change.
            yield f"{sign} {name}: {of_step}{' '.join(str(value).split())}"


def _state(position: types.ReplayState) -> None:
    changed = {change["name"] for change in position["changes"]}
    with card("State", f"after step {position['cursor']}", key="replay_state"):
        values = {
            name: plain(format_cell_value(position["state"].get(name))) for name in STATE_SHOWN
        }
        st.table(
            {
                name.replace("_", " "): f":blue[**{text}**]" if name in changed else text
                for name, text in values.items()
            },
            border="horizontal",
            alt=f"The state after step {position['cursor']}",
        )


def format_cell_value(value: Any) -> str:
    """Format a value for a table cell, with a dash for an empty value."""
    return "–" if value is None or value == "" else str(value)


def _watches(walk: ReplayNavigator, position: types.ReplayState) -> None:
    with card("Watches", "expressions evaluated at this step", key="replay_watches"):
        for number, watch in enumerate(position["watches"]):
            error = watch["error"]
            result = (
                f":red[at character {error['position']}: {plain(error['reason'])} "
                f"({plain(error['hint'])})]"
                if error
                else plain(json.dumps(watch["value"], ensure_ascii=False))
            )
            _removable_line(walk, "watches", number, f"{plain(watch['expression'])} = {result}")
        _add_field(walk, "watches", "Add a watch", "state.failures")


def _breakpoints(walk: ReplayNavigator) -> None:
    with card("Breakpoints", "where Continue stops", key="replay_breakpoints"):
        for number, text in enumerate(walk.read_list("breakpoints")):
            _removable_line(walk, "breakpoints", number, plain(text))
        _add_field(
            walk, "breakpoints", "Add a breakpoint", "5, response, error, detail.status >= 500"
        )


def _removable_line(walk: ReplayNavigator, kind: str, number: int, text: str) -> None:
    """Show a replay debugger's watch expression or breakpoint with its Remove button."""
    with st.container(horizontal=True, vertical_alignment="center"):
        with st.container(width="stretch"):
            st.markdown(text)
        st.button(
            "Remove",
            icon=":material/close:",
            type="tertiary",
            key=f"replay_remove_{kind}_{number}",
            on_click=walk.remove,
            args=(kind, number),
        )


def _add_field(
    walk: ReplayNavigator, kind: Literal["breakpoints", "watches"], label: str, example: str
) -> None:
    field = f"replay_add_{kind}"

    def add() -> None:
        text = st.session_state[field].strip()
        if text and text not in walk.read_list(kind):
            expressions = [*walk.read_list(kind), text]
            question: types.ReplayMoveRequest = {}
            question[kind] = expressions
            # Store the expression only if the node accepts it. Errors appear beside the field.
            if walk.attempt(lambda: walk.query(**question), kind) is None:
                return
            walk.write_list(kind, expressions)
        st.session_state[field] = ""

    walk.show_last_error(kind)
    st.text_input(
        label,
        key=field,
        placeholder=f"{label}: {example}",
        on_change=add,
        label_visibility="collapsed",
    )
