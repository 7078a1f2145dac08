"""The live view of Runs: cluster events as they happen, newest first."""

from __future__ import annotations

from dataclasses import dataclass, field
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

import streamlit as st

from app.client.errors import Unreachable
from app.console.session import Console
from app.console.table import (
    Column,
    Link,
    badge,
    table,
    text,
)
from app.console.widgets.changes import redraw_on_changes
from app.console.widgets.format import time_of_day
from app.console.widgets.layout import empty_state, unreachable
from engine.core.english import counted

if TYPE_CHECKING:
    from streamlit.delta_generator import DeltaGenerator

    from app.sdk.chronos_client import types

SHOWN: Final = 200
PACE_S: Final = 1.0
HEARTBEAT: Final = "15s"
KINDS: Final = {
    "claimed": "claimed",
    "queued": "queued",
    "started": "started",
    "retrying": "retrying",
    "ended": "ended",
    "skipped": "skipped",
    "pauses": "paused,resumed",
    "backfills": "backfill",
    "calendars": "calendar",
    "findings": "finding",
    "canaries": "canary",
    "models": "model",
    "templates": "template",
    "queries": "query",
    "imports": "imported",
    "jobs": "job_created,job_updated,job_enabled,job_disabled,job_approved,job_deleted",
    "cluster": "leader,node",
}
"""The event filter options, each with the event kinds that it selects."""
FEED, TABLE = "live_feed", "live_table"


@dataclass(slots=True)
class Feed:
    """The events that this browser tab has received, newest first, and its stream position."""

    filters: dict[str, Any]
    newest: str | None = None
    missed: bool = False
    events: list[types.EventDocument] = field(default_factory=list)

    def add_page(self, page: types.Events) -> None:
        """Add a page of newer events to the feed."""
        self.missed = self.missed or page["missed"]
        self.newest = page["newest"]
        self.events = (page["events"] + self.events)[:SHOWN]


def live_events(console: Console, controls: DeltaGenerator) -> None:
    """Show the feed, and add its filters to the page's row of controls."""
    with controls:
        filters = _filters(console)
        paused = st.toggle("Pause", key="live_pause", bind="query-params")
        clear = st.button("Clear", type="tertiary")
    feed: Feed | None = st.session_state.get(FEED)
    if feed is None or feed.filters != filters:
        feed = st.session_state[FEED] = Feed(filters)
    if clear:
        feed.events = []
        feed.missed = False
    st.fragment(run_every=None if paused else HEARTBEAT, key="live")(_feed)(console, feed, paused)


def _filters(console: Console) -> dict[str, Any]:
    search = st.text_input(
        "Search",
        key="live_q",
        bind="query-params",
        placeholder="Search jobs, errors and nodes",
        label_visibility="collapsed",
        width=260,
    )
    kinds = st.multiselect(
        "Event type",
        list(KINDS),
        key="live_kind",
        bind="query-params",
        placeholder="Any event type",
        label_visibility="collapsed",
        width=320,
    )
    return {
        "kind": ",".join(KINDS[kind] for kind in kinds) or None,
        "namespace": console.namespace or None,
        "q": search or None,
    }


def _feed(console: Console, feed: Feed, paused: bool) -> None:
    if not paused:
        redraw_on_changes("live_changes", pace_s=PACE_S, filters=feed.filters)
    if feed.newest is None or not paused:
        try:
            feed.add_page(
                console.client.events.recent(after=feed.newest, limit=SHOWN, **feed.filters)
            )
        except Unreachable as error:
            unreachable(error)
            return
    if feed.missed:
        st.warning(
            "Events arrived too quickly for all of them to be shown here. The history "
            "has all of them.",
            icon=":material/more_horiz:",
        )
    if not feed.events:
        empty_state(
            "Nothing yet", "Run a job, and its events appear here as they happen.", key="live"
        )
        return
    _table(console, feed)
    state = " Updates are paused." if paused else ""
    st.caption(f"Showing the latest {counted(len(feed.events), 'event')}.{state}")


def _link(event: types.EventDocument) -> Link | None:
    """Return the link to an event's run, job or node."""
    if event["execution_id"]:
        return Link("execution", {"id": event["execution_id"]})
    if event["job_id"] and event["kind"] != "job_deleted":
        return Link("job", {"id": event["job_id"]})
    return Link("cluster", {}) if event["node_id"] else None


def _table(console: Console, feed: Feed) -> None:
    columns: list[Column[types.EventDocument]] = [
        Column("Time", lambda row: time_of_day(row["at"], console.zone)),
        Column("Event", lambda row: text(row["kind"].replace("_", " "), _link(row))),
        Column("Job", lambda row: row["job_name"] or row["job_id"]),
        Column("Namespace", itemgetter("namespace"), is_minor=True),
        Column("Status", lambda row: badge(row["status"]) if row["status"] else None),
        Column("Attempt", lambda row: row["attempt"] or None, style="number", is_minor=True),
        Column("Details", lambda row: row["text"], style="prose"),
        Column("By", lambda row: row["actor"] or row["node_id"], is_minor=True),
    ]
    table(
        console,
        feed.events,
        columns,
        key=TABLE,
        noun="event",
        identify=itemgetter("id", "kind"),
        filters=feed.filters,
    )
