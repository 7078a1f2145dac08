"""Console page for the cluster's nodes: the leader, replication lag and history status."""

from __future__ import annotations

import contextlib
import functools
import time
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

import streamlit as st

from app.client.errors import Unreachable
from app.console.page import Page, Tab
from app.console.panel import Element, panel, parts
from app.console.session import Console
from app.console.table import Cell, badge, static_table
from app.console.widgets.format import clock, manual_link, plain
from app.console.widgets.layout import header, section, unreachable
from app.features.cluster.client import drain_and_remove
from engine.core.alarms import AlarmCode
from engine.core.english import counted

if TYPE_CHECKING:
    from app.sdk.chronos_client import types

PAGE = Page(
    "Cluster", ":material/hub:", -40, "Settings", tabs=("cluster.cluster", "workers.workers")
)
TAB = Tab("Nodes", keywords="cluster leader raft health alarms")
ROLE_COLORS = {"leader": "violet", "follower": "green", "learner": "blue", "unreachable": "red"}
CATCH_UP_OPTION = "Run them according to each job's policy"
MOST_CURRENT = "the most current node"
HISTORY_LAG_MAX = 1_000
"""The number of log entries by which the history may be behind without a warning."""
HANDOVER_POLLS = 12
HANDOVER_POLL_S = 0.25


def render(console: Console) -> None:
    status = console.client.cluster.status()
    with header("Cluster"):
        if (
            console.may("admin:cluster")
            and status.get("held")
            and st.button("Release", icon=":material/play_arrow:")
        ):
            st.dialog("Release this node?")(release)(console)
        if console.may("admin:cluster") and len(status["nodes"]) > 1:
            _offer_handover(console, status)
            if st.button("Remove node", icon=":material/remove_circle:"):
                st.dialog("Remove a node?")(remove_node)(console, status["nodes"])
    _live(console)


def release(console: Console) -> None:
    """Ask how a standby node should handle overdue runs, and then let it run jobs."""
    from_now = st.radio(
        "Runs missed during standby",
        [True, False],
        format_func=lambda skip: "Skip them, and cancel open runs" if skip else CATCH_UP_OPTION,
        key="release_from_now",
    )
    st.caption(
        "After its release, this node calls the targets of its jobs, even if another cluster "
        "calls them too."
    )
    if st.button("Release", type="primary", icon=":material/play_arrow:"):
        write = functools.partial(console.client.cluster.release_node, {"from_now": from_now})
        if console.attempt(write, "This node now runs jobs") is not None:
            st.rerun()


def remove_node(console: Console, nodes: list[dict[str, Any]]) -> None:
    """Ask which node to remove. It is identified by its address, because names are reused."""
    labels = {node["address"]: f"{node['node_id']} ({node['role']})" for node in nodes}
    address = st.selectbox("Node", labels, None, format_func=labels.__getitem__, key="remove_node")
    st.caption(
        "The node gets up to five minutes to finish its runs, so keep this dialog open. It can "
        "then be shut down. The removal is refused if the remaining nodes would have no quorum."
    )
    if st.button("Remove", type="primary", disabled=address is None) and address:
        progress, warnings = st.empty(), list[str]()
        remove = functools.partial(
            drain_and_remove, console.client, address, progress.text, warnings.append
        )
        with st.spinner("Removing the node"):
            remaining = console.attempt(remove, "The node was removed")
        progress.empty()
        if remaining is not None:
            if warnings:
                console.flash("The node was removed before its runs finished", ":material/warning:")
            st.rerun()


def _offer_handover(console: Console, status: types.ClusterStatus) -> None:
    """Show the leadership handover button, enabled if there is a leader and a successor."""
    leader = status["leader"]
    successors = [
        node["node_id"]
        for node in status["nodes"]
        if node["role"] == "follower" and node["node_id"] != leader
    ]
    is_clicked = st.button(
        "Hand over leadership",
        icon=":material/swap_horiz:",
        disabled=not (leader and successors),
        help=None if leader and successors else "There is no leader, or no other node is reachable",
    )
    if is_clicked and leader:
        st.dialog("Hand over leadership?")(hand_over)(console, leader, successors)


def hand_over(console: Console, leader: str, successors: list[str]) -> None:
    """Request a leadership handover and verify it, because a lagging successor fails silently."""
    to = st.selectbox("To", [MOST_CURRENT, *successors], key="handover_to")
    st.caption(
        f"The new leader takes over scheduling from {plain(leader)} without skipping any "
        "run. Attempts in progress finish where they began."
    )
    if not st.button("Hand over", type="primary", icon=":material/swap_horiz:"):
        return
    successor = None if to == MOST_CURRENT else to
    transfer = functools.partial(console.client.cluster.transfer_leadership, {"to": successor})
    if console.attempt(transfer) is None:
        return
    with st.spinner("Handing over"):
        newest = _leader_after(console, leader)
    if newest == leader:
        st.warning(
            f"{plain(leader)} is still the leader. The other node may not have the newest "
            "log entries yet. Try again.",
            icon=":material/info:",
        )
        return
    console.flash(f"{newest} is now the leader", ":material/hub:")
    st.rerun()


def _leader_after(console: Console, former: str) -> str:
    """Poll until the leader is no longer `former` and return it, or `former` on a timeout."""
    for _ in range(HANDOVER_POLLS):
        with contextlib.suppress(Unreachable):
            leader = console.client.cluster.status()["leader"]
            if leader and leader != former:
                return leader
        time.sleep(HANDOVER_POLL_S)
    return former


def _help_link(topic: str) -> str:
    return f"({manual_link(topic, 'see the manual')})"


