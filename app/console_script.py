"""The console's Streamlit script: sets the theme and navigation, and shows the URL's page."""

from __future__ import annotations

import functools
import time
from pathlib import Path
from typing import TYPE_CHECKING, Any

import streamlit as st

from app.client.errors import ApiError, Unreachable
from app.console.login import (
    account_controls,
    has_session_expired,
    is_authenticated,
    login_page,
    sync_session_cookie,
)
from app.console.menu import Menu
from app.console.namespace_switcher import namespace_switcher, show_chosen_namespace
from app.console.session import Console, connect
from app.console.together.presence import show_presence
from app.console.url_state import follow_url
from app.console.warm_up import console_pages, warm_up_node
from app.console.widgets.browser_scripts import install_browser_scripts
from app.console.widgets.format import plain
from app.console.widgets.palette import palette
from engine.core.alarms import AlarmCode
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

LOGO = Path(__file__).parent / "static" / "logo.svg"
STYLE = Path(__file__).parent / "console" / "style.css"
STATUS_LIFETIME_S = 5
"""How long a session reuses the cluster's status, so that a click does not wait for it."""


def main() -> None:
    """Render the console page that the URL names."""
    st.set_page_config(page_title="Chronos", page_icon="⏱️", layout="wide")
    st.logo(LOGO, size="large")
    discovered = console_pages()
    targets: dict[str, Any] = {}
    console = Console(connect(), targets)
    knows = is_authenticated(console)
    for entry in discovered:
        targets[entry.path] = st.Page(
            functools.partial(entry.show, console),
            title=entry.page.title,
            icon=entry.page.icon,
            url_path=entry.path,
            default=entry.path == "overview",
        )
    chosen = st.navigation(list(targets.values()), position="hidden")
    sync_session_cookie()
    if not knows:
        st.html(STYLE)
        login_page(console)
        return
    current = next(entry for entry in discovered if targets[entry.path] is chosen)
    menu = Menu(console, discovered, targets, current)
    with st.sidebar:
        palette(console)
        namespace_switcher(console)
        menu.show_entries()
        user_menu(console, targets.get("manual"))
        sidebar_footer(console)
        install_browser_scripts()
    st.html(STYLE)
    console.show_flash()
    follow_url(chosen.url_path)
    show_presence(chosen.url_path, st.query_params)
    show_chosen_namespace(console)
    menu.show_tabs()
    chosen.run()
    warm_up_node(console)


def user_menu(console: Console, manual: Any) -> None:
    """Show the menu that has the time zone, the manual and the account."""
    label = plain(console.person) or "Help and options"
    icon = ":material/person:" if console.person else ":material/help:"
    with st.popover(label, icon=icon, type="tertiary", key="person"):
        if manual:
            st.page_link(manual, width="stretch")
        console.choose_zone()
        account_controls(console)


@st.fragment(run_every="15s", key="foot")
def sidebar_footer(console: Console) -> None:
    """Show the state of the cluster in the sidebar, refreshing every 15 seconds.

    The refresh also redraws a page after the browser has reconnected to the console's server, which
    would not happen otherwise.
    """
    with st.container(key="cluster_status"):
        try:
            status = _recent_status(console)
        except Unreachable:
            st.markdown(":red[● &nbsp; not reachable]")
        except ApiError as error:
            if has_session_expired(error):
                st.rerun()
            st.markdown(f":red[● &nbsp; {plain(error.message)}]")
        else:
            leader = f"leader {status['leader']}" if status["leader"] else "no leader"
            details = f"{status['node_id']} · v{status['version']} · {leader}"
            st.markdown(_cluster_state(status), help=plain(details))


def _recent_status(console: Console) -> types.ClusterStatus:
    if time.monotonic() >= st.session_state.get("_status_expires_s", 0.0):
        st.session_state["_status"] = console.client.cluster.status()
        st.session_state["_status_expires_s"] = time.monotonic() + STATUS_LIFETIME_S
    status: types.ClusterStatus = st.session_state["_status"]
    return status


def _cluster_state(status: types.ClusterStatus) -> str:
    """Describe the cluster in one line of Markdown, which is quiet while all is well."""
    size = len(status["nodes"])
    down = {node["node_id"] for node in status["nodes"] if not node.get("connected", True)}
    alarms = status.get("alarm_details", [])
    down |= {alarm["subject"] for alarm in alarms if alarm["code"] == AlarmCode.NODE_UNREACHABLE}
    kind = "single node" if size == 1 else f"{size} nodes"
    if down or not status["leader"]:
        leaderless = "" if status["leader"] else ", no leader"
        return f":red[● &nbsp; {size - len(down)} of {counted(size, 'node')}{leaderless}]"
    notes = ["standby: runs no jobs"] if status.get("held") else []
    notes += [counted(len(alarms), "alarm")] if alarms else []
    if notes:
        return f":orange[● &nbsp; {', '.join([kind, *notes])}]"
    return f":green[●] &nbsp; :gray[{kind}]"


main()
