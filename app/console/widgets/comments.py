"""Shows the comments on a job, run or anomaly, with a field for adding one."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import streamlit as st

from app.console.session import Console
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import clock, plain
from app.console.widgets.layout import section
from app.sdk.chronos_client.errors import NotFound
from engine.guard.caller import ANONYMOUS

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PACE_S: Final = 2.0
_DRAFT_KEY_PREFIX: Final = "comment_of_"


@st.fragment(key="comments")
def comments(console: Console, about: str, namespace: str) -> None:
    """Show the comments on `job/ID`, `run/ID` or `finding/ID`, with live updates."""
    if not console.may("discussion:read", namespace):
        return
    try:
        thread = console.client.comments.list(about=about)["comments"]
    except NotFound:  # an anomaly that is only in the history takes no comments
        return
    with section("Comments", key="comments"):
        for comment in thread:
            _comment(console, about, comment)
        if console.may("discussion:create", namespace):
            _comment_form(console, about)
        elif not thread:
            st.caption("No comments yet.")
        redraw_on_changes("comment_changes", pace_s=PACE_S, filters={"kind": "resource"})


def _comment(console: Console, about: str, comment: types.Comment) -> None:
    with st.container(horizontal=True, vertical_alignment="top", key=f"said_{comment['id']}"):
        with st.container(gap=None, width="stretch"):
            st.caption(f"**{plain(comment['by'])}** · {clock(comment['at'], console.zone)}")
            st.markdown("  \n".join(map(plain, comment["text"].splitlines())))
        if comment["by"] == (console.person or ANONYMOUS) and st.button(
            "Remove", icon=":material/close:", type="tertiary", key=f"unsay_{comment['id']}"
        ):
            done = console.carry_out(
                f"unsay_{comment['id']}",
                lambda key: console.client.comments.remove(
                    comment["id"], about=about, idempotency_key=key
                ),
            )
            if done is not None:
                st.rerun(scope="fragment")


def _comment_form(console: Console, about: str) -> None:
    key = f"{_DRAFT_KEY_PREFIX}{about}"
    text = st.text_area(
        "Comment",
        key=key,
        persist_state="session",
        height=68,
        placeholder="@NAME notifies the channel or on-call schedule with that name",
        label_visibility="collapsed",
    )

    def say() -> None:
        text = st.session_state[key]
        posted = console.carry_out(
            f"say_{about}_{hash(text)}",
            lambda sent: console.client.comments.add(
                {"about": about, "text": text}, idempotency_key=sent
            ),
        )
        if posted is not None:
            st.session_state[key] = ""
            st.session_state[f"{key}_missed"] = posted["not_reached"]

    st.button("Comment", icon=":material/comment:", on_click=say, key="say")
    if not text and (missed := st.session_state.get(f"{key}_missed")):
        names = ", ".join(f"@{plain(name)}" for name in missed)
        st.caption(
            f":orange[Could not notify {names}: no channel or on-call schedule has that name.]"
        )
