"""Page headers, sections, and the views for empty and error states."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from functools import partial
from typing import Any, Final

import streamlit as st
from streamlit.delta_generator import DeltaGenerator

from app.client.errors import ApiError, Unreachable
from app.client.policy_warnings import collect_warnings
from app.console.session import Console, with_manual_link
from app.console.widgets.format import manual_link, plain


@contextmanager
def header(
    title: str,
    caption: str | Callable[[], None] = "",
    *,
    parent: tuple[str, Callable[[], None]] | None = None,
) -> Iterator[None]:
    """Show a page's title and caption. Content in the block appears at the right.

    Args:
        title: the name of the page, or of what it shows.
        caption: a text, or a function that draws one.
        parent: the name of what the page belongs to, and a function that opens it.
    """
    name = "".join(filter(str.isalnum, title))  # the stylesheet stacks these containers on phones
    row = st.container(horizontal=True, vertical_alignment="center", key=f"head_{name}")
    with row:
        with st.container(horizontal=True, key=f"heading_{name}"):
            if parent and st.button(plain(parent[0]), type="tertiary", key="open_parent"):
                parent[1]()
            st.markdown(f"## {plain(title)}", anchors=False, width="content")
            if callable(caption):
                with st.container(key="live_caption"):
                    caption()
            elif caption:
                st.caption(plain(caption), width="content")
        with st.container(
            horizontal=True,
            horizontal_alignment="right",
            vertical_alignment="center",
            width="content",
            key=f"actions_{name}",
        ):
            yield


@contextmanager
def section(title: str, caption: str = "", *, key: str) -> Iterator[None]:
    """Show a bold title and a grey caption above some content."""
    with st.container(key=f"section_{key}", gap="xsmall"):
        grey = f" &nbsp; :gray[{caption}]" if caption else ""
        st.markdown(f"**{title}**{grey}")
        yield


def answer_line(key: str) -> Callable[[str, str], None]:
    """Reserve the line for a page's first sentence, above the controls that decide what it says.

    Returns:
        The function that shows the sentence and a quieter one after it. A fragment may call it.
    """
    line = st.container(key=f"answer_{key}").empty()

    def show(sentence: str, aside: str) -> None:
        line.markdown(f"**{plain(sentence)}**" + (f" :gray[{plain(aside)}]" if aside else ""))

    return show


def more_menu(actions: Mapping[str, Callable[[], object]], *, key: str) -> None:
    """Show the `···` menu of rare actions, and carry out the one that the user chooses."""
    if actions and (chosen := st.menu_button("More", [*actions], key=f"menu_of_{key}")):
        actions[chosen]()


def view_tabs(views: Sequence[str], *, key: str) -> tuple[str, DeltaGenerator]:
    """Show a page's tabs, and return the name and container of the one that the URL selects."""
    tabs = zip(views, st.tabs(views, key=key, bind="query-params"), strict=True)
    return next((view, tab) for view, tab in tabs if tab.open)


def list_and_details(widths: Sequence[int] = (3, 2)) -> tuple[Any, Any]:
    """Return the columns for a table and for its chosen row, which comes first on a phone."""
    rows, details = st.container(key="list_and_details").columns(widths, gap="large")
    return rows, details.container(key="details")


def empty_state(title: str, text: str, *, key: str) -> None:
    """Show a placeholder for a section that has no content yet."""
    with st.container(key=f"empty_{key}", gap="xsmall"):
        st.markdown(f"**{title}**", text_alignment="center")
        st.caption(text, text_alignment="center")


def first_job(console: Console, *, is_primary: bool = True) -> None:
    """Show three ways to get started: create a job, import a crontab or load the demo."""
    if not console.may("job:create"):
        hint = (
            "Ask an administrator for access to other namespaces, or for a role that creates jobs."
        )
        empty_state("There are no jobs that you may see", hint, key="no_jobs")
        return
    create, bring, explore = st.container(key="first_job").columns(3, gap="large")
    with create, section("Create a job", key="first_create"):
        st.caption("A name, a schedule, and a command or URL.")
        style: Final = "primary" if is_primary else "secondary"
        if st.button("Create your first job", type=style, icon=":material/add:"):
            console.go("editor")
    with bring, section("Import your crontab", key="first_import"):
        st.caption("Preview the job for each line first.")
        if st.button("Import a crontab", icon=":material/terminal:"):
            console.go("import_wizard")
    with explore, section("Explore the demo", key="first_demo"):
        st.caption("A fictional company with 90 days of history.")
        _demo_button(console)


def offer_history(console: Console) -> None:
    """Offer the ways to get runs at once, below the empty state of a page that analyzes them."""
    if not console.may("execution:create"):
        return
    st.caption(
        "To see results now, import the runs of your previous scheduler.", text_alignment="center"
    )
    with st.container(horizontal=True, horizontal_alignment="center"):
        if st.button("Import history", icon=":material/upload:"):
            console.go("import_history")
        if console.may("job:create"):
            _demo_button(console)


def _demo_button(console: Console) -> None:
    if st.button("Load the demo", icon=":material/science:"):
        with st.spinner("Loading the demo company and its history"):
            loaded = console.attempt(partial(_load_demo, console), "Demo loaded")
        if loaded is not None:
            st.rerun()


def _load_demo(console: Console) -> object:
    with collect_warnings():  # they are about the demo's resources, and not the user's
        return console.client.demo.load(company=True)


def confirm_button(
    label: str, name: str, effect: str, action: Callable[[], None], icon: str = ":material/check:"
) -> None:
    """Show a button that describes its effect and asks for confirmation before acting."""
    with st.popover(label, icon=icon, key=f"confirm_{name}"):
        st.markdown(effect)
        if st.button(f"{label} now", type="primary", key=f"now_{name}"):
            action()


def unreachable(error: Unreachable) -> None:
    """Show a notice that the node is unreachable, and retry automatically."""
    text = f"{error.url}: {error.reason}. Trying again every few seconds."
    empty_state("The node is not responding", with_manual_link(text, error), key="unreachable")
    _retry()


def show_invalid_key(error: ApiError) -> None:
    """Show a notice that the node rejected the console's API key, and how to fix it."""
    text = (
        "The console authenticates with the key in the environment variable "
        "CHRONOS_API_KEY. Set it to one of the keys under `auth` in the node's "
        "configuration, and restart the console."
    )
    empty_state(plain(error.message), with_manual_link(text, error), key="no_key")


def not_permitted(message: str, remedy: str) -> None:
    """Show which permission the user is missing for this page, and who can grant it."""
    from app.manual_links import error_topic

    text = f"{plain(remedy)}.\n\n{manual_link(error_topic('FORBIDDEN'))}"
    empty_state(plain(message), text, key="not_permitted")


@st.fragment(run_every="3s")
def _retry() -> None:
    if st.session_state.pop("_retry_armed", False):
        st.rerun()
    st.session_state["_retry_armed"] = True