@st.fragment(run_every="2s", key="cluster_live")
def _live(console: Console) -> None:
    try:
        status = console.client.cluster.status()
    except Unreachable as error:
        unreachable(error)
        return
    history = status["history"]
    panel(parts.answer(*_health(status)), key="cluster_health")
    for alarm in status.get("alarms", []):
        topic = status.get("alarm_manual", {}).get(alarm, AlarmCode.OTHER.topic)
        st.error(f"{plain(alarm)} {_help_link(topic)}", icon=":material/error:")
    for failure in status.get("planning_faults", []):
        st.error(
            f"The job `{failure['job_id']}` cannot be scheduled, and is retried every "
            f"minute: {plain(failure['error'])}. Other jobs are not affected. "
            + _help_link(AlarmCode.JOB_NOT_SCHEDULED.topic),
            icon=":material/error:",
        )
    for step in status.get("clock_steps", [])[-1:]:
        st.warning(
            f"The clock was adjusted by {step['seconds']:+g} s while this node was the "
            f"leader, at {clock(step['at'], console.zone)}. Scheduled times that it jumped "
            "over are treated as missed, and those that it repeats are not run again. "
            + _help_link(AlarmCode.CLOCK_JUMPED.topic),
            icon=":material/schedule:",
        )
    dispatch = status.get("dispatch")
    if dispatch and dispatch["queued"]:
        st.warning(
            f"This node is running {dispatch['in_flight']} of at most {dispatch['in_flight_max']} "
            f"attempts, with {counted(dispatch['queued'], 'attempt')} waiting to start. The "
            f"longest wait is {dispatch['longest_wait_s']:g} s. Nothing is lost: attempts start "
            "in the order of their scheduled times.",
            icon=":material/hourglass_top:",
        )
    if history["error"]:
        st.error(
            f"**This node's history is not being written.** {plain(history['error'])}  "
            "\nJobs keep running, and nothing is lost: the history catches up once the "
            "disk accepts writes again.",
            icon=":material/database_off:",
        )
    cluster = f"of cluster {status['cluster_id']}, " if status.get("cluster_id") else ""
    with section("Members", f"{cluster}as reported by {plain(status['node_id'])}", key="nodes"):
        nodes = status["nodes"]
        for node in nodes:
            _show_progress(node)
        values: dict[str, Sequence[Cell]] = {
            "node": [node["node_id"] for node in nodes],
            "role": [badge(node["role"], ROLE_COLORS.get(node["role"], "gray")) for node in nodes],
            "version": [node.get("version") for node in nodes],
            "raft address": [node["address"] for node in nodes],
            "REST address": [node["http_address"] or "–" for node in nodes],
            "log index": [node["match_index"] for node in nodes],
            "entries behind": [node["lag"] for node in nodes],
            "clock offset": [_offset(node) for node in nodes],
        }
        static_table(values, key="cluster_nodes", noun="node")
    if len(status["nodes"]) == 1:
        st.caption(
            "This cluster has one node, so there is no failover. You can "
            f"{manual_link('operations/membership#add-a-node', 'add nodes')} without losing jobs "
            "or history."
        )
    panel(parts.section("Storage", "", *_storage(status, console.zone)), key="cluster_storage")


def _health(status: types.ClusterStatus) -> tuple[str, str]:
    """Return the most important fact about the cluster, and which node is its leader."""
    nodes = counted(len(status["nodes"]), "node")
    if not status["leader"]:
        return "The cluster has no leader.", f"An election needs a majority of its {nodes}."
    leader = f"{status['leader']} is the leader, in election term {status['term']}."
    if lost := sum(node["role"] == "unreachable" for node in status["nodes"]):
        return f"{lost} of {nodes} cannot be reached.", leader
    if status.get("held"):
        return "This node is on standby, and runs no jobs.", leader
    if status.get("alarms") or status.get("planning_faults") or status["history"]["error"]:
        return "The cluster needs attention.", leader
    return "The cluster is healthy.", leader


def _storage(status: types.ClusterStatus, zone: str) -> Iterator[Element]:
    """Yield the lines about this node's run history and replicated log."""
    history = status["history"]
    size = f"{history['rows']:,} rows"
    if history.get("oldest"):
        size += (
            f", written since {clock(history['oldest'], zone)}, in {history['bytes'] / 1e6:,.0f} MB"
        )
    is_behind = history["lag_entries"] > HISTORY_LAG_MAX
    lag = f"{history['lag_entries']:,} log entries behind" if history["lag_entries"] else ""
    yield parts.line(
        "Run history",
        size,
        parts.toned(lag, "warn" if is_behind else "muted"),
        tone="warn" if is_behind or history["error"] else "good",
    )
    if retention := history.get("retention"):
        yield parts.line("Retention", ", ".join(retention), tone="muted")
    log = f"{status['applied_index']:,} entries applied, {status['log_entries']:,} retained"
    yield parts.line("Raft log", log, tone="muted")


def _show_progress(node: dict[str, Any]) -> None:
    """Show how far a node that is joining or catching up has come."""
    is_joining, progress = not node.get("voter", True), node.get("progress")
    if is_joining or progress:
        waiting = "it does not vote yet" if node["connected"] else "waiting for it to connect"
        st.info(
            f"**{plain(node['node_id'])}** is {'joining' if is_joining else 'catching up'}: "
            f"{plain(progress or waiting)}.",
            icon=":material/sync:",
        )


def _offset(node: dict[str, Any]) -> str:
    """Format how far a node's clock is ahead of the cluster's time."""
    offset_us = node.get("clock_offset_us")
    return "–" if offset_us is None else f"{offset_us / 1e6:+z.3f} s"
